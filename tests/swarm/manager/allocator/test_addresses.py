"""Subnets, virtual IPs and tasks' addresses (SwarmKit manager/allocator; libnetwork cnmallocator)."""

from typing import Any

import pytest

from swarmsim.api.objects import Endpoint, Network
from swarmsim.api.specs import EndpointSpec, IpamConfig, NetworkSpec
from swarmsim.api.states import TaskState
from swarmsim.swarm.manager.allocator.network import AddressPool, NetworkAllocator
from swarmsim.swarm.manager.allocator.ports import AllocationError
from swarmsim.swarm.store import MemoryStore
from .world import DNSRR, S, World, attached, network, node, port, service, task

FIVE_MINUTES = 300_000_000


def test_ingress_gets_the_first_default_subnet_and_overlays_the_next() -> None:
    """10.0.0.0/8 cut into /24; the first address is the gateway; VXLAN ids from 4096."""
    world = World(network("one"), network("two")).start()

    allocated = [(n.id, n.subnet, n.gateway, n.vni) for n in world.store.networks.values()]
    assert allocated == [
        ("ingress", "10.0.0.0/24", "10.0.0.1", 4096),
        ("one", "10.0.1.0/24", "10.0.1.1", 4097),
        ("two", "10.0.2.0/24", "10.0.2.1", 4098),
    ]


def test_requested_subnet_and_gateway_are_used() -> None:
    """Unless another is given, a subnet's first address is its gateway (libnetwork TestAllocateWithOneSubnet)."""
    world = World(network("a", "192.168.1.0/24"), network("b", "192.168.2.0/24", gateway="192.168.2.9")).start()

    assert [n.gateway for n in world.store.networks.values()] == ["10.0.0.1", "192.168.1.1", "192.168.2.9"]


def test_a_gateway_outside_its_subnet_is_refused() -> None:
    """A network whose gateway is outside of its subnet is not allocated, and the error says why."""
    world = World(network("a", "192.168.1.0/24", gateway="192.168.2.1")).start()

    assert world.store.networks["a"].subnet == ""
    assert world.error("a") == "requested address is out of range"


def test_a_subnet_with_one_address_is_accepted() -> None:
    """A /32 subnet has room for its gateway only (libnetwork TestAllocateWithSmallSubnet)."""
    world = World(network("a", "1.1.1.1/32")).start()

    assert world.store.networks["a"].gateway == "1.1.1.1"


def test_an_unknown_driver_is_refused() -> None:
    """A network whose driver is unknown is not allocated, and the error names the driver."""
    world = World(network("a", driver="nope")).start()

    assert world.error("a") == "network driver nope not found"


def test_a_network_is_allocated_once() -> None:
    """A second allocation of a network is a mistake of the caller and raises an error."""
    networks = NetworkAllocator(MemoryStore())
    networks.allocate(network("a"))

    with pytest.raises(AllocationError, match="network a already allocated"):
        networks.allocate(network("a"))


def test_subnets_may_not_overlap() -> None:
    world = World(network("a", "10.9.0.0/16"), network("b", "10.9.3.0/24")).start()

    assert world.error("b") == "Pool overlaps with other one on this address space"


def test_a_freed_subnet_is_reused() -> None:
    world = World(network("one"), network("two")).start()
    world.delete(world.store.networks["one"])
    world.create(network("three"))

    assert world.store.networks["three"].subnet == "10.0.1.0/24"


def test_a_network_has_all_the_subnets_of_its_spec() -> None:
    """Each subnet has its own gateway and VXLAN id, and a new leader keeps them."""
    both = Network("a", NetworkSpec("a", ipam=(IpamConfig("10.50.0.0/29"), IpamConfig("10.60.0.0/24"))))
    world = World(both, ingress=False).start()
    allocated = world.store.networks["a"]

    world.start()

    assert (allocated.subnet, allocated.gateway, allocated.vni) == ("10.50.0.0/29", "10.50.0.1", 4096)
    assert allocated.more_subnets == (("10.60.0.0/24", "10.60.0.1", 4097),)
    assert world.store.networks["a"] is allocated


