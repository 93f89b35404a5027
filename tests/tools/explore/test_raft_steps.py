"""`propose`, `change_members`, `read`, `campaign`; spare servers; datagrams (docs/raft.md)."""

import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import (
    BecameLeader,
    ClientSaid,
    EntriesAppended,
    EntriesApplied,
    MembershipChanged,
    ReadAnswered,
    SnapshotInstalled,
    StepAnswered,
    VoteGranted,
    VoteRefused,
)

Entry = dict[str, Any]


def run(*timeline: Entry, managers: int = 5, spare: list[str] | None = None, duration: str = "4s", **raft: Any) -> Any:
    """Run a cluster led by m1, with 50 ms latency and instant disks. By default m4 and m5 are spares."""
    options = {"check_quorum": False, "fsync": "0s", **raft}
    if spare != []:
        options["spare"] = spare or ["m4", "m5"]
    scenario = swarmsim.Scenario(
        cluster={"managers": managers, "only": "raft", "network": {"latency": "50ms"}, "raft": options},
        timeline=list(timeline),
        expect=[{"convergence": "waived"}],
        duration=duration,
    )
    return swarmsim.run(scenario, 1)


def answers(result: Any) -> dict[str, str]:
    return {r.event.entry: r.event.error for r in result.trace.of(StepAnswered)}


def groups(result: Any, node: str) -> list[tuple[int, tuple[str, ...], tuple[str, ...]]]:
    """Return (index, members, outgoing) for each membership change that the node applied, in order."""
    changes = [r.event for r in result.trace.of(MembershipChanged) if r.event.node == node]
    return [(e.index, e.members, e.outgoing) for e in changes]


def safe(result: Any) -> bool:
    return any(v.name == "raft safety" and str(v.state) == "PASS" for v in result.verdicts)


# ---- propose ---------------------------------------------------------------------------------------------


def test_proposed_entries_are_committed_by_a_majority() -> None:
    """The leader responds once it has the entries. Followers get them 50 ms later, and apply them after 100 ms more."""
    result = run({"at": "1s", "propose": "m1", "entries": 3})

    applied = {r.event.node: r.at for r in result.trace.of(EntriesApplied) if r.at}
    assert [r.event.text for r in result.trace.of(ClientSaid)] == ["m1 has them up to index 5"]
    assert applied == {"m1": 1_100_000, "m2": 1_150_000, "m3": 1_150_000}
    assert safe(result)


def test_follower_refuses_to_append() -> None:
    """raft.go `ErrLostLeadership`: SwarmKit's followers do not forward proposals."""
    result = run({"at": "1s", "propose": "m2"}, {"at": "1s", "change_members": "m3", "add": "m4"})

    message = "rpc error: code = FailedPrecondition desc = raft: failed to process the request: node lost leader status"
    assert set(answers(result).values()) == {message}


def test_crashed_server_refuses_with_the_docker_daemon_error() -> None:
    result = run({"at": "1s", "crash": "m2"}, {"at": "2s", "campaign": "m2"})

    assert "Cannot connect to the Docker daemon" in answers(result)["campaign"]


# ---- change_members --------------------------------------------------------------------------------------


def test_one_member_is_changed_by_a_plain_entry() -> None:
    result = run({"at": "1s", "change_members": "m1", "add": "m4"}, {"at": "2s", "change_members": "m1", "drop": "m2"})

    assert groups(result, "m1") == [(3, ("m1", "m2", "m3", "m4"), ()), (4, ("m1", "m3", "m4"), ())]
    assert groups(result, "m4") == groups(result, "m1")
    assert safe(result)


def test_several_members_change_through_a_joint_configuration_that_ends_automatically() -> None:
    """Raft section 6; etcd: `ConfChangeTransitionAuto`."""
    result = run({"at": "1s", "change_members": "m1", "add": ["m4", "m5"], "drop": ["m2", "m3"]})

    new, old = ("m1", "m4", "m5"), ("m1", "m2", "m3")
    assert groups(result, "m1") == [(3, new, old), (4, new, ())]
    assert groups(result, "m2") == [(3, new, old), (4, new, ())]  # the leader sends m2 its own removal
    assert groups(result, "m5")[-1] == (4, new, ())
    assert safe(result)


