"""The settings `start: empty` and `membership: appended`, with which servers follow the Raft paper."""

from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.runner.result import Result
from swarmsim.tools.play.session import RAFT
from swarmsim.trace import events as ev
from tests.everyday.world import page

SERVERS = ["m1", "m2", "m3", "m4", "m5"]
GROW = {"at": "15ms", "change_members": "m1", "add": ["m4", "m5"]}


def run(timeline: list[Any], without: tuple[str, ...] = (), snapshots: int = 0, **raft: Any) -> Result:
    cluster = {
        "raft": {"start": "empty", "membership": "appended", "spare": ["m4", "m5"], **raft},
        "swarm": {"snapshot_interval": snapshots, "log_entries_for_slow_followers": 0},
    }
    scenario = swarmsim.Scenario(**RAFT).but(cluster=cluster, timeline=timeline, duration="3s", without=list(without))
    return swarmsim.run(scenario, seed=1)


def events(result: Result, kind: type) -> list[Any]:
    return [recorded.event for recorded in result.trace.of(kind)]


def violations(result: Result) -> list[str]:
    return [broken.text for verdict in result.verdicts if verdict.name == "raft safety" for broken in verdict.broken]


def test_the_first_leader_has_term_1_and_the_first_command_has_index_1() -> None:
    steps = [{"at": "1ms", "campaign": "m2"}, {"at": "60ms", "read": "m2"}, {"at": "100ms", "propose": "m2"}]

    result = run(steps, elected=False)

    assert events(result, ev.BecameLeader) == [("m2", 1)]
    assert events(result, ev.ReadAnswered) == [("m2", 1, 0)]
    assert {(e.first, e.terms) for e in events(result, ev.EntriesApplied)} == {(1, (1,))}


def test_a_joint_configuration_needs_both_majorities_before_it_is_committed() -> None:
    result = run([GROW, {"at": "20ms", "partition": ["m2", "m3"]}])

    assert events(result, ev.BecameCandidate)
    assert not events(result, ev.BecameLeader) + events(result, ev.EntriesApplied)


def test_the_check_reports_a_commit_by_the_new_majority_alone() -> None:
    result = run([{"at": "10ms", "partition": ["m2", "m3"]}, GROW], without=("joint-majorities",))

    assert "durable on only 1 of 3" in violations(result)[0]


def test_a_leader_that_lacks_committed_entries_is_reported_and_sends_no_initial_snapshot() -> None:
    behind = [{"at": "10ms", "partition": "m3", "for": "100ms"}, {"at": "15ms", "propose": "m1", "entries": 3}]

    result = run([*behind, {"at": "111ms", "campaign": "m3"}], without=("up-to-date",))

    assert violations(result)
    assert not events(result, ev.SnapshotInstalled)


def test_an_overwritten_configuration_is_undone() -> None:
    result = run([{"at": "10ms", "partition": "m1", "for": "1s"}, GROW])

    assert [len(e.members) for e in events(result, ev.ConfigurationAdopted) if e.node == "m1"] == [3, 5, 3]


@pytest.mark.parametrize(("removed", "elections"), [("m1", 1), ("m3", 0)])
def test_a_removed_server_neither_leads_nor_disturbs_the_leader(removed: str, elections: int) -> None:
    result = run([{"at": "15ms", "change_members": "m1", "drop": removed}])

    assert len(events(result, ev.SteppedDown)) == len(events(result, ev.BecameLeader)) == elections


def test_a_removed_server_leads_again_to_commit_its_removal() -> None:
    """Thesis 4.2.2: s2 needs the vote of s1, which refuses because its log is longer."""
    timeline = [
        {"at": "10ms", "partition": "s1", "for": "100ms"},
        {"at": "20ms", "change_members": "s1", "drop": "s1"},
        {"at": "30ms", "crash": "s1", "for": "100ms"},
    ]
    cluster = {"managers": ["s1", "s2"], "raft": "textbook"}

    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, timeline=timeline, checks="invariants"))

    assert [e.node for e in events(result, ev.BecameLeader)] == ["s1", "s2"]
    assert result.passed
    assert page(result).count("with the vote of s2") == 2  # the report does not count the vote of s1 either


@pytest.mark.parametrize("setting", [{"start": "empty"}, {"membership": "appended"}])
def test_a_swarm_refuses_the_settings(setting: dict[str, str]) -> None:
    with pytest.raises(ScenarioError, match="requires a Raft-only cluster"):
        swarmsim.Scenario(cluster={"managers": 3, "raft": setting})


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_random_changes_and_faults_keep_raft_safe(seed: int) -> None:
    rng = Random(seed)
    timeline = []
    for at in sorted(rng.sample(range(1, 2000), 50)):
        a, b, c = rng.sample(SERVERS, 3)
        changes = [{"add": a}, {"drop": a}, {"add": [a, b], "drop": c}]
        faults = [fault | {"for": f"{rng.randint(5, 200)}ms"} for fault in ({"crash": a}, {"partition": [a, b]})]
        steps = [{"propose": "leader"}, {"read": a}, {"campaign": a}]
        entry = rng.choice([*steps, *faults, *({"change_members": "leader"} | change for change in changes)])
        timeline.append({"at": f"{at}ms"} | entry)
    settings = rng.choice([{}, {}, {"start": "snapshot"}, {"membership": "applied"}])

    result = run(timeline, snapshots=rng.choice([0, 3]), fsync=rng.choice(["0s", "1ms..20ms"]), **settings)

    assert not violations(result) + events(result, ev.ProcessPanicked)