def test_addresses_are_taken_from_one_subnet_after_another() -> None:
    """Addresses run out only when all subnets are full."""
    both = Network("a", NetworkSpec("a", ipam=(IpamConfig("10.50.0.0/29"), IpamConfig("10.60.0.0/29"))))
    web = service("web", networks=("a",))
    tasks = [task(f"t{i}", web) for i in range(12)]
    world = World(both, web, *tasks, ingress=False).start()

    addresses = [a for t in tasks for a in world.addresses(t.id).values()]
    in_each = [sum(a.startswith(net) for a in [*addresses, world.vips("web")["a"]]) for net in ("10.50", "10.60")]
    assert in_each == [5, 5]
    assert len(set(addresses)) == 9
    assert [world.state(t.id) for t in tasks].count(S.NEW) == 3
    assert {world.error(t.id) for t in tasks if world.state(t.id) is S.NEW} == {"could not find an available IP"}


def vxlan(id: str, vxlan_ids: str) -> Network:
    opts = {"com.docker.network.driver.overlay.vxlanid_list": vxlan_ids}
    return Network(id, NetworkSpec(id, driver_opts=opts))


def test_a_vxlan_id_belongs_to_one_network_at_a_time() -> None:
    """A second network that requests the id waits until the first is removed (ovmanager.go `obtainVxlanID`)."""
    world = World(vxlan("one", "256"), vxlan("two", "256")).start()
    before = world.store.networks["two"].subnet, world.error("two")

    world.delete(world.store.networks["one"])

    assert before == ("", "could not obtain vxlan id for pool 10.0.2.0/24: requested bit is already allocated")
    assert world.store.networks["two"].vni == 256


@pytest.mark.parametrize(
    ("vxlan_ids", "error"),
    [
        ("mine", 'invalid vxlan id value "mine" passed'),
        ("", 'invalid vxlan id value "" passed'),
        ("-1", "could not obtain vxlan id for pool 10.0.1.0/24: bit does not belong to the sequence"),
        ("99999999", "could not obtain vxlan id for pool 10.0.1.0/24: bit does not belong to the sequence"),
    ],
)
def test_a_network_with_an_invalid_vxlan_id_is_not_allocated(vxlan_ids: str, error: str) -> None:
    world = World(vxlan("one", vxlan_ids)).start()

    assert (world.store.networks["one"].vni, world.error("one")) == (0, error)


def test_vxlan_ids_are_allocated_sequentially() -> None:
    """A freed id is not reused immediately."""
    world = World(network("one")).start()
    world.delete(world.store.networks["one"])
    world.create(network("two"))

    assert world.store.networks["two"].vni == 4098


def test_a_second_ingress_network_is_refused() -> None:
    """The error is only logged, and the network is never allocated."""
    world = World().start()
    world.create(network("other", ingress=True))

    assert world.store.networks["other"].subnet == ""


def test_addresses_are_allocated_sequentially() -> None:
    """The pool returns the next free address after the last one, so a freed address is not reused immediately."""
    pool = AddressPool(IpamConfig("10.0.0.0/29"))
    first = pool.take_any(("task", "a"))
    pool.free(first)

    allocated = [pool.take_any(("task", str(i))) for i in range(5)]
    assert first == "10.0.0.2/29"
    assert allocated == [f"10.0.0.{i}/29" for i in (3, 4, 5, 6, 2)]
    with pytest.raises(AllocationError, match="could not find an available IP"):
        pool.take_any(("task", "x"))


def test_addresses_come_from_the_range() -> None:
    pool = AddressPool(IpamConfig("10.0.0.0/24", "10.0.0.128/30"))

    assert pool.gateway == "10.0.0.128/24"
    assert [pool.take_any(None) for _ in range(3)] == [f"10.0.0.{i}/24" for i in (129, 130, 131)]


