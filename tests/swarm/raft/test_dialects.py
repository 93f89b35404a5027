"""Differences between Raft implementations, following the table in `swarmsim.swarm.raft.dialects`."""

from random import Random
from typing import Any

import pytest

from swarmsim.swarm.raft.config import Config
from swarmsim.swarm.raft.dialects import DIALECTS, RefloatedDialect, dialect
from swarmsim.swarm.raft.messages import (
    AppendEntries,
    AppendEntriesResponse,
    ConfState,
    Heartbeat,
    PreVote,
    PreVoteResponse,
    RequestVote,
    RequestVoteResponse,
    Snapshot,
)
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.swarm.raft.state import CANDIDATE, FOLLOWER, LEADER, PRE_CANDIDATE, Role
from tests.swarm.raft import network

ETCD, PAPER, REFLOATED = "swarmkit", "paper", "refloated"


def server(name: str, core: type[RawNode] | None = None, **options: Any) -> RawNode:
    """Return server 1 of five, in term 1, with a log of one entry."""
    config = Config(id=1, rng=Random(3), election_tick=100, heartbeat_tick=10, **options)
    snapshot = Snapshot(1, 1, ConfState((1, 2, 3, 4, 5)))
    raft = (core or dialect(name))(config, snapshot=snapshot)
    raft.become_follower(1, 0)
    return raft


def drain_ready(raft: RawNode) -> list[Any]:
    """Process every pending Ready, and return the messages."""
    messages: list[Any] = []
    while raft.has_ready():
        messages += raft.ready().messages
        raft.advance()
    return messages


def candidate(name: str, core: type[RawNode] | None = None) -> RawNode:
    raft = server(name, core)
    raft.campaign()
    drain_ready(raft)
    assert raft.role is CANDIDATE
    raft.election_elapsed = 40
    return raft


def timer(raft: RawNode) -> tuple[int, int]:
    return raft.election_elapsed, raft.randomized_election_timeout


EMPTY_LOG = {"last_log_index": 0, "last_log_term": 0}  # too short to get any vote


@pytest.mark.parametrize(("name", "continues"), [(ETCD, False), (PAPER, True), (REFLOATED, True)])
def test_higher_term_resets_a_followers_timer_only_in_etcd(name: str, continues: bool) -> None:
    raft = server(name)
    raft.election_elapsed, before = 40, raft.randomized_election_timeout

    raft.step(RequestVote(2, 1, 5, **EMPTY_LOG))

    assert (raft.current_term, raft.role) == (5, FOLLOWER)
    assert (timer(raft) == (40, before)) == continues
    assert continues or raft.election_elapsed == 0


@pytest.mark.parametrize(("name", "continues"), [(ETCD, False), (PAPER, True), (REFLOATED, False)])
def test_higher_term_resets_a_candidates_timer_except_in_the_paper(name: str, continues: bool) -> None:
    raft = candidate(name)
    before = timer(raft)

    raft.step(RequestVote(2, 1, raft.current_term + 1, **EMPTY_LOG))

    assert raft.role is FOLLOWER
    assert (timer(raft) == before) == continues


def leader(name: str) -> RawNode:
    raft = candidate(name)
    for voter in (2, 3):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, True))
    drain_ready(raft)
    assert raft.role is LEADER
    return raft


@pytest.mark.parametrize("name", DIALECTS)
def test_a_leader_that_sees_a_higher_term_arms_its_timer(name: str) -> None:
    """A leader has no election timer to continue: its counter measured rounds of heartbeats."""
    raft = leader(name)
    raft.election_elapsed = 40

    raft.step(RequestVote(2, 1, raft.current_term + 1, **EMPTY_LOG))

    assert raft.role is FOLLOWER
    assert raft.election_elapsed == 0


