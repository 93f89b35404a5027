"""How cluster (CSI) volumes in a stack file are sent (docker/cli cli/compose/convert/volume.go)."""

from pathlib import Path

import pytest

from swarmsim.api.messages import CreateNetwork, CreateService
from swarmsim.api.specs import Mount, NetworkSpec
from swarmsim.world.cluster import Cluster, describe
from tests.world.cluster.test_joining import ask, run_for
from .stack import one, problems, text_of

MOUNT = "volumes: [{{type: cluster, source: {}, target: /d}}]"


@pytest.mark.parametrize(
    ("source", "top", "sent"),
    [
        ("data", "volumes: {data: {}}", "st_data"),
        ("data", "volumes: {data: {external: true}}", "data"),
        ("data", "volumes: {data: {name: other}}", "other"),
        ("data", "volumes: {data: {driver: csi}}", "st_data"),
        ("group:fast", "", "group:fast"),
    ],
)
def test_a_cluster_volume_is_sent_by_name_or_group_and_never_created(
    tmp_path: Path, source: str, top: str, sent: str
) -> None:
    """A group needs no top-level volume. The driver is ignored, because the existing volume has its own."""
    spec = one(tmp_path, MOUNT.format(f'"{source}"'), top, "3.8")

    assert spec.task.container.mounts == (Mount("cluster", "/d", sent),)


def test_an_undeclared_cluster_volume_is_rejected(tmp_path: Path) -> None:
    (problem,) = problems(tmp_path, text_of(MOUNT.format("data"), version="3.8"))

    assert 'undefined volume "data"' in problem.text


def test_a_task_waits_for_a_cluster_volume_that_does_not_exist(tmp_path: Path) -> None:
    """The task stays PENDING with SwarmKit's own error text."""
    swarm = Cluster(describe(1, 2))
    ask(swarm, CreateNetwork(NetworkSpec("st_default")))
    ask(swarm, CreateService(one(tmp_path, MOUNT.format("data"), "volumes: {data: {external: true}}", "3.8")))
    run_for(swarm, 10)

    (task,) = swarm.store().tasks.values()
    assert task.status.err == "no suitable node (cannot fulfill requested CSI volume mounts on 3 nodes)"