def test_a_service_has_a_virtual_ip_on_each_of_its_networks() -> None:
    """A service also has a virtual IP on the ingress network if it publishes ports there."""
    world = World(network("one"), service("inside", networks=("one",)), service("web", port(80), networks=("one",)))
    world.start()

    assert world.vips("inside") == {"one": "10.0.1.2/24"}
    assert world.vips("web") == {"ingress": "10.0.0.2/24", "one": "10.0.1.3/24"}


def test_a_dnsrr_service_has_no_virtual_ip() -> None:
    """The tasks still get addresses. Switching the endpoint mode allocates or releases the virtual IP."""
    web = service("web", networks=("one",), mode=DNSRR)
    world = World(network("one"), web, task("t1", web)).start()
    assert (world.vips("web"), world.addresses("t1")) == ({}, {"one": "10.0.1.2/24"})

    world.set_spec("web", service("web", networks=("one",)))
    assert world.vips("web") == {"one": "10.0.1.3/24"}
    world.set_spec("web", web)
    assert world.vips("web") == {}
    world.create(service("next", networks=("one",)))
    assert world.duplicates() == []


def test_virtual_ips_follow_the_networks_of_the_spec() -> None:
    """A service has one virtual IP for each network, after every update (libnetwork TestServiceNetworkUpdate)."""
    world = World(network("one"), network("two"), service("web", networks=("one",))).start()
    counts, pending = [len(world.vips("web"))], []
    for networks in (("one", "two"), ("one",), (), ("two",)):
        web = world.store.services["web"].evolve(spec=service("web", networks=networks).spec)
        pending.append(not world.allocator.networks.is_service_allocated(web))
        world.set_spec("web", service("web", networks=networks))
        counts.append(len(world.vips("web")))
        assert world.allocator.networks.is_service_allocated(world.store.services["web"])

    assert counts == [1, 2, 1, 0, 1]
    assert all(pending)


def test_removing_the_endpoint_spec_changes_the_virtual_ips() -> None:
    """The ports and addresses are released, and then new addresses are allocated."""
    world = World(network("one"), service("web", port(80), networks=("one",))).start()
    before = world.vips("web")
    world.set_spec("web", service("web", networks=("one",), endpoint=False))

    assert set(world.vips("web")) == {"one"}
    assert world.vips("web")["one"] != before["one"]
    assert world.ports("web") == []


def test_a_task_without_networks_becomes_pending_immediately() -> None:
    world = World(service("web"), task("t1", service("web"))).start()

    status = world.store.tasks["t1"].status
    assert (status.state, status.message) == (S.PENDING, "pending task scheduling")


def test_a_task_gets_its_addresses_and_its_services_endpoint() -> None:
    web = service("web", port(8080), networks=("one",))
    world = World(network("one"), web, task("t1", web)).start()

    assert world.addresses("t1") == {"ingress": "10.0.0.3/24", "one": "10.0.1.3/24"}
    assert world.store.tasks["t1"].endpoint == world.store.services["web"].endpoint
    assert world.state("t1") is S.PENDING


def test_local_networks_allocate_no_addresses() -> None:
    """Tasks on predefined and node-local networks become PENDING without an address."""
    host = Network("host", NetworkSpec("host", driver="host"), predefined=True)
    web = service("web", networks=("host", "vlan"))
    world = World(host, network("vlan", driver="macvlan"), web, task("t1", web)).start()

    assert (world.state("t1"), world.addresses("t1"), world.vips("web")) == (S.PENDING, {}, {})


