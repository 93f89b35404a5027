"""The observations of one run, in the same form for the real swarm and the simulator. Times are in seconds."""

import json
from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict, dataclass, field
from itertools import pairwise
from typing import Any

from swarmsim.analysis.history import View
from swarmsim.analysis.history.members import CONFIGURATION_EVENTS, LatestMembership
from swarmsim.analysis.history.step_function import StepFunction, joint_spans
from swarmsim.api.states import NodeRole
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import ContainerExited, NodeChanged
from swarmsim.version import __version__
from .translation import CLIENT, NETWORK

ABSENT = "absent"
NONE = "none"


@dataclass
class Recording:
    """The observations of one run.

    `series` holds the changes of each subject, such as `leader` or `web: answering`, as (time, new value). `entries`
    holds the progress of each timeline entry in the same form, and `tasks` the end state of each service's tasks.
    """

    engine: str
    scenario: str
    seed: int
    duration: float
    entries: dict[str, list[tuple[float, str]]] = field(default_factory=dict)
    series: dict[str, list[tuple[float, str]]] = field(default_factory=dict)
    tasks: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    #: In format 1, the client kept using a task that was no longer in DNS, until that task stopped answering.
    format: int = 2

    def put(self, subject: str, at: float, value: object) -> None:
        changes = self.series.setdefault(subject, [])
        at = round(max(at, 0), 2)
        if at > self.duration:
            return
        if changes and changes[-1][0] == at:
            changes.pop()
        if not changes or changes[-1][1] != str(value):
            changes.append((at, str(value)))

    def note(self, entry: str, at: float, text: str) -> None:
        self.entries.setdefault(entry, []).append((round(at, 2), text))

    def put_tasks(self, service: str, tasks: Iterable[tuple[str, str]]) -> None:
        """`tasks` are the state and the node of each task in the store."""
        tasks = list(tasks)
        states, nodes = Counter(state for state, _ in tasks), Counter(n for state, n in tasks if state == "running")
        self.tasks[f"{service}: tasks"] = ", ".join(f"{n} {state}" for state, n in sorted(states.items())) or NONE
        self.tasks[f"{service}: running on"] = ", ".join(f"{node} ×{n}" for node, n in sorted(nodes.items())) or NONE

    def time_down(self, service: str) -> float | None:
        """Return the time after the first answer in which desired replicas did not answer, or None if none ever did."""
        first = next((at for at, count in self.series.get(f"{service}: answering", []) if count != "0"), None)
        if first is None:
            return None
        return self.time_while(first, self.duration, is_down, f"{service}: answering", f"{service}: replicas")

    def time_while(self, since: float, until: float, holds: Callable[..., bool], *subjects: str) -> float:
        """Return the total time between `since` and `until` in which the subjects' values met the condition."""
        series = [self.series.get(subject, []) for subject in subjects]
        times = sorted({since, until} | {at for changes in series for at, _ in changes if since < at < until})
        return sum(end - at for at, end in pairwise(times) if holds(*(value_at(changes, at) for changes in series)))

    @property
    def services(self) -> list[str]:
        return [subject.removesuffix(": answering") for subject in self.series if subject.endswith(": answering")]

    @classmethod
    def from_json(cls, text: str) -> Recording:
        keys = json.loads(text)
        for part in ("entries", "series"):
            keys[part] = {subject: list(map(tuple, changes)) for subject, changes in keys[part].items()}
        return cls(**keys)

    def to_json(self) -> str:
        """Format as JSON with one line for each subject, so that two recordings can be compared with diff."""
        parts = []
        for key, value in {"format": self.format, **asdict(self)}.items():
            text = json.dumps(value)
            if isinstance(value, dict) and value:
                text = "{\n" + ",\n".join(f"  {json.dumps(k)}: {json.dumps(v)}" for k, v in value.items()) + "\n }"
            parts.append(f' "{key}": {text}')
        return "{\n" + ",\n".join(parts) + "\n}\n"


def is_down(answering: str, replicas: str) -> bool:
    return answering == "0" and replicas not in ("0", ABSENT)


def value_at(changes: list[tuple[float, str]], time: float) -> str:
    return next((value for at, value in reversed(changes) if at <= time), ABSENT)


def node_state(state: str, is_manager: bool, availability: str) -> str:
    return f"{state} {'manager' if is_manager else 'worker'}" + (
        "" if availability == "active" else f", {availability}"
    )


def begun(targets: Iterable[str]) -> str:
    return " ".join(["begins", *(["on", names] if (names := ", ".join(targets)) else [])])


def new_recording(engine: str, scenario: Scenario) -> Recording:
    assert scenario.duration is not None, "both sides run for the same, fixed time"
    return Recording(engine, scenario.name, scenario.seed, scenario.duration / 1e6)


def with_lab_network(scenario: Scenario) -> Scenario:
    """Attach the services to the client's network, as the lab does. This delays the stop of a container."""
    attached = {"networks": [NETWORK], "deploy": {"endpoint_mode": "dnsrr"}}
    return scenario.but(networks={NETWORK: {}}, services=dict.fromkeys(scenario.services, attached))


def with_client(scenario: Scenario) -> Scenario:
    """Add the lab's client as the last node, where the product also puts its client. `workers` then includes it."""
    placed = {
        name: {"deploy": {"placement": {"constraints": [*_constraints(keys), f"node.hostname != {CLIENT}"]}}}
        for name, keys in scenario.data["services"].items()
    }
    client = {"image": "client:1", "deploy": {"placement": {"constraints": [f"node.hostname == {CLIENT}"]}}}
    workers = [host.name for host in scenario.hosts if host.role == "worker"]
    return with_lab_network(scenario.but(cluster={"workers": [*workers, CLIENT]}, services={**placed, CLIENT: client}))


