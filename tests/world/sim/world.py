"""A small world for tests of `swarmsim.world.sim`: real SimPy, hosts and network, with scripted machines."""

from collections.abc import Callable, Collection, Mapping
from typing import Any

from swarmsim.machine import Address, Call, Handler, Machine, Outbox
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.driver import Driver
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network

Micros = int


class Script(Machine):
    """A machine whose handlers are functions from the test. Every input is recorded in `input_log` with its time."""

    def __init__(
        self,
        start: Callable[[Outbox], Handler] | None = None,
        message: Callable[[Any, Outbox], Handler] | None = None,
        call: Callable[[Call, Outbox], Handler] | None = None,
        timer: Callable[[Any, Outbox], Handler] | None = None,
        stop: Callable[[Outbox], None] | None = None,
    ) -> None:
        self.input_log: list[tuple[Any, ...]] = []
        self.saved: Mapping[Any, Any] = {}
        self._start, self._message, self._call, self._timer, self._stop = start, message, call, timer, stop

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        self.saved = dict(saved)
        return self._start(out) if self._start else None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        self.input_log.append((out.now, message))
        return self._message(message, out) if self._message else None

    def on_call(self, call: Call, out: Outbox) -> Handler:
        self.input_log.append((out.now, call.request))
        if self._call:
            return self._call(call, out)
        out.reply(call, ("answer", call.request))
        return None

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        self.input_log.append((out.now, name))
        return self._timer(name, out) if self._timer else None

    def on_lost(self, node: str, out: Outbox) -> Handler:
        self.input_log.append((out.now, "lost", node))
        return None

    def on_stop(self, out: Outbox) -> None:
        if self._stop:
            self._stop(out)

    @property
    def received(self) -> list[Any]:
        """The inputs without their times."""
        return [item for _, *rest in self.input_log for item in rest[:1]]


class World:
    """The named hosts on one network, with constant fsync time and latency by default."""

    def __init__(
        self,
        *names: str,
        seed: int = 1,
        latency: tuple[Micros, Micros] = (500, 500),
        fsync: tuple[Micros, Micros] = (2_000, 2_000),
        loss: float = 0.0,
    ) -> None:
        self.env = SimClock(0)
        self.trace = Trace()
        self.network = Network(self.env, self.trace, seed, latency, loss)
        self.hosts = {name: Host(self.env, self.trace, self.network, name, seed, fsync) for name in names}

    def run(self, machine: Machine, node: str = "a", name: str = "x") -> Driver:
        """Start a machine, now and whenever its host starts again."""
        host = self.hosts[node]
        host.boot = lambda cause: host.spawn(name, machine, None, cause) and None
        return host.spawn(name, machine, None, 0)

    def until(self, time: Micros) -> None:
        """Run up to and including `time`."""
        self.env.run(time + 1)

    def deliver(self, message: Any, node: str = "a", name: str = "x", cause: int = 0) -> None:
        """Deliver a message to a machine now."""
        self.hosts[node].wake(name, message, cause)

    def happened(self) -> list[tuple[Micros, str]]:
        return [(r.at, type(r.event).__name__) for r in self.trace]


class Verdicts:
    """A network rule that gets its verdict from a function of (src, dst, stream)."""

    entry = "rule"
    effect_count = 0
    port = 0
    protocol = ""

    def __init__(self, verdict: Callable[[str, str, bool], tuple[str, Any] | None], cause: int = 0) -> None:
        self.cause = cause
        self._verdict = verdict
        self.asked = 0

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        self.asked += 1
        return self._verdict(src, dst, stream)

    def blocks(self, src: str, dst: str) -> bool:
        return (self._verdict(src, dst, True) or ("",))[0] == "drop"

    def affects(self, nodes: Collection[str]) -> bool:
        return True


def always(kind: str, value: Any, cause: int = 0) -> Verdicts:
    return Verdicts(lambda src, dst, stream: (kind, value), cause)
