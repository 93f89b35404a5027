"""MANAGER STATUS in `docker node ls`: exactly the members of the Raft group have one (controlapi/node.go)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.tables import node_rows

LEAVES = [{"at": "1s", "leave": "m3", "force": True}, {"at": "5s", "join": "m3", "as": "manager"}]
FORCED = [{"at": "1s", "crash": ["m1", "m2"]}, {"at": "30s", "init_swarm": "m3", "force_new_cluster": True}]

#: The timeline of a swarm with three managers and a worker, and the statuses of one host's nodes, the newest first.
CASES: dict[str, tuple[list[dict[str, Any]], str, list[str]]] = {
    "promoted while it is off": ([{"at": "1s", "crash": "w1"}, {"at": "5s", "promote": "w1"}], "w1", [""]),
    "promoted": ([{"at": "5s", "promote": "w1"}], "w1", ["Reachable"]),
    "demoted while it is off": ([{"at": "1s", "crash": "m3"}, {"at": "5s", "demote": "m3"}], "m3", [""]),
    "left by force and joined again": (LEAVES, "m3", ["Reachable", "Unreachable"]),
    "its old node is demoted": ([*LEAVES, {"at": "40s", "demote": "m3"}], "m3", ["Reachable", ""]),
    "left out of a new cluster": (FORCED, "m1", [""]),
    "forced a new cluster": (FORCED, "m3", ["Leader"]),
}


def run(timeline: list[dict[str, Any]]) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, timeline=timeline, duration="70s"))


@pytest.mark.parametrize(("timeline", "host", "statuses"), CASES.values(), ids=CASES)
def test_only_members_have_a_manager_status(timeline: list[dict[str, Any]], host: str, statuses: list[str]) -> None:
    result = run(timeline)

    rows = node_rows(result.history)

    raft = result.cluster.nodes[result.cluster.leader()].raft
    assert [row[4] for row in rows if row[1] == host] == statuses
    assert {row[0].split()[0] for row in rows if row[4]} == set(raft.group.node_ids())