def _constraints(service: Mapping[str, Any]) -> list[str]:
    return list(service.get("deploy", {}).get("placement", {}).get("constraints", []))


def simulated(result: Result, format: int = 2) -> Recording:
    """Return what the product reports about a run, for comparison with a real recording of that format."""
    scenario, history, end = result.scenario, result.history, result.ended_at
    recording = new_recording(f"swarmsim {__version__}", scenario)
    if end != scenario.duration:
        recording.warnings.append(f"the run ended at {end / 1e6:.1f} s: {result.why_ended}")
    _entries(result, recording)
    for at, _, leader in history.nodes.leader.spans(0, end):
        recording.put("leader", at / 1e6, leader or NONE)
    _nodes(result, recording)
    for name in (name for name in scenario.services if name != CLIENT):
        service = history.services.get(name)
        answering = history.replicas.of(name).counts[View.SERVING]
        stopping = _still_stopping(result, name, answering) if format == 1 else StepFunction(0)
        spans = joint_spans(
            0, end, service.stored, service.desired, service.listed, service.update, answering, stopping
        )
        for at, _, (stored, desired, listed, update, *counts) in spans:
            replicas = ABSENT if not stored else "global" if service.mode == "global" else desired
            recording.put(f"{name}: replicas", at / 1e6, replicas)
            recording.put(f"{name}: running", at / 1e6, listed if stored else 0)
            recording.put(f"{name}: update", at / 1e6, update.name.lower() if stored and update is not None else NONE)
            recording.put(f"{name}: answering", at / 1e6, sum(counts))
        tasks = [] if service.removed else [history.tasks.by_id[task].at(end) for task in service.tasks]
        recording.put_tasks(name, ((task.now.name.lower(), task.node.partition("~")[0]) for task in tasks if task))
    return recording


def _still_stopping(result: Result, service: str, answering: StepFunction[int]) -> StepFunction[int]:
    """Count the tasks that the client could reach when they left DNS, and that have not exited yet."""
    changes, served = [], result.history.services.served
    for _, at, _, event in result.trace.of(ContainerExited):
        left_at = served[event.task][-1].until if event.service == service and event.task in served else None
        if left_at is not None and answering.at(left_at) < answering.at(left_at - 1):
            changes += [(left_at, 1), (at, -1)]
    count = StepFunction(0)
    for at, change in sorted(changes):
        count.put(at, count.now + change)
    return count


def _entries(result: Result, recording: Recording) -> None:
    entries = result.history.entries
    if entries.steady_at is not None:
        recording.note("steady", entries.steady_at / 1e6, "reached")
    errors = {getattr(act.event, "entry", ""): act.error for act in entries.actions}
    for label in (entry.label for entry in result.scenario.timeline):
        if label not in entries.began:
            recording.note(label, recording.duration, "did not fire")
            continue
        recording.note(label, entries.began[label] / 1e6, begun(entries.affected_nodes[label]))
        if label in entries.ended:
            recording.note(label, entries.ended[label] / 1e6, f"fails: {errors[label]}" if errors[label] else "ends")


def _nodes(result: Result, recording: Recording) -> None:
    """Record the node states. A host that has rejoined is shown as its newest node.

    A manager is a member of the Raft group, like a node with a `ManagerStatus` in observer.py. The node's role can
    differ: a demoted manager that joins the group again keeps the role of a worker.
    """
    names = [name for name in result.scenario.known.names if name != CLIENT]
    # The state and the availability of each host's nodes, by ID, with the newest last.
    nodes: dict[str, dict[str, tuple[str, str]]] = {name: {} for name in names}
    nodes |= {host.name: {host.name: ("ready", host.availability)} for host in result.scenario.hosts}
    # The IDs of each host's nodes that are members, and of all nodes that should be workers.
    members: dict[str, list[str]] = {}
    demoted: set[str] = set()
    # The ID of each host's newest node. That node can become a member before it reports its hostname.
    created = {name: name for name in nodes}
    membership = LatestMembership()

    def record(at: float) -> None:
        for name in names:
            value = ABSENT
            if newest := next(reversed(nodes[name]), None):
                state, availability = nodes[name][newest]
                value = node_state(state, newest in members.get(name, []), availability)
            recording.put(f"node {name}", at, value)

    record(0)
    for _, at, _, event in result.trace.of(NodeChanged, *CONFIGURATION_EVENTS):
        if isinstance(event, NodeChanged):
            own = nodes.setdefault(event.hostname, {})
            own[event.id] = (event.state.name.lower(), event.availability.name.lower())
            (demoted.add if event.desired_role is NodeRole.WORKER else demoted.discard)(event.id)
            if event.action == "CREATE":
                created[event.id.partition("~")[0]] = event.id
            elif event.action == "REMOVE":
                del own[event.id]
        else:
            # The events name hosts. A member that joins is the host's newest node, and a demoted one leaves first.
            removed, added = membership.apply(event)
            for name in removed:
                if ids := members.get(name):
                    ids.remove(next((each for each in ids if each in demoted), ids[0]))
            for name in added:
                members.setdefault(name, []).append(created[name])
        record(at / 1e6)
