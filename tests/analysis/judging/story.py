"""Builds finished runs by hand, with the writer and the spec of each commit. Nothing is simulated."""

from functools import cache
from types import SimpleNamespace
from typing import Any

from swarmsim import Scenario
from swarmsim.analysis.checks.outcome import Finding, Judgement
from swarmsim.analysis.judging.end_state import EndState
from swarmsim.analysis.judging.same_end import Undisturbed
from swarmsim.api.specs import ClusterSpec, ContainerSpec, NodeSpec, Replicated, ServiceSpec, TaskSpec
from swarmsim.components import Orchestrator
from swarmsim.runner.result import Result
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace.events import BecameLeader, ClusterChanged, StepAnswered
from tests.analysis.checks.story import Story

POINT = {"name": "point", "at": "20s", "crash": "leader", "for": "10s", "crash_point": True}
#: All but the third say where tasks run, or how many of them wait.
EXPECT = [
    {"service": "web", "running": 1, "per": "node"},
    {"service": "web", "pending": 0},
    {"service": "web", "running": 1},
    {"node": "w1", "running": 1},
]


class Switch(Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        """Do nothing, because each story has the writes."""


@cache
def scenario_with(*components: type) -> Scenario:
    return Scenario(
        cluster={"managers": 1, "workers": 2},
        services={"web": {"image": "web:1"}},
        timeline=[POINT],
        expect=EXPECT,
        components=components,
    )


class Commits(Story):
    """A story that begins with m1 as the leader and one replica of web. `by` names the writer of a commit."""

    def __init__(self) -> None:
        self.recorder = StoreRecorder(("Switch",))
        super().__init__(managers=1, workers=2)
        self.add(BecameLeader("m1", 1)).service(by="controlapi")

    def node(self, name: str, by: str = "controlapi", **changes: Any) -> Commits:
        super().node(name, **changes)
        event = self.nodes[name]
        return self._wrote(event, by, NodeSpec(dict(event.labels), event.desired_role, availability=event.availability))

    def service(self, name: str = "web", by: str = "Switch", env: str = "", label: str = "", **changes: Any) -> Commits:
        """Record a service change. `env` and `label` (the value of `step`) last only until the next one."""
        super().service(name, **changes)
        event = self.services[name]
        task = TaskSpec(ContainerSpec(event.image or "web:1", env=(env,) if env else ()))
        labels = {"step": label} if label else {}
        return self._wrote(event, by, ServiceSpec(name, task, Replicated(event.replicas), labels))

    def task(self, *args: Any, by: str = "orchestrator", **changes: Any) -> Commits:
        super().task(*args, **changes)
        self.recorder.writers[self.index] = by
        return self

    def swarm(self, spec: ClusterSpec, by: str = "Switch") -> Commits:
        self.index += 1
        event = ClusterChanged(self.index, "cluster", "UPDATE", spec.heartbeat_period)
        self.add(event)
        return self._wrote(event, by, spec)

    def _wrote(self, event: Any, by: str, spec: Any) -> Commits:
        self.recorder.writers[self.index] = by
        self.recorder.written_specs[event] = by, spec
        return self

    def command(self, verb: str, target: str = "web", error: str = "") -> Commits:
        """Record a command of the timeline, and the answer that it causes."""
        self.step(verb, target)
        self.trace.record(StepAnswered(verb, verb, target, error), self.now, self.trace.events[-1].seq)
        return self

    def interrupted(self, kind: str = "crash", node: str = "m1") -> Commits:
        """Record the crash point, which begins a microsecond after the last commit."""
        self.now += 1
        return self.fault(kind, node, entry="point")

    @property
    def cluster(self) -> Any:
        return SimpleNamespace(trace=self.trace, store_recorder=self.recorder, hosts={})

    @property
    def state(self) -> EndState:
        return EndState(self.cluster)

    def result(self, *findings: Finding, end: float = 100, components: tuple[type, ...] = (Switch,)) -> Result:
        trace = self.end(end)
        result = Result(scenario_with(*components), 1, trace, self.now, "duration", self.cluster)
        result.judgement = Judgement.of(findings)
        return result

    def compared_with(self, undisturbed: Commits, *findings: Finding, **keys: Any) -> Result:
        """Return this story as a run with a crash point. The findings are those of the undisturbed run."""
        result = self.result(**keys)
        result.known_undisturbed = Undisturbed.of(undisturbed.result(*findings, **keys))
        return result


def at(seconds: float) -> Commits:
    """Start a story whose first own event is at this time."""
    return Commits().at(seconds)
