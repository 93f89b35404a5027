"""Autolock: managers that need a key to start (SwarmKit manager/deks.go, ca/keyreadwriter.go)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.swarm.manager.raft_node.storage import Record


def locked(**more: Any) -> swarmsim.Cluster:
    """Return a swarm of three managers with autolock, in which m3 has just crashed."""
    swarm = swarmsim.Cluster(3, 0)
    swarm.update_swarm("default", autolock=True)
    swarm.run_for("1s")
    swarm.crash("m3", **more)
    return swarm


def keys(swarm: swarmsim.Cluster, name: str) -> set[str]:
    """Return the keys that encrypt the log records that the manager would read on start."""
    records = swarm.hosts[name].disk.peek("raft").values()
    return {record.key for record in records if type(record) is Record and record.key}


@pytest.mark.parametrize("how", ["power", "process"])
def test_a_manager_that_restarts_waits_for_its_key(how: str) -> None:
    """While locked, it refuses every command and appears down. Once unlocked, it is the same member as before."""
    swarm = locked(how=how, for_="3s")
    swarm.run_for("40s")

    assert (swarm.nodes["m3"].is_locked, swarm.nodes["m3"].runs_raft) == (True, False)
    assert "Down" in next(line for line in swarm.node_ls().splitlines() if line.startswith("m3"))
    with pytest.raises(SwarmsimError, match=r"needs to be unlocked before it can be used"):
        swarm.drain("m1", via="m3")

    swarm.unlock_swarm("m3")
    swarm.run_for("10s")
    raft = swarm.nodes["m1"].raft
    assert raft is not None
    assert raft.group.statuses() == (("m1", True), ("m2", True), ("m3", True))


@pytest.mark.parametrize(
    ("typed", "error"),
    [
        ("SWMKEY-1-wrong", "swarm could not be unlocked: invalid key provided"),
        ("SWMKEY-1-", "swarm could not be unlocked: invalid key provided"),
        ("SWMKEY-1-not base64", "invalid key string"),
        ("wrong", "invalid key string"),
    ],
)
def test_wrong_key_leaves_the_manager_locked_and_its_disk_unchanged(typed: str, error: str) -> None:
    """A malformed key gets a different error (SwarmKit manager/encryption)."""
    swarm = locked(for_="3s")
    swarm.run_for("5s")
    before = dict(swarm.hosts["m3"].disk.peek("raft"))

    with pytest.raises(SwarmsimError, match=error):
        swarm.unlock_swarm("m3", key=typed)

    assert swarm.nodes["m3"].is_locked
    assert swarm.hosts["m3"].disk.peek("raft") == before != {}


def test_manager_that_missed_a_rotation_needs_the_old_key() -> None:
    """Each manager switches to a new key only when it receives that key."""
    swarm = swarmsim.Cluster(3, 0)
    swarm.update_swarm("default", autolock=True)
    swarm.run_for("1s")
    first = swarm.nodes["m3"].manager.storage.unlock_key.key
    swarm.crash("m3", for_="5s")
    swarm.unlock_key("rotate")
    swarm.run_for("6s")
    second = swarm.nodes["m1"].manager.storage.unlock_key.key
    assert second != first

    with pytest.raises(SwarmsimError, match="invalid key provided"):
        swarm.unlock_swarm("m3", key=f"SWMKEY-1-{second}")
    swarm.unlock_swarm("m3", key=f"SWMKEY-1-{first}")
    swarm.run_for("2s")

    assert swarm.nodes["m3"].manager.storage.unlock_key.key == second, "it has heard of the new one by now"


def test_enabling_autolock_reencrypts_the_log_with_a_new_key() -> None:
    """The unprotected key may have been read. Rotating or removing the unlock key does not change the log's key.

    SwarmKit TestManagerLockUnlock, TestRaftDEKUpdateKEK.
    """
    swarm = swarmsim.Cluster(3, 0)
    assert keys(swarm, "m2") == {"m2/dek-1"}

    swarm.update_swarm("default", autolock=True)
    swarm.run_for("5s")
    after_locking = [keys(swarm, name) for name in ("m1", "m2", "m3")]
    swarm.unlock_key("rotate")
    swarm.update_swarm("default", autolock=False)
    swarm.run_for("5s")

    assert after_locking == [{"m1/dek-2"}, {"m2/dek-2"}, {"m3/dek-2"}]
    assert [keys(swarm, name) for name in ("m1", "m2", "m3")] == after_locking
    assert {node.manager.storage.unlock_key.key for node in swarm.nodes.values()} == {""}


def test_key_rotation_works_immediately_after_a_snapshot() -> None:
    """Two snapshots cannot have the same index, so the next entry triggers one (raft.go `needsSnapshot`)."""
    swarm = swarmsim.Cluster(3, 0)
    swarm.update_swarm("default", autolock=True, snapshot_interval=1)
    swarm.run_for("5s")

    assert [keys(swarm, name) for name in ("m1", "m2", "m3")] == [{"m1/dek-2"}, {"m2/dek-2"}, {"m3/dek-2"}]


@pytest.mark.parametrize("after", [1, 4, 8, 15, 40])
def test_a_crash_while_the_key_changes_loses_nothing(after: int) -> None:
    """Both keys are valid until the new one encrypts everything (SwarmKit TestRaftEncryptionKeyRotationWait)."""
    swarm = swarmsim.Cluster(3, 0, engine_start="1s")
    swarm.create("web", image="nginx", replicas=3)
    swarm.update_swarm("default", autolock=True)
    swarm.run_for(f"{after}ms")
    swarm.crash("m2", for_="2s")
    swarm.run_for("4s")
    if swarm.nodes["m2"].is_locked:
        swarm.unlock_swarm("m2")
    swarm.run_for("20s")

    store = swarm.nodes["m2"].store
    assert store is not None
    assert [service.name for service in store.services.values()] == ["web"]
    assert len(keys(swarm, "m2")) == 1
    assert swarm.nodes["m2"].manager.storage.log_keys().pending == ""


@pytest.mark.slow
@pytest.mark.parametrize("how", ["power", "process"])
def test_repeated_key_rotation_survives_load_and_restarts(how: str) -> None:
    """SwarmKit TestRaftEncryptionKeyRotationStress."""
    swarm = swarmsim.Cluster(3, 0)
    created = []
    for i in range(8):
        swarm.update_swarm("default", autolock=i % 2 == 0)
        swarm.create(f"s{i}", image="nginx", replicas=0)
        created.append(f"s{i}")
        name = f"m{1 + i % 3}"
        swarm.crash(name, how=how, for_="1s")
        swarm.run_for("8s")
        if swarm.nodes[name].is_locked:
            swarm.unlock_swarm(name)
        swarm.run_for("30s")

    for node in swarm.nodes.values():
        assert node.store is not None
        assert sorted(service.name for service in node.store.services.values()) == created
        assert node.manager.storage.log_keys().pending == ""


@pytest.mark.parametrize("way", ["join", "promote"])
def test_new_manager_of_an_autolocked_swarm_is_locked_after_a_restart(way: str) -> None:
    """A node has the unlock key as a manager, but not as a worker (TestLoadSecurityConfigDownloadAllCerts)."""
    swarm = swarmsim.Cluster(3, 1)
    swarm.update_swarm("default", autolock=True)
    if way == "join":
        swarm.do("join", "w2", as_="manager")
    else:
        swarm.promote("w1")
    name = {"join": "w2", "promote": "w1"}[way]
    swarm.run_for("20s")
    swarm.crash(name, for_="2s")
    swarm.run_for("10s")
    locked_as_manager = swarm.nodes[name].is_locked
    swarm.unlock_swarm(name)
    swarm.run_for("10s")
    swarm.demote(name)
    swarm.run_for("30s")
    swarm.crash(name, for_="2s")
    swarm.run_for("10s")

    assert (locked_as_manager, swarm.nodes[name].is_locked) == (True, False)
    assert swarm.nodes[name].manager.storage.unlock_key.key == ""


def test_a_swarm_without_autolock_has_no_key_to_show() -> None:
    swarm = swarmsim.Cluster(1, 0)

    with pytest.raises(SwarmsimError, match="no unlock key is set"):
        swarm.unlock_key("show")
    with pytest.raises(SwarmsimError, match="cannot rotate because autolock is not turned on"):
        swarm.unlock_key("rotate")
    with pytest.raises(SwarmsimError, match="swarm is not locked"):
        swarm.unlock_swarm("m1")
