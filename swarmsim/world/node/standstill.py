"""Skips the elections and the agents' connection attempts of a long run where there can be no quorum.

None of them can succeed. `SETTLE_TIME` after the last change, the remaining managers stop their tickers, and the agents
stop trying (`out.standstill`). Any fault, repair or command ends this *standstill*. The tickers then continue where
they stopped, which is as random a moment as any other, and the terms have grown by the number of skipped elections.
Those elections are not in the trace.

Partitions divide the hosts into *sides*. Each side treats the others like hosts that are off (`Network.out_of_reach`),
so a side with a quorum skips its heartbeats, gossip skips its probes, and every other side has its own standstill.

Nothing is skipped during any other network fault, such as a partition of one port or one direction. No elections are
skipped if they differ from SwarmKit's.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from math import prod, sqrt
from typing import NamedTuple

from swarmsim.api.heartbeat import FIRST_HOUR
from swarmsim.machine import SECOND, Disturbed, Micros
from swarmsim.swarm.manager.proxy import LOST_QUORUM_TICKS
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.trace.events import EngineStarting, FaultEnded, FaultStarted, StepSent
from swarmsim.trace.recorder import Recorded
from ..sim import rng
from ..sim.driver import Driver
from ..sim.network import Network
from .swarm_node import SwarmNode

#: Enough for all sessions to fail, all backoffs to reach their limit, and about eight elections.
SETTLE_TIME: Micros = 120 * SECOND
#: Enough for about three elections. A partition is more expensive to wait for, because the whole swarm stays awake.
PARTITION_SETTLE_TIME: Micros = 60 * SECOND
#: These events are recorded before they take effect, so their effects meet a swarm that is awake.
_CHANGES = (FaultStarted, FaultEnded, StepSent, EngineStarting)


class Survivor(NamedTuple):
    """A manager that is still running."""

    raft: RaftNode
    driver: Driver
    until_tick: Micros


@dataclass
class Side:
    """Hosts that reach only each other, and have no quorum."""

    hosts: list[str]
    survivors: list[Survivor]
    added_terms: int = 0  # how many of their skipped elections `catch_up` has counted


class Standstill:
    """Begins and ends the standstills of a cluster. `nodes` is a live mapping that grows with the cluster."""

    def __init__(self, network: Network, nodes: Mapping[str, SwarmNode]) -> None:
        self.network = network
        self.env = network.env
        self.nodes = nodes
        #: False if a condition needs the events of elections. Only the agents' attempts are skipped then.
        self.skips_elections = True
        self._changed_at: Micros = 0
        self._is_check_scheduled = False
        self._since: Micros = 0  # when the current standstill began
        self._stopped: list[Side] = []  # the sides whose tickers it has stopped
        if network.backs_off:  # the managers follow SwarmKit's rules
            network.on_change.append(lambda node, cause: self._on_change(cause))

    def _on_event(self, recorded: Recorded) -> None:
        if type(recorded.event) in _CHANGES:
            self._on_change(recorded.seq)

    def _on_change(self, cause: int) -> None:
        network = self.network
        self._changed_at = self.env.now
        was_divided, network.out_of_reach = bool(network.out_of_reach), {}
        if network.standstill:
            self._end()
        if was_divided:
            network.excused = {name for name in network.excused if not network.hosts[name].up}
            network.disturb("", cause)
        if not self._is_check_scheduled and (network.disturbed_hosts or network.rules):
            self._check_at(max(self.env.now + self._settle_time(), FIRST_HOUR))

    def _settle_time(self) -> Micros:
        return PARTITION_SETTLE_TIME if self.network.rules else SETTLE_TIME

    def _check_at(self, when: Micros) -> None:
        self._is_check_scheduled = True
        self.env.timeout(when - self.env.now).callbacks.append(lambda _: self._check())

    def _check(self) -> None:
        self._is_check_scheduled = False
        settle_time = self._settle_time()
        if self.env.now < self._changed_at + settle_time:
            self._check_at(self._changed_at + settle_time)
            return
        groups = self._hosts_by_side()
        if len(groups) > 1 and not self.network.out_of_reach:
            self._divide(groups)
        sides = []
        for hosts in groups:
            if (survivors := self._survivors_without_quorum(hosts)) is not None:
                sides.append(Side(hosts, survivors))
        if not all(self._have_settled([survivor.raft for survivor in side.survivors]) for side in sides):
            self._check_at(self.env.now + settle_time)
        elif sides:
            self._begin(sides)

    def _hosts_by_side(self) -> list[list[str]]:
        """Return the hosts of each side, or nothing unless all packets pass within a side and none between two."""
        network = self.network
        cuts = [rule.isolated(network.hosts) for rule in network.rules]
        if network.lossy or network.exact or not all(cuts):
            return []
        groups: dict[tuple[bool, ...], list[str]] = {}
        for name in network.hosts:
            groups.setdefault(tuple(name in cut for cut in cuts), []).append(name)
        return list(groups.values())

    def _divide(self, groups: list[list[str]]) -> None:
        self._listen()
        for hosts in groups:
            others = dict.fromkeys(name for group in groups if group is not hosts for name in group)
            self.network.out_of_reach |= dict.fromkeys(hosts, others)
        self.network.disturb("", 0)  # gossip looks at the network only when it is told of a change

    def _listen(self) -> None:
        listeners = self.network.trace.listeners
        if self._on_event not in listeners:  # not from the start, because most runs never need it
            listeners.append(self._on_event)

    def _survivors_without_quorum(self, hosts: list[str]) -> list[Survivor] | None:
        """Return the running managers of a side, or None unless it is certain that they cannot elect a leader."""
        survivors = []
        for node in (self.nodes[name] for name in hosts if name in self.nodes):
            if not (node.host.up and node.runs_manager):
                continue
            raft = node.raft
            if type(raft) is not RaftNode or type(raft.raw) is not RawNode or raft.raw.config.pre_vote:
                return None
            driver = node.host.drivers["raft"]
            next_tick = driver.deadline("tick")
            driver.out.now = self.env.now
            if next_tick is None or raft.has_quorum_without(raft.absent_members(driver.out)):
                return None
            survivors.append(Survivor(raft, driver, next_tick - self.env.now))
        return survivors

    def _have_settled(self, rafts: list[RaftNode]) -> bool:
        """Return whether the managers take part in the same elections, and are between two of them."""
        for raft in rafts:
            if raft.ticks_without_leader <= LOST_QUORUM_TICKS or raft.is_writing or not raft.raw.promotable():
                return False
            # A connection starts to back off with its first message, so each manager must have campaigned.
            others = self.network.out_of_reach.get(raft.node, ())
            if not all(self.network.peers.has_failed(raft.node, host) for host in raft.members() if host in others):
                return False
        views = {(raft.term, raft.raw.conf, raft.raw.election_ticks()) for raft in rafts}
        return len(views) <= 1 and self.network.is_quiet(*(raft.node for raft in rafts))

    def _begin(self, sides: list[Side]) -> None:
        network = self.network
        self._listen()
        without_power = {name for name in network.hosts if not network.has_power(name)}
        for side in sides:
            silent = without_power.union(network.out_of_reach.get(side.hosts[0], ()))
            network.standstill |= dict.fromkeys(side.hosts, silent)
        self._since = self.env.now
        self._stopped = [side for side in sides if side.survivors and self.skips_elections]
        for side in self._stopped:
            for survivor in side.survivors:
                survivor.driver.cancel_timer("tick")

    def catch_up(self) -> None:
        """Bring the managers' terms up to date, for a reader. Calling this does not change the course of the run."""
        if not self._stopped:
            return
        luck = rng.stream(self.network.seed, "standstill", str(self._since))
        for side in self._stopped:
            raft = side.survivors[0].raft
            mean, deviation = election_interval(len(side.survivors), *raft.raw.election_ticks())
            expected = (self.env.now - self._since) / raft.tick / mean
            # The central limit theorem of renewal processes gives the distribution of the count.
            terms = max(round(expected + luck.gauss() * sqrt(expected) * deviation / mean), 0)
            for survivor in side.survivors:
                survivor.raft.skip_terms(terms - side.added_terms)
            side.added_terms = terms

    def _end(self) -> None:
        self.catch_up()
        for side in self._stopped:
            for raft, driver, until_tick in side.survivors:
                driver.out.save(raft.storage.save(None, (), raft.raw.hard_state(), 0))
                driver.set_timer("tick", until_tick, None)
        self._stopped = []
        self.network.standstill = {}
        for host in self.network.hosts.values():
            host.wake("agent", Disturbed(""))


def election_interval(members: int, shortest: int, longest: int) -> tuple[float, float]:
    """Return the mean and the standard deviation of the ticks between two failed elections among `members`.

    Each election makes all of them draw a new timeout from `shortest` to `longest`, and the first to expire starts the
    next. They tick in turn, the last candidate last, so one tick has `members` turns.
    """
    mean = mean_square = 0.0
    for turn in range(members * longest):
        elapsed = ((turn + position) // members for position in range(members))
        none_expired = prod(min((longest - ticks) / (longest - shortest + 1), 1) for ticks in elapsed)
        mean += none_expired
        mean_square += (2 * turn + 1) * none_expired
    return mean / members, sqrt(mean_square - mean**2) / members
