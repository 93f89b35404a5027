"""A task that moves leaves the data of its local volumes and host paths behind (docs/running.md#what-run-prints)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import full_lines

LeftBehind = tuple[str, str, str, tuple[str, ...]]  # name, old node, new node, the data left behind


def left_behind(timeline: list[dict[str, Any]], volumes: list[Any], **more: Any) -> list[LeftBehind]:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
        services={"db": {"image": "mysql:8", "volumes": volumes, **more}},
        volumes={"data": {}, "nfs": {"driver_opts": {"type": "nfs", "device": ":/db", "o": "addr=10.0.0.1"}}},
        timeline=timeline,
    )
    result = swarmsim.run(scenario, seed=1)
    moves = [(move.name, move.old_node, move.node, move.sources) for move in result.history.data.left_behind]
    text = "\n".join(line.text for line in full_lines(result))
    assert ("data left behind: " in text) is bool(moves)
    return moves


CRASH = [{"at": "30s", "crash": "node running db.1"}]


def test_a_task_that_moves_leaves_its_local_volume_and_host_path_behind() -> None:
    ((name, old, new, sources),) = left_behind(CRASH, ["data:/var/lib/mysql", "/srv/scripts:/scripts"])

    assert name == "db.1"
    assert {old, new} == {"w1", "w2"}
    assert sources == ("volume data", "/srv/scripts")


@pytest.mark.parametrize(
    "volume",
    ["/srv/conf:/conf:ro", "/var/run/docker.sock:/var/run/docker.sock", "nfs:/data", "/anonymous"],
)
def test_read_only_shared_and_anonymous_mounts_are_not_left_behind(volume: str) -> None:
    assert left_behind(CRASH, [volume]) == []


def test_a_host_path_that_all_nodes_share_is_not_left_behind() -> None:
    volumes = ["/mnt/nfs/db:/var/lib/mysql", "/srv/logs:/logs"]

    ((_, _, _, sources),) = left_behind(CRASH, volumes, **{"x-sim": {"shared": "/mnt/nfs"}})

    assert sources == ("/srv/logs",)


def test_a_task_that_starts_again_on_its_node_finds_its_data() -> None:
    pinned = {"placement": {"constraints": ["node.hostname == w1"]}}

    assert left_behind([{"at": "30s", "kill": "db.1"}], ["data:/var/lib/mysql"], deploy=pinned) == []


def test_tasks_of_a_global_service_do_not_move() -> None:
    assert left_behind([{"at": "30s", "crash": "w1", "for": "40s"}], ["data:/data"], deploy={"mode": "global"}) == []
