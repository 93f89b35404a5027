"""Tables that nodes share: they behave like the plain dicts and lists that each node would otherwise hold."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import JoinNetwork
from swarmsim.swarm.gossip.layered import LayeredTable, NameList, SharedTable
from swarmsim.swarm.gossip.push_pull import digest, make_message
from swarmsim.swarm.gossip.state import GossipState
from .world import World

KEYS = st.sampled_from("abcdef")
CHANGES = st.lists(st.tuples(KEYS, st.none() | st.integers(0, 3)), max_size=12)


@pytest.mark.slow
@given(st.dictionaries(KEYS, st.integers(0, 3)), CHANGES)
@settings(max_examples=300, derandomize=True, database=None)
def test_a_layered_table_behaves_like_a_dict(common: dict[str, int], changes: list[tuple[str, int | None]]) -> None:
    """Setting, deleting, lookup and length all agree, and the shared layer is unchanged."""
    table, plain = LayeredTable(SharedTable(common)), dict(common)

    for key, value in changes:
        if value is None:
            assert table.pop(key, None) == plain.pop(key, None)
        else:
            table[key] = plain[key] = value

    assert table == plain
    assert len(table) == len(plain)
    assert [(key in table, table.find(key)) for key in "abcdef"] == [(key in plain, plain.get(key)) for key in "abcdef"]
    assert table.common == common
    assert [key for key in table.in_order("fedcba") if key in table] == list(table)


@pytest.mark.slow
@given(st.dictionaries(KEYS, st.integers(0, 3)), CHANGES, CHANGES)
@settings(max_examples=300, derandomize=True, database=None)
def test_possible_differences_include_every_actual_difference(
    common: dict[str, int], first_changes: list[tuple[str, int | None]], second_changes: list[tuple[str, int | None]]
) -> None:
    """Any other key has the same value in both tables, or is missing from the first."""
    shared = SharedTable(common)
    tables = [LayeredTable(shared), LayeredTable(shared)]
    for table, changes in zip(tables, (first_changes, second_changes), strict=True):
        for key, value in changes:
            if value is None:
                table.pop(key, None)
            else:
                table[key] = value

    compared = list(tables[0].possible_differences(tables[1]))

    assert all(tables[0].find(key) == tables[1].find(key) for key in tables[0] if key not in compared)
    assert compared == [key for key in (*common, *tables[0].added()) if key in compared]


@pytest.mark.slow
@given(st.integers(0, 12), st.sets(st.integers(0, 11)), st.lists(KEYS, max_size=3))
@settings(max_examples=300, derandomize=True, database=None)
def test_a_name_list_behaves_like_a_list(n: int, without: set[int], more: list[str]) -> None:
    common = [f"n{i}" for i in range(n)]
    without &= set(range(n))

    names = NameList(common, without, more)

    expected = [name for i, name in enumerate(common) if i not in without] + more
    assert list(names) == expected
    assert [names[i] for i in range(-len(names), len(names))] == expected * 2
    assert names[1:3] == expected[1:3]


def test_a_deleted_member_is_not_a_live_peer() -> None:
    """A node that joins again takes over a table from which the dead are deleted."""
    state = World(4).machines["n001"].state

    del state.members["n003"]

    assert list(state.live_others()) == [name for name in state.members if name != "n001"]


def known(state: GossipState) -> tuple[Any, ...]:
    """Return the state that the digest summarizes."""
    members = [(m.name, m.incarnation) for m in state.members.values() if m.live]
    networks = [(state.node, network, own.ltime) for network, own in state.db.joined.items()]
    for network, on in state.db.attachments.items():
        networks += [(n, network, a.ltime) for n, a in on.items() if state.is_live(n) and not a.leaving]
    return sorted([(state.node, state.incarnation), *members]), sorted(networks)


@pytest.mark.slow
def test_digests_are_equal_exactly_when_the_states_are() -> None:
    """This holds for any two nodes, throughout a crash, a restart and the joining of a new network."""
    world = World(6, seed=3)
    for name in world.names:
        world.send_local(name, JoinNetwork("ingress", formed=world.names))
    compared = {True: 0, False: 0}

    def compare_all() -> None:
        states = [machine.state for machine in world.machines.values()]
        for a in states:
            for b in states:
                same = known(a) == known(b)
                compared[same] += a is not b
                assert (digest(a) == digest(b)) == same, (known(a), known(b))

    for step in range(300):
        if step == 10:
            world.crash("n004")
        if step == 150:
            world.start("n004")
            world.send_local("n004", JoinNetwork("ingress"))
        if step == 200:
            world.send_local("n001", JoinNetwork("other"))
        for _ in range(2):
            world.run(SECOND // 20)
            compare_all()

    assert min(compared.values()) > 50


def test_a_push_pull_gives_a_new_node_everything_and_a_peer_the_differences() -> None:
    world = World(50)
    for name in world.names:
        world.send_local(name, JoinNetwork("ingress", formed=world.names))
    peer, other = (world.machines[name].state for name in ("n001", "n002"))

    remote = make_message(peer, world.outs["n001"], reply=False, join=False).remote_state

    assert len(list(remote.member_statements(LayeredTable()))) == 50
    assert len(list(remote.member_statements(other.members))) <= 2
    assert len(list(remote.network_events({}))) == 50
    assert len(list(remote.network_events(other.db.attachments))) <= 2