def test_a_task_waits_for_its_network() -> None:
    """The task stays NEW with the error `network %s attached to task %s not allocated yet`."""
    web = service("web", networks=("bad",))
    world = World(network("bad", driver="nope"), web, task("t1", web)).start()
    assert world.state("t1") is S.NEW
    assert world.error("web") == "could not find local network state"
    assert world.error("t1") == "service web to which task t1 belongs has pending allocations"

    lone = task("t2", None).evolve(networks=(attached("bad", ""),), service_id="")
    world.create(lone.evolve(networks=(attached("bad", "").evolve(addresses=()),)))
    assert world.error("t2") == "network bad attached to task t2 not allocated yet"


def test_the_address_of_an_ended_task_goes_to_a_waiting_task() -> None:
    """The address is freed when the task passes RUNNING, before the task object is deleted."""
    web = service("web", networks=("one",))
    world = World(network("one", "10.1.0.0/29"), web, *(task(f"t{i}", web) for i in range(4))).start()
    assert world.state("t3") is S.PENDING
    world.create(task("late", web))
    assert world.error("late") == "could not find an available IP"

    world.set_state("t1", S.FAILED)

    assert world.addresses("late") == {"one": world.addresses("t1")["one"]}
    assert world.state("late") is S.PENDING


def test_a_service_on_a_full_subnet_waits_for_a_virtual_ip() -> None:
    """The error differs from a task's, and the allocation is retried when something is freed."""
    web = service("web", networks=("one",))
    world = World(network("one", "10.1.0.0/30"), web).start()
    world.create(service("late", networks=("one",)))
    assert world.error("late") == "could not find an available IP while allocating VIP"

    world.delete(world.store.services["web"])

    assert world.vips("late") == {"one": "10.1.0.2/30"}


def test_failed_allocations_are_retried_every_five_minutes() -> None:
    """The retry happens at the first commit more than five minutes after the last attempt."""
    web = service("web", networks=("one",))
    world = World(network("one", driver="nope"), web).start()
    tries = []
    attempt = world.allocator._try_network
    world.allocator._try_network = lambda n: (tries.append(world.manager.now), attempt(n))[1]  # type: ignore[func-returns-value,method-assign]
    world.manager.run(FIVE_MINUTES)
    world.create(node("w1"))
    assert tries == []

    world.manager.run(FIVE_MINUTES + 1)
    world.create(node("w2"))
    world.create(node("w3"))

    assert tries == [FIVE_MINUTES + 1]


def test_a_service_waits_for_the_ingress_network() -> None:
    """The error is `ingress network is missing` until an ingress network is created."""
    world = World(service("web", port(80)), ingress=False).start()
    assert world.error("web") == "ingress network is missing"

    world.manager.run(FIVE_MINUTES + 1)
    world.create(network("ingress", ingress=True))
    world.create(node("w1"))

    assert world.ports("web") == [80]
    assert world.vips("web") == {"ingress": "10.0.0.2/24"}


def test_the_tasks_of_one_commit_are_written_two_hundred_at_a_time() -> None:
    """The allocator writes them all in one batch."""
    web = service("web")
    world = World(web).start()
    commits = len(world.manager.commits)
    world.create(*(task(f"t{i}", web) for i in range(450)))

    assert [len(changes) for _, changes in world.manager.commits[commits:]] == [450, 200, 200, 50]


def test_the_allocator_writes_its_own_fields_only() -> None:
    """On a sequence conflict the allocator merges its fields and keeps the other writer's changes."""
    web = service("web", networks=("one",))
    world = World(network("one"), web).start()
    world.manager.interfere = lambda tx: tx.update(tx.get(type(task("x", None)), "t1").evolve(desired_state=S.SHUTDOWN))
    world.create(task("t1", web))

    stored_task = world.store.tasks["t1"]
    assert (stored_task.desired_state, stored_task.status.state) == (S.SHUTDOWN, S.PENDING)
    assert world.addresses("t1")


# ---- a new leader ----------------------------------------------------------------------------------------------------


