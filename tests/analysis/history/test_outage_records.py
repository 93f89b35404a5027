"""Tests the records of outages, and their short causes."""

import pytest

import swarmsim
from swarmsim.analysis.history.outage_records import outage_records

SECOND = 1_000_000
MOVE_TO_W2 = {"at": "20s", "crash": "w1", "for": "40s"}


def records(timeline, replicas=2):
    scenario = {
        "cluster": {"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
        "services": {"web": {"image": "web:1", "deploy": {"replicas": replicas}}},
        "timeline": timeline,
        "duration": "400s",
    }
    history = swarmsim.run(swarmsim.Scenario(**scenario), gossip=False).history
    found = outage_records(history, "web")
    assert sum(record.down for record in found) == history.downtime["web"].total_down
    return found


def crash(nodes, at, length):
    return {"at": f"{at}s", "crash": nodes, "for": f"{length}s"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("timeline", "cause"),
    [
        ([MOVE_TO_W2], "crash"),
        ([MOVE_TO_W2, crash("w2", 100, 200)], "crash: all replicas on one node"),
        ([MOVE_TO_W2, {"at": "100s", "partition": "w2", "for": "60s"}], "partition: all replicas on one node"),
        ([MOVE_TO_W2, {"at": "100s", "drain": "w2"}], "drain: all replicas on one node"),
        ([MOVE_TO_W2, {"at": "100s", "kill": "web"}], "kill: all replicas at once"),
        ([MOVE_TO_W2, crash("m1", 90, 200), crash("w2", 100, 200)], "crash: no leader"),
        ([crash("w1", 20, 300), crash("w2", 100, 200)], "crash: no suitable node"),
        ([crash("w1", 20, 5), crash("w2", 22, 5)], "crash: overlapping failures"),
        ([crash("workers", 20, 5)], "crash: all replicas at once"),
        ([crash("workers", 1, 5)], "crash: never started"),
    ],
)
def test_the_cause_has_the_verb_and_the_circumstance(timeline, cause):
    assert records(timeline)[-1].cause == cause


def test_one_replica_is_not_said_to_share_a_node():
    assert records([crash("node running web.1", 20, 5)], replicas=1)[-1].cause == "crash: single replica"


def test_replicas_share_a_node_since_the_last_one_moved_there():
    moved, down = records([MOVE_TO_W2, crash("w2", 100, 50)])
    assert (moved.down, moved.down_since, moved.on_one_node_since) == (0, None, None)
    assert (down.nodes, down.down_since, down.on_one_node_since) == (("w2",), 100 * SECOND, moved.until)


def test_an_outage_at_the_end_is_not_over():
    (record,) = records([{"at": "100s", "crash": "workers"}])
    assert (record.is_over, record.until, record.down) == (False, 400 * SECOND, 300 * SECOND)
