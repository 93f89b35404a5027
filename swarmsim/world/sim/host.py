"""A simulated computer: its disk, the drivers that run its software, and how it crashes and starts."""

from collections import deque
from collections.abc import Callable, Mapping
from itertools import count
from random import Random
from typing import Any

import simpy
from simpy.events import URGENT

from swarmsim.api.values import Micros
from swarmsim.errors import CONNECTION_BROKEN, ApiError, Panic
from swarmsim.machine import STREAM, Address, Call, Machine
from swarmsim.trace.events import EngineStarting, HostCrashed, HostStarted, ProcessPanicked, WriteTorn
from swarmsim.trace.recorder import NullTrace, Trace
from . import rng
from .clock import SimClock, call_later
from .disk import HostDisk
from .driver import EFFECTS, Driver, EffectFailure, Performer
from .network import ANSWER, BROKEN, CALL, MESSAGE, Network, Packet

#: `RestartSec`, `StartLimitBurst` and `StartLimitInterval` of docker.service. systemd restarts a dead engine unless it
#: was started START_LIMIT_BURST times within START_LIMIT_INTERVAL. A power loss resets the count.
RESTART_SEC: Micros = 2_000_000
START_LIMIT_BURST = 3
START_LIMIT_INTERVAL: Micros = 60_000_000


