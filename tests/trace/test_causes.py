"""In real runs, the chain of causes of an event ends at the fault or at the operator's step."""

from functools import cache
from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState, TaskState
from swarmsim.trace.events import (
    BecameCandidate,
    BecameLeader,
    ContainerStarted,
    DrawMade,
    EntryNotFired,
    FaultEnded,
    FaultStarted,
    HeartbeatExpired,
    HostCrashed,
    ManagersListed,
    MessageDropped,
    NodeChanged,
    NodeRegistered,
    RunEnded,
    SessionFailed,
    SteadyReached,
    SteppedDown,
    StepSent,
    TaskChanged,
)
from swarmsim.trace.recorder import Recorded, Trace

AT = 20_000_000
#: The timeline entry that each run has at 20 s.
RUNS: dict[str, dict[str, Any]] = {
    "worker loses power": {"crash": "w1", "how": "power", "for": "60s"},
    "worker's engine dies": {"crash": "w1", "how": "process"},
    "leader loses power": {"crash": "m1", "how": "power"},
    "leader's engine dies": {"crash": "m1", "how": "process", "for": "70s"},
    "worker is cut off": {"partition": "w1", "for": "60s"},
    "worker is not heard": {"partition": "w1", "direction": "out", "for": "60s"},
    "worker hears nobody": {"partition": "w1", "direction": "in", "for": "60s"},
    "leader is cut off": {"partition": "m1", "for": "60s"},
    "worker's packets are late": {"delay": "w1", "by": "20s", "for": "60s"},
    "containers are killed": {"kill": "web"},
    "worker is drained": {"drain": "w1"},
}
#: The first node that is marked DOWN, for the runs that have one.
DOWN = {
    "worker loses power": "w1",
    "worker's engine dies": "w1",
    "leader loses power": "m1",
    "leader's engine dies": "m1",
    "worker is cut off": "w1",
    "worker is not heard": "w1",
    "leader is cut off": "m1",
    "worker's packets are late": "w1",
}
RUNS_WITH_ELECTION = ["leader loses power", "leader's engine dies", "leader is cut off"]
#: Events about the run itself, which have no recorded cause.
UNCAUSED_EVENTS = (DrawMade, EntryNotFired, ManagersListed, RunEnded, SteadyReached)


def run(*entries: dict[str, Any], seed: int = 1) -> Trace:
    service = {"image": "nginx", "deploy": {"replicas": 6}, "x-sim": {"pull": "1s..2s", "start": "200ms"}}
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 3}, services={"web": service}, timeline=list(entries), duration="150s"
    )
    return swarmsim.run(scenario, seed).trace


@cache
def trace_of(name: str) -> Trace:
    return run({"at": "20s", **RUNS[name]})


def root(trace: Trace, recorded: Recorded) -> Recorded:
    return trace.chain(recorded.seq)[-1]


def kinds(trace: Trace, recorded: Recorded) -> list[type]:
    return [type(r.event) for r in trace.chain(recorded.seq)]


def after(trace: Trace, *kinds: type) -> list[Recorded]:
    return [r for r in (trace.of(*kinds) if kinds else trace) if r.at > AT]


def is_entry(recorded: Recorded) -> bool:
    """Return whether the event is the fault or step at 20 s."""
    return type(recorded.event) in (FaultStarted, StepSent) and recorded.at == AT


def in_order(expected: list[type], actual: list[type]) -> bool:
    """Return whether `expected` is a subsequence of `actual`."""
    rest = iter(actual)
    return all(kind in rest for kind in expected)


# ---- effects of one fault ----
@pytest.mark.slow
@pytest.mark.parametrize("name", DOWN)
def test_node_down_traces_back_to_the_fault(name: str) -> None:
    """HeartbeatExpired and the node's change to DOWN both lead back to the fault."""
    trace = trace_of(name)
    expired = [r for r in after(trace, HeartbeatExpired) if r.event.node == DOWN[name]]
    marked = [r for r in after(trace, NodeChanged) if r.event.state is NodeState.DOWN]

    assert next(r.event.node for r in marked) == DOWN[name]
    for recorded in (*expired, *marked):
        assert is_entry(root(trace, recorded)), kinds(trace, recorded)
    for recorded in marked:
        assert HeartbeatExpired in kinds(trace, recorded)


