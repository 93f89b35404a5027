"""Published ports of the routing mesh (SwarmKit manager/allocator/portallocator.go)."""

from typing import Any

import pytest

from swarmsim.api.objects import Endpoint, Service
from swarmsim.api.specs import EndpointSpec, PortConfig
from swarmsim.swarm.manager.allocator.ports import (
    AllocationError,
    PortAllocator,
    host_publish_ports_need_update,
    is_ports_allocated,
    reconcile_ports,
    update_ports_in_host_publish_mode,
)
from .world import HOST, S, World, node, port, service, task


def stored(spec_ports: Any, endpoint_ports: Any) -> Service:
    """Return a service with these ports in its spec and in its endpoint. None omits the spec or the endpoint."""
    web = service("web", *(spec_ports or ()), endpoint=spec_ports is not None)
    return web.evolve(endpoint=None if endpoint_ports is None else Endpoint(EndpointSpec(), tuple(endpoint_ports)))


def test_a_fixed_port_is_kept_and_a_dynamic_port_is_allocated() -> None:
    """Dynamic ports are allocated sequentially from 30000."""
    world = World(service("a", port(8080), port(0, 81)), service("b", port(0))).start()

    assert (world.ports("a"), world.ports("b")) == ([8080, 30000], [30001])


def test_a_freed_dynamic_port_is_not_reused_immediately() -> None:
    """The allocator takes the next free port after the last one, and wraps around at the end of the range."""
    allocator = PortAllocator()
    numbers = []
    for i in range(2_768 + 2):
        ports = allocator.allocate(service(f"s{i}", port(0)))
        numbers.append(ports[0].published_port)
        allocator.free(f"s{i}")

    assert numbers == [*range(30_000, 32_768), 30_000, 30_001]


def test_dynamic_ports_run_out() -> None:
    """Each protocol has 2768 dynamic ports, minus those that were requested by number."""
    allocator = PortAllocator()
    allocator.allocate(service("fixed", port(30_005)))
    many = service("many", *(port(0, 1 + i) for i in range(2_767)))
    assert len({p.published_port for p in allocator.allocate(many)} | {30_005}) == 2_768

    with pytest.raises(AllocationError):
        allocator.allocate(service("more", port(0)))
    assert allocator.allocate(service("udp", port(0, proto="udp")))[0].published_port == 30_000
    allocator.free("fixed")
    assert allocator.allocate(service("more", port(0)))[0].published_port == 30_005


def test_a_service_that_publishes_a_port_twice_is_not_allocated() -> None:
    """A service that publishes one port twice gets no ports until its spec is corrected.

    Even then its tasks wait for the next retry (SwarmKit TestAllocateServiceConflictingUserDefinedPorts).
    """
    world = World(service("web", port(1234), port(1234, 81)), task("t1", service("web"))).start()
    assert world.store.services["web"].endpoint is None
    assert world.state("t1") is S.NEW

    world.set_spec("web", service("web", port(1234), port(1235, 81)))

    assert world.ports("web") == [1234, 1235]
    assert world.state("t1") is S.NEW
    world.manager.run(300_000_001)
    world.create(node("n1"))
    assert world.state("t1") is S.PENDING


def test_a_port_can_move_to_another_service_within_one_transaction() -> None:
    """A deleted service's port is free in the same transaction (SwarmKit TestDeallocateServiceAllocate)."""
    world = World(service("old", port(1234))).start()

    world.manager.commit(lambda tx: (tx.delete(Service, "old"), tx.create(service("new", port(1234)))))

    assert world.ports("new") == [1234]
    assert len(world.vips("new")) == 1


def test_a_conflicting_service_waits_until_the_port_is_free() -> None:
    """The tasks stay NEW. The control API also checks for conflicts, but outside of the transaction."""
    late = service("late", port(1234))
    world = World(service("old", port(1234))).start()
    world.create(late, task("t1", late))
    assert (world.store.services["late"].endpoint, world.state("t1")) == (None, S.NEW)

    world.delete(world.store.services["old"])

    assert (world.ports("late"), world.state("t1")) == ([1234], S.PENDING)


def test_an_update_changes_one_port_and_keeps_the_other() -> None:
    """An update can replace a dynamic port by a fixed one (SwarmKit TestServiceUpdatePort)."""
    world = World(service("web", port(1234), port(0, 81))).start()
    assert world.ports("web") == [1234, 30000]

    world.set_spec("web", service("web", port(1234), port(1235, 81)))

    assert world.ports("web") == [1234, 1235]


def test_port_allocation_is_repeatable() -> None:
    """The same spec gets the same dynamic port (SwarmKit TestServicePortAllocationIsRepeatable)."""
    worlds = [World(service("web", port(1234), port(0, 81))).start() for _ in range(2)]

    assert worlds[0].ports("web") == worlds[1].ports("web")


def test_a_port_that_is_in_use_is_refused() -> None:
    """Two services cannot have the same published port (SwarmKit TestAllocateServicePorts)."""
    allocator = PortAllocator()

    assert allocator.allocate(stored(None, None)) == ()
    changed = allocator.allocate(stored([port(10_001)], [port(10_000)]))
    assert [p.published_port for p in changed] == [10_001]
    with pytest.raises(AllocationError, match="requested bit is already allocated"):
        allocator.allocate(service("other", port(10_001)))


