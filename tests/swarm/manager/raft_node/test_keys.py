"""The log's encryption key is created once, kept with the certificate and deleted on demotion (deks.go)."""

from dataclasses import replace
from typing import Any

from swarmsim.api.messages import GetNode, UpdateNode
from swarmsim.api.states import NodeRole
from swarmsim.swarm.manager.raft_node.storage import Keys, RaftStorage, Record
from swarmsim.swarm.raft.messages import HardState
from swarmsim.world.cluster import Cluster, describe
from tests.swarm.manager.raft_node.world import group, member, propose, run_for, services, start, stop


def used(cluster: Cluster, name: str) -> set[str]:
    """Return the keys with which the records on a manager's disk are encrypted."""
    records = cluster.hosts[name].disk.peek("raft").values()
    return {record.key for record in records if type(record) is Record and record.key}


def key(cluster: Cluster, name: str) -> Keys | None:
    keys: Keys | None = cluster.hosts[name].disk.peek("node").get("raft-dek")
    return keys


def test_each_manager_has_a_key_of_its_own_for_log_and_snapshots() -> None:
    cluster = group()
    propose(cluster, "web")

    assert [used(cluster, name) for name in cluster.managers] == [{f"m{i}/dek-1"} for i in (1, 2, 3)]


def test_a_joining_manager_creates_a_key() -> None:
    cluster = Cluster.joined(describe(2, 0))

    assert used(cluster, "m2") == {"m2/dek-1"}


def test_a_restart_keeps_the_same_key() -> None:
    cluster = group()
    stop(cluster, "m2", how="power")
    run_for(cluster, 2)
    start(cluster, "m2")
    run_for(cluster, 5)
    propose(cluster, "web")

    assert used(cluster, "m2") == {"m2/dek-1"}
    assert services(cluster, "m2") == ["web"]


def test_a_demoted_manager_loses_log_and_key_and_makes_another_when_promoted_again() -> None:
    """manager.go `Stop(clearData)`."""
    cluster = group()

    def set_role(role: NodeRole) -> None:
        def operator() -> Any:
            node = yield from cluster.send("m1", GetNode("m3"))
            yield from cluster.send("m1", UpdateNode("m3", node.version, replace(node.spec, desired_role=role)))

        cluster.env.run(until=cluster.env.process(operator()))
        run_for(cluster, 20)

    set_role(NodeRole.WORKER)
    demoted = (key(cluster, "m3"), used(cluster, "m3"))
    set_role(NodeRole.MANAGER)

    assert demoted == (None, set())
    assert used(cluster, "m3") == {"m3/dek-2"}
    assert member(cluster, "m3").id != 3


def test_while_a_key_is_pending_new_records_are_written_with_it() -> None:
    """raft.go: the write-ahead log switches to the pending key. The old key is needed until the next snapshot."""
    storage = RaftStorage(Keys("old", pending="new"))
    content = storage.create(1) | storage.save(None, [], HardState(1, 0, 0), 0)

    assert storage.keys.for_writing == "new"
    assert RaftStorage.open(content, Keys("old"))[0].recovered.hard_state == HardState(1, 0, 0)
