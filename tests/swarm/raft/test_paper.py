"""The paper's initial state (Figure 2) and its rule for membership (section 6), as options of a server."""

import pytest

from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeType,
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    ReadState,
    Role,
    Snapshot,
)
from swarmsim.swarm.raft.ablation import node_class
from swarmsim.swarm.raft.messages import AppendEntries, RequestVoteResponse
from swarmsim.swarm.raft.paper import StartsEmpty, UsesLatestConfiguration
from tests.swarm.raft.network import FixedRandom, ack, append, ask_vote, leader, pump, run_ready, server, terms, ticks


def adds(id: int, index: int) -> Entry:
    return Entry(1, index, EntryType.CONF_CHANGE, ConfChange(ConfChangeType.ADD_NODE, id))


@pytest.mark.parametrize(("log", "expected"), [([], []), ([1], [1, 2])])
def test_only_the_leader_of_term_one_reads_without_an_empty_entry(log: list[int], expected: list[int]) -> None:
    raft = leader(voters=(1,), log=log, cls=StartsEmpty)

    raft.read_index("read")

    assert terms(raft) == expected
    assert run_ready(raft).read_states == [ReadState(len(expected), "read")]


def test_both_options_can_be_combined() -> None:
    raft = leader(cls=node_class([StartsEmpty, UsesLatestConfiguration]))

    raft.propose_conf_change(ConfChange(ConfChangeType.ADD_NODE, 4))

    assert (raft.log.last_index, raft.conf.voters) == (1, (1, 2, 3, 4))


def test_restarted_server_uses_an_uncommitted_configuration_in_its_log() -> None:
    start = Snapshot(0, 0, ConfState((1, 2, 3)))

    raft = UsesLatestConfiguration(Config(1, FixedRandom()), HardState(1), start, [adds(4, index=1)])

    assert (raft.commit_index, raft.conf.voters) == (0, (1, 2, 3, 4))


def test_configuration_for_a_snapshot_includes_the_change_at_its_last_index() -> None:
    """Section 7: a snapshot has "the latest configuration in the log as of last included index"."""
    raft = server(log=[1], cls=UsesLatestConfiguration)

    raft.step(AppendEntries(2, 1, 1, 1, 1, (adds(4, index=2),), 2))

    assert raft.configuration_at(1).voters == (1, 2, 3)
    assert raft.configuration_at(2).voters == (1, 2, 3, 4)


def test_overwritten_change_gives_way_to_the_previous_configuration() -> None:
    """Thesis 4.1."""
    raft = server(cls=UsesLatestConfiguration)
    raft.step(AppendEntries(2, 1, 1, 0, 0, (adds(4, index=1), adds(5, index=2)), 1))

    append(raft, (1, 1), [2], src=3, term=2)

    assert raft.conf.voters == (1, 2, 3, 4)


def test_new_command_does_not_lower_a_match_index() -> None:
    """Figure 2: matchIndex "increases monotonically"."""
    raft = leader(peers_match=True, cls=UsesLatestConfiguration)

    raft.propose(b"x")

    assert raft.progress[2].match_index == 1


def test_leader_steps_down_only_when_its_own_removal_is_committed() -> None:
    raft = leader(peers_match=True, cls=UsesLatestConfiguration, disable_conf_change_validation=True)
    raft.propose_conf_change(ConfChange(ConfChangeType.ADD_NODE, 4))
    raft.propose_conf_change(ConfChange(ConfChangeType.REMOVE_NODE, 1))

    roles = {}
    for index in (2, 3):
        ack(raft, 2, index)
        ack(raft, 3, index)
        pump(raft)
        roles[raft.last_applied] = raft.role

    assert roles == {2: Role.LEADER, 3: Role.FOLLOWER}


def removed_server(commit: int) -> UsesLatestConfiguration:
    """Return server 1 of 3 after a restart, with its own removal at index 1."""
    removal = Entry(1, 1, EntryType.CONF_CHANGE, ConfChange(ConfChangeType.REMOVE_NODE, 1))
    start = Snapshot(0, 0, ConfState((1, 2, 3)))
    raft = UsesLatestConfiguration(Config(1, FixedRandom()), HardState(1, 0, commit), start, [removal])
    pump(raft)
    return raft


@pytest.mark.parametrize(("commit", "role"), [(0, Role.CANDIDATE), (1, Role.FOLLOWER)])
def test_removed_server_campaigns_until_its_removal_is_committed(commit: int, role: Role) -> None:
    """Thesis 4.2.2."""
    raft = removed_server(commit)

    ticks(raft, 2 * raft.config.election_tick)

    assert raft.role is role


def test_removed_server_does_not_count_its_own_vote() -> None:
    raft = removed_server(commit=0)
    raft.campaign()

    roles = []
    for voter in (2, 3):
        raft.step(RequestVoteResponse(voter, 1, 2, True))
        pump(raft)
        roles.append(raft.role)

    assert roles == [Role.CANDIDATE, Role.LEADER]


def test_server_that_was_never_added_does_not_campaign() -> None:
    raft = server(voters=(2, 3), log=[1], cls=UsesLatestConfiguration)

    raft.campaign()

    assert raft.role is Role.FOLLOWER


@pytest.mark.parametrize(("elapsed", "term", "vote"), [(9, 1, 0), (10, 2, 4)])
def test_non_member_is_ignored_for_the_minimum_timeout_after_a_leader_spoke(elapsed: int, term: int, vote: int) -> None:
    raft = server(log=[1], cls=UsesLatestConfiguration, election_tick=10, random_value=5)
    append(raft, (1, 1))
    ticks(raft, elapsed)

    ask_vote(raft, 4, term=2)

    assert (raft.current_term, raft.voted_for) == (term, vote)


def test_non_member_gets_a_vote_if_no_leader_is_known() -> None:
    """Thesis 4.1: the voter may lack the entry that added the candidate."""
    raft = server(log=[1], cls=UsesLatestConfiguration)

    ask_vote(raft, 4, term=2)

    assert (raft.current_term, raft.voted_for) == (2, 4)