def named(name: str, published: int, target: int = 80, **kwargs: Any) -> PortConfig:
    config: PortConfig = port(published, target, name=name, **kwargs)
    return config


def test_dynamic_ports_keep_their_numbers() -> None:
    """Dynamic ports keep their numbers in whatever order they are listed (SwarmKit TestReconcilePortConfigs)."""
    spec_ports = [named("one", 0), named("two", 0)]
    endpoint_ports = [named("two", 10_001), named("one", 10_000)]
    assert [p.published_port for p in reconcile_ports(stored(spec_ports, endpoint_ports))] == [10_000, 10_001]

    fixed = [named("one", 0), named("two", 20_000)]
    assert reconcile_ports(stored(fixed, endpoint_ports)) == [named("two", 20_000), named("one", 10_000)]
    assert reconcile_ports(stored(spec_ports, None)) == spec_ports
    assert reconcile_ports(stored(spec_ports, endpoint_ports[:1])) == spec_ports


ALLOCATED = [
    (None, None, True),
    ([named("a", 10_000)], None, False),
    (None, [named("a", 10_000)], False),
    ([named("a", 10_000)], [named("a", 10_000)], True),
    ([named("a", 1), named("b", 2)], [named("b", 2), named("a", 1)], True),
    ([named("a", 0)], [named("a", 10_000)], True),
    ([named("a", 0)], [named("a", 0)], False),
    ([named("a", 1)], [named("a", 1), named("b", 2)], False),
    ([named("a", 1, 80)], [named("a", 1, 81)], False),
    ([named("a", 2)], [named("a", 1)], False),
    ([named("a", 1, 80, mode=HOST)], [named("a", 1, 80, mode=HOST)], True),
    ([named("a", 1, 81, mode=HOST)], [named("a", 1, 80, mode=HOST)], False),
    ([named("a", 1), named("b", 0)], [named("b", 1), named("a", 1)], True),
]


@pytest.mark.parametrize(("spec_ports", "endpoint_ports", "allocated"), ALLOCATED)
def test_ports_are_allocated_if_they_match_the_spec(spec_ports: Any, endpoint_ports: Any, allocated: bool) -> None:
    """A service is allocated if its endpoint has the spec's ports, in any order (SwarmKit TestIsPortsAllocated)."""
    assert is_ports_allocated(stored(spec_ports, endpoint_ports)) is allocated


HOST_PORTS = [
    ([named("a", 80, mode=HOST)], [named("a", 80)], True),
    ([named("a", 80, mode=HOST)], [named("a", 80, mode=HOST)], False),
    ([named("a", 0, mode=HOST)], [named("a", 80, mode=HOST)], False),
    ([named("a", 81, mode=HOST)], [named("a", 80, mode=HOST)], True),
    ([named("a", 80)], [named("a", 80)], False),
    (None, None, False),
]


@pytest.mark.parametrize(("spec_ports", "endpoint_ports", "needed"), HOST_PORTS)
def test_changed_host_ports_need_an_update(spec_ports: Any, endpoint_ports: Any, needed: bool) -> None:
    """Host ports are updated if their mode or a fixed number changes (SwarmKit TestHostPublishPortsNeedUpdate)."""
    assert bool(host_publish_ports_need_update(stored(spec_ports, endpoint_ports))) is needed


def test_duplicate_host_ports_are_written_only_once() -> None:
    """The control API rejects duplicates, but the allocator still must not rewrite such a service forever."""
    twins = (port(80, mode=HOST), port(80, mode=HOST))
    world = World(service("web")).start()
    commits = len(world.manager.commits)
    world.set_spec("web", service("web", *twins))

    assert len(world.manager.commits) == commits + 2
    assert world.ports("web") == [80, 80]


def test_host_ports_are_copied_from_the_spec() -> None:
    """A host port's new number replaces the old one (SwarmKit TestUpdatePortsInHostPublishMode)."""
    updated = update_ports_in_host_publish_mode(
        stored([named("a", 10_000, mode=HOST)], [named("a", 15_000, mode=HOST)])
    )

    assert [p.published_port for p in updated.ports] == [10_000]


def test_host_ports_never_conflict_in_the_allocator() -> None:
    """The scheduler handles host ports, and they need no ingress address."""
    world = World(service("a", port(80, mode=HOST)), service("b", port(80, mode=HOST))).start()
    assert (world.ports("a"), world.ports("b")) == ([80], [80])
    assert world.vips("a") == {}

    world.set_spec("a", service("a", port(81, mode=HOST)))
    assert world.ports("a") == [81]


def test_each_protocol_has_its_own_numbers() -> None:
    world = World(*(service(p, port(53, 53, proto=p)) for p in ("tcp", "udp", "sctp"))).start()

    assert [world.ports(p) for p in ("tcp", "udp", "sctp")] == [[53]] * 3


@pytest.mark.parametrize("number", [65_536, 100_000])
def test_a_published_port_is_at_most_65535(number: int) -> None:
    """portallocator.go `masterPortEnd`."""
    world = World(service("web", port(number))).start()
    world.create(service("most", port(65_535)))

    assert (world.ports("web"), world.ports("most")) == ([], [65_535])