def test_a_new_leader_allocates_no_address_twice() -> None:
    """The leader changes a hundred times in a row (SwarmKit TestNoDuplicateIPs)."""
    web = service("web", networks=("one",))
    world = World(network("one"), web).start()
    for i in range(100):
        world.create(task(f"t{i}", web))
        world.start()

    assert len({world.addresses(f"t{i}")["one"] for i in range(100)}) == 100
    assert world.duplicates() == []


def stored(id: str, n: int) -> Any:
    """Return a service that an earlier leader has allocated."""
    ports = (port(8000 + n),)
    endpoint = Endpoint(EndpointSpec(ports=ports), ports, (("ingress", f"10.0.0.{n + 1}/24"),))
    return service(id, *ports).evolve(endpoint=endpoint)


def test_stored_addresses_are_restored_before_new_ones_are_allocated() -> None:
    """SwarmKit TestAllocatorRestoreForDuplicateIPs."""
    services = [stored(f"s{n}", n) for n in (1, 2, 3)]
    world = World(*services, *(task(f"t{n}", s) for n, s in enumerate(services))).start()

    assert [world.vips(f"s{n}") for n in (1, 2, 3)] == [{"ingress": f"10.0.0.{n}/24"} for n in (2, 3, 4)]
    assert [world.ports(f"s{n}") for n in (1, 2, 3)] == [[8001], [8002], [8003]]
    assert [world.addresses(f"t{n}")["ingress"] for n in range(3)] == [f"10.0.0.{n}/24" for n in (5, 6, 7)]
    assert world.duplicates() == []


def test_an_unallocated_network_does_not_disturb_the_others() -> None:
    """A new network takes no subnet of another (SwarmKit TestAllocatorRestoreForUnallocatedNetwork)."""
    old = network("old").evolve(subnet="10.0.1.0/24", gateway="10.0.1.1", vni=4097)
    services = []
    for n in (1, 2, 3):
        endpoint = Endpoint(EndpointSpec(), (), (("old", f"10.0.1.{n + 1}/24"),))
        services.append(service(f"s{n}", networks=("old",)).evolve(endpoint=endpoint))
    world = World(network("a-new"), old, *services, *(task(f"t{n}", s) for n, s in enumerate(services))).start()

    assert [world.vips(f"s{n}")["old"] for n in (1, 2, 3)] == [f"10.0.1.{n}/24" for n in (2, 3, 4)]
    assert [world.addresses(f"t{n}")["old"] for n in range(3)] == [f"10.0.1.{n}/24" for n in (5, 6, 7)]
    assert world.store.networks["old"].subnet == "10.0.1.0/24"
    assert world.store.networks["a-new"].subnet == "10.0.2.0/24"


def test_ended_tasks_hold_nothing_after_a_change_of_leader() -> None:
    web = service("web", networks=("one",))
    world = World(network("one", "10.1.0.0/29"), web, *(task(f"t{i}", web) for i in range(4))).start()
    for i in range(4):
        world.set_state(f"t{i}", S.SHUTDOWN)
    world.start()
    world.create(*(task(f"n{i}", web) for i in range(4)))

    assert {world.state(f"n{i}") for i in range(4)} == {S.PENDING}
    assert world.duplicates() == []


# ---- the nodes' own addresses ----------------------------------------------------------------------------------------


def test_a_node_has_an_address_on_ingress_and_on_each_network_of_its_tasks() -> None:
    """A node's address on a network is freed with the last task there (SwarmKit TestNodeAllocator)."""
    first, second = service("s1", networks=("one",)), service("s2", networks=("two", "vlan"))
    world = World(network("one"), network("two"), network("unused"), network("vlan", driver="macvlan"), first, second)
    world.create(node("n1"), task("t1", first, S.RUNNING, "n1", networks=(attached("one", "10.0.1.9/24"),)))
    world.start()
    assert list(world.attachments("n1")) == ["ingress", "one"]

    world.create(node("n2"))
    assert list(world.attachments("n2")) == ["ingress"]
    world.create(task("t2", second))
    world.set_state("t2", S.ASSIGNED, "n2")
    assert list(world.attachments("n2")) == ["ingress", "two"]

    before = world.attachments("n2")
    world.create(task("t3", second))
    world.set_state("t3", S.ASSIGNED, "n2")
    assert world.attachments("n2") == before
    world.set_state("t3", S.FAILED)
    assert world.attachments("n2") == before
    world.delete(world.store.tasks["t2"])
    assert list(world.attachments("n2")) == ["ingress"]
    assert world.duplicates() == []


