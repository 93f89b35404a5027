"""Options and their limits (etcd raft.go `Config`)."""

import pytest

from swarmsim.swarm.raft import Config, ReadOnly
from swarmsim.swarm.raft.config import swarmkit
from swarmsim.swarm.raft.messages import NO_LIMIT
from tests.swarm.raft.network import FixedRandom


@pytest.mark.parametrize(
    ("options", "complaint"),
    [
        ({"id": 0}, "id must be positive"),
        ({"id": -1}, "id must be positive"),
        ({"heartbeat_tick": 0}, "heartbeat_tick must be at least 1"),
        ({"election_tick": 1}, "election_tick must exceed heartbeat_tick"),
        ({"heartbeat_tick": 10}, "election_tick must exceed heartbeat_tick"),
        ({"max_inflight_msgs": 0}, "max_inflight_msgs must be at least 1"),
        ({"max_inflight_bytes": 9, "max_size_per_msg": 10}, "max_inflight_bytes must be 0 or at least"),
        ({"read_only": ReadOnly.LEASE_BASED}, "lease-based reads need check_quorum"),
    ],
)
def test_impossible_options_are_refused(options: dict[str, object], complaint: str) -> None:
    """A value outside the limits of an option is refused (etcd raft.go, `Config.validate`)."""
    with pytest.raises(ValueError, match=complaint):
        Config(**{"id": 1, "rng": FixedRandom(), **options})  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "options",
    [
        {"id": 1 << 62},
        {"election_tick": 2},
        {"max_inflight_msgs": 1},
        {"max_inflight_bytes": 10, "max_size_per_msg": 10},
        {"read_only": ReadOnly.LEASE_BASED, "check_quorum": True},
    ],
)
def test_boundary_values_are_allowed(options: dict[str, object]) -> None:
    """The lowest value that an option allows is accepted."""
    Config(**{"id": 1, "rng": FixedRandom(), **options})  # type: ignore[arg-type]


def test_by_default_no_size_is_limited_and_no_feature_is_on() -> None:
    config = Config(id=1, rng=FixedRandom())

    assert (config.election_tick, config.heartbeat_tick) == (10, 1)
    assert (config.max_size_per_msg, config.max_committed_size_per_ready) == (NO_LIMIT, 0)
    assert (config.max_uncommitted_size, config.max_inflight_bytes) == (0, 0)
    assert (config.check_quorum, config.pre_vote, config.read_only) == (False, False, ReadOnly.SAFE)
    assert not config.disable_proposal_forwarding
    assert not config.disable_conf_change_validation
    assert not config.step_down_on_removal


def test_swarmkit_switches_on_check_quorum_and_nothing_else() -> None:
    """SwarmKit also limits the size of messages and their number in flight (manager/state/raft/raft.go, `NewNode`)."""
    rng = FixedRandom()
    config = swarmkit(7, rng)

    assert config.rng is rng
    assert config == Config(id=7, rng=config.rng, max_size_per_msg=65535, max_inflight_msgs=256, check_quorum=True)
    assert swarmkit(7, FixedRandom(), election_tick=30, heartbeat_tick=3).election_tick == 30
    assert swarmkit(7, FixedRandom(), election_tick=30, heartbeat_tick=3).heartbeat_tick == 3


def test_swarmkit_uses_the_given_snapshot_source() -> None:
    """The snapshots that a leader sends come from the application."""

    def source() -> None:
        return None

    assert swarmkit(7, FixedRandom(), snapshot_source=source).snapshot_source is source