@pytest.mark.parametrize("name", DIALECTS)
@pytest.mark.parametrize("term", [1, 5])
def test_heartbeat_resets_a_followers_timer(name: str, term: int) -> None:
    """This holds for a leader of the same or a later term (Raft section 5.2)."""
    raft = server(name)
    raft.election_elapsed, raft.randomized_election_timeout = 40, 300  # outside the random range

    raft.step(Heartbeat(2, 1, term, 1, 0))

    assert (raft.leader_id, raft.election_elapsed) == (2, 0)
    assert (raft.randomized_election_timeout in range(100, 200)) == (term == 5), "each term has its own draw"


@pytest.mark.parametrize("name", DIALECTS)
def test_deposed_leader_grants_its_vote_except_in_refloated(name: str) -> None:
    """In "Raft Refloated" only a follower grants votes. Elsewhere, so does a server that has just stepped down."""
    raft = leader(name)
    term, last = raft.current_term + 1, raft.log.last_index

    raft.step(RequestVote(2, 1, term, last, term - 1))

    assert drain_ready(raft) == [RequestVoteResponse(1, 2, term, name != REFLOATED)]


@pytest.mark.parametrize(("name", "granted"), [(ETCD, True), (PAPER, True), (REFLOATED, False)])
def test_deposed_candidate_grants_its_vote_except_in_refloated(name: str, granted: bool) -> None:
    raft = candidate(name)
    term = raft.current_term + 1

    raft.step(RequestVote(2, 1, term, 9, 1))

    assert drain_ready(raft) == [RequestVoteResponse(1, 2, term, granted)]
    assert raft.voted_for == (2 if granted else 0)


@pytest.mark.parametrize("name", DIALECTS)
def test_follower_grants_its_vote_in_a_higher_term(name: str) -> None:
    raft = server(name)

    raft.step(RequestVote(2, 1, 5, 9, 1))

    assert drain_ready(raft) == [RequestVoteResponse(1, 2, 5, True)]


@pytest.mark.parametrize("name", DIALECTS)
def test_leader_in_its_lease_does_not_answer_a_vote_request(name: str) -> None:
    """Raft section 6: the request is disregarded."""
    raft = network.leader(cls=dialect(name), check_quorum=True)

    raft.step(RequestVote(2, 1, 5, 9, 1))

    assert (raft.role, drain_ready(raft)) == (LEADER, [])


def test_server_that_refused_a_vote_can_vote_for_another_in_that_term() -> None:
    raft = candidate(REFLOATED)
    term = raft.current_term + 1
    raft.step(RequestVote(2, 1, term, 9, 1))

    raft.step(RequestVote(3, 1, term, 9, 1))

    assert raft.voted_for == 3


@pytest.mark.parametrize(("name", "role"), [(ETCD, FOLLOWER), (PAPER, CANDIDATE), (REFLOATED, CANDIDATE)])
def test_candidate_refused_by_a_majority_steps_down_only_in_etcd(name: str, role: Role) -> None:
    raft = candidate(name)

    for voter in (2, 3, 4):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))

    assert raft.role is role


@pytest.mark.parametrize(("name", "role"), [(ETCD, FOLLOWER), (PAPER, PRE_CANDIDATE), (REFLOATED, PRE_CANDIDATE)])
def test_pre_candidate_refused_by_a_majority_steps_down_only_in_etcd(name: str, role: Role) -> None:
    raft = server(name, pre_vote=True)
    raft.campaign()
    drain_ready(raft)

    for voter in (2, 3, 4):
        raft.step(PreVoteResponse(voter, 1, raft.current_term, False))

    assert raft.role is role


@pytest.mark.parametrize("name", DIALECTS)
def test_pre_candidate_with_a_majority_becomes_a_candidate(name: str) -> None:
    raft = server(name, pre_vote=True)
    raft.campaign()
    drain_ready(raft)

    for voter in (2, 3):
        raft.step(PreVoteResponse(voter, 1, raft.current_term + 1, True))

    assert (raft.role, raft.current_term) == (CANDIDATE, 2)


@pytest.mark.parametrize("name", DIALECTS)
def test_a_majority_elects_in_every_dialect(name: str) -> None:
    raft = candidate(name)

    for voter in (2, 3):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, True))

    assert raft.role is LEADER
    sent = {(type(m), m.dst) for m in drain_ready(raft)}
    assert sent == {(AppendEntries, other) for other in (2, 3, 4, 5)}, "and tells them at once"