def test_a_nodes_address_is_allocated_after_the_schedulers_commit() -> None:
    """The address is written in a separate proposal, so the worker may receive the task first."""
    web = service("web", networks=("one",))
    world = World(network("one"), web, node("n1"), task("t1", web)).start()
    commits = len(world.manager.commits)

    world.set_state("t1", S.ASSIGNED, "n1")

    assert [type(changes[0].new).__name__ for _, changes in world.manager.commits[commits:]] == ["Task", "Node"]


def test_removing_a_node_or_a_network_frees_its_addresses() -> None:
    web = service("web", networks=("one",))
    world = World(network("one"), web, node("n1"), node("n2"), task("t1", web)).start()
    world.set_state("t1", S.RUNNING, "n1")
    assert world.allocator.networks.held(("node", "n1")).keys() == {"ingress", "one"}

    world.delete(world.store.nodes["n1"])
    assert world.allocator.networks.held(("node", "n1")) == {}
    world.set_state("t1", S.RUNNING, "n2")
    world.delete(world.store.services["web"], world.store.tasks["t1"])
    world.delete(world.store.networks["one"])

    assert list(world.attachments("n2")) == ["ingress"]


def test_removing_the_ingress_network_detaches_all_nodes_from_it() -> None:
    world = World(node("n1"), node("n2")).start()
    world.delete(world.store.networks["ingress"])

    assert (world.attachments("n1"), world.attachments("n2")) == ({}, {})
    world.create(network("again", ingress=True))
    world.manager.write(world.store.nodes["n1"])
    assert list(world.attachments("n1")) == ["again"]


def test_a_task_keeps_its_address_only_up_to_the_state_running() -> None:
    web = service("web", networks=("one",))
    for state in TaskState:
        world = World(network("one"), web, task("t1", web)).start()
        world.set_state("t1", state, "n1")
        assert bool(world.allocator.networks.held(("task", "t1"))) == (state <= S.RUNNING), state


def test_a_retry_with_nothing_to_allocate_still_restarts_the_retry_interval() -> None:
    """network.go `EventCommit`: `lastRetry` is set whenever a retry is due, so the next failure waits five minutes."""
    second = FIVE_MINUTES // 300
    world = World().start()
    world.manager.run(FIVE_MINUTES + second)
    world.create(network("a"))
    world.create(service("web", networks=("late",)))
    world.create(network("late"))

    world.manager.run(2 * FIVE_MINUTES + second)
    world.create(network("b"))
    early = world.vips("web")
    world.manager.run(2 * FIVE_MINUTES + 2 * second)
    world.create(network("c"))

    assert not early
    assert world.vips("web")


def test_a_deallocation_triggers_only_one_retry() -> None:
    """`somethingWasDeallocated` is cleared by the retry, whether it helped or not."""
    world = World(network("net", "10.9.0.0/29"), service("web", networks=("net",))).start()
    tasks = [task(f"t{i}", world.store.services["web"]) for i in range(7)]
    world.create(*tasks)
    waiting = [t.id for t in tasks if world.state(t.id) is S.NEW]
    assert waiting

    world.create(task("other", None))
    world.delete(world.store.tasks["other"])

    assert world.allocator._freed_by is None
    assert [id for id in waiting if world.state(id) is S.NEW] == waiting


