"""With the real driver and network, the chain of causes of each gossip event ends at the fault."""

from swarmsim.machine import SECOND, Address
from swarmsim.swarm.gossip import AddEndpoint, Gossip, JoinNetwork
from swarmsim.trace.events import (
    EndpointDropped,
    HostCrashed,
    HostStarted,
    PeerDeclaredDead,
    PeerRecovered,
    PeerSuspected,
)
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network
from tests.swarm.gossip.load_balancer import LoadBalancer
from .world import endpoint


def cluster(n: int) -> tuple[SimClock, Trace, list[Host]]:
    env, trace = SimClock(), Trace()
    network = Network(env, trace, seed=1)
    names = tuple(f"w{i}" for i in range(n))
    hosts = [Host(env, trace, network, name, 1, (1000, 2000)) for name in names]
    for host in hosts:
        network.sleepers[Address(host.name, "gossip")] = None

        def boot(cause: int, host: Host = host) -> None:
            host.spawn("gossip", Gossip(host.name, names, balancer=LoadBalancer()), None, cause)
            host.drivers["gossip"].deliver(
                host.drivers["gossip"].on_message,
                (Address(host.name, "agent"), JoinNetwork("ingress", formed=names if env.now == 0 else ())),
                cause,
            )

        host.boot = boot
        boot(0)
    return env, trace, hosts


def test_gossip_events_are_traced_to_the_crash_or_restart() -> None:
    env, trace, hosts = cluster(6)
    for task in "abc":
        hosts[1].wake("gossip", AddEndpoint(endpoint(task)))
    env.run(60 * SECOND)

    hosts[1].crash("power", 0)
    env.run(120 * SECOND)
    hosts[1].start(0)
    env.run(180 * SECOND)

    for kind, root, times in [
        (PeerSuspected, HostCrashed, None),
        (PeerDeclaredDead, HostCrashed, 5),
        (EndpointDropped, HostCrashed, 15),
        (PeerRecovered, HostStarted, 5),
    ]:
        roots = [type(trace.chain(recorded.seq)[-1].event) for recorded in trace.of(kind)]
        assert roots
        assert set(roots) == {root}, kind
        assert times is None or len(roots) == times
