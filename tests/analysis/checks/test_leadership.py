"""The leader in a trace is the running manager that leads in the highest term (docs/scenarios.md#selectors)."""

from typing import Any

import pytest

from swarmsim.analysis.checks import dispatch_events
from swarmsim.analysis.checks.convergence.leadership import LeaderTracker
from swarmsim.trace.events import (
    BecameCandidate,
    BecameFollower,
    BecameLeader,
    HostCrashed,
    ManagerStopped,
    RaftRestarted,
    SteppedDown,
    SwarmReady,
)
from swarmsim.trace.recorder import Trace

READY = SwarmReady("m1", ("m1", "m2", "m3"), ())
FORMED = [READY, *(RaftRestarted(m, 2, "m1", 2, 2) for m in ("m1", "m2", "m3"))]


def leaders(*events: Any) -> list[str]:
    """Return the leader after each event, starting from a pre-formed swarm."""
    trace, leadership, names = Trace(), LeaderTracker(), []
    for event in FORMED:
        trace.record(event, 0, 0)
    dispatch_events(trace, [leadership])
    for event in events:
        trace = Trace()
        trace.record(event, 5, 0)
        dispatch_events(trace, [leadership])
        names.append(leadership.leader)
    return names


def test_first_leader_is_that_of_the_preformed_swarm() -> None:
    leadership, trace = LeaderTracker(), Trace()
    before = leadership.leader
    trace.record(READY, 0, 0)
    dispatch_events(trace, [leadership])

    assert (before, leadership.leader) == ("", "m1")


@pytest.mark.parametrize(
    "end",
    [
        SteppedDown("m1", 2, "no quorum"),
        BecameFollower("m1", 3, ""),
        BecameCandidate("m1", 3),
        HostCrashed("m1", "power"),
        ManagerStopped("m1", "manager stopped: failed to save entries to storage"),
        RaftRestarted("m1", 2, "m1", 2, 2),
    ],
    ids=lambda event: type(event).__name__,
)
def test_leadership_ends_when_the_leader_steps_down_or_stops(end: Any) -> None:
    assert leaders(end) == [""]


@pytest.mark.parametrize(
    "other",
    [
        SteppedDown("m2", 2, ""),
        BecameFollower("m2", 2, "m1"),
        HostCrashed("m2", "power"),
        RaftRestarted("m2", 2, "", 2, 2),
    ],
    ids=lambda event: type(event).__name__,
)
def test_events_on_other_managers_do_not_end_the_leadership(other: Any) -> None:
    assert leaders(other) == ["m1"]


def test_leader_of_the_higher_term_wins() -> None:
    """The old leader is cut off and has not noticed yet."""
    assert leaders(BecameLeader("m2", 3), SteppedDown("m1", 2, "no quorum")) == ["m2", "m2"]


def test_leader_of_a_lower_term_counts_again_if_the_newer_leader_crashes() -> None:
    """The old leader is still running and has not stepped down."""
    assert leaders(BecameLeader("m2", 3), HostCrashed("m2", "power")) == ["m2", "m1"]


def test_first_leader_has_the_term_in_which_the_swarm_was_formed() -> None:
    """Only a leader of a later term outranks it."""
    leadership, trace = LeaderTracker(), Trace()
    for event in FORMED:
        trace.record(event, 0, 0)
    trace.record(BecameLeader("m2", 1), 5, 0)
    dispatch_events(trace, [leadership])

    assert leadership.leader == "m1"
