"""Checks the runs of `scenarios/situations` as an operator sees them: states, their order and times, and messages."""

import json
from collections import Counter
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report import recording

FOLDER = Path(__file__).parents[2] / "scenarios" / "situations"
NAMES = sorted(path.stem for path in FOLDER.glob("*.yaml"))
SEEDS = (1, 2)
#: For each situation, the nodes whose containers stopped with their engine.
RESTARTED = {"quorum-lost": {"m2", "m3"}, "leader-restarted": {"m1"}, "leader-demoted": set()}

Row = dict[str, Any]


@cache
def run(name: str, seed: int) -> swarmsim.Result:
    return swarmsim.run(str(FOLDER / f"{name}.yaml"), seed)


@cache
def rows(name: str, seed: int) -> list[Row]:
    return [json.loads(line) for line in recording.lines(run(name, seed).trace, name)]


def mark(name: str, seed: int, what: str, nth: int = 0) -> float:
    return [r["t"] for r in rows(name, seed) if r["ev"] == "mark" and r["what"] == what][nth]


def tasks(name: str, seed: int, since: float = 0.0, until: float = 1e9) -> list[Row]:
    return [r for r in rows(name, seed) if r["ev"] == "task" and since <= r["t"] < until]


def steps(name: str, seed: int, task: str) -> list[str]:
    """Return the states of a task as `OBSERVED/DESIRED`, and `-` for its removal."""
    own_rows = [r for r in tasks(name, seed) if r["id"] == task]
    return ["-" if r["action"] == "REMOVE" else f"{r['state']}/{r['desired']}" for r in own_rows]


def counts(changes: list[Row]) -> Counter[str]:
    """Count the rows for each pair of observed and desired state."""
    return Counter(f"{r['state']}/{r['desired']}" for r in changes if r["action"] != "REMOVE")


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", NAMES)
def test_a_situation_meets_its_expectations(name: str, seed: int) -> None:
    assert [(v.name, v.seen) for v in run(name, seed).verdicts if str(v.state) != "PASS"] == []


@pytest.mark.parametrize("seed", SEEDS)
def test_an_evicted_task_is_rejected_shut_down_and_replaced_by_a_pending_task(seed: int) -> None:
    """The enforcer acts before the orchestrator. The replacement finds no node, with desired state READY or RUNNING."""
    name = "constraints-and-resources"
    since = mark(name, seed, "unlabel")
    changes = tasks(name, seed, since, since + 8)

    assert steps(name, seed, "web.1#1")[-2:] == ["REJECTED/RUNNING", "REJECTED/SHUTDOWN"]
    assert steps(name, seed, "web.1#2")[:4] == ["NEW/READY", "PENDING/READY", "PENDING/READY", "PENDING/RUNNING"]
    rejected = [r for r in changes if r["state"] == "REJECTED"]
    assert {(r["msg"], r["err"]) for r in rejected} == {
        ("task rejected by constraint enforcer", "assigned node no longer meets constraints")
    }
    released = [r["t"] - since for r in changes if r["id"].endswith("#2") and r["desired"] == "RUNNING"]
    assert all(4.99 <= t < 5.1 for t in released), released


@pytest.mark.parametrize("seed", SEEDS)
def test_an_unassigned_task_that_is_scaled_away_is_shut_down_by_the_scheduler(seed: int) -> None:
    name = "constraints-and-resources"
    since = mark(name, seed, "scale")
    gone = [r["id"] for r in tasks(name, seed, since, since + 1) if (r["state"], r["desired"]) == ("PENDING", "REMOVE")]

    assert len(gone) == 3
    for task in gone:
        assert steps(name, seed, task)[-3:] == ["PENDING/REMOVE", "SHUTDOWN/REMOVE", "-"]


