"""Slows down or freezes a host's software, for the `slow` and `freeze` faults.

A `Throttle` holds back incoming packets between the network and the host's machines (its protocol state machines). A
host gets one only when it is first slowed or frozen, so other hosts have no overhead.
"""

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
        throttle: Throttle = host.throttle or cls(host)
        host.throttle = throttle
        return throttle

    def __init__(self, host: Host) -> None:
        self.host = host
        self._deliver = host.receive
        self._slowdowns: list[Slowdown] = []
        self._earliest_delivery: Micros = 0  # keeps delayed packets in order
        self._freeze_count = 0
        self._frozen_drivers: list[Driver] = []
        self._idle_drivers: list[Driver] = []  # the frozen drivers that were not in a handler
        self._held: list[Packet] = []  # the packets that the kernel buffers for the frozen process
        self._incarnation = 0  # incremented by each crash
        host.receive = self._receive  # type: ignore[method-assign]
        host.on_crash.append(self._on_crash)

    # -- slow --
    def slow_down(self, by: tuple[Micros, Micros], rng: Random) -> Slowdown:
        """Start a slowdown. The delays of overlapping slowdowns add up."""
        slowdown = Slowdown(by, rng)
        self._slowdowns.append(slowdown)
        return slowdown

    def speed_up(self, slowdown: Slowdown) -> None:
        self._slowdowns = [other for other in self._slowdowns if other is not slowdown]
        self.host.network.peers.slowdowns.pop(self.host.name, None)
        self.host.network.note_delayed_until(self._earliest_delivery)

    # -- frozen --
    @property
    def frozen(self) -> bool:
        return self._freeze_count > 0

    def freeze(self, cause: int) -> None:
        """Suspend all machines of the host."""
        self._freeze_count += 1
        if self._freeze_count > 1:
            return
        self.host.serves = False
        self.host.network.record_silence(self.host.name, cause)
        self.host.network.wake_sleepers(self.host.name, cause)  # its own machines stop skipping heartbeats too
        self._frozen_drivers = [driver for name, driver in self.host.drivers.items() if name != "client"]
        self._idle_drivers = [driver for driver in self._frozen_drivers if not driver.busy]
        for driver in self._frozen_drivers:
            driver.paused = []
        for driver in self._idle_drivers:
            driver.busy = True

    def thaw(self, cause: int) -> None:
        """Resume the suspended handlers first, and then deliver the timers and packets that were held back."""
        self._freeze_count = max(self._freeze_count - 1, 0)
        if self._freeze_count or not self._frozen_drivers:
            return
        self.host.serves = True
        frozen_drivers, self._frozen_drivers = self._frozen_drivers, []
        for driver in frozen_drivers:
            driver.resume()
        for driver in self._idle_drivers:
            driver.open_inbox()
        held, self._held = self._held, []
        for packet in held:
            self._receive(packet)
        self.host.network.wake_sleepers(self.host.name, cause)

    def _on_crash(self, crash_kind: str, cause: int) -> None:
        self._incarnation += 1
        self._freeze_count = 0
        self._frozen_drivers, self._idle_drivers, self._held = [], [], []

    # -- incoming packets --
    def _receive(self, packet: Packet) -> None:
        if self._frozen_drivers:
            self._held.append(packet)
            return
        now = self.host.env.now
        delay = 0
        for slowdown in self._slowdowns:
            slowdown.effect_count += 1
            delay += slowdown.rng.randint(*slowdown.by)
        self._earliest_delivery = max(self._earliest_delivery, now + delay)
        if self._slowdowns:
            self.host.network.peers.slowdowns[self.host.name] = self._earliest_delivery - now
        if self._earliest_delivery == now:
            self._deliver(packet)
            return
        timeout = simpy.Timeout(self.host.env, self._earliest_delivery - now, (packet, self._incarnation))
        timeout.callbacks.append(self._on_delay_over)

    def _on_delay_over(self, event: Any) -> None:
        packet, incarnation = event.value
        if incarnation != self._incarnation:
            return
        if self._frozen_drivers:
            self._held.append(packet)
        else:
            self._deliver(packet)