@pytest.mark.parametrize(("name", "answered"), [(ETCD, False), (PAPER, True), (REFLOATED, True)])
def test_messages_of_an_earlier_term_are_answered_except_in_etcd(name: str, answered: bool) -> None:
    """RequestVote and AppendEntries rule 1, without CheckQuorum and PreVote."""
    raft = server(name)
    raft.become_follower(5, 0)
    drain_ready(raft)

    for message in (Heartbeat(2, 1, 3, 1, 0), AppendEntries(2, 1, 3, 1, 1, (), 1), RequestVote(2, 1, 3, 9, 2)):
        raft.step(message)

    messages = [(type(m), m.term) for m in drain_ready(raft)]
    kinds = [AppendEntriesResponse, AppendEntriesResponse, RequestVoteResponse]
    assert messages == ([(kind, 5) for kind in kinds] if answered else [])


@pytest.mark.parametrize("name", [PAPER, REFLOATED])
def test_pre_vote_of_an_earlier_term_is_refused_with_the_current_term(name: str) -> None:
    raft = server(name, pre_vote=True)
    raft.become_follower(5, 0)
    drain_ready(raft)

    raft.step(PreVote(2, 1, 3, 9, 2))

    assert drain_ready(raft) == [PreVoteResponse(1, 2, 5, False)]


@pytest.mark.parametrize(("name", "granted"), [(ETCD, True), (PAPER, False), (REFLOATED, False)])
def test_pre_vote_is_granted_despite_an_active_leader_only_in_etcd(name: str, granted: bool) -> None:
    """Thesis section 9.6 refuses it. etcd refuses it only within the lease of CheckQuorum."""
    raft = server(name, pre_vote=True)
    raft.step(Heartbeat(3, 1, 1, 1, 0))
    drain_ready(raft)

    raft.step(PreVote(2, 1, 2, 9, 1))

    assert [m for m in drain_ready(raft) if m.dst == 2] == ([PreVoteResponse(1, 2, 2, True)] if granted else [])


def test_pre_vote_is_granted_if_no_leader_is_known() -> None:
    raft = server(PAPER, pre_vote=True)

    raft.step(PreVote(2, 1, 2, 9, 1))

    assert drain_ready(raft) == [PreVoteResponse(1, 2, 2, True)]


def test_pre_vote_is_granted_after_the_minimum_election_timeout() -> None:
    raft = server(PAPER, pre_vote=True)
    raft.step(Heartbeat(3, 1, 1, 1, 0))
    drain_ready(raft)
    raft.election_elapsed = 100

    raft.step(PreVote(2, 1, 2, 9, 1))

    assert drain_ready(raft) == [PreVoteResponse(1, 2, 2, True)]


@pytest.mark.parametrize(("name", "is_new"), [(ETCD, False), (PAPER, True), (REFLOATED, True)])
def test_granted_vote_resets_the_timer(name: str, is_new: bool) -> None:
    """LogCabin chooses a new random timeout. etcd restarts the same one."""
    raft = server(name)
    raft.election_elapsed, raft.randomized_election_timeout = 40, 300  # outside the random range

    raft.step(RequestVote(2, 1, 1, 9, 1))

    assert (raft.voted_for, raft.election_elapsed) == (2, 0)
    assert (raft.randomized_election_timeout in range(100, 200)) == is_new
    assert is_new or raft.randomized_election_timeout == 300


@pytest.mark.parametrize("name", [PAPER, REFLOATED])
def test_repeated_vote_is_granted_without_a_new_timeout(name: str) -> None:
    raft = server(name)
    raft.step(RequestVote(2, 1, 1, 9, 1))
    raft.randomized_election_timeout = 300

    raft.step(RequestVote(2, 1, 1, 9, 1))

    assert [m.vote_granted for m in drain_ready(raft)] == [True, True]
    assert raft.randomized_election_timeout == 300


