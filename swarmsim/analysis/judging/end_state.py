"""Describes the state that a run must reach whether or not its leader is interrupted, and the writes that led to it.

The state is a set of *facts*: that an object exists, each field of its spec, the result of a service's last update,
and how often a job has run. The swarm with its settings is one of the objects. Tasks are left out, because
*convergence* checks them and their nodes may differ.

The user's *logic* is her orchestrators, and any program that acted on the swarm.
"""

from collections import Counter
from collections.abc import Mapping
from enum import Enum
from typing import Any, NamedTuple

from swarmsim.api.states import Availability, UpdateState
from swarmsim.api.values import Micros, format_duration
from swarmsim.trace.events import ClusterChanged, NodeChanged, ObjectChanged, ServiceChanged
from swarmsim.trace.recorder import Recorded
from swarmsim.world.cluster import Cluster
from .generated_text import Normalizer, Patterns
from .spec_fields import is_ordered, leaves

EXISTS, UPDATE, REPLICAS = ("exists",), ("update",), ("mode", "replicas")
AVAILABILITY, ROLE, RUNS = ("availability",), ("desired_role",), ("runs",)
IMAGE, FORCED = ("task", "container", "image"), ("task", "force_update")
PROGRAM = "the program"
ROTATED = ("force_rotate",)
_MAIN_LISTS = ("env", "secrets", "configs", "constraints")
#: The endings of the names of fields that hold a duration.
_DURATIONS = ("period", "expiry", "delay", "window", "monitor", "timeout", "interval")
_AVAILABILITY_VERBS = {Availability.ACTIVE: "activated", Availability.PAUSE: "paused", Availability.DRAIN: "drained"}


class Fact(NamedTuple):
    """A field of an object, such as the replicas of web. Its value is None while it is absent."""

    subject: str  # `service`, `node`, `secret`, `config`, `network`, `volume` or `swarm`
    name: str
    path: tuple[str, ...]

    @property
    def is_label(self) -> bool:
        return self.path[0] == "labels"

    @property
    def is_telling(self) -> bool:
        """False for the fields that a write may change in passing, such as defaults that a client fills in."""
        return self.kind not in ("spec", "update") or self.path in (IMAGE, FORCED, ROLE) or self.path[-1] in _MAIN_LISTS

    @property
    def kind(self) -> str:
        """The word under which failures are grouped and waived."""
        if self.path in (EXISTS, UPDATE, REPLICAS, AVAILABILITY, RUNS):
            return self.path[-1]
        return self.path[0] if self.path[0] in ("labels", "effect") else "spec"

    @property
    def noun(self) -> str:
        if self.is_label:
            return f"the label `{self.path[1]}` of {self.name}"
        if self.kind == "effect":
            return f"how often the logic has {self.path[1].format(self.name)}"
        if self.subject == "swarm":
            return f"`{'.'.join(self.path)}` of the swarm"
        known = {
            IMAGE: "the image",
            FORCED: "the number of forced updates",
            AVAILABILITY: "the availability",
            ROLE: "the role",
            REPLICAS: "the replicas",
            RUNS: "the number of runs",
        }
        return f"{known.get(self.path) or '`' + '.'.join(self.path) + '`'} of {self.name}"


class Write(NamedTuple):
    """A change of one fact."""

    at: Micros
    writer: str  # the machine that made it
    fact: Fact
    value: Any


class Program(NamedTuple):
    """What only the server knows about the user's program in one run."""

    requests: frozenset[int] = frozenset()  # the `seq` of the `StepSent` of each write
    patterns: Patterns = {}  # noqa: RUF012
    secrets: Mapping[bytes, bytes] = {}  # the contents for which the simulation has placeholders
    interrupted_after: Micros | None = None  # the time of the crash point's commit in the undisturbed run
    disturbed_read: str = ""  # for a point at a read: what the program got, and what it then did
    stopped_at: Micros = 0  # for a controller only; the run may go on without it