@pytest.mark.parametrize("more", [{}, {"drop": "m3"}])
def test_a_member_that_was_removed_can_come_back(more: Entry) -> None:
    """The member is added alone, or through a joint configuration."""
    result = run(
        {"at": "1s", "change_members": "m1", "drop": "m2"},
        {"at": "2s", "change_members": "m1", "add": "m2", **more},
        {"at": "3s", "campaign": "m2"},
        managers=3,
        spare=[],
    )

    assert groups(result, "m1")[-1][1:] == (("m1", "m2") if more else ("m1", "m2", "m3"), ())
    assert [r.event.node for r in result.trace.of(BecameLeader)] == ["m2"]


def test_entry_committed_with_a_change_is_counted_in_the_old_configuration() -> None:
    """During a write, the leader learns that two of three have the second entry, and that the change is in effect."""
    result = run(
        {"at": "500ms", "partition": "m2"},
        {"at": "1s", "change_members": "m1", "drop": "m1"},
        {"at": "1030ms", "propose": "m1"},
        {"at": "1040ms", "disk": "m1", "is": "slow", "by": "200ms", "for": "1s"},
        {"at": "1060ms", "disk": "m3", "is": "slow", "by": "150ms", "for": "1s"},
        {"at": "1050ms", "propose": "m1"},
        {"at": "1070ms", "propose": "m1"},
        managers=3,
        spare=[],
    )

    assert [r.event.first for r in result.trace.of(EntriesApplied) if r.event.node == "m1"][:2] == [3, 4]
    assert safe(result)


def test_restarted_server_restores_its_members_from_the_snapshot() -> None:
    """The commit index on its disk is older, because a new commit index alone is not synced."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 2, "only": "raft", "swarm": {"snapshot_interval": 5, "log_entries_for_slow_followers": 0}},
        timeline=[
            {"at": "1s", "propose": "m1", "entries": 3},
            {"at": "2s", "change_members": "m1", "drop": "m1"},
            {"at": "3s", "crash": "m2", "for": "1s", "torn": False},
        ],
        expect=[{"convergence": "waived"}],
        duration="6s",
    )

    result = swarmsim.run(scenario, 1)

    assert [r.event.node for r in result.trace.of(BecameLeader)] == ["m2"]  # by its own vote
    assert safe(result)


def test_newcomer_does_not_enter_a_joint_configuration_twice() -> None:
    """An earlier snapshot with the current configuration would make it panic: `config is already joint`."""
    result = run({"at": "1s", "change_members": "m1", "add": ["m4", "m5"]}, {"at": "2s", "propose": "m1"})

    installed = {r.event.node: r.event.index for r in result.trace.of(SnapshotInstalled)}
    assert set(installed) == {"m4", "m5"}
    assert min(installed.values()) >= 3  # the joint configuration is in it
    assert {r.event.node for r in result.trace.of(EntriesApplied) if r.at > 2_000_000} == {"m1", "m2", "m3", "m4", "m5"}
    assert result.state == "PASS"


def test_server_that_was_dropped_and_added_again_is_a_member_like_any_other() -> None:
    result = run(
        {"at": "1s", "change_members": "m1", "add": "m4", "drop": "m2"},
        {"at": "2s", "change_members": "m1", "add": "m2", "drop": "m3"},
        {"at": "2500ms", "crash": "m4"},
        {"at": "3s", "propose": "m1"},
    )

    assert groups(result, "m2")[-1][1] == ("m1", "m2", "m4")
    assert {r.event.node for r in result.trace.of(EntriesApplied) if r.at > 3_000_000} == {"m1", "m2"}
    assert safe(result)


def test_cluster_works_after_replaced_members_crash() -> None:
    result = run(
        {"at": "1s", "change_members": "m1", "add": ["m4", "m5"], "drop": ["m2", "m3"]},
        {"at": "2s", "crash": ["m2", "m3"]},
        {"at": "3s", "propose": "m1"},
    )

    assert {r.event.node for r in result.trace.of(EntriesApplied) if r.at > 3_000_000} == {"m1", "m4", "m5"}
    assert safe(result)


def test_leader_replaces_itself_and_the_others_elect_a_new_one() -> None:
    """etcd raft.go `switchToConfig`: it leads until its removal is applied."""
    result = run(
        {"at": "1s", "change_members": "m1", "add": "m4", "drop": "m1"}, {"at": "2s", "campaign": "m4"}, duration="6s"
    )

    assert groups(result, "m4")[-1][1:] == (("m2", "m3", "m4"), ())
    assert [r.event.node for r in result.trace.of(BecameLeader) if r.at] == ["m4"]
    assert safe(result)


def test_second_change_is_refused_while_one_is_not_applied() -> None:
    """etcd raft.go `stepLeader` silently appends an empty entry instead. swarmsim reports an error."""
    result = run({"at": "1s", "change_members": "m1", "add": "m4"}, {"at": "1s", "change_members": "m1", "add": "m5"})

    assert answers(result) == {
        "change_members 1": "",
        "change_members 2": (
            "rpc error: code = FailedPrecondition desc = raft: ignoring conf change: "
            "possible unapplied conf change at index 3"
        ),
    }
    assert groups(result, "m1") == [(3, ("m1", "m2", "m3", "m4"), ())]


def test_spare_server_takes_no_part_until_it_is_added() -> None:
    result = run({"at": "1s", "propose": "m1"}, {"at": "2s", "campaign": "m4"}, duration="40s")

    assert not {r.event.node for r in result.trace.of(EntriesAppended)} & {"m4", "m5"}
    assert not {r.event.node for r in result.trace.of(BecameLeader)} & {"m4", "m5"}
    assert result.state == "PASS"


def test_added_server_is_still_a_member_after_a_restart() -> None:
    result = run(
        {"at": "1s", "change_members": "m1", "add": "m4"},
        {"at": "2s", "crash": "m4", "how": "process", "for": "500ms"},
        {"at": "3s", "crash": "m3"},
        {"at": "3s", "propose": "m1"},
        duration="8s",
    )

    assert "m4" in {r.event.node for r in result.trace.of(EntriesApplied) if r.at > 3_000_000}
    assert safe(result)


# ---- read ------------------------------------------------------------------------------------------------


def reads(result: Any) -> list[tuple[str, int, int]]:
    return [(r.event.node, r.event.index, r.at) for r in result.trace.of(ReadAnswered)]


def test_leader_answers_a_read_when_a_majority_has_confirmed_that_it_leads() -> None:
    """Raft section 8; etcd: `ReadOnlySafe`."""
    result = run({"at": "1s", "propose": "m1"}, {"at": "2s", "read": "m1"})

    assert reads(result) == [("m1", 3, 2_100_000)]
    assert "m1 reads as of index 3" in [r.event.text for r in result.trace.of(ClientSaid)]


def test_follower_forwards_a_read_to_its_leader() -> None:
    """etcd raft.go `stepFollower` MsgReadIndex: one round trip to the leader, plus the leader's own."""
    result = run({"at": "2s", "read": "m3"})

    assert reads(result) == [("m3", 2, 2_200_000)]


