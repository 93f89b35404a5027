"""How fast a host's software works: as fast as it can, slower, or not at all while its process is stopped.

What arrives is held back here, between the network and the machines. A host that was never slow or frozen has no
`Tempo`, and costs nothing.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

import simpy

from ..api.values import Micros
from .network import Packet

if TYPE_CHECKING:
    from .driver import Driver
    from .host import Host


@dataclass(eq=False)
class Slowness:
    """Each message is served `by` later while it lasts."""

    by: tuple[Micros, Micros]
    rng: Random
    hits: int = 0  # how often it made a difference


class Tempo:
    """Of one host, from its first trouble on. A process that dies is frozen no more, and what waited for it is lost."""

    @classmethod
    def of(cls, host: Host) -> Tempo:
        tempo: Tempo = host.tempo or cls(host)
        host.tempo = tempo
        return tempo

    def __init__(self, host: Host) -> None:
        self.host = host
        self._serve = host.receive
        self._slow: list[Slowness] = []
        self._free_at: Micros = 0  # nothing is served before this: messages keep their order
        self._freezes = 0
        self._stopped: list[Driver] = []
        self._idle: list[Driver] = []  # those of them that waited for nothing but a message
        self._held: list[Packet] = []  # what the kernel keeps for a process that is stopped
        self._lives = 0
        host.receive = self._take  # type: ignore[method-assign]
        host.on_crash.append(self._died)

    # -- slow --
    def slow_down(self, by: tuple[Micros, Micros], dice: Random) -> Slowness:
        """It begins; several add up."""
        slowness = Slowness(by, dice)
        self._slow.append(slowness)
        return slowness

    def speed_up(self, slowness: Slowness) -> None:
        self._slow = [other for other in self._slow if other is not slowness]
        self.host.network.held_up(self._free_at)

    # -- frozen --
    @property
    def frozen(self) -> bool:
        return self._freezes > 0

    def freeze(self, cause: int) -> None:
        """All its machines stop where they stand."""
        self._freezes += 1
        if self._freezes > 1:
            return
        self.host.serves = False
        self.host.network.silence(self.host.name, cause)
        self.host.network.disturb(self.host.name, cause)  # its own machines hear it, too, and wait in earnest
        self._stopped = [driver for name, driver in self.host.drivers.items() if name != "client"]
        self._idle = [driver for driver in self._stopped if not driver.busy]
        for driver in self._stopped:
            driver.paused = []
        for driver in self._idle:
            driver.busy = True

    def thaw(self, cause: int) -> None:
        """They go on: first with what they waited for, then with what rang and arrived meanwhile."""
        self._freezes = max(self._freezes - 1, 0)
        if self._freezes or not self._stopped:
            return
        self.host.serves = True
        stopped, self._stopped = self._stopped, []
        for driver in stopped:
            driver.go_on()
        for driver in self._idle:
            driver.open()
        held, self._held = self._held, []
        for packet in held:
            self._take(packet)
        self.host.network.disturb(self.host.name, cause)

    def _died(self, how: str, cause: int) -> None:
        self._lives += 1
        self._freezes, self._stopped, self._idle, self._held = 0, [], [], []

    # -- what arrives --
    def _take(self, packet: Packet) -> None:
        if self._stopped:
            self._held.append(packet)
            return
        now = self.host.env.now
        for one in self._slow:
            one.hits += 1
        self._free_at = max(self._free_at, now + sum(one.rng.randint(*one.by) for one in self._slow))
        if self._free_at == now:
            self._serve(packet)
            return
        timeout = simpy.Timeout(self.host.env, self._free_at - now, (packet, self._lives))
        timeout.callbacks.append(self._its_turn)

    def _its_turn(self, event: Any) -> None:
        packet, life = event.value
        if life != self._lives:
            return
        if self._stopped:
            self._held.append(packet)
        else:
            self._serve(packet)
