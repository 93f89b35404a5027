"""The node's load balancer (libnetwork service_linux.go; IPVS round robin)."""

from swarmsim.api.specs import PortConfig
from tests.swarm.gossip.load_balancer import LoadBalancer
from .world import endpoint

VIP = "10.0.0.5"


def picked(balancer: LoadBalancer, times: int) -> str:
    backends = [balancer.pick("ingress", VIP) for _ in range(times)]
    return "".join(backend.task_id if backend else "-" for backend in backends)


def test_round_robin_takes_turns() -> None:
    balancer = LoadBalancer()
    for task in "abc":
        assert balancer.learn(endpoint(task))

    assert picked(balancer, 7) == "abcabca"


def test_a_disabled_destination_stays_but_gets_no_new_connections() -> None:
    """While a task stops, its destination has weight 0: no new connections, but the old ones go on."""
    balancer = LoadBalancer()
    for task in "abc":
        balancer.learn(endpoint(task))

    assert balancer.disable(endpoint("b"))
    assert not balancer.disable(endpoint("b"))

    assert sorted(set(picked(balancer, 6))) == ["a", "c"]
    assert balancer.destinations("ingress", VIP) == {"a": 1, "b": 0, "c": 1}


def test_dropping_the_last_destination_removes_the_service() -> None:
    """Without a destination there is no service, and connections are refused."""
    balancer = LoadBalancer()
    balancer.learn(endpoint("a"))

    assert balancer.drop(endpoint("a"))
    assert not balancer.drop(endpoint("a"))

    assert picked(balancer, 1) == "-"
    assert balancer.destinations("ingress", VIP) == {}


def test_dropping_a_disabled_destination_reports_no_change() -> None:
    balancer = LoadBalancer()
    balancer.learn(endpoint("a"))
    balancer.disable(endpoint("a"))

    assert not balancer.drop(endpoint("a"))


def test_published_ports_lead_to_the_same_tasks() -> None:
    """The routing mesh finds tasks by protocol and port, on any node."""
    port = PortConfig(protocol="udp", target_port=53, published_port=5300)
    balancer = LoadBalancer()
    balancer.learn(endpoint("a", ingress_ports=(port,)))

    backend = balancer.pick_port(5300, "udp")

    assert backend is not None
    assert backend.task_id == "a"
    assert balancer.pick_port(5300) is None
    assert balancer.port_destinations(5300, "udp") == {"a": 1}


def test_a_record_that_changed_replaces_the_old_one() -> None:
    balancer = LoadBalancer()
    balancer.learn(endpoint("a"))

    balancer.learn(endpoint("a", vip="10.0.0.9"))

    assert balancer.destinations("ingress", VIP) == {}
    assert balancer.destinations("ingress", "10.0.0.9") == {"a": 1}