def test_leader_that_is_cut_off_does_not_answer() -> None:
    result = run({"at": "1s", "partition": "m1"}, {"at": "2s", "read": "m1"}, duration="30s")

    assert reads(result) == []
    assert "context deadline exceeded" in answers(result)["read"]


def test_response_from_before_a_restart_does_not_answer_a_later_read() -> None:
    result = run(
        {"at": "100ms", "delay": "m3", "direction": "in", "by": "2s", "for": "4s"},
        {"at": "1s", "read": "m3"},
        {"at": "1100ms", "crash": "m3", "how": "process", "for": "100ms"},
        {"at": "1300ms", "propose": "m1"},
        {"at": "2500ms", "read": "m3"},
        {"at": "7s", "read": "m3"},
        managers=3,
        spare=[],
        duration="9s",
        transport="datagrams",
    )

    assert [r.event.index for r in result.trace.of(ReadAnswered)] == [3]
    assert safe(result)


# ---- campaign --------------------------------------------------------------------------------------------


def test_every_vote_is_recorded_when_a_server_receives_several_terms_together() -> None:
    """m3 persists only the last vote. The winner of an earlier term is a valid leader until it sees the next term."""
    campaigns = [{"at": f"{at}ms", "campaign": name} for at, name in ((2000, "m2"), (2100, "m2"), *((2200, "m1"),) * 3)]
    result = run(
        {"at": "500ms", "crash": "m1", "how": "process", "for": "100ms"},
        {"at": "1s", "freeze": "m3", "for": "2s"},
        {"at": "1s", "partition": "m1", "peers": "m2"},
        *campaigns,
        managers=3,
        spare=[],
        rules="paper",
        fsync="3ms",
    )

    votes = [(r.event.term, r.event.candidate) for r in result.trace.of(VoteGranted) if r.event.node == "m3"]
    assert votes == [(3, "m2"), (4, "m2"), (5, "m1")]
    assert safe(result)


