"""The checks are incremental: an event's cost, in executed lines, does not depend on the length of the trace."""

import sys
from collections.abc import Callable, Iterable
from pathlib import Path
from types import FrameType
from typing import Any

import pytest

from swarmsim.analysis import checks, history
from swarmsim.analysis.checks import (
    Convergence,
    ConvergenceBound,
    ConvergenceWatch,
    History,
    RaftSafety,
    TaskTransitions,
    TimelineCheck,
)
from swarmsim.analysis.checks.convergence.slot_rules import SlotRules
from swarmsim.analysis.checks.verdict import merge_handlers
from swarmsim.api.states import NodeState
from swarmsim.trace.events import (
    EVENTS,
    BecameFollower,
    BecameLeader,
    EntriesAppended,
    EntriesApplied,
    MembershipChanged,
    SwarmReady,
    VoteGranted,
)
from swarmsim.trace.recorder import Recorded, Trace
from tests.analysis.checks.story import S, Story

PACKAGE_PATHS = tuple(str(Path(package.__file__).parent) for package in (checks, history))


class LiveHistory:
    """A history that is fed one event at a time, as it is for a trigger."""

    def __init__(self) -> None:
        self.history = History(Trace())
        self.handlers = dict.fromkeys(EVENTS, self.history.on_event)


def count_lines(act: Callable[[], Any]) -> int:
    """Count the executed lines of the checks. Unlike time, the count is the same on every machine."""
    count = 0

    def trace(frame: FrameType, event: str, arg: Any) -> Any:
        nonlocal count
        if not frame.f_code.co_filename.startswith(PACKAGE_PATHS):
            return None
        count += event == "line"
        return trace

    before = sys.gettrace()
    sys.settrace(trace)
    try:
        act()
    finally:
        sys.settrace(before)
    return count


def feed(listeners: list[Any], trace: Iterable[Recorded]) -> None:
    handlers = merge_handlers(listeners)
    for recorded in trace:
        for handler in handlers.get(type(recorded.event), ()):
            handler(recorded)


def raft(rounds: int) -> Trace:
    """Return a trace that commits one entry per round, with an election and a membership change every ten."""
    trace = Trace()
    members, term, index = ("m1", "m2", "m3"), 2, 0
    trace.record(SwarmReady("m1", members, ()), 0, 0)
    for i in range(rounds):
        at, index = 1_000 * i, index + 1
        for event in [
            *(EntriesAppended(m, term, index, (term,)) for m in members),
            *(EntriesApplied(m, term, index, (term,)) for m in members),
        ]:
            trace.record(event, at, 0)
        if i % 10 == 9:
            term += 1
            for event in [VoteGranted("m2", term, "m1"), BecameLeader("m1", term)]:
                trace.record(event, at, 0)
            for m in members[1:]:
                trace.record(BecameFollower(m, term, "m1"), at, 0)
            for m in members:
                trace.record(MembershipChanged(m, index, members), at, 0)
    return trace


def swarm(size: int, rounds: int) -> Trace:
    """Return a trace with `size` small services and one with `size` tasks, one of which fails in every round."""
    story = Story().service("big", replicas=size)
    for i in range(size):
        story.service(f"s{i}").running(f"a{i}", "w1", service=f"s{i}")
        story.running(f"b{i}", "w2", service="big", slot=i + 1)
    story.service("all", mode="global", replicas=0)
    for i in range(rounds):
        story.at(i + 1).exits(f"x{i - 1}" if i else "b0", "w2", "big.1", "big")
        story.task(f"x{i - 1}" if i else "b0", S.FAILED, desired=S.SHUTDOWN).running(f"x{i}", "w2", service="big")
        story.fault("kill", "big.1").fault_ends("kill", "big.1").step("scale", "s0").answered("scale", "s0")
        story.node("w1", state=NodeState.READY)
    return story.trace


@pytest.mark.slow
@pytest.mark.parametrize(
    ("make", "trace"),
    [
        (RaftSafety, raft),
        (TaskTransitions, lambda n: swarm(2, n)),
        (TimelineCheck, lambda n: swarm(2, n)),
        (ConvergenceBound, lambda n: swarm(2, n)),
        (LiveHistory, lambda n: swarm(2, n)),
        (Convergence, lambda n: swarm(2, n)),
    ],
    ids=["raft safety", "task transitions", "timeline", "bound", "history", "convergence"],
)
def test_four_times_the_trace_costs_four_times_as_much(make: Callable[[], Any], trace: Callable[[int], Trace]) -> None:
    short, long = trace(60), trace(240)

    few, many = (count_lines(lambda t=t: feed([make()], t)) for t in (short, long))

    assert few > 60
    assert many < 4.2 * few


@pytest.mark.parametrize("make", [TaskTransitions, TimelineCheck, ConvergenceBound, LiveHistory, Convergence])
def test_an_event_costs_the_same_however_many_tasks_there_are(make: Callable[[], Any]) -> None:
    costs = []
    for size in (5, 80):
        check, trace = make(), list(swarm(size, 30))
        before = 1 + next(i for i, r in enumerate(trace) if r.at)  # the first timed event triggers the deferred work
        feed([check], trace[:before])
        costs.append(count_lines(lambda c=check, t=trace, b=before: feed([c], t[b:])))

    assert costs[1] <= 1.05 * costs[0]


def test_querying_convergence_after_each_event_judges_only_changed_slots(monkeypatch: pytest.MonkeyPatch) -> None:
    judged: list[str] = []
    judge = SlotRules.judge

    def counting(self: SlotRules, slot: Any) -> tuple[int, str, int]:
        judged.append(slot.service.name)
        return judge(self, slot)

    monkeypatch.setattr(SlotRules, "judge", counting)
    watch, trace = ConvergenceWatch(), list(swarm(100, 20))
    before = next(i for i, r in enumerate(trace) if r.at)
    for recorded in trace[:before]:
        watch.on_event(recorded)
    assert watch.converged is False  # the global service has no tasks
    judged.clear()
    for recorded in trace[before:]:
        watch.on_event(recorded)
        assert watch.converged is False

    assert not judged, "one wrong slot that nothing touched is answer enough"
    assert watch.reasons()
    assert set(judged) == {"big"}
    assert len(judged) < len(trace[before:])