@pytest.mark.parametrize("seed", SEEDS)
def test_start_first_waits_for_the_new_task_to_run_before_stopping_the_old_one(seed: int) -> None:
    name = "start-first"
    changes = tasks(name, seed, mark(name, seed, "update"))
    running = {r["slot"]: r["t"] for r in changes if r["id"].endswith("#2") and r["state"] == "RUNNING"}
    stopping = {r["slot"]: r["t"] for r in changes if r["id"].endswith("#1") and r["desired"] == "SHUTDOWN"}

    assert sorted(running) == [1, 2, 3, 4]
    assert all(0 < min(r["t"] for r in changes if r["id"] == f"web.{s}#1") - running[s] < 0.01 for s in running)
    assert all(stopping[s] > running[s] for s in running)
    assert steps(name, seed, "web.2#2")[:3] == ["NEW/READY", "NEW/RUNNING", "PENDING/RUNNING"]
    gaps = [b - a for a, b in pairwise(sorted(running.values()))]
    assert all(1.15 <= gap <= 1.35 for gap in gaps), gaps  # the delay plus the start time


@pytest.mark.parametrize("seed", SEEDS)
def test_a_rollback_reports_its_reason_and_the_failed_task(seed: int) -> None:
    name = "failed-update-rolled-back"
    updates = [(r["update"], r["msg"]) for r in rows(name, seed) if r["ev"] == "service" and "update" in r]
    states = [state for state, _ in updates]

    assert states == ["UPDATING", "ROLLBACK_STARTED", "ROLLBACK_COMPLETED"]
    assert updates[0][1] == "update in progress"
    assert updates[1][1].startswith("update rolled back due to failure or early termination of task ")
    assert updates[2][1] == "rollback completed"


@pytest.mark.parametrize("seed", SEEDS)
def test_a_task_without_an_image_is_rejected_while_it_prepares(seed: int) -> None:
    name = "failed-update-paused"
    rejected = [r for r in tasks(name, seed) if r["state"] == "REJECTED"]

    error = "manifest for nginx:typo not found: manifest unknown: manifest unknown"
    assert {(r["msg"], r["err"]) for r in rejected} == {("preparing", error)}
    update = [r for r in rows(name, seed) if r["ev"] == "service" and r.get("update") == "PAUSED"]
    assert len(update) == 1
    assert update[0]["msg"].startswith("update paused due to failure or early termination of task ")


@pytest.mark.parametrize("seed", SEEDS)
def test_a_rejected_replacement_is_replaced_only_after_the_restart_delay(seed: int) -> None:
    """Restarts of a task that is rejected while it waits are a whole delay apart."""
    name = "failed-update-paused"
    slot = next(r["slot"] for r in tasks(name, seed) if r["state"] == "REJECTED")
    created_at = [r["t"] for r in tasks(name, seed) if r["slot"] == slot and r["action"] == "CREATE"][2:]

    assert len(created_at) >= 5
    assert all(1.99 <= b - a < 2.05 for a, b in pairwise(created_at)), created_at


@pytest.mark.parametrize("seed", SEEDS)
def test_tasks_of_a_removed_node_are_orphaned_when_it_is_removed(seed: int) -> None:
    name = "node-removed"
    at = mark(name, seed, "remove-node", 2)
    orphaned = [r for r in tasks(name, seed, at) if r["state"] == "ORPHANED"]
    gone = next(r["t"] for r in rows(name, seed) if r["ev"] == "node" and r["t"] > at and r["action"] == "REMOVE")

    assert {r["t"] for r in orphaned if r["desired"] == "RUNNING"} == {gone}
    assert {r["msg"] for r in orphaned} == {"Task belonged to a node that has been deleted"}
    created_at = [r["t"] for r in tasks(name, seed, at) if r["action"] == "CREATE"]
    run_at = [r["t"] for r in tasks(name, seed, at) if (r["state"], r["desired"]) == ("READY", "RUNNING")]
    assert len(created_at) == len(run_at) == len(orphaned) // 2
    assert all(4.99 <= t - created_at[0] < 5.05 for t in run_at), run_at