def test_campaign_starts_an_election_immediately() -> None:
    result = run({"at": "1s", "campaign": "m3"}, duration="3s")

    assert [(r.event.node, r.event.term) for r in result.trace.of(BecameLeader) if r.at] == [("m3", 3)]
    assert answers(result) == {"campaign": ""}


def refusals(result: Any) -> list[tuple[str, str, str]]:
    return [(r.event.node, r.event.candidate, r.event.why) for r in result.trace.of(VoteRefused)]


def test_vote_refusal_names_the_earlier_vote() -> None:
    """Figure 2, RequestVote rule 2, first half: m2 campaigns slightly later, in the same term."""
    result = run({"at": "1s", "crash": "m1"}, {"at": "2s", "campaign": "m3"}, {"at": "2010ms", "campaign": "m2"})

    assert refusals(result) == [("m2", "m3", "voted for itself"), ("m3", "m2", "voted for itself")]


def test_vote_refusal_names_the_end_of_the_longer_log() -> None:
    """Figure 2, RequestVote rule 2, second half. The report prints the reason below the candidate's line."""
    result = run(
        {"at": "500ms", "partition": "m3", "for": "1s"},
        {"at": "1s", "propose": "m1"},
        {"at": "1300ms", "crash": "m1"},
        {"at": "2s", "campaign": "m3"},
    )

    assert refusals(result) == [("m2", "m3", "its log ends with index 3 of term 2")]
    assert "m2 refuses: its log ends with index 3 of term 2" in swarmsim.story(result)


def test_steps_wake_a_cluster_that_skips_heartbeats() -> None:
    """With `probes: lazy`, the roles are the same as if every heartbeat were sent."""
    steps = ({"at": "7s", "campaign": "m2"}, {"at": "9s", "read": "m1"})

    lazy = run(*steps, duration="20s", spare=[], managers=3)

    assert [(r.event.node, r.event.term) for r in lazy.trace.of(BecameLeader) if r.at] == [("m2", 3)]
    assert [read[:2] for read in reads(lazy)] == [("m1", 3)]


# ---- the report ------------------------------------------------------------------------------------------


def test_raft_only_report_shows_terms_logs_and_members_but_no_swarm_state() -> None:
    """docs/scenarios.md#cluster: the numbers in the cells are terms. A spare server has none until it is contacted."""
    result = run({"at": "1s", "change_members": "m1", "add": "m4"}, {"at": "2s", "campaign": "m2"})

    page = [line.split() for line in swarmsim.story(result).splitlines()]
    text = [" ".join(cells) for cells in page]
    assert "number: term · L leader F follower C candidate · × off" in text
    assert "0.000 s L2 F2 F2 m1 is the leader; the members are m1, m2, m3" in text
    assert any(line.startswith("1.100 s │ │ │ Raft m1, m2 and m3 apply index 3: the members are m1,") for line in text)
    assert any(line.endswith("the quorum is 3 of 4") for line in text)
    assert "2.150 s F3 │ F3 F3 Raft m1 steps down as leader: m2 has the higher term 3" in text
    assert "2.300 s │ │ │ │ Raft m2 commits index 4 of term 3" in text
    assert not [line for line in text if "READY" in line or "steady" in line]


@pytest.mark.parametrize(
    ("proposals", "lost"),
    [
        ([{}], "entry 4 of term 2"),
        ([{"value": "x=1"}], "entry 4 of term 2 (x=1)"),
        ([{"entries": 2}], "entries 4 to 5 of term 2 (including the proposal of 2 entries)"),
        ([{"value": "a"}, {"value": "b"}], "entries 4 to 5 of term 2 (including the proposal of a)"),
        ([{"value": "a"}, {"value": "b", "at": "1150ms"}], "entries 4 to 5 of term 2 (a and b)"),
    ],
)
def test_report_shows_overwritten_entries(proposals: list[dict[str, object]], lost: str) -> None:
    """Raft section 5.3: the new leader's entry replaces those of m1."""
    result = run(
        {"at": "500ms", "propose": "m1", "value": "kept"},
        {"at": "1s", "partition": "m1", "for": "2s"},
        *({"at": "1100ms", "propose": "m1", **proposal} for proposal in proposals),
        {"at": "1200ms", "campaign": "m2"},
        duration="5s",
    )

    message = f"m1 overwrites its log from index 4, losing {lost}"
    assert message in " ".join(swarmsim.story(result).replace("│", " ").split())


