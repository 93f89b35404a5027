"""Hosts: a host is a simulated computer, with drivers for its software, a disk, an engine, on or off."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Mapping
from itertools import count
from random import Random
from typing import Any

import simpy
from simpy.events import URGENT

from ..api.values import Micros
from ..errors import ApiError, Panic
from ..machine import (
    STREAM,
    Address,
    Call,
    Machine,
)
from ..trace.events import EngineStarting, HostCrashed, HostStarted, ProcessPanicked, WriteTorn
from ..trace.recorder import Trace, Unheard
from . import rng
from .clock import Clock, trigger
from .disk import Disk
from .driver import EFFECTS, Driver, Failure, Performer
from .network import ANSWER, CALL, MESSAGE, Network, Packet

#: docker.service, `RestartSec`, `StartLimitBurst` and `StartLimitInterval`: systemd starts an engine that died again,
#: unless it was started that often within that time. A loss of power ends the counting.
RESTART_SEC: Micros = 2_000_000
START_LIMIT_BURST = 3
START_LIMIT_INTERVAL: Micros = 60_000_000


class Host:
    """A computer of the cluster. `boot` starts its software, at power-on and after a crash."""

    def __init__(
        self, env: Clock, trace: Trace, network: Network, name: str, seed: int, fsync: tuple[int, int]
    ) -> None:
        self.env = env
        self.trace = trace
        self.network = network
        self.name = name
        self.seed = seed
        self.disk = Disk(env, rng.stream(seed, "disk", name), fsync, self._note_condition)
        self.drivers: dict[str, Driver] = {}
        self._up = self._serves = True
        self.proxy: str | None = None  # the machine that serves calls for machines that do not run here
        self.refuses = False  # off, but its kernel answers: connection refused
        self.tempo: Any = None  # the `sim.tempo.Tempo` of a host that was slow or frozen once
        self.clock_errors: list[Callable[[Micros], Micros]] = []  # how far each puts its clock ahead at a time
        self.credentials: Any = None  # what its software shows to others; None: nothing
        self._panicking = False
        self._starts: deque[Micros] = deque(maxlen=START_LIMIT_BURST)  # when its engine was started, the last of all
        self.start_time: tuple[Micros, Micros] = (0, 0)  # from the launch of its engine until that is initialised
        self.starting: simpy.Event | None = None  # while its engine starts; fires when it is up, or is killed
        self._life = 0  # how often it has gone off or on
        self.performers: dict[type, Performer] = dict(EFFECTS)
        self.boot: Callable[[int], None] = lambda cause: None
        #: Who records what a machine tells.
        self.listener: Callable[[str], Trace | Unheard] = lambda machine: trace
        #: What an engine that starts does first; its software is booted at the end of it.
        self.restore: Callable[[int], simpy.Event | None] = lambda cause: None
        self.on_crash: list[Callable[[str, int], None]] = []
        #: Never used twice, so that an answer to a machine's former life finds nobody.
        self.call_ids = count()
        self._streams: dict[str, Random] = {}
        network.hosts[name] = self

    @property
    def wall_clock(self) -> Micros:
        """What it takes for the time of day."""
        now = self.env.now
        return now + sum(error(now) for error in self.clock_errors)

    # -- is it well? --
    @property
    def up(self) -> bool:
        return self._up

    @up.setter
    def up(self, up: bool) -> None:
        self._up = up
        self._note_condition()

    @property
    def serves(self) -> bool:
        """Its software takes part; False: it is up, and nobody there answers for long."""
        return self._serves

    @serves.setter
    def serves(self, serves: bool) -> None:
        self._serves = serves
        self._note_condition()

    def _note_condition(self) -> None:
        self.network.condition(self.name, self._up and self._serves and not self.disk.troubled)

    def stream(self, machine: str) -> Random:
        """A machine's random stream goes on over restarts of the machine."""
        found = self._streams.get(machine)
        if found is None:
            found = self._streams[machine] = rng.stream(self.seed, "machine", self.name, machine)
        return found

    # -- machines --
    def spawn(self, name: str, machine: Machine, saved: Mapping[Any, Any] | None, cause: int) -> Driver:
        assert name not in self.drivers, f"{self.name}/{name} runs already"
        driver = self.drivers[name] = Driver(self, name, machine)
        driver.serve(machine.on_start, (self.disk.read(name) if saved is None else saved,), cause)
        return driver

    def halt(self, name: str, cause: int) -> None:
        """Stop a machine in good order: it is told, and may say a last word."""
        driver = self.drivers.pop(name, None)
        if driver is not None:
            driver.out.now = self.env.now
            driver.out.cause = cause
            driver.machine.on_stop(driver.out)
            driver.stop()

    # -- what the network brings --
    def receive(self, packet: Packet) -> None:
        driver = self.drivers.get(packet.dst.machine)
        if packet.kind == CALL and self.network.guard is not None:
            refusal = self.network.guard.refusal(packet)
            if refusal is not None:
                self.answer(packet.dst, packet.body, Failure(refusal), packet.cause)
                return
        if driver is None and packet.kind == CALL and self.proxy is not None:
            driver = self.drivers.get(self.proxy)
        if driver is None:
            if packet.kind == CALL:  # nobody serves this here: gRPC Unimplemented or a stopped service
                error = ApiError("Unavailable", f"{packet.dst} is not running")
                self.answer(packet.dst, packet.body, Failure(error), packet.cause)
            return
        if packet.kind == MESSAGE:
            if self.network.apart and self.network.separates(packet):
                return
            driver.serve(driver.on_message, (packet.src, packet.body), packet.cause)
        elif packet.kind == CALL:
            driver.serve(driver.on_call, (packet.body,), packet.cause)
        elif packet.kind == ANSWER:
            driver.answered(packet.body[0], packet.body[1], packet.cause)
        else:
            error = ApiError("Unavailable", f"connection error: {packet.src.node} refused the connection")
            driver.answered(packet.body, Failure(error), packet.cause)

    def answer(self, src: Address, call: Call, response: Any, cause: int) -> None:
        self.network.carry(Packet(src, call.src, ANSWER, (call.id, response), cause), STREAM)

    def lost(self, node: str, cause: int) -> None:
        """Connections to `node` were reset."""
        for driver in list(self.drivers.values()):
            driver.lost(node, cause)

    def wake(self, machine: str, message: Any, cause: int = 0) -> None:
        """The world tells a machine something; without a `cause`, its own latest counts."""
        driver = self.drivers.get(machine)
        if driver is not None:
            driver.serve(driver.on_message, (driver.address, message), cause or driver.out.cause)

    # -- on and off --
    def crash(self, how: str, cause: int, tearing: Random | None = None) -> int:
        """Go off: `power` (silent, unsynced writes lost), or `process` (the engine dies: connections are reset, the
        disk is whole, its containers run on); `engine` is another word for that. `tearing`: as in `Disk.crash`."""
        assert self.up, f"{self.name} is off already"
        self.up = self._panicking = False
        self._life += 1
        self.refuses = how != "power"
        if how == "power":
            self._starts.clear()
        seq = self.trace.record(HostCrashed(self.name, how), self.env.now, cause)
        drivers, self.drivers = self.drivers, {}
        for driver in drivers.values():
            driver.stop()
        torn = self.disk.crash(how == "power", tearing)
        if torn:
            self.trace.record(WriteTorn(self.name, torn), self.env.now, seq)
        for told in self.on_crash:
            told(how, seq)
        self.network.silence(self.name, seq)
        self.network.hang_up(self.name)
        if how != "power":
            self.network.reset_connections(self.name, seq)
        self.network.disturb(self.name, seq)
        return seq

    def stop_engine(self, cause: int) -> int:
        """`systemctl stop docker`: its software ends in good order, and with it all containers.

        The agent gives up its tasks (agent.go `Leave`), so its database is empty when it starts again; no manager is
        told of that.
        """
        for name in list(self.drivers):
            self.halt(name, cause)
        self.disk.wipe("agent")
        return self.crash("stopped", cause)

    def start(self, cause: int) -> int:
        """Launch the engine. It initialises itself, stops the containers that it finds, and then starts its node.

        The kernel answers from the first moment (moby cmd/dockerd/daemon.go `start`).
        """
        assert not self.up, f"{self.name} is on already"
        self._starts.append(self.env.now)
        self._life += 1
        takes = self.stream("engine start").randint(*self.start_time)
        event = EngineStarting(self.name, takes) if takes else HostStarted(self.name)
        seq = self.trace.record(event, self.env.now, cause)
        if not self.refuses:  # after a loss of power, of which no connection told anybody
            self.refuses = True
            self.network.reset_connections(self.name, seq)
        if takes:
            self._after(simpy.Timeout(self.env, takes), self._initialised, seq)
        else:
            self._after(self.restore(seq), self._boot, seq)
        return seq

    def _after(self, event: simpy.Event | None, step: Callable[[int], None], seq: int) -> None:
        """Take the next step of the engine's start, unless the engine is killed before."""
        if event is None:
            step(seq)
            return
        life = self._life
        self.starting = self.starting or simpy.Event(self.env)
        event.callbacks.append(lambda _: step(seq) if life == self._life else None)

    def _initialised(self, cause: int) -> None:
        seq = self.trace.record(HostStarted(self.name), self.env.now, cause)
        self._after(self.restore(seq), self._boot, seq)

    def _boot(self, seq: int) -> None:
        self.up = True
        self.refuses = False
        self.boot(seq)
        self.network.disturb(self.name, seq)
        self._end_starting()

    def _end_starting(self) -> None:
        starting, self.starting = self.starting, None
        if starting is not None:
            starting.succeed()

    # -- the software ends itself --
    def panic(self, panic: Panic, cause: int) -> None:
        """A machine panicked: the engine's process dies at once, and systemd starts it again (docker.service).

        Where every disk keeps its promises and all rules are in force, software never meets what makes it panic: then
        it is a bug of ours.
        """
        if self.network.trusted:
            raise panic
        if self._panicking:
            return
        self._panicking = True
        again = not self._start_limit_hit()
        seq = self.trace.record(ProcessPanicked(self.name, str(panic), again), self.env.now, cause)
        dying = simpy.Event(self.env)
        dying.callbacks.append(lambda _: self._die(seq, again))
        trigger(self.env, dying, URGENT)  # what is on the stack ends first; nothing else happens before

    def _start_limit_hit(self) -> bool:
        recent = [at for at in self._starts if self.env.now + RESTART_SEC - at < START_LIMIT_INTERVAL]
        return len(recent) >= START_LIMIT_BURST

    def _die(self, seq: int, again: bool) -> None:
        if not self.up or not self._panicking:
            return  # something else came first
        self.crash("process", seq)
        if again:
            life = self._life
            timeout = simpy.Timeout(self.env, RESTART_SEC)
            timeout.callbacks.append(lambda _: self._start_again(life, seq))

    def _start_again(self, life: int, seq: int) -> None:
        if life == self._life and not self.up:
            self.start(seq)

    def stay_off(self, how: str = "", cause: int = 0) -> None:
        """Off for another reason, too: nothing starts its engine but who switches it on.

        Without power the containers that have outlived the engine end as well.
        """
        self._life += 1
        self._end_starting()
        if how == "power":
            self.refuses = False
            self._starts.clear()
            for told in self.on_crash:
                told(how, cause)


__all__ = ["Host"]
