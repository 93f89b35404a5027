"""`raft.logs` starts a Raft-only cluster from given logs (docs/raft.md#start-from-given-logs)."""

from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.language.given_logs import MAX_ENTRIES, MAX_TERM
from swarmsim.scenario.loader import Scenario
from swarmsim.trace import events as ev
from tests.support import nightly

LOGS = {"m1": [1, 1, 4], "m2": [1, 1, 2, 2], "m3": [1]}
CAMPAIGN = {"at": "10ms", "campaign": "m1"}


def cluster(logs: Any, managers: int = 3, **raft: Any) -> dict[str, Any]:
    return {"managers": managers, "raft": {"rules": "textbook", "logs": logs, **raft}}


def run(logs: Any, *expect: dict[str, Any], timeline: Any = (CAMPAIGN,), **keys: Any) -> swarmsim.Result:
    return swarmsim.run(Scenario(cluster=cluster(logs), timeline=list(timeline), expect=list(expect), **keys))


def test_servers_start_as_followers_in_the_highest_term_without_a_vote_or_a_commit() -> None:
    result = swarmsim.run(Scenario(cluster=cluster(LOGS, managers=4), duration="10ms"))
    starts = [(e.term, e.voted_for, e.commit, e.given_terms) for *_, e in result.trace.of(ev.RaftRestarted)]
    assert starts == [(4, "", 0, (1, 1, 4)), (4, "", 0, (1, 1, 2, 2)), (4, "", 0, (1,)), (4, "", 0, ())]
    assert not list(result.trace.of(ev.BecameLeader, ev.EntriesAppended, ev.EntriesApplied))


@pytest.mark.parametrize(
    ("condition", "holds"),
    [
        ({"node": "m2", "log": ["i1t1", "i2t1", "i3t2", "i4t2"], "at": "0s"}, True),
        ({"node": "m2", "log": ["i1t1", "i2t1", "i3t4"], "at": "0s"}, False),
        ({"node": "m3", "committed": ["i1t1"], "at": "0s"}, False),
        ({"node": "managers", "committed": ["i1t1", "i2t1", "i3t4"], "at": "end"}, True),
        ({"event": "EntriesApplied", "values": "i3t4", "count": 3}, True),
        ({"event": "EntriesApplied", "values": "i3t2", "count": "1.."}, False),
    ],
)
def test_expectations_see_the_given_values(condition: dict[str, Any], holds: bool) -> None:
    assert run(LOGS, condition).passed is holds


def test_the_history_has_every_given_term_from_the_start() -> None:
    logs = run(LOGS).history.logs.logs
    assert {name: [span.term for span in sorted(log.spans) if not span.start] for name, log in logs.items()} == LOGS


def test_a_given_log_survives_a_crash() -> None:
    kept = {"node": "m2", "log": ["i1t1", "i2t1", "i3t2", "i4t2"], "at": "50ms"}
    assert run(LOGS, kept, timeline=[{"at": "1ms", "crash": "m2", "for": "10ms"}]).passed


def test_the_safety_check_knows_the_given_logs() -> None:
    result = run(LOGS, timeline=[{"at": "10ms", "campaign": "m3"}], without=["up-to-date"])
    assert "voted for a log that is behind" in {violation.variant for violation in result.violations}


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        (cluster({"m1": [1, 3, 2]}), "never decrease"),
        (cluster({"m1": [1, 3], "m2": [2, 3]}), "Log Matching"),
        (cluster({"m1": [1, 2], "m2": [1, 1, 2]}), "Log Matching"),
        (cluster({"m1": [1, 1, 3], "m2": [1, 3, 3]}), "Log Matching"),
        *((cluster({"m1": [term]}), "no valid term") for term in (0, -1, 1.5, True, None, [1], MAX_TERM + 1)),
        (cluster({"m1": [1] * (MAX_ENTRIES + 1)}), "the limit"),
        (cluster({"m1": 1}), "list of terms"),
        (cluster([[1]]), "list of terms"),
        (cluster({"m4": [1]}), "m4"),
        (cluster({"m1..m2": [1], "m2": [1, 1]}), "two logs"),
        (cluster(LOGS, spare=["m3"]), "spare"),
        (cluster(LOGS, elected=True), "remove `elected`"),
        (cluster(LOGS, start="snapshot"), "remove `start`"),
        (cluster(LOGS, behind={"m2": 1}), "remove `behind`"),
        ({"managers": 3, "raft": {"logs": LOGS}}, "`logs` requires a Raft-only cluster"),
    ],
)
def test_impossible_logs_are_refused(settings: dict[str, Any], reason: str) -> None:
    with pytest.raises(ScenarioError, match=reason):
        Scenario(cluster=settings)


def test_the_first_leader_of_empty_logs_need_not_commit_anything() -> None:
    assert run({"m1": []}, timeline=[CAMPAIGN, {"at": "2s", "propose": "m1"}], checks="all").passed


def test_the_largest_logs_are_repaired_safely() -> None:
    assert run({"m1": [MAX_TERM] * MAX_ENTRIES, "m2": [1] * MAX_ENTRIES}).passed


def matching_logs(rng: Random, servers: int) -> dict[str, list[int]]:
    """Let each term's leader extend a prefix of an earlier leader's log, and give each server such a prefix."""
    leaders: list[list[int]] = [[]]

    def prefix() -> list[int]:
        log = rng.choice(leaders[-4:])
        return log[: max(0, len(log) - rng.randint(0, 3))]

    for term in sorted(rng.sample(range(1, 12), rng.randint(1, 7))):
        leaders.append(prefix() + [term] * rng.randint(1, 5))
    return {f"m{number}": prefix() for number in range(1, servers + 1)}


VARIANTS = [{}, {"batch": False}, {"pre_vote": True}, {"empty_probes": True}, {"fsync": "1ms..20ms"}]


@pytest.mark.parametrize("seed", nightly.first(12, range(200)))
def test_raft_is_safe_from_any_matching_logs_and_makes_them_equal(seed: int) -> None:
    rng = Random(seed)
    servers = rng.randint(2, 7)
    logs = matching_logs(rng, servers)
    settings = cluster(logs, servers, **rng.choice(VARIANTS))
    if rng.random() < 0.3:
        settings["swarm"] = {"snapshot_interval": 3, "log_entries_for_slow_followers": 0}
    timeline = [{"at": "10ms", "campaign": rng.choice(list(logs))}, {"at": "4s", "propose": "leader", "value": "x"}]
    for name in rng.sample(list(logs), 2):
        timeline.append({"at": f"{rng.randint(11, 400)}ms", rng.choice(["crash", "partition"]): name, "for": "400ms"})
    result = swarmsim.run(Scenario(cluster=settings, timeline=timeline, seed=seed, duration="6s"))
    assert not [violation for violation in result.violations if violation.kind == "raft-safety"]
    cores = [result.cluster.nodes[name].manager.raft.raw for name in logs]
    assert len({(core.log.last_index, core.log.last_term(), core.commit_index) for core in cores}) == 1
    values = result.history.proposed_values
    first, *others = (list(values.log[name].now.values()) for name in logs)
    assert first[-1] == "x"
    assert all(other == first for other in others)