def test_leaders_that_depose_each_other_are_counted() -> None:
    """A run of 230 elections a minute stays readable."""
    chained = swarmsim.load(Path(__file__).parents[3] / "scenarios" / "experiments" / "partial-chained.yaml")

    text = " ".join(swarmsim.story(swarmsim.run(chained, 1)).split())

    assert "s3 becomes leader (114 times" in text
    assert "s2 steps down as leader: s1 has a higher term (114 times)" in " ".join(re.sub("[┊│]", "", text).split())


# ---- datagrams -------------------------------------------------------------------------------------------

LATE = ({"at": "1s", "delay": "m1", "peers": "m2", "direction": "out", "by": "400ms", "for": "10ms"},)
TWO = ({"at": "1s", "propose": "m1"}, {"at": "1020ms", "propose": "m1"})


def arrivals(result: Any) -> list[tuple[int, int]]:
    """Return (first index, time) for each append on m2."""
    appends = [r for r in result.trace.of(EntriesAppended) if r.event.node == "m2" and r.at]
    return [(r.event.first, r.at) for r in appends]


def test_streams_keep_their_order_and_datagrams_do_not() -> None:
    """The datagram with the second entry arrives first and is rejected, so both entries are sent again."""
    assert arrivals(run(*LATE, *TWO)) == [(3, 1_450_000), (4, 1_450_000)]
    assert arrivals(run(*LATE, *TWO, transport="datagrams", heartbeat="5s")) == [(3, 1_170_000)]


def test_datagrams_are_lost_in_a_partition_and_streams_wait_for_its_end() -> None:
    cut = ({"at": "900ms", "partition": "m2", "for": "300ms"}, {"at": "1s", "propose": "m1"})

    assert arrivals(run(*cut, heartbeat="5s"))[0][1] < 1_500_000
    assert arrivals(run(*cut, heartbeat="5s", transport="datagrams")) == []


# ---- mistakes --------------------------------------------------------------------------------------------


RAFT: dict[str, Any] = {"only": "raft"}
MISTAKES: list[tuple[Entry, dict[str, Any], str]] = [
    (
        {"at": "1s", "propose": "m1"},
        {},
        "`propose` requires a Raft-only cluster; write only: raft under cluster:",
    ),
    (
        {"at": "1s", "change_members": "m1"},
        RAFT,
        "`change_members`: nothing would change; write add: m4, or drop: [m1, m2]",
    ),
    (
        {"at": "1s", "read": "m1", "via": "m2"},
        RAFT,
        "`read`: the request goes to the server that the entry names; remove `via`",
    ),
    (
        {"at": "1s", "change_members": "m1", "add": "m9"},
        RAFT,
        "`add`: unknown node `m9`; the cluster has m1, m2, m3",
    ),
    (
        {"at": "1s", "campaign": "m2"},
        {**RAFT, "raft": {"spare": "m1"}},
        "`spare`: `m1` is the leader at 0s and cannot be a spare; choose another manager",
    ),
    (
        {"at": "1s", "crash": "m2"},
        {"raft": {"spare": "m3"}},
        "`spare` requires a Raft-only cluster; write only: raft, or add a host with `join`",
    ),
    (
        {"at": "1s", "crash": "m2"},
        {**RAFT, "raft": {"spare": "leader"}},
        "`leader` depends on the run; `spare` takes names, ranges and groups",
    ),
]


@pytest.mark.parametrize(("entry", "cluster", "message"), MISTAKES, ids=[message for _, _, message in MISTAKES])
def test_invalid_raft_step_is_reported_in_one_line(entry: Entry, cluster: dict[str, Any], message: str) -> None:
    with pytest.raises(ScenarioError) as caught:
        swarmsim.Scenario(cluster={"managers": 3, **cluster}, timeline=[entry], duration="5s")

    assert [problem.text for problem in caught.value.problems] == [message]


def test_same_seed_gives_the_same_run() -> None:
    first, second = (run({"at": "1s", "change_members": "m1", "add": ["m4", "m5"], "drop": "m2"}) for _ in range(2))

    assert first.digest == second.digest
