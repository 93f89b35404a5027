"""Skips the elections and the agents' connection attempts of a long run while too few managers are on for a quorum.

None of them can succeed. `SETTLE_TIME` after the last change, the remaining managers stop their tickers, and the agents
stop trying (`out.standstill`). Any fault, repair or command ends this *standstill*. The tickers then continue where
they stopped, which is as random a moment as any other, and the terms have grown by the number of skipped elections.
Those elections are not in the trace.

Nothing is skipped during a network fault, or if the managers' elections differ from SwarmKit's.
"""

from __future__ import annotations

from collections.abc import Mapping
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
#: These events are recorded before they take effect, so their effects meet a swarm that is awake.
_CHANGES = (FaultStarted, FaultEnded, StepSent, EngineStarting)


class Survivor(NamedTuple):
    """A manager that is still running."""

    raft: RaftNode
    driver: Driver
    until_tick: Micros


class Standstill:
    """Begins and ends the standstills of a cluster. `nodes` is a live mapping that grows with the cluster."""

    def __init__(self, network: Network, nodes: Mapping[str, SwarmNode]) -> None:
        self.network = network
        self.env = network.env
        self.nodes = nodes
        #: False if something waits for the events of an election. Only the agents' attempts are skipped then.
        self.skips_elections = True
        self._changed_at: Micros = 0
        self._is_check_scheduled = False
        self._since: Micros = 0  # when the current standstill began
        self._stopped: list[Survivor] = []  # the managers whose tickers it has stopped
        self._added_terms = 0  # how many of its elections `catch_up` has counted
        if network.backs_off:  # the managers follow SwarmKit's rules
            network.on_change.append(lambda node, cause: self._on_change())

    def _on_event(self, recorded: Recorded) -> None:
        if type(recorded.event) in _CHANGES:
            self._on_change()

    def _on_change(self) -> None:
        self._changed_at = self.env.now
        if self.network.standstill is not None:
            self._end()
        if not self._is_check_scheduled and self.network.disturbed_hosts:
            self._check_at(max(self.env.now + SETTLE_TIME, FIRST_HOUR))

    def _check_at(self, when: Micros) -> None:
        self._is_check_scheduled = True
        self.env.timeout(when - self.env.now).callbacks.append(lambda _: self._check())

    def _check(self) -> None:
        self._is_check_scheduled = False
        if self.env.now < self._changed_at + SETTLE_TIME:
            self._check_at(self._changed_at + SETTLE_TIME)
            return
        survivors = self._survivors_without_quorum()
        if survivors is None:
            return
        if self._have_settled([survivor.raft for survivor in survivors]):
            self._begin(survivors)
        else:
            self._check_at(self.env.now + SETTLE_TIME)

    def _survivors_without_quorum(self) -> list[Survivor] | None:
        """Return all running managers, or None unless it is certain that they cannot elect a leader."""
        if self.network.rules or self.network.lossy or self.network.exact:
            return None
        survivors = []
        for node in self.nodes.values():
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
        views = {(raft.term, raft.raw.conf, raft.raw.election_ticks()) for raft in rafts}
        return len(views) <= 1 and self.network.is_quiet(*(raft.node for raft in rafts))

    def _begin(self, survivors: list[Survivor]) -> None:
        network = self.network
        if self._on_event not in network.trace.listeners:  # not earlier, because most runs never need it
            network.trace.listeners.append(self._on_event)
        network.standstill = {name for name in network.hosts if not network.has_power(name)}
        self._since, self._added_terms = self.env.now, 0
        self._stopped = survivors if self.skips_elections else []
        for survivor in self._stopped:
            survivor.driver.cancel_timer("tick")

    def catch_up(self) -> None:
        """Bring the managers' terms up to date, for a reader. Calling this does not change the course of the run."""
        if not self._stopped:
            return
        raft = self._stopped[0].raft
        mean, deviation = election_interval(len(self._stopped), *raft.raw.election_ticks())
        expected = (self.env.now - self._since) / raft.tick / mean
        # The central limit theorem of renewal processes gives the distribution of the count.
        luck = rng.stream(self.network.seed, "standstill", str(self._since)).gauss()
        terms = max(round(expected + luck * sqrt(expected) * deviation / mean), 0)
        for survivor in self._stopped:
            survivor.raft.skip_terms(terms - self._added_terms)
        self._added_terms = terms

    def _end(self) -> None:
        self.catch_up()
        for raft, driver, until_tick in self._stopped:
            driver.out.save(raft.storage.save(None, (), raft.raw.hard_state(), 0))
            driver.set_timer("tick", until_tick, None)
        self._stopped = []
        self.network.standstill = None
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
