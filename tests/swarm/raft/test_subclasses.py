"""A subclass of RawNode changes its own rule, and leaves the other rules in force."""

from swarmsim.swarm.raft import RawNode, ReadOnly, ReadState
from swarmsim.swarm.raft.ablation import node_class
from swarmsim.swarm.raft.dialects import PaperDialect
from tests.swarm.raft.network import ack, leader, run_ready


def test_single_subclass_is_used_as_it_is() -> None:
    assert node_class([PaperDialect]) is PaperDialect


def test_read_waits_for_the_leaders_own_entry_even_if_old_entries_can_commit() -> None:
    """Thesis 6.4, step 1; etcd raft.go, `releasePendingReadIndexMessages`."""
    raft = leader(log=[1], cls=node_class(["commit-own-term"]), check_quorum=True, read_only=ReadOnly.LEASE_BASED)
    raft.read_index("read")

    ack(raft, 2, 1)
    assert raft.commit_index == 1
    assert not run_ready(raft).read_states
    ack(raft, 2, 2)
    assert run_ready(raft).read_states == [ReadState(2, "read")]


def test_mixin_after_raw_node_can_register_its_subclasses() -> None:
    registered: list[type] = []

    class Registered:
        def __init_subclass__(cls) -> None:
            registered.append(cls)

    class Custom(RawNode, Registered):
        pass

    assert registered == [Custom]
