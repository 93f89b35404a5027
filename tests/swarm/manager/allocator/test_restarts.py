"""A new leader's allocator restores its predecessor's allocations (SwarmKit manager/allocator `doNetworkInit`)."""

from typing import Any

import pytest

from swarmsim.api.objects import Endpoint, NetworkAttachment
from swarmsim.api.specs import EndpointSpec
from .world import DNSRR, HOST, S, World, network, node, port, service, task


def allocations(world: World) -> Any:
    """Return all allocations in the store."""
    return (
        {s.id: s.endpoint for s in world.store.services.values()},
        {t.id: t.networks for t in world.store.tasks.values()},
        {n.id: n.attachments for n in world.store.nodes.values()},
        {n.id: (n.subnet, n.gateway, n.vni) for n in world.store.networks.values()},
    )


def test_a_restart_writes_nothing_when_everything_is_allocated() -> None:
    """Every kind of service: VIP, DNSRR, ingress, dynamic and host ports, no endpoint spec, local networks."""
    services = [
        service("vip", networks=("net",)),
        service("dnsrr", networks=("net",), mode=DNSRR),
        service("ingress", port(8080), port(0, 81)),
        service("both", port(8081), networks=("net",)),
        service("host", port(9000, mode=HOST)),
        service("bare", networks=("net",), endpoint=False),
        service("bare local", endpoint=False),
        service("local", networks=("vlan",)),
    ]
    world = World(network("net"), network("vlan", driver="macvlan"), node("w1"), *services).start()
    world.create(*(task(f"t-{s.id}", s) for s in services))
    for s in services:
        world.set_state(f"t-{s.id}", S.RUNNING, "w1")
    before, commits = allocations(world), len(world.manager.commits)

    world.start()
    world.start()

    assert allocations(world) == before
    assert len(world.manager.commits) == commits
    assert world.duplicates() == []


def test_stored_addresses_without_an_endpoint_spec_stay() -> None:
    """TestAllocatorRestartNoEndpointSpec: only an update without a spec releases them, not a restart."""
    stored = [
        service(f"s{i}", networks=("net",), endpoint=False).evolve(
            endpoint=Endpoint(EndpointSpec(), (), (("net", f"10.0.1.{i}/24"),))
        )
        for i in (2, 3, 4)
    ]
    net = network("net").evolve(subnet="10.0.1.0/24", gateway="10.0.1.1", vni=4097)
    world = World(net, *stored, *(task(f"t{i}", s) for i, s in enumerate(stored)))

    world.start()

    assert [world.vips(f"s{i}") for i in (2, 3, 4)] == [{"net": f"10.0.1.{i}/24"} for i in (2, 3, 4)]
    assert [world.addresses(f"t{i}") for i in range(3)] == [{"net": f"10.0.1.{i}/24"} for i in (5, 6, 7)]


def test_stored_task_and_node_addresses_are_reserved_before_a_service_gets_one() -> None:
    """The existing allocations of all kinds are restored first, and only then are the missing ones made."""
    web = service("web", networks=("net",))
    busy = task("t1", web, S.RUNNING, "w1", networks=(NetworkAttachment("net", ("10.0.1.2/24",)),))
    held = node("w1").evolve(attachments=(NetworkAttachment("net", ("10.0.1.3/24",)),))
    net = network("net").evolve(subnet="10.0.1.0/24", gateway="10.0.1.1", vni=4097)
    world = World(net, web, busy, held)

    world.start()

    assert world.vips("web") == {"net": "10.0.1.4/24"}
    assert world.attachments("w1")["net"] == "10.0.1.3/24"


def test_a_task_created_between_two_leaders_is_allocated_by_the_second() -> None:
    """NEW tasks of an allocated service become PENDING when the allocator starts."""
    world = World(network("net"), service("web", port(80), networks=("net",))).start()
    world.manager.stop("allocator")
    world.create(task("t1", world.store.services["web"]))

    world.allocator = None  # type: ignore[assignment]
    world.start()

    assert world.state("t1") is S.PENDING
    assert list(world.addresses("t1")) == ["ingress", "net"]


@pytest.mark.parametrize("restart", [False, True])
def test_a_service_has_an_ingress_address_only_while_it_publishes_ports(restart: bool) -> None:
    """The port number is freed too (SwarmKit TestServiceAddRemovePorts)."""
    world = World(service("web", port(8080))).start()
    assert (world.ports("web"), list(world.vips("web"))) == ([8080], ["ingress"])

    world.set_spec("web", service("web"))
    if restart:
        world.start()
    assert (world.ports("web"), world.vips("web")) == ([], {})

    world.create(service("other", port(8080)))
    world.set_spec("web", service("web", port(8081)))
    assert (world.ports("other"), world.ports("web")) == ([8080], [8081])
    assert list(world.vips("web")) == ["ingress"]


@pytest.mark.parametrize("restart", [False, True])
def test_switching_from_vip_to_dnsrr_and_back_reallocates_the_virtual_ip(restart: bool) -> None:
    world = World(network("net"), service("web", networks=("net",))).start()
    first = world.vips("web")["net"]

    world.set_spec("web", service("web", networks=("net",), mode=DNSRR))
    if restart:
        world.start()
    assert world.vips("web") == {}
    world.set_spec("web", service("web", networks=("net",)))

    assert world.vips("web")["net"] == (first if restart else "10.0.1.3/24")


def test_a_port_that_is_stored_for_two_services_goes_to_the_first() -> None:
    """The control API cannot see this race. The second service waits until the first releases the port."""
    claims = [
        service(id, port(8080)).evolve(endpoint=Endpoint(EndpointSpec(ports=(port(8080),)), (port(8080),)))
        for id in ("a", "b")
    ]
    world = World(*claims).start()
    assert world.error("b") == "requested bit is already allocated"

    world.delete(world.store.services["a"])

    assert world.error("b") == ""
    assert world.ports("b") == [8080]
