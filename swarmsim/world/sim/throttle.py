"""Slows down or freezes a host's software, for the `slow` and `freeze` faults.

A `Throttle` holds back incoming packets between the network and the host's machines (its protocol state machines). A
host gets one only when it is first slowed or frozen, so other hosts have no overhead.
"""

from __future__ import annotations

from dataclasses import dataclass
from random import Random
from typing import TYPE_CHECKING, Any

import simpy

from swarmsim.api.values import Micros
from .network import Packet

if TYPE_CHECKING:
    from .driver import Driver
    from .host import Host


@dataclass(eq=False)
class Slowdown:
    """An active `slow` fault, which delays each message by a time in the range `by`."""

    by: tuple[Micros, Micros]
    rng: Random
    effect_count: int = 0  # the number of messages affected


class Throttle:
    """The slowdowns and freezes of one host. A crash ends a freeze and discards the packets held back."""

    @classmethod
    def of(cls, host: Host) -> Throttle:
        tempo: Throttle = host.throttle or cls(host)
        host.throttle = tempo
        return tempo

    def __init__(self, host: Host) -> None:
        self.host = host
        self._deliver = host.receive
        self._slowdowns: list[Slowdown] = []
        self._free_at: Micros = 0  # no packet is delivered before this time, which keeps them in order
        self._freezes = 0
        self._stopped: list[Driver] = []
        self._idle: list[Driver] = []  # the stopped drivers that were not in a handler
        self._held: list[Packet] = []  # the packets that the kernel buffers for the frozen process
        self._incarnation = 0
        host.receive = self._receive  # type: ignore[method-assign]
        host.on_crash.append(self._on_crash)

    # -- slow --
    def slow_down(self, by: tuple[Micros, Micros], rng: Random) -> Slowdown:
        """Start a slowdown. The delays of overlapping slowdowns add up."""
        slowness = Slowdown(by, rng)
        self._slowdowns.append(slowness)
        return slowness

    def speed_up(self, slowness: Slowdown) -> None:
        self._slowdowns = [other for other in self._slowdowns if other is not slowness]
        self.host.network.note_delayed_until(self._free_at)

    # -- frozen --
    @property
    def frozen(self) -> bool:
        return self._freezes > 0

    def freeze(self, cause: int) -> None:
        """Suspend all machines of the host."""
        self._freezes += 1
        if self._freezes > 1:
            return
        self.host.serves = False
        self.host.network.record_silence(self.host.name, cause)
        self.host.network.wake_sleepers(self.host.name, cause)  # its own machines stop skipping heartbeats too
        self._stopped = [driver for name, driver in self.host.drivers.items() if name != "client"]
        self._idle = [driver for driver in self._stopped if not driver.busy]
        for driver in self._stopped:
            driver.paused = []
        for driver in self._idle:
            driver.busy = True

    def thaw(self, cause: int) -> None:
        """Resume the suspended handlers first, and then deliver the timers and packets that were held back."""
        self._freezes = max(self._freezes - 1, 0)
        if self._freezes or not self._stopped:
            return
        self.host.serves = True
        stopped, self._stopped = self._stopped, []
        for driver in stopped:
            driver.resume()
        for driver in self._idle:
            driver.open_inbox()
        held, self._held = self._held, []
        for packet in held:
            self._receive(packet)
        self.host.network.wake_sleepers(self.host.name, cause)

    def _on_crash(self, crash_kind: str, cause: int) -> None:
        self._incarnation += 1
        self._freezes, self._stopped, self._idle, self._held = 0, [], [], []

    # -- incoming packets --
    def _receive(self, packet: Packet) -> None:
        if self._stopped:
            self._held.append(packet)
            return
        now = self.host.env.now
        for slowdown in self._slowdowns:
            slowdown.effect_count += 1
        self._free_at = max(
            self._free_at, now + sum(slowdown.rng.randint(*slowdown.by) for slowdown in self._slowdowns)
        )
        if self._free_at == now:
            self._deliver(packet)
            return
        timeout = simpy.Timeout(self.host.env, self._free_at - now, (packet, self._incarnation))
        timeout.callbacks.append(self._on_delay_over)

    def _on_delay_over(self, event: Any) -> None:
        packet, incarnation = event.value
        if incarnation != self._incarnation:
            return
        if self._stopped:
            self._held.append(packet)
        else:
            self._deliver(packet)
