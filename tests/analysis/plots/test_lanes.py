"""The manager lanes, which show the role as the height of a bar and the term as a number."""

from swarmsim.analysis.history import History
from swarmsim.analysis.history.nodes import RaftRole
from swarmsim.analysis.plots.lanes import SHAPES, RolePeriod, lanes, raft_members, role_periods
from swarmsim.trace.events import (
    BecameCandidate,
    BecameFollower,
    HostCrashed,
    MembershipChanged,
    NodeLeft,
    RaftRestarted,
    SteppedDown,
)
from swarmsim.trace.recorder import Trace
from .story import Story, us


def labels(trace: Trace) -> list[str]:
    return [t.get_text() for t in lanes(trace).texts]


def lane(trace: Trace, name: str, end: float = 60) -> list[RolePeriod]:
    return role_periods(History(trace).nodes.by_name[name], us(end))


def test_members_start_with_their_preformed_roles_and_term() -> None:
    trace = Story(3, 0).end(60)

    assert lane(trace, "m1") == [RolePeriod(0, us(60), RaftRole.LEADER, 2, 2)]
    assert lane(trace, "m2") == [RolePeriod(0, us(60), RaftRole.FOLLOWER, 2, 2)]


def test_a_host_that_is_off_has_a_gap_and_comes_back_as_a_follower() -> None:
    story = Story(3, 0)
    story.crash(10, "m1")
    story.comes_back(30, "m1", term=2)

    assert lane(story.end(60), "m1") == [
        RolePeriod(0, us(10), RaftRole.LEADER, 2, 2),
        RolePeriod(us(10), us(30), None, 2, 2),
        RolePeriod(us(30), us(60), RaftRole.FOLLOWER, 2, 2),
    ]


def test_a_candidate_that_tries_again_is_one_bar_with_its_first_and_last_term() -> None:
    story = Story(3, 0)
    for n in range(4):
        story.add(20 + 10 * n, BecameCandidate("m2", 3 + n))

    assert lane(story.end(60), "m2")[1:] == [RolePeriod(us(20), us(60), RaftRole.CANDIDATE, 3, 6)]
    assert "candidate, terms 3 to 6" in labels(story.trace)


def test_a_deposed_leader_and_its_successor_overlap() -> None:
    """The old leader keeps leading in its term until it has missed a quorum for one election timeout."""
    story = Story(3, 0)
    story.elected(20, "m2", 3, "m3")
    story.add(25, SteppedDown("m1", 2, "no quorum"))

    trace = story.end(60)

    assert lane(trace, "m1")[0] == RolePeriod(0, us(25), RaftRole.LEADER, 2, 2)
    assert lane(trace, "m2")[1] == RolePeriod(us(20), us(60), RaftRole.LEADER, 3, 3)


def test_new_term_of_a_follower_starts_a_new_labeled_period() -> None:
    story = Story(3, 0)
    story.add(30, BecameFollower("m3", 7, ""))
    story.add(31, BecameFollower("m3", 7, "m1"))

    assert lane(story.end(60), "m3") == [
        RolePeriod(0, us(30), RaftRole.FOLLOWER, 2, 2),
        RolePeriod(us(30), us(60), RaftRole.FOLLOWER, 7, 7),
    ]
    assert "term 7" in labels(story.trace)


def test_leader_label_has_the_role_and_the_term() -> None:
    assert "leader, term 2" in labels(Story(3, 0).end(60))


def test_a_worker_has_no_lane_and_a_promoted_one_gets_one() -> None:
    story = Story(1, 2)
    story.add(5, HostCrashed("w1", "power"))
    story.add(10, BecameFollower("w2", 2, "m1"))

    assert [node.name for node in raft_members(History(story.end(60)))] == ["m1", "w2"]


def test_candidacy_too_short_to_be_seen_gets_a_marker() -> None:
    story = Story(3, 0)
    story.add(20, BecameCandidate("m2", 3))
    story.elected(20.01, "m2", 3, "m1", "m3")

    signs = [line for line in lanes(story.end(600)).lines if line.get_marker() == "^"]

    assert [list(line.get_xdata()) for line in signs] == [[20.0]]


def test_a_manager_whose_links_are_disturbed_is_underlined() -> None:
    story = Story(3, 0)
    story.fault(10, "partition", "m2")
    story.fault_ends(40, "partition", "m2")

    underlines = [line for line in lanes(story.end(60)).lines if list(line.get_xdata()) == [10.0, 40.0]]

    assert [list(line.get_ydata()) for line in underlines] == [[1.95, 1.95]]


def test_roles_are_distinguishable_by_height_without_color() -> None:
    heights = [SHAPES[role].height for role in (RaftRole.LEADER, RaftRole.CANDIDATE, RaftRole.FOLLOWER)]

    assert heights == sorted(heights, reverse=True)
    assert len(set(heights)) == 3


def test_server_that_is_not_a_member_has_no_bar() -> None:
    """m2 left the swarm, m3 applied a configuration without itself, and s4 is a spare until it is added."""
    story = Story(3, 0)
    story.add(0, RaftRestarted("s4", 0, "", 0, 0))
    story.add(10, NodeLeft("m2"))
    story.add(20, MembershipChanged("m3", 9, ("m1", "m2")))
    story.add(30, BecameFollower("s4", 2, "m1"))
    trace = story.end(60)

    assert [lane(trace, name) for name in ("m2", "m3", "s4")] == [
        [RolePeriod(0, us(10), RaftRole.FOLLOWER, 2, 2)],
        [RolePeriod(0, us(20), RaftRole.FOLLOWER, 2, 2)],
        [RolePeriod(us(30), us(60), RaftRole.FOLLOWER, 2, 2)],
    ]