def test_a_new_leaders_allocator_writes_each_kind_in_one_batch() -> None:
    """network.go `doNetworkInit`: first the ingress network alone, then networks, nodes, services and tasks."""
    services = [service(f"s{i}", networks=("a",)) for i in range(3)]
    nodes = [node(f"w{i}") for i in range(3)]
    tasks = [task(f"t{i}", s) for i, s in enumerate(services)]
    world = World(network("b"), network("a"), *nodes, *services, *tasks)
    before = len(world.manager.commits)

    world.start()

    written = [[c.new.id for c in changes] for _, changes in world.manager.commits[before:]]
    assert written == [["ingress"], ["a", "b"], ["w0", "w1", "w2"], ["s0", "s1", "s2"], ["t0", "t1", "t2"]]


def test_a_new_leader_gives_a_contested_port_to_the_service_with_the_lower_id() -> None:
    world = World(service("b", port(80)), service("a", port(80))).start()

    assert world.ports("a") == [80]
    assert world.store.services["b"].endpoint is None


def test_a_port_conflict_uses_up_no_address() -> None:
    """cnmallocator `AllocateService`: ports are allocated before addresses, on every attempt."""
    world = World(network("net"), service("one", port(80), networks=("net",))).start()
    for i in range(3):
        world.create(service(f"two{i}", port(80), networks=("net",)))

    world.create(service("three", networks=("net",)))

    assert (world.vips("one")["net"], world.vips("three")["net"]) == ("10.0.1.2/24", "10.0.1.3/24")


def test_a_service_that_gets_no_virtual_ip_in_an_update_keeps_its_old_ports() -> None:
    """The allocation is atomic, so the update's new ports are released."""
    full = network("full", "10.9.0.0/30")
    world = World(full, service("other", networks=("full",)), service("web", port(80))).start()

    world.set_spec("web", service("web", port(81), networks=("full",)))

    assert world.ports("web") == [80]
    assert world.error("web") == "could not find an available IP while allocating VIP"
    world.create(service("third", port(81)))
    assert world.ports("third") == [81]
    world.create(service("fourth", port(80)))
    assert world.ports("fourth") == []


def test_a_nodes_failed_allocation_is_retried_on_each_event_of_its_tasks() -> None:
    """network.go `doTaskAlloc`: only these task events retry a node's allocation."""
    web = service("web", networks=("net",), mode=DNSRR)
    world = World(network("net", "10.9.0.0/29"), node("w1"), node("w2"), web).start()
    tasks = [task(f"t{i}", web) for i in range(5)]
    world.create(*tasks)  # .2 to .6: the subnet is full
    world.set_state("t0", S.ASSIGNED, "w1")
    assert "net" not in world.attachments("w1")

    world.set_state("t4", S.REJECTED)
    assert "net" not in world.attachments("w1")
    world.set_state("t0", S.ACCEPTED)

    assert world.attachments("w1")["net"] == "10.9.0.6/29"


def test_a_node_joins_a_new_ingress_network_on_its_next_task_event() -> None:
    """Creating the network allocates nothing for the nodes."""
    web = service("web")
    world = World(node("w1"), web).start()
    world.delete(world.store.networks["ingress"])
    world.create(network("other", ingress=True))
    assert world.attachments("w1") == {}

    world.create(task("t1", web))
    world.set_state("t1", S.ASSIGNED, "w1")

    assert list(world.attachments("w1")) == ["other"]


@pytest.mark.parametrize("gone", [service("idle"), node("idle")])
def test_removing_any_service_or_node_triggers_a_retry(gone: Any) -> None:
    """network.go: `somethingWasDeallocated` is set even if the object held nothing, so a late network is noticed."""
    world = World(gone, service("web", networks=("late",)), ingress=False).start()
    world.create(network("late"))
    assert not world.vips("web")

    world.delete(world.store.get(type(gone), "idle"))

    assert world.vips("web")