class Host:
    """A computer in the cluster. The `boot` callback starts its software, at power-on and after a crash."""

    def __init__(
        self, env: SimClock, trace: Trace, network: Network, name: str, seed: int, fsync: tuple[int, int]
    ) -> None:
        self.env = env
        self.trace = trace
        self.network = network
        self.name = name
        self.seed = seed
        self.disk = HostDisk(env, rng.stream(seed, "disk", name), fsync, self._report_health)
        self.drivers: dict[str, Driver] = {}
        self.up = True  # change it with `set_up`
        self._serves = True
        self.proxy: str | None = None  # the machine that serves calls for machines that do not run here
        self.refuses_connections = False  # the engine is down, but the kernel is up and refuses connections
        self.throttle: Any = None  # a `Throttle`, once the host has been slow or frozen
        self.clock_errors: list[Callable[[Micros], Micros]] = []  # each maps the true time to a clock offset
        self.credentials: Any = None  # the certificate that it presents to other hosts, or None
        self._panicking = False
        #: It rejoined the Raft group after its demotion, so the leader may count on a log that it has deleted.
        self.may_lose_log = False
        self._recorded_crash = ""  # how the trace says that it went off, or "" if the trace says that it is on
        self._starts: deque[Micros] = deque(maxlen=START_LIMIT_BURST)  # the engine's most recent start times
        self.startup_time: tuple[Micros, Micros] = (0, 0)  # from the engine's launch until it is initialized
        self.starting: simpy.Event | None = None  # set while the engine starts; fires when it is up or killed
        self._incarnation = 0  # incremented each time the host goes off or on
        self.performers: dict[type, Performer] = dict(EFFECTS)
        self.boot: Callable[[int], None] = lambda cause: None
        #: Returns the trace that records the given machine's events.
        self.trace_for: Callable[[str], Trace | NullTrace] = lambda machine: trace
        #: The first step of a starting engine. `boot` is called when the returned event fires.
        self.restore: Callable[[int], simpy.Event | None] = lambda cause: None
        # Each is called with the kind of crash and its seq.
        self.on_crash: list[Callable[[str, int], None]] = []
        #: IDs are never reused, so a reply to a call from before a restart is ignored.
        self.call_ids = count()
        self._streams: dict[str, Random] = {}
        network.hosts[name] = self

    @property
    def is_frozen(self) -> bool:
        return self.throttle is not None and self.throttle.frozen

    @property
    def wall_clock(self) -> Micros:
        """The time of day according to this host, including clock faults."""
        now = self.env.now
        return now + sum(error(now) for error in self.clock_errors)

    # -- health --
    def set_up(self, up: bool) -> None:
        self.up = up
        self.network.excused.discard(self.name)
        self._report_health()

    @property
    def serves(self) -> bool:
        """False if the host is up but its software will not respond for a long time."""
        return self._serves

    @serves.setter
    def serves(self, serves: bool) -> None:
        self._serves = serves
        self._report_health()

    def _report_health(self) -> None:
        self.network.set_health(self.name, self.up and self._serves and not self.disk.has_faults)

    def stream(self, machine: str) -> Random:
        """Return a machine's random stream, which continues across restarts of the machine."""
        stream = self._streams.get(machine)
        if stream is None:
            stream = self._streams[machine] = rng.stream(self.seed, "machine", self.name, machine)
        return stream

    # -- machines --
    def spawn(self, name: str, machine: Machine, saved: Mapping[Any, Any] | None, cause: int) -> Driver:
        """Start a machine. It gets `saved` as its saved state, or its data from the disk if that is None."""
        assert name not in self.drivers, f"{self.name}/{name} runs already"
        driver = self.drivers[name] = Driver(self, name, machine)
        driver.deliver(machine.on_start, (self.disk.read(name) if saved is None else saved,), cause)
        return driver

    def halt(self, name: str, cause: int) -> None:
        """Stop a machine gracefully, after calling its `on_stop`."""
        driver = self.drivers.pop(name, None)
        if driver is not None:
            driver.out.now = self.env.now
            driver.out.cause = cause
            driver.machine.on_stop(driver.out)
            driver.stop()

    # -- incoming packets --
    def receive(self, packet: Packet) -> None:
        driver = self.drivers.get(packet.dst.machine)
        if packet.kind == CALL and self.network.guard is not None:
            refusal = self.network.guard.refusal(packet)
            if refusal is not None:
                self.answer(packet.dst, packet.body, EffectFailure(refusal), packet.cause)
                return
        if driver is None and packet.kind == CALL and self.proxy is not None:
            driver = self.drivers.get(self.proxy)
        if driver is None:
            if packet.kind == CALL:  # gRPC Unimplemented, or a stopped service
                error = ApiError("Unavailable", f"{packet.dst} is not running")
                self.answer(packet.dst, packet.body, EffectFailure(error), packet.cause)
            return
        if packet.kind == MESSAGE:
            if self.network.refused_pairs and self.network.is_refused(packet):
                return
            driver.deliver(driver.on_message, (packet.src, packet.body), packet.cause)
        elif packet.kind == CALL:
            driver.deliver(driver.on_call, (packet.body,), packet.cause)
        elif packet.kind == ANSWER:
            call_id, response = packet.body
            driver.on_reply(call_id, response, packet.cause)
        else:  # REFUSED or BROKEN, whose body is the call's ID
            refused = f"connection error: {packet.src.node} refused the connection"
            error = ApiError("Unavailable", CONNECTION_BROKEN if packet.kind == BROKEN else refused)
            driver.on_reply(packet.body, EffectFailure(error), packet.cause)

    def answer(self, src: Address, call: Call, response: Any, cause: int) -> None:
        self.network.carry(Packet(src, call.src, ANSWER, (call.id, response), cause), STREAM)

    def on_connection_reset(self, node: str, cause: int) -> None:
        """Notify all machines that their connections to `node` were reset."""
        for driver in list(self.drivers.values()):
            driver.on_connection_reset(node, cause)

    def wake(self, machine: str, message: Any, cause: int = 0) -> None:
        """Deliver a message from the simulator to a machine. `cause` defaults to the machine's latest cause."""
        driver = self.drivers.get(machine)
        if driver is not None:
            driver.deliver(driver.on_message, (driver.address, message), cause or driver.out.cause)

    # -- on and off --
    def crash(self, kind: str, cause: int, tearing: Random | None = None) -> int:
        """Turn the host off. `tearing` is passed to `HostDisk.crash`.

        With `power`, the host goes silent and loses its unsynced writes. With `process` (or `engine`), only the engine
        dies: connections are reset, the disk stays intact, and containers keep running.
        """
        assert self.up, f"{self.name} is off already"
        self.set_up(False)
        self._panicking = False
        self._incarnation += 1
        self.refuses_connections = kind != "power"
        if kind == "power":
            self._starts.clear()
        seq = self._record_crash(kind, cause)
        drivers, self.drivers = self.drivers, {}
        for driver in drivers.values():
            driver.stop()
        torn = self.disk.crash(kind == "power", tearing)
        if torn:
            self.trace.record(WriteTorn(self.name, torn), self.env.now, seq)
        for callback in self.on_crash:
            callback(kind, seq)
        self.network.record_silence(self.name, seq)
        self.network.close_connections(self.name)
        if kind != "power":
            self.network.reset_connections(self.name, seq)
        self.network.wake_sleepers(self.name, seq)
        return seq

    def _record_crash(self, kind: str, cause: int) -> int:
        self._recorded_crash = kind
        return self.trace.record(HostCrashed(self.name, kind), self.env.now, cause)

    def stop_engine(self, cause: int) -> int:
        """Stop the engine and all containers gracefully, as `systemctl stop docker` does.

        The agent gives up its tasks without notifying a manager (agent.go `Leave`), so it restarts with an empty
        database.
        """
        for name in list(self.drivers):
            self.halt(name, cause)
        self.disk.wipe("agent")
        return self.crash("stopped", cause)

    def start(self, cause: int) -> int:
        """Launch the engine. It initializes, stops the containers that it finds, and then starts its node.

        The kernel responds to connections from the start (moby cmd/dockerd/daemon.go `start`).
        """
        assert not self.up, f"{self.name} is on already"
        self._starts.append(self.env.now)
        self._incarnation += 1
        startup_time = self.stream("engine start").randint(*self.startup_time)
        event = EngineStarting(self.name, startup_time) if startup_time else HostStarted(self.name)
        seq = self.trace.record(event, self.env.now, cause)
        if not self.refuses_connections:  # after a power loss, peers have not yet seen their connections reset
            self.refuses_connections = True
            self.network.reset_connections(self.name, seq)
        if startup_time:
            self._after(simpy.Timeout(self.env, startup_time), self._on_initialized, seq)
        else:
            self._restore_and_boot(seq)
        return seq

    def _after(self, event: simpy.Event | None, step: Callable[[int], None], seq: int) -> None:
        """Run the next step of the engine's start after `event`, unless the engine is killed first."""
        if event is None:
            step(seq)
            return
        incarnation = self._incarnation
        self.starting = self.starting or simpy.Event(self.env)
        event.callbacks.append(lambda _: step(seq) if incarnation == self._incarnation else None)

    def _on_initialized(self, cause: int) -> None:
        self._restore_and_boot(self.trace.record(HostStarted(self.name), self.env.now, cause))

    def _restore_and_boot(self, seq: int) -> None:
        self._recorded_crash = ""
        self._after(self.restore(seq), self._boot, seq)

    def _boot(self, seq: int) -> None:
        self.set_up(True)
        self.refuses_connections = False
        self.boot(seq)
        self.network.wake_sleepers(self.name, seq)
        self._end_starting()

    def _end_starting(self) -> None:
        starting, self.starting = self.starting, None
        if starting is not None:
            starting.succeed()

    # -- panics --
    def panic(self, panic: Panic, cause: int) -> None:
        """Kill the engine after a machine panicked, and let systemd restart it (docker.service).

        Only a damaged or lost log, or a disabled rule, can justify a panic. Any other is a bug, and is raised.
        """
        if self.network.panic_is_bug and not self.may_lose_log:
            raise panic
        if self._panicking:
            return
        self._panicking = True
        will_restart = not self._is_start_limit_reached()
        seq = self.trace.record(ProcessPanicked(self.name, str(panic), will_restart), self.env.now, cause)
        # Let the current call stack unwind, but run before any other event.
        call_later(self.env, lambda _: self._crash_after_panic(seq, will_restart), URGENT)

    def _is_start_limit_reached(self) -> bool:
        recent = [at for at in self._starts if self.env.now + RESTART_SEC - at < START_LIMIT_INTERVAL]
        return len(recent) >= START_LIMIT_BURST

    def _crash_after_panic(self, seq: int, will_restart: bool) -> None:
        if not self.up or not self._panicking:
            return  # another crash came first
        self.crash("process", seq)
        if will_restart:
            incarnation = self._incarnation
            timeout = simpy.Timeout(self.env, RESTART_SEC)
            timeout.callbacks.append(lambda _: self._restart(incarnation, seq))

    def _restart(self, incarnation: int, seq: int) -> None:
        if incarnation == self._incarnation and not self.up:
            self.start(seq)

    def stay_off(self, kind: str = "process", cause: int = 0) -> None:
        """Keep an engine that is already down from starting until `start` is called.

        If `kind` is `power`, the host also loses power, which ends the containers that outlived the engine.
        """
        self._incarnation += 1
        self._end_starting()
        # An engine that is still stopping its old containers is not `up`, although the trace says that it has started.
        if not self._recorded_crash or (kind == "power" and self._recorded_crash != "power"):
            cause = self._record_crash(kind, cause)
        if kind == "power":
            self.refuses_connections = False
            self._starts.clear()
            for callback in self.on_crash:
                callback(kind, cause)
