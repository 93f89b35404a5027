"""Builds traces in which entries take replicas or the leader, with the recorded causes. Times are in seconds."""

from typing import Any, Self

from swarmsim.analysis.checks.expectations.answer import Answer
from swarmsim.analysis.checks.expectations.restored import RestoredWithin
from swarmsim.analysis.checks.verdict import BoundExpectation
from swarmsim.analysis.history import History
from swarmsim.trace import events
from tests.support.entries import fault_ended, fault_started
from .story import S, Story, us

#: The fields of a service whose containers exit after 10 s.
EXITS_ALONE: dict[str, Any] = {"ends_alone": True, "run_time": us(10)}


def restored(limit: float, **fields: Any) -> BoundExpectation:
    """Return `restored_within` for `web`. An `after` without `from_` is the beginning of an entry."""
    for key in fields.keys() & {"after", "from_", "until"}:
        fields[key] = us(fields[key])
        fields["at_end"] = False
    defaults: dict[str, Any] = {"subject": "service", "names": ("web",), "property": "restored_within", "at_end": True}
    defaults["from_"] = fields.get("after", 0)
    return BoundExpectation(**defaults | fields, restored_within=us(limit))


def reachable(limit: float, **fields: Any) -> BoundExpectation:
    return restored(limit, property="reachable_within", **fields)


def leader_restored(limit: float, **fields: Any) -> BoundExpectation:
    return restored(limit, subject="leader", names=("any",), **fields)


class RecoveryStory(Story):
    """A steady swarm in which replica N of `web` runs on wN. An entry causes the events until the next `at`."""

    causing = (events.FaultStarted, events.StepSent)

    def __init__(self, replicas: int = 2, **spec: Any) -> None:
        super().__init__(workers=3)
        self.service(replicas=replicas, **spec)
        for number in range(1, replicas + 1):
            self.gains(number)
        self.at(1).add(events.SteadyReached())

    def history(self, end: float = 100) -> History:
        self.at(end)
        return History(self.end(end))

    def judge(self, e: BoundExpectation, end: float = 100) -> Answer:
        return RestoredWithin().judge(e, self.history(end), us(end))

    # -- the timeline --
    def begins(self, kind: str, target: str, entry: str = "", **fields: Any) -> Self:
        return self.add(fault_started(entry or kind, kind, (target,))._replace(**fields))

    def ends(self, entry: str) -> Self:
        start = self.trace[self.entries[entry]]
        self.cause = self.trace.record(fault_ended(entry, start.event.kind, start.event.nodes), self.now, start.seq)
        return self

    def command(self, verb: str, target: str = "web") -> Self:
        self.step(verb, target).answered(verb, target)
        return self

    def update(self, **spec: Any) -> Self:
        self.command("update").service(**spec)
        return self

    def partition(self, node: str, port: str = "", **fields: Any) -> Self:
        self.begins("partition", node, **{"peers": tuple(name for name in self.nodes if name != node)} | fields)
        return self.add(events.PortBlocked("partition", port)) if port else self

    def kill(self, number: int = 1, entry: str = "kill") -> Self:
        return self.begins("kill", f"web.{number}", entry).loses(number)

    def client(self, *nodes: str, takes: float = 0) -> Self:
        """Send ten requests a second to port 80 of the nodes themselves."""
        return self.add(events.ClientStarted("request", "web", "", nodes, 80, True, 10, us(1), us(takes), None))

    # -- its effects --
    def loses(self, number: int = 1, why: str = "killed", code: int = 1) -> Self:
        task = self.newest(f"web.w{number}" if self.services["web"].mode == "global" else f"web.{number}")
        self.add(events.ContainerExited(task.node, task.task, task.name, "web", code, why))
        self.task(task.task, S.FAILED if code else S.COMPLETE, desired=S.SHUTDOWN)
        return self

    def gains(self, number: int = 1) -> Self:
        spec = self.services["web"]
        slot = 0 if spec.mode == "global" else number
        self.running(f"t{len(self.tasks) + 1}", f"w{number}", slot=slot, template=spec.template)
        return self

    def loses_leader(self) -> Self:
        return self.add(events.SteppedDown("m1", 1, "no quorum"))

    def gains_leader(self) -> Self:
        return self.add(events.BecameLeader("m1", 1))


def outage(since: float, until: float | None = None, **spec: Any) -> RecoveryStory:
    """Return a story in which a `kill` takes web.1 for this time."""
    story = RecoveryStory(**spec).at(since).kill()
    return story if until is None else story.at(until).gains()