@pytest.mark.parametrize("name", [PAPER, REFLOATED])
def test_refused_vote_does_not_reset_the_timer(name: str) -> None:
    raft = server(name)
    raft.election_elapsed, before = 40, raft.randomized_election_timeout

    raft.step(RequestVote(2, 1, 1, **EMPTY_LOG))

    assert raft.voted_for == 0
    assert timer(raft) == (40, before)


# ---- candidates' own timers ------------------------------------------------------------------------------


def test_candidate_chooses_its_timeout_from_its_own_range() -> None:
    core = dialect(REFLOATED, (23, 46))
    raft = candidate(REFLOATED, core)
    timeouts = set()
    for _ in range(60):
        timeouts.add(raft.randomized_election_timeout)
        raft.become_candidate()
    raft.become_follower(raft.current_term, 0)

    assert timeouts <= set(range(23, 47))
    assert len(timeouts) > 10
    assert 100 <= raft.randomized_election_timeout <= 199


def test_backoff_doubles_with_each_election_that_a_majority_refused() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, (10, 10), backoff=True))
    timeouts = [raft.randomized_election_timeout]
    for _ in range(3):
        for voter in (2, 3, 4, 5):
            raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))
        raft.campaign()
        drain_ready(raft)
        timeouts.append(raft.randomized_election_timeout)
    raft.step(Heartbeat(3, 1, raft.current_term, 1, 0))
    raft.campaign()

    assert timeouts == [10, 20, 40, 80]
    assert raft.randomized_election_timeout == 10


def test_refusal_by_a_bare_majority_causes_backoff() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, (10, 10), backoff=True))
    for voter in (2, 3, 4):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))

    raft.campaign()

    assert raft.randomized_election_timeout == 20


def test_backoff_without_a_candidate_range_doubles_the_follower_timeout() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, backoff=True))
    for voter in (2, 3, 4, 5):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))

    raft.campaign()

    assert raft.randomized_election_timeout in range(200, 399, 2)


def test_candidate_range_does_not_imply_backoff() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, (10, 10)))
    for voter in (2, 3, 4, 5):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))

    raft.campaign()

    assert raft.randomized_election_timeout == 10


def test_winning_an_election_resets_the_defeat_count() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, (10, 10), backoff=True))
    for voter in (2, 3, 4, 5):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, False))
    raft.campaign()
    drain_ready(raft)
    for voter in (2, 3):
        raft.step(RequestVoteResponse(voter, 1, raft.current_term, True))
    assert raft.role is LEADER

    assert raft.defeats == 0  # type: ignore[attr-defined]


def test_election_without_a_refusing_majority_causes_no_backoff() -> None:
    raft = candidate(REFLOATED, dialect(REFLOATED, (10, 10), backoff=True))
    raft.step(RequestVoteResponse(2, 1, raft.current_term, False))

    raft.campaign()

    assert raft.randomized_election_timeout == 10


def test_only_refloated_supports_candidate_timers() -> None:
    with pytest.raises(ValueError, match="paper knows no timers of candidates"):
        dialect(PAPER, (1, 2))
    with pytest.raises(ValueError, match="no dialect named 'zab'"):
        dialect("zab")
    assert dialect(REFLOATED, (1, 2)) is dialect(REFLOATED, (1, 2))
    assert issubclass(dialect(REFLOATED, (1, 2)), RefloatedDialect)


def test_election_timeout_range_is_configurable() -> None:
    raft = server(ETCD, election_tick_most=104)
    wide = server(ETCD)

    assert {raft.draw_election_timeout() for _ in range(200)} == set(range(100, 105))
    assert {wide.draw_election_timeout() for _ in range(4000)} == set(range(100, 200))
    assert {server(ETCD, election_tick_most=100).draw_election_timeout() for _ in range(20)} == {100}
    with pytest.raises(ValueError, match="election_tick_most"):
        Config(id=1, rng=Random(1), election_tick=10, election_tick_most=9)