@pytest.mark.parametrize("seed", SEEDS)
def test_removing_a_down_node_orphans_its_old_tasks_without_replacing_them(seed: int) -> None:
    name = "node-removed"
    at = mark(name, seed, "remove-node", 1)
    orphaned = [r for r in tasks(name, seed, at, at + 1) if r["state"] == "ORPHANED"]

    assert [r["desired"] for r in orphaned] == ["SHUTDOWN"] * 2
    assert not [r for r in tasks(name, seed, at, at + 1) if r["action"] == "CREATE"]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", ["quorum-lost", "leader-restarted", "leader-demoted"])
def test_a_new_leader_marks_all_nodes_unknown_together_and_they_become_ready_again(name: str, seed: int) -> None:
    changes = [r for r in rows(name, seed) if r["ev"] == "node"]
    unknown = [r for r in changes if r["state"] == "UNKNOWN"]
    unknown_at = unknown[0]["t"]
    nodes = {r["node"] for r in unknown if r["t"] == unknown_at}

    assert len(nodes) == (6 if name == "leader-restarted" else 5)
    assert {r["msg"] for r in unknown} == {'Node moved to "unknown" state due to leadership change in cluster'}
    last = {r["node"]: r for r in changes}
    assert {last[node]["state"] for node in nodes} == {"READY"}
    assert all("msg" not in last[node] for node in nodes)
    added = ("web.7#1", "web.8#1") * (name == "quorum-lost")  # the refused scale command may be in the log that wins
    touched = {r["node"] for r in tasks(name, seed, unknown_at) if r["id"].endswith("#1") and r["id"] not in added}
    assert touched == RESTARTED[name]  # the tasks of other nodes are left alone


@pytest.mark.parametrize("seed", SEEDS)
def test_a_demoted_leader_is_a_worker_before_it_has_its_new_certificate(seed: int) -> None:
    """The role manager acts before the CA, because the certificate is issued for the observed role."""
    name = "leader-demoted"
    own_rows = [r for r in rows(name, seed) if r["ev"] == "node" and r["node"] == "m1"]
    until = mark(name, seed, "promote")
    roles = [(r["role"], r["desired_role"], r["cert"]) for r in own_rows if r["t"] < until]

    assert roles[0] == ("MANAGER", "WORKER", "ISSUED")
    assert roles[1] == ("MANAGER", "WORKER", "ISSUED")  # UNKNOWN, under the new leader
    assert roles[2] == ("WORKER", "WORKER", "ISSUED")
    assert ("WORKER", "WORKER", "RENEW") in roles[3:]
    assert roles[-1] == ("WORKER", "WORKER", "ISSUED")


@pytest.mark.parametrize("seed", SEEDS)
def test_a_host_port_makes_the_new_task_wait_for_the_old_ones_node(seed: int) -> None:
    """Every node has a task, so the new task is unplaced at first, and is then assigned to the old task's node."""
    name = "host-ports"
    at = mark(name, seed, "update")
    first = next(r["id"] for r in tasks(name, seed, at) if r["action"] == "CREATE")
    own_rows = [r for r in tasks(name, seed, at) if r["id"] == first]
    old = next(r for r in tasks(name, seed, at) if r["slot"] == own_rows[0]["slot"] and r["id"] != first)

    refused = [r["err"] for r in own_rows if "err" in r]
    assert set(refused) == {"no suitable node (host-mode port already in use on 4 nodes)"}
    assert next(r["node"] for r in own_rows if r["state"] == "ASSIGNED") == old["node"]


@pytest.mark.parametrize("seed", SEEDS)
def test_a_scale_down_marks_and_deletes_the_surplus_tasks_together(seed: int) -> None:
    name = "preferences"
    at = mark(name, seed, "scale", 1)
    changes = tasks(name, seed, at)

    assert len({r["t"] for r in changes if (r["state"], r["desired"]) == ("RUNNING", "REMOVE")}) == 1
    assert counts(changes) == {"RUNNING/REMOVE": 8, "SHUTDOWN/REMOVE": 8}
    deleted = [r["t"] - at for r in changes if r["action"] == "REMOVE"]
    assert len(deleted) == 8
    assert all(1.25 <= t < 1.6 for t in deleted), deleted
