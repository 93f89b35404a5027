"""Builds a cluster that runs only gossip, for the gossip experiments.

Its nodes run the swarm's own gossip code on simulated hosts and a simulated network. There is no swarm around them, so
the cluster can be formed in any way, with any memberlist settings.
"""

from collections.abc import Callable

from swarmsim.machine import MILLISECOND, Address, Micros
from swarmsim.swarm.gossip import Gossip, GossipConfig, JoinNetwork, SharedGossipState
from swarmsim.swarm.gossip.state import GossipState
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network

#: The network that all nodes of a formed cluster are on.
NETWORK = "ingress"


class GossipCluster:
    """A cluster of nodes named n1, n2 and so on.

    With `formed`, all nodes know each other from time zero; without it, no node is started yet. With `exact`, every
    probe and gossip message is really sent, as with `probes: exact`. With `in_step`, all nodes gossip and probe at the
    same times, like daemons that a test starts together; without it, each has its own phase, as in a real swarm.
    """

    def __init__(
        self,
        n: int,
        seed: int,
        config: GossipConfig | None = None,
        *,
        latency: Micros = 0,
        formed: bool = True,
        exact: bool = False,
        in_step: bool = False,
    ) -> None:
        self.env = SimClock(0)
        self.trace = Trace()
        self.shared_state = SharedGossipState()
        self.network = Network(self.env, self.trace, seed, (latency, latency))
        self.network.exact = exact
        self.config = config or GossipConfig()
        self.in_step = in_step
        self.names = tuple(f"n{i + 1}" for i in range(n))
        self.hosts = {name: Host(self.env, self.trace, self.network, name, seed, (0, 0)) for name in self.names}
        if formed:
            for name in self.names:
                self.start(name, self.names)
                self.send(name, JoinNetwork(NETWORK, formed=self.names))

    # -- nodes --
    def start(self, name: str, peers: tuple[str, ...]) -> None:
        """Start gossip on a node. At time zero it already knows its peers; later it has to join them."""
        machine = Gossip(name, peers, self.config, self.network.exact, shared=self.shared_state)
        self.hosts[name].spawn("gossip", machine, {}, 0)
        self.network.sleepers[Address(name, "gossip")] = None
        if self.in_step:
            machine.state.gossip_phase = machine.state.probe_phase = 0

    def crash(self, name: str) -> None:
        self.hosts[name].crash("power", 0)

    def send(self, name: str, message: object) -> None:
        """Send a message to a node's gossip machine, as its agent would."""
        self.hosts[name].wake("gossip", message)

    def state(self, name: str) -> GossipState:
        machine = self.hosts[name].drivers["gossip"].machine
        assert isinstance(machine, Gossip), f"{name} does not gossip"
        return machine.state

    # -- time --
    @property
    def now(self) -> Micros:
        return self.env.now

    def run(self, duration: Micros) -> None:
        self.env.run(until=self.env.now + duration)

    def run_until(self, done: Callable[[], bool], limit: Micros, step: Micros = 10 * MILLISECOND) -> Micros | None:
        """Run in steps of `step` until `done()` is true. Return the time taken, or None if `limit` passes first."""
        start = self.env.now
        while not done():
            if self.env.now - start >= limit:
                return None
            self.run(step)
        return self.env.now - start