@pytest.mark.parametrize(
    ("name", "silence"),
    [
        ("worker loses power", HostCrashed),
        ("worker's engine dies", HostCrashed),
        ("leader loses power", HostCrashed),
        ("worker is cut off", MessageDropped),
        ("worker is not heard", MessageDropped),
        ("leader is cut off", MessageDropped),
    ],
)
def test_chain_of_a_down_node_includes_the_crash_or_dropped_message(name: str, silence: type) -> None:
    trace = trace_of(name)

    marked = next(r for r in after(trace, NodeChanged) if r.event.state is NodeState.DOWN)

    assert in_order([NodeChanged, HeartbeatExpired, silence, FaultStarted], kinds(trace, marked))


@pytest.mark.parametrize("name", RUNS_WITH_ELECTION)
def test_election_traces_back_to_the_fault(name: str) -> None:
    """The chain passes through the candidacy of the manager that lost contact with the old leader."""
    trace = trace_of(name)
    elected = after(trace, BecameLeader)

    assert elected
    for recorded in elected:
        assert is_entry(root(trace, recorded)), kinds(trace, recorded)
        assert in_order([BecameLeader, BecameCandidate, FaultStarted], kinds(trace, recorded))


def replaced(trace: Trace) -> list[Recorded]:
    """Return the changes to RUNNING and the container starts of replacement tasks after 20 s."""
    return [
        r
        for r in after(trace, TaskChanged, ContainerStarted)
        if type(r.event) is ContainerStarted or (r.event.now is TaskState.RUNNING and r.event.was < TaskState.RUNNING)
    ]


@pytest.mark.parametrize("name", [name for name in RUNS if name != "worker hears nobody"])
def test_replacement_task_traces_back_to_the_fault(name: str) -> None:
    trace = trace_of(name)
    events = replaced(trace)

    assert len(events) >= 2
    for recorded in events:
        assert is_entry(root(trace, recorded)), kinds(trace, recorded)


@pytest.mark.parametrize("name", RUNS)
def test_every_later_event_traces_back_to_the_entry(name: str) -> None:
    """The swarm is otherwise idle, so this holds for events of every class."""
    trace = trace_of(name)

    strays = [r for r in after(trace) if not is_entry(root(trace, r)) and type(r.event) not in UNCAUSED_EVENTS]

    assert [(r.at, type(r.event).__name__, [k.__name__ for k in kinds(trace, r)]) for r in strays] == []


# ---- several faults ----
def test_each_of_two_faults_is_the_cause_of_its_own_effects() -> None:
    """A worker dies, then the leader. The worker is marked DOWN because it died, not because the leader changed."""
    trace = run(
        {"at": "20s", "crash": "w1", "how": "power", "name": "first"},
        {"at": "21s", "crash": "m1", "how": "power", "name": "second"},
    )
    marked = {
        r.event.node: root(trace, r).event.entry for r in trace.of(NodeChanged) if r.event.state is NodeState.DOWN
    }

    assert marked == {"w1": "first", "m1": "second"}
    assert {root(trace, r).event.entry for r in trace.of(BecameLeader)} == {"second"}


def test_recovery_traces_back_to_the_end_of_the_fault() -> None:
    """A node is READY again because its host started, because the fault ended."""
    trace = trace_of("worker loses power")

    ready = next(r for r in after(trace, NodeChanged) if r.event.state is NodeState.READY)

    assert in_order([NodeChanged, FaultEnded, FaultStarted], kinds(trace, ready))


def test_repeated_partition_is_the_cause_of_its_own_effects() -> None:
    """The first partition ended long before, and must not be blamed."""
    cuts = [{"at": f"{at}s", "partition": "w1", "for": "30s", "name": f"cut{at}"} for at in (20, 80)]
    trace = run(*cuts)

    marked = [r for r in trace.of(NodeChanged) if r.event.state is NodeState.DOWN and r.event.node == "w1"]

    assert [root(trace, r).event.entry for r in marked] == ["cut20", "cut80"]


@pytest.mark.parametrize("name", ["leader loses power", "leader's engine dies", "leader is cut off"])
def test_sessions_fail_because_of_the_fault(name: str) -> None:
    trace = trace_of(name)
    events = after(trace, SessionFailed, NodeRegistered)

    assert len(events) >= 8
    assert all(is_entry(root(trace, r)) for r in events)


def test_a_leader_that_is_cut_off_steps_down_because_of_the_fault() -> None:
    trace = trace_of("leader is cut off")

    down = next(r for r in after(trace, SteppedDown) if r.event.node == "m1")

    assert is_entry(root(trace, down))


@pytest.mark.parametrize("name", RUNS)
def test_a_cause_is_never_later_than_its_effect(name: str) -> None:
    trace = trace_of(name)

    assert all(r.cause < r.seq and (not r.cause or trace[r.cause].at <= r.at) for r in trace)
    assert all(a.at <= b.at for a, b in zip(trace.events, trace.events[1:], strict=False)), "time goes forward"