class EndState:
    """The facts at the end of a run, and all writes that changed one."""

    def __init__(self, cluster: Cluster, program: Program | None = None) -> None:
        recorder, program = cluster.store_recorder, program or Program()
        self.writes: list[Write] = []
        self.facts: dict[Fact, Any] = {}
        self.logic = {PROGRAM, *(name for name in recorder.writers.values() if name in recorder.orchestrators)}
        self._writers, self._requests = recorder.writers, program.requests
        #: Labels and images can contain the values of variables, which are then not shown.
        self._hides_text = recorder.has_hidden_values
        self.normalizer = Normalizer(cluster.trace, program.patterns, program.secrets)
        by_object: dict[tuple[str, str], dict[tuple[str, ...], Any]] = {}
        last_seen: dict[tuple[str, str], tuple[Any, ...]] = {}
        for recorded in cluster.trace.of(ServiceChanged, NodeChanged, ObjectChanged, ClusterChanged):
            event, key = recorded.event, object_of(recorded.event)
            _, spec = recorder.written_specs[event]
            # An update that has completed leaves the same state as one that had no task to replace.
            update, iteration = getattr(event, "update", None), getattr(event, "iteration", None)
            status: dict[tuple[str, ...], Any] = {UPDATE: None if update is UpdateState.COMPLETED else update}
            status[RUNS] = None if iteration is None else iteration + 1
            seen = (event.action == "REMOVE", spec, status)
            if last_seen.get(key) == seen:
                continue
            last_seen[key], before = seen, by_object.get(key, {})
            now = by_object[key] = {} if seen[0] else {EXISTS: True, **dict(leaves(spec)), **status}
            for path in (path for path in before | now if before.get(path) != now.get(path)):
                fact, value = self._normalized(Fact(key[0], key[1], path), now.get(path))
                self.writes.append(Write(recorded.at, self.writer_of(recorded), fact, value))
        self._add_facts(by_object)

    def writer_of(self, commit: Recorded) -> str:
        return PROGRAM if commit.cause in self._requests else self._writers[commit.event.index]

    def _normalized(self, fact: Fact, value: Any) -> tuple[Fact, Any]:
        normalize = self.normalizer.normalize
        path = ("labels", normalize(fact.path[1], "label")) if fact.is_label else fact.path
        value = normalize(value, (fact.subject, path))
        if isinstance(value, tuple) and not is_ordered(path):
            value = tuple(sorted(value, key=repr))
        return Fact(fact.subject, normalize(fact.name, fact.subject), path), value

    def _add_facts(self, by_object: dict[tuple[str, str], dict[tuple[str, ...], Any]]) -> None:
        """Objects whose names differ only by a time get the same name, so the later ones are numbered."""
        counts = Counter[tuple[str, str]]()
        for (subject, name), values in by_object.items():
            for path, written in values.items():
                fact, value = self._normalized(Fact(subject, name, path), written)
                counts[fact[:2]] += path == EXISTS
                self.facts[fact._replace(name=numbered(fact.name, counts[fact[:2]]))] = value

    def differences(self, other: EndState) -> list[Fact]:
        """Return the facts that differ, the most telling first. Of an object that one run lacks, return only that."""
        facts = [fact for fact in other.facts | self.facts if self.facts.get(fact) != other.facts.get(fact)]
        facts = [fact for fact in facts if fact.path not in (FORCED, ROTATED)]  # see `effects.py`
        missing = {fact[:2] for fact in facts if fact.path == EXISTS}
        kept = [fact for fact in facts if fact.path == EXISTS or fact[:2] not in missing]
        kept.sort(key=lambda fact: fact.kind == "spec" and not fact.is_telling)
        return sorted(kept, key=lambda fact: (fact.kind == "spec" and fact.path != IMAGE, fact.is_label))

    def main_writes(self) -> list[Write]:
        """Return the writes, without those of the single fields of an object that is being created or removed."""
        whole = {(write.at, write.fact[:2]) for write in self.writes if write.fact.path == EXISTS}
        return [write for write in self.writes if write.fact.path == EXISTS or (write.at, write.fact[:2]) not in whole]

    def own_writes(self, other: EndState) -> list[Write]:
        """Return the writes that the other run lacks, or has less often, whatever their time."""
        left = Counter((write.fact, repr(write.value)) for write in other.main_writes())
        own = []
        for write in self.main_writes():
            left[write.fact, repr(write.value)] -= 1
            if left[write.fact, repr(write.value)] < 0:
                own.append(write)
        return own

    def describe_difference(self, fact: Fact, other: EndState) -> str:
        """Return a clause such as `blue has 4 replicas instead of 0`."""
        ours, theirs = self.facts.get(fact), other.facts.get(fact)
        if fact.path == EXISTS:
            return f"the {fact.subject} {fact.name} {'is left over' if ours else 'is missing'}"
        if fact.path == REPLICAS:
            return f"{fact.name} has {ours} replica{'' if ours == 1 else 's'} instead of {theirs}"
        if fact.path == UPDATE:
            ours, theirs = (_format(state or UpdateState.COMPLETED) for state in (ours, theirs))
            return f"the update of {fact.name} is `{ours}` instead of `{theirs}`"
        if self._may_show(fact, ours) and self._may_show(fact, theirs):
            return f"{fact.noun} is {_format_field(fact, ours)} instead of {_format_field(fact, theirs)}"
        return f"{fact.noun} differs"

    def describe_write(self, write: Write) -> str:
        """Return a phrase such as `scaled blue to 0`."""
        fact, value = write.fact, write.value
        if fact.path == EXISTS:
            noun = fact.name if fact.subject in ("service", "node") else f"the {fact.subject} {fact.name}"
            return f"{'created' if value else 'removed'} {noun}"
        if fact.path == FORCED:
            return f"restarted {fact.name}"
        if fact.path == REPLICAS:
            return f"scaled {fact.name} to {value}"
        if fact.path == AVAILABILITY:
            return f"{_AVAILABILITY_VERBS[value]} {fact.name}"
        if fact.path == UPDATE:
            return f"marked the update of {fact.name} as `{_format(value or UpdateState.COMPLETED)}`"
        if value is None:
            return f"removed {fact.noun}"
        if self._may_show(fact, value):
            return f"set {fact.noun} to {_format_field(fact, value)}"
        return f"changed {fact.noun}"

    def as_assignment(self, write: Write) -> str:
        """Return a text such as `mode.replicas=2`, without the value if that is a counter or could be a secret."""
        field = ".".join(write.fact.path[-2:])
        if write.fact.path == FORCED or not self._may_show(write.fact, write.value):
            return field
        return f"{field}={_format(write.value).strip('`')}"

    def _may_show(self, fact: Fact, value: Any) -> bool:
        """Return False for a value that could be a secret, such as a container's variables or command."""
        if value is None or isinstance(value, int | float):
            return True
        return (fact.is_label or fact.path == IMAGE) and not self._hides_text


def object_of(event: Any) -> tuple[str, str]:
    """Return the kind and the name of the object that a commit has changed. For a task, that is its service."""
    if isinstance(event, ObjectChanged):
        return event.kind, event.name
    if isinstance(event, NodeChanged):
        return "node", event.id
    return ("service", event.service) if hasattr(event, "service") else ("swarm", "default")


def numbered(name: str, number: int) -> str:
    return name if number == 1 else f"{name} #{number}"


def _format_field(fact: Fact, value: Any) -> str:
    if isinstance(value, int) and fact.path[-1].endswith(_DURATIONS) and fact.path != ("snapshot_interval",):
        return format_duration(value)
    return _format(value)


def _format(value: Any) -> str:
    if value is None:
        return "absent"
    if isinstance(value, Enum):
        return value.name.lower().replace("_", " ")
    return f"`{value.partition('@sha256')[0]}`" if isinstance(value, str) else str(value)
