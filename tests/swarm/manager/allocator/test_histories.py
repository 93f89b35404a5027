"""Random histories of creations, updates and removals never allocate an address or port twice and never leak one."""

from typing import Any

import hypothesis.strategies as st
import pytest
from hypothesis import given, settings

from swarmsim.api.objects import Network
from swarmsim.api.specs import IpamConfig, NetworkSpec
from swarmsim.swarm.manager.allocator.ports import DYNAMIC_PORT_END, DYNAMIC_PORT_START
from .world import DNSRR, HOST, INGRESS, VIP, S, World, network, node, port, service, task

ports = st.lists(
    st.builds(
        port,
        st.sampled_from([0, 0, 80, 81, 30_000, 30_001]),
        st.sampled_from([1, 2]),
        st.sampled_from([INGRESS, INGRESS, HOST]),
        st.sampled_from(["", "x"]),
        st.sampled_from(["tcp", "tcp", "udp"]),
    ),
    max_size=2,
)
networks = st.sampled_from([("small",), ("big",), ("big", "small"), ("big", "gone"), ("vlan", "big"), ()])
specs = st.tuples(ports, networks, st.sampled_from([VIP, VIP, VIP, DNSRR]), st.sampled_from([True, True, True, False]))
service_index, task_index = st.integers(0, 2), st.integers(0, 9)
services = st.tuples(st.just("service"), service_index, specs)
tasks = st.tuples(st.just("task"), service_index, st.integers(0, 2))
runs = st.tuples(st.just("run"), task_index, st.sampled_from(["n1", "n2"]))
ends = st.tuples(st.sampled_from(["end", "end", "untask"]), task_index, st.none())
leaders = st.tuples(st.just("leader"), st.none(), st.none())
rare = st.one_of(
    st.tuples(st.just("unservice"), service_index, st.none()),
    st.tuples(st.just("node"), st.sampled_from([1, 2]), st.booleans()),
    st.tuples(st.just("network"), st.sampled_from(["small", "gone"]), st.booleans()),
)
#: Each history starts with a service and some of its tasks, so that the later steps have objects to act on.
histories = st.tuples(
    services,
    tasks,
    st.lists(st.one_of(services, tasks, tasks, runs, ends, ends, leaders, rare), min_size=4, max_size=25),
).map(lambda parts: [parts[0], parts[1], *parts[2]])


def small(name: str) -> Network:
    """Return a network with two subnets, which have five free addresses and one."""
    return Network(name, NetworkSpec(name, ipam=(IpamConfig("10.7.0.0/29"), IpamConfig("10.7.1.0/30"))))


@pytest.mark.slow
@settings(deadline=None, max_examples=120)
@given(histories)
def test_no_address_or_port_is_allocated_twice(history: Any) -> None:
    """After every step, the allocator is compared with a count of the allocations in the store."""
    world = World(small("small"), network("big"), network("vlan", driver="macvlan"), node("n1"))
    world.start()
    for n, step in enumerate(history):
        _apply_step(world, n, *step)
        assert set(world.duplicates()) <= _freed_too_early(world)
        _check_against_store(world)
    _check_no_leaks(world)


def _apply_step(world: World, n: int, action: str, target: Any, argument: Any) -> None:
    store = world.store
    if action == "service":
        port_configs, network_names, mode, has_endpoint = argument
        new_service = service(f"s{target}", *port_configs, networks=network_names, mode=mode, endpoint=has_endpoint)
        if new_service.id in store.services:
            world.set_spec(new_service.id, new_service)
        else:
            world.create(new_service)
    elif action == "unservice" and f"s{target}" in store.services:
        world.delete(store.services[f"s{target}"])
    elif action == "task" and f"s{target}" in store.services:
        world.create(*(task(f"t{n}.{i}", store.services[f"s{target}"]) for i in range(argument + 1)))
    elif action in ("run", "end", "untask") and store.tasks:
        target_task = list(store.tasks.values())[target % len(store.tasks)]
        if action == "untask":
            world.delete(target_task)
        elif action == "end":
            world.set_state(target_task.id, S.FAILED)
        elif target_task.status.state is S.PENDING:
            world.set_state(target_task.id, S.RUNNING, argument)
    elif action == "node":
        existing = store.nodes.get(f"n{target}")
        if argument and existing is None:
            world.create(node(f"n{target}"))
        elif existing is not None and not argument:
            world.delete(existing)
    elif action == "network":
        existing = store.by_name(Network, target)
        if argument and existing is None:
            new_network = small(target) if target == "small" else network(target)
            world.create(new_network.evolve(id=f"{target}{n}"))  # ids are never reused
        elif existing is not None and not argument:
            world.delete(existing)
    elif action == "leader":
        world.start()


def _freed_too_early(world: World) -> set[tuple[str, str]]:
    """Return the virtual IPs that were freed but are still in the store.

    Without an endpoint spec, SwarmKit frees a service's addresses before it tries for new ones (`allocateService`).
    """
    waiting = [world.store.services[id] for id in world.allocator.unallocated_services]
    return {vip for s in waiting if s.spec.endpoint is None for vip in world.vips(s.id).items()}


def _check_against_store(world: World) -> None:
    """Check that the allocator's records match the store, except for addresses that are being released."""
    reserved = {
        (network_id, address)
        for owner, held in world.allocator.networks._held.items()
        for network_id, address in held.items()
        if owner[0] != "service"
    }
    stored = {
        (network_id, address)
        for (network_id, address), _ in world.holder_counts().items()
        if not network_id.startswith("port/") and network_id in world.store.networks
    }
    vips = {vip for s in world.store.services.values() for vip in world.vips(s.id).items()}
    assert reserved <= stored
    assert {(n, a) for n, a in stored - vips if world.allocator.networks.is_global(n)} <= reserved


def _check_no_leaks(world: World) -> None:
    """Remove all objects and check that every pool and every port is free again."""
    for table in (world.store.tasks, world.store.services, world.store.nodes):
        for obj in list(table.values()):
            world.delete(obj)
    networks = world.allocator.networks
    assert {owner: held for owner, held in networks._held.items() if held} == {}
    for pools in networks.networks.values():
        for pool in pools.pools if pools is not None else ():
            assert pool._free_count == pool._range_end - pool._range_start + 1 - sum(
                pool._in_range(o) for o, owner in pool._owners.items() if owner is None
            )
    all_ports = service("all", *(port(0, 1 + i) for i in range(DYNAMIC_PORT_END - DYNAMIC_PORT_START + 1)))
    assert len(networks.ports.allocate(all_ports)) == 2_768
