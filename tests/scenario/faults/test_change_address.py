"""`change_address`. Unless a test says otherwise, it expects what Docker 29.7.2 did in the lab."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history import View
from swarmsim.analysis.report.old_addresses import explain_old_addresses
from swarmsim.analysis.report.tables import manager_status
from swarmsim.analysis.report.unreachable import describe_unreachable
from swarmsim.analysis.report.why import explain
from swarmsim.api.states import NodeState
from swarmsim.errors import SwarmsimError
from swarmsim.machine import SECOND
from swarmsim.tools.play.session import EXAMPLE, Session
from swarmsim.trace.events import ContainerFailing, ContainerRecovered, ManagerStopped, NodeChanged
from tests.tools.play.played import played_out, saved_file

Entry = dict[str, Any]
READY, DOWN = NodeState.READY, NodeState.DOWN
REJOIN_WORKERS = ({"at": "40s", "leave": "workers"}, {"at": "45s", "join": "workers"})


def on(node: str) -> dict[str, Any]:
    return {"image": "app:1", "ports": ["80"], "deploy": {"placement": {"constraints": [f"node.hostname=={node}"]}}}


def change(node: str) -> Entry:
    return {"at": "10s", "change_address": node}


def restart(node: str, at: str = "60s") -> Entry:
    return {"at": at, "stop_engine": node, "for": "1s"}


def run(*timeline: Entry, managers: int = 1, seed: int = 1, **services: Any) -> Any:
    """Run for 150 s, and check that no invariant is violated."""
    cluster = {"managers": managers, "workers": 2}
    services = services or {"web": {"image": "web:1", "deploy": {"replicas": 3}}}
    keys = {"cluster": cluster, "services": services, "timeline": list(timeline), "checks": "invariants"}
    result = swarmsim.run(swarmsim.Scenario(**keys, duration="150s"), seed=seed)
    assert [verdict.seen for verdict in result.verdicts if not verdict.passed] == []
    return result


def state(result: Any, node: str, at: float = 150) -> NodeState:
    return result.history.nodes.by_name[node].state.at(int(at * SECOND))


def reachable(result: Any, service: str, at: float = 150) -> int:
    return result.history.replicas.of(service).counts[View.REACHABLE].at(int(at * SECOND))


def advice(result: Any, at: float = 150) -> list[str]:
    return [text.rpartition(". ")[2] for text in explain_old_addresses(result.history, int(at * SECOND))]


def test_a_worker_stays_ready_at_its_new_address_while_its_tasks_are_unreachable() -> None:
    result = run(change("w1"), db=on("w1"), web=on("w2"))

    assert set(result.history.nodes.by_name["w1"].state.values) <= {None, READY}
    assert [r.event.addr for r in result.trace.of(NodeChanged) if r.event.node == "w1"][-1] == "192.168.100.1"
    assert result.history.downtime["db"].total_down == 0
    assert describe_unreachable(result.history) == {
        "db": "db was unreachable for 140.0 s until the end: the overlay network still used w1's old address "
        "192.168.0.2"
    }
    assert explain_old_addresses(result.history, result.ended_at) == [
        "w1's old address 192.168.0.2 is stale: w1 still advertises it and gets no overlay traffic, although "
        "`docker node ls` shows it as Ready. Restart Docker on w1"
    ]


@pytest.mark.parametrize(
    "repair",
    [
        [restart("w1")],
        [{"at": "60s", "crash": "w1", "for": "1s"}],
        [{"at": "60s", "leave": "w1"}, {"at": "61s", "join": "w1"}],
    ],
    ids=["restart", "reboot", "leave and join"],
)
def test_a_restart_repairs_a_worker(repair: list[Entry]) -> None:
    result = run(change("w1"), *repair, db=on("w1"))

    assert (reachable(result, "db", 59), reachable(result, "db", 90)) == (0, 1)
    assert advice(result) == []


def test_a_worker_that_boots_with_a_new_address_needs_no_repair() -> None:
    result = run({"at": "9s", "crash": "w1", "for": "5s"}, change("w1"), db=on("w1"))

    assert reachable(result, "db", 35) == 1
    assert advice(result, 10) == []


def test_a_container_fails_while_the_service_that_it_needs_has_a_stale_address() -> None:
    web = on("w2") | {"x-sim": {"needs": {"db": "fail"}}}

    result = run(change("w1"), restart("w1"), db=on("w1"), web=web)

    assert 10 * SECOND in [r.at for r in result.trace.of(ContainerFailing)]
    assert max(r.at for r in result.trace.of(ContainerRecovered)) > 60 * SECOND


@pytest.mark.parametrize(
    "attempt", [restart("m1"), {"at": "60s", "init_swarm": "m1", "force_new_cluster": True}], ids=["restart", "force"]
)
def test_the_workers_of_the_only_manager_stay_down(attempt: Entry) -> None:
    result = run(change("m1"), attempt)

    assert [state(result, name, at) for name in ("w1", "w2") for at in (18, 27, 150)] == [READY, DOWN, DOWN] * 2
    assert [container.node for container in result.cluster.containers("web")].count("m1") == 3
    why = " ".join(explain(result.history, result.verdicts, "", "w1").split())
    assert "m1's old address 192.168.0.1 is stale: w1 and w2 still dial it" in why


def test_workers_return_when_they_join_at_the_managers_new_address() -> None:
    result = run(change("m1"), *REJOIN_WORKERS)

    assert [state(result, name) for name in ("w1", "w2")] == [READY, READY]
    assert result.history.downtime["web"].total_down == 0
    assert reachable(result, "web") == 0  # all replicas have moved to m1
    (text,) = explain_old_addresses(result.history, result.ended_at)
    assert "w1 and w2 will dial it after a restart or a lost session" in text
    assert "Give m1 its old address back, or create a new swarm" in text


@pytest.mark.parametrize(("restarted", "expected"), [("w1", [DOWN, READY]), ("m1", [DOWN, DOWN])])
def test_a_worker_that_joined_again_is_lost_with_its_session(restarted: str, expected: list[NodeState]) -> None:
    result = run(change("m1"), *REJOIN_WORKERS, restart(restarted))

    assert [state(result, name) for name in ("w1", "w2")] == expected


def test_a_second_manager_costs_the_quorum() -> None:
    result = run(change("m1"), {"at": "30s", "leave": "w1"}, {"at": "31s", "join": "w1", "as": "manager"})

    assert result.cluster.leader() is None
    assert "Timeout was reached before node joined" in result.history.entries.actions[-1].error


def test_a_new_swarm_uses_the_new_address() -> None:
    """This follows from the source, and was not recorded."""
    leave, init = {"at": "30s", "leave": "nodes", "force": True}, {"at": "35s", "init_swarm": "m1"}

    result = run(change("m1"), leave, init, {"at": "45s", "join": "workers"}, restart("w1"))

    assert [state(result, name) for name in ("w1", "w2")] == [READY, READY]
    assert advice(result) == []


@pytest.mark.slow
def test_a_restarted_follower_runs_tasks_but_does_not_count_for_the_quorum() -> None:
    """Its agent first tries a random manager. It stays DOWN if that is its own, as in one of four real restarts."""
    results = (run(change("m2"), restart("m2"), managers=3, seed=seed, db=on("m2")) for seed in range(1, 6))
    result = next(result for result in results if state(result, "m2") is READY)
    after_crash = run(change("m2"), restart("m2"), {"at": "90s", "crash": "m1"}, managers=3)

    assert (state(result, "m2", 18), state(result, "m2", 27)) == (READY, DOWN)
    assert reachable(result, "db") == 1
    assert (manager_status(result.history, "m2"), manager_status(result.history, "m3")) == ("Unreachable", "Reachable")
    assert advice(result) == ["Demote m2, and let it leave and join again"]
    assert after_crash.cluster.leader() is None


def test_a_restarted_follower_is_repaired_by_demoting_and_promoting_it() -> None:
    roles = {"at": "50s", "demote": "m2"}, {"at": "90s", "promote": "m2"}

    result = run(change("m2"), restart("m2", "11s"), *roles, managers=3)

    assert manager_status(result.history, "m2") == "Reachable"
    assert advice(result) == []


def test_a_leader_is_replaced_and_returns_when_it_leaves_and_joins() -> None:
    demote, leave = {"at": "70s", "demote": "m1", "via": "m2"}, {"at": "90s", "leave": "m1", "force": True}

    result = run(change("m1"), demote, leave, {"at": "95s", "join": "m1", "as": "manager"}, managers=3, db=on("m1"))

    assert result.history.nodes.leader.at(30 * SECOND) in ("m2", "m3")
    assert (state(result, "m1", 89), advice(result, 89)) == (DOWN, ["Let m1 leave and join again"])
    assert (manager_status(result.history, "m1"), reachable(result, "db"), advice(result)) == ("Reachable", 1, [])


def test_the_first_manager_keeps_its_old_address_after_a_restart() -> None:
    roles = {"at": "50s", "demote": "m1", "via": "m2"}, {"at": "120s", "promote": "m1", "via": "m2"}

    result = run(change("m1"), restart("m1"), *roles, managers=3, db=on("m1"))

    assert (state(result, "m1", 119), reachable(result, "db", 119)) == (READY, 0)
    errors = [r.event.why for r in result.trace.of(ManagerStopped)]
    assert "could not connect to prospective new cluster member using its advertised address" in errors[-1]


def test_without_a_quorum_the_advice_names_a_manager_that_kept_its_address() -> None:
    result = run(change("m1..m2"), managers=3)

    assert advice(result)[0] == "Give m1 its old address back, or run `docker swarm init --force-new-cluster` on m3"


def test_a_played_change_cannot_be_ended_and_is_repeated_by_the_saved_file(tmp_path: Path) -> None:
    session = Session(swarmsim.Scenario(**EXAMPLE))
    session.act(10 * SECOND, {"change_address": "w1"})
    with pytest.raises(SwarmsimError):
        session.end(0, 20 * SECOND)
    session.act(30 * SECOND, {"stop_engine": "w1", "for": "1s"})
    file = tmp_path / "played.yaml"
    file.write_text(saved_file(session), encoding="utf-8")

    again = swarmsim.run(file)

    assert again.digest == played_out(session).digest
    assert (advice(again, 29), advice(again, 40)) == (["Restart Docker on w1"], [])


def test_a_quorum_that_a_new_address_costs_is_a_limitation() -> None:
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 2}, timeline=[change("m2")]))

    assert (result.passed, {finding.name for finding in result.judgement.findings}) == (False, {"no-quorum"})


def test_the_advice_restores_the_quorum_before_it_demotes() -> None:
    timeline = [{"at": "5s", "crash": "m3"}, change("m2")]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=timeline, duration="150s"))

    (text,) = explain_old_addresses(result.history, 150 * SECOND)
    assert "m1 still dials it" in text
    assert "Bring m3 back for a quorum. Then demote m2" in text


def test_a_demoted_manager_with_an_old_address_is_no_violation() -> None:
    timeline = [change("m3"), {"at": "60s", "demote": "m3"}]

    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=timeline))

    assert (result.passed, result.judgement.outcome.name) == (False, "NOT_JUDGED")
