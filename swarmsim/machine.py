"""Defines the interface between protocol code and the simulated world. Read this file first.

A *machine* is one part of Docker (a Raft node, a scheduler, an agent), written as a state machine without I/O. It
receives *stimuli* as method calls and requests *effects* through an `Outbox`. A machine does not use SimPy: its only
clock is `out.now`, and its only randomness is `out.rng`. Each machine has a driver (`sim.driver`), which delivers the
stimuli and performs the effects.

The methods that receive stimuli are called *handlers*. A handler that needs to wait is a generator.

    on_start(saved, out)          the machine starts; `saved` is the content of its disk (key -> value)
    on_message(src, message, out) a message arrived
    on_call(call, out)            a request arrived; answer with `out.reply(call, x)` or `out.fail(call, err)`
    on_timer(name, out)           a timer fired
    on_lost(node, out)            the connections to `node` were reset

Some effects happen immediately and in order: `send`, `reply`, `fail`, `set_timer`, `cancel_timer`, `save`, `emit`,
`start`, `spawn` and `halt`. The others take time. A handler yields them, and is resumed with the result:

    def on_call(self, call, out):
        service = yield out.update(lambda tx: tx.create(...))    # waits for the commit
        out.reply(call, service)                                 # sent only after the commit

Machines can rely on two rules:

- Effects happen in program order. The code after `yield out.persist(...)` runs only when the write is durable, so a
  crash during the write also prevents the reply.
- A handler is never interrupted until it waits, and the machine gets no new stimuli while one of the handlers above
  waits. To wait concurrently with other handlers, start a handler with `out.start(...)`.

When a host crashes, its machines stop and its containers die. After the reboot, new machines start from what is on the
disk, and the agent registers again.

Errors are raised at the `yield`: `ApiError` (including `LeadershipLost`) by `update` and `call`, and `DiskFull` by
`persist`. To test a machine without a simulation, call its handlers with a `RecordingOutbox`.
"""

from collections.abc import Callable, Collection, Generator, Mapping
from enum import Enum
from random import Random
from typing import Any, NamedTuple

from .api.values import Micros as Micros  # noqa: PLC0414  # re-exported for machines
from .api.values import as_micros

SECOND: Micros = 1_000_000
MILLISECOND: Micros = 1_000

Handler = Generator[Any, Any, Any] | None


class Address(NamedTuple):
    """The address of a machine, such as `m1/raft` or `w3/agent`. `node` is the name of its host."""

    node: str
    machine: str

    def __str__(self) -> str:
        return f"{self.node}/{self.machine}"


class Transport(Enum):
    """The way in which a message travels over the network.

    - `STREAM`: gRPC over TCP with mutual TLS (ordered, retransmitted, may be reset), on a connection that the sender
      opened.
    - `REPLY`: like `STREAM`, but on a connection that the receiver opened, as for every response to a call. A firewall
      can distinguish the two, because a reply comes from Docker's port instead of going to it.
    - `DATAGRAM`: UDP, used by gossip.
    - `OUT_OF_BAND`: the simulator's own signal, not a real packet. It is unaffected by faults and delays no other
      message.
    """

    STREAM = "stream"
    REPLY = "reply"
    DATAGRAM = "datagram"
    OUT_OF_BAND = "aside"


STREAM = Transport.STREAM
REPLY = Transport.REPLY
DATAGRAM = Transport.DATAGRAM
OUT_OF_BAND = Transport.OUT_OF_BAND


class Call(NamedTuple):
    """An incoming request that the machine must answer."""

    src: Address
    id: int
    request: Any
    deadline: Micros  # the absolute time at which the caller gives up
    #: The machine that was addressed. A manager's proxy also serves calls for machines that run on another host.
    service: str
    certificate: Any = None  # the caller's `ca.access.Credentials`, or None if its node has no certificate


class DiskFull(Exception):
    """The error that `yield out.persist(...)` raises when the disk has no space left."""

    def __init__(self) -> None:
        super().__init__("no space left on device")


class TornValue(NamedTuple):
    """A value on disk that was only partly written when the power failed."""

    value: Any


class CorruptedValue(NamedTuple):
    """A value on disk that was corrupted after it was written."""

    value: Any


# Effects that take time. A handler yields them, and its driver performs them.
class Persist(NamedTuple):
    """An effect that writes to this machine's disk and waits until the write is durable. None deletes a key."""

    writes: Mapping[Any, Any]


class SendRequest(NamedTuple):
    """An effect that sends a request and waits for the response.

    Raises `ApiError`: Unavailable, DeadlineExceeded, or the callee's error.
    """

    dst: Address
    request: Any
    timeout: Micros


class Update(NamedTuple):
    """An effect that runs `change(tx)` as one store transaction, waits for the commit and returns its result."""

    change: Callable[[Any], Any]


class Batch(NamedTuple):
    """An effect that runs `changes` in order, in transactions of at most 200 changes (memory.go `Batch`).

    The result is a list with one item per change: None, or the exception that the change raised.
    """

    changes: list[Callable[[Any], Any]]


class Execute(NamedTuple):
    """An effect that sends a command to the node's container engine."""

    command: Any


class Sleep(NamedTuple):
    duration: Micros


class Machine:
    """The base class of all machines. By default, starts, stops and lost connections are ignored."""

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> Handler:
        return None

    def on_message(self, src: Address, message: Any, out: Outbox) -> Handler:
        raise NotImplementedError(f"{type(self).__name__} got {message!r} from {src}")

    def on_call(self, call: Call, out: Outbox) -> Handler:
        raise NotImplementedError(f"{type(self).__name__} got {call.request!r} from {call.src}")

    def on_timer(self, name: Any, out: Outbox) -> Handler:
        raise NotImplementedError(f"{type(self).__name__} has no timer {name!r}")

    def on_lost(self, node: str, out: Outbox) -> Handler:
        return None

    def on_stop(self, out: Outbox) -> None:
        """Handle an orderly shutdown, just before the machine is halted. Not called when the host crashes."""


class Outbox:
    """The effects that a machine can request. In a simulation, the implementation is `sim.driver.DriverOutbox`."""

    now: Micros
    """The host's clock."""
    cause: int
    """The `seq` of the trace event that led to the current effect. Emitted events and sent messages carry it."""
    rng: Random
    """This machine's own random stream."""
    address: Address

    # -- effects that happen immediately --
    def send(self, dst: Address, message: Any, transport: Transport = STREAM) -> None:
        """Send a message without waiting. The sender is not notified if the message is lost."""
        raise NotImplementedError

    def acknowledge(self, dst: Address, message: Any) -> None:
        """Send a reply on the connection that `dst` opened. Raft-only clusters have no connections, and skip it."""

    def send_local(self, machine: str, message: Any) -> None:
        """Send a message to another machine on this host. Does nothing if that machine is not running."""
        raise NotImplementedError

    def reply(self, call: Call, response: Any) -> None:
        raise NotImplementedError

    def fail(self, call: Call, error: Exception) -> None:
        raise NotImplementedError

    def set_timer(self, name: Any, delay: Micros, awaits: str | None = None) -> None:
        """Fire the timer `name` after `delay`, replacing any earlier timer with that name.

        A negative delay counts as 0. If the timer is a timeout for a message from another node, `awaits` is that
        node's name.
        """
        raise NotImplementedError

    def cancel_timer(self, name: Any) -> None:
        raise NotImplementedError

    def emit(self, event: Any) -> int:
        """Record an event in the trace and return its `seq`, which becomes the `cause` of later effects."""
        raise NotImplementedError

    def count(self, kind: str) -> None:
        """Increment the counter `kind`. Use this for events that are too frequent to record in the trace."""
        raise NotImplementedError

    def start(self, handler: Handler) -> None:
        """Run `handler` concurrently with the machine's other handlers."""
        raise NotImplementedError

    def spawn(self, name: str, machine: Machine, saved: Mapping[Any, Any] | None = None) -> None:
        """Start another machine on this host, such as one of a manager's leader-only components."""
        raise NotImplementedError

    def halt(self, name: str) -> None:
        """Stop a machine on this host, and close its waiting handlers."""
        raise NotImplementedError

    def save(self, writes: Mapping[Any, Any]) -> None:
        """Write to this machine's disk without waiting. This models a small database whose syncs take no time."""
        raise NotImplementedError

    def blame(self, node: str, since: Micros) -> None:
        """Set `cause` to the crash, fault or dropped message that silenced `node` after `since`, if there is one."""
        raise NotImplementedError

    def quiet(self, *nodes: str) -> bool:
        """Return whether this host and `nodes` are up with no network faults between them, so that no message can fail.

        While this is true, machines skip heartbeats and probes. The network sends them `Disturbed` when it may have
        become false, and their timeouts then count from the last skipped message.
        Always False in a run with `probes: exact`.
        """
        raise NotImplementedError

    def absent(self, node: str) -> bool:
        """Return whether the engine on `node` is off or cut off in a long run, so messages to it may be skipped."""
        return False

    def excuse(self, node: str) -> None:
        """Declare that the swarm has settled without an `absent` manager. `quiet` ignores it until it is back."""
        raise NotImplementedError

    def standstill(self) -> Collection[str] | None:
        """Return the silent hosts if this host cannot get a session before the next `Disturbed`, else None."""
        return None

    def can_send(self, node: str) -> bool:
        """Return False while this manager's connection to the manager on `node` is down and a message has failed."""
        return True

    def is_slow(self, node: str) -> bool:
        """Return whether this manager's messages to the manager on `node` time out before their answers arrive."""
        return False

    def accept(self, sender: int, receiver: int) -> None:
        """Let a call between two Raft members succeed. Its empty answer is not simulated as a packet."""

    def has_timed_out(self, called_at: Micros) -> bool:
        """Return whether a call between two Raft members that began at that time, and is still open, has failed."""
        return False

    def accepted_at(self, sender: int, receiver: int) -> Micros:
        """Return when a call between two Raft members last succeeded, or -1."""
        return -1

    def disturbed_hosts(self) -> Collection[str] | None:
        """Return all hosts for which `quiet` is false, or None if it is false for every host."""
        raise NotImplementedError

    def stream(self, name: str) -> Random:
        """Return a new random stream. Machines that pass the same name get the same numbers."""
        raise NotImplementedError

    # -- effects that take time: yield the return value --
    def persist(self, writes: Mapping[Any, Any]) -> Persist:
        return Persist(writes)

    def call(self, dst: Address, request: Any, timeout: Micros) -> SendRequest:
        return SendRequest(dst, request, timeout)

    def update(self, change: Callable[[Any], Any]) -> Update:
        return Update(change)

    def batch(self, changes: list[Callable[[Any], Any]]) -> Batch:
        return Batch(changes)

    def execute(self, command: Any) -> Execute:
        return Execute(command)

    def sleep(self, duration: Micros | str) -> Sleep:
        """Wait for a duration such as `"15s"`. A number means microseconds."""
        return Sleep(as_micros(duration))

    @property
    def now_seconds(self) -> float:
        """The host's clock in seconds. `now` has it in microseconds."""
        return self.now / SECOND


class Disturbed(NamedTuple):
    """A message to machines that are skipping heartbeats: a network rule, a host or a queue has changed."""

    node: str  # empty if all nodes are affected


class RecordingOutbox(Outbox):
    """A fake `Outbox` for testing a single machine. It records effects, in order, instead of performing them."""

    def __init__(self, address: Address = Address("m1", "test"), now: Micros = 0, seed: int = 0) -> None:  # noqa: B008
        self.address = address
        self.now = now
        self.cause = 0
        self.rng = Random(seed)
        self.effects: list[tuple[Any, ...]] = []
        self.events: list[Any] = []
        self.timers: dict[Any, Micros] = {}
        self.started: list[Handler] = []
        self.disturbed: set[str] = set()  # the hosts for which `quiet` is false; "" stands for all hosts
        self.counts: dict[str, int] = {}

    def send(self, dst: Address, message: Any, transport: Transport = STREAM) -> None:
        self.effects.append(("send", dst, message))

    def send_local(self, machine: str, message: Any) -> None:
        self.effects.append(("tell", machine, message))

    def reply(self, call: Call, response: Any) -> None:
        self.effects.append(("reply", call, response))

    def fail(self, call: Call, error: Exception) -> None:
        self.effects.append(("fail", call, error))

    def set_timer(self, name: Any, delay: Micros, awaits: str | None = None) -> None:
        self.timers[name] = self.now + delay

    def cancel_timer(self, name: Any) -> None:
        self.timers.pop(name, None)

    def emit(self, event: Any) -> int:
        self.events.append(event)
        self.cause += 1
        return self.cause

    def count(self, kind: str) -> None:
        self.counts[kind] = self.counts.get(kind, 0) + 1

    def start(self, handler: Handler) -> None:
        self.started.append(handler)

    def spawn(self, name: str, machine: Machine, saved: Mapping[Any, Any] | None = None) -> None:
        self.effects.append(("spawn", name, machine))

    def halt(self, name: str) -> None:
        self.effects.append(("halt", name))

    def save(self, writes: Mapping[Any, Any]) -> None:
        self.effects.append(("save", dict(writes)))

    def blame(self, node: str, since: Micros) -> None:
        self.effects.append(("blame", node, since))

    def quiet(self, *nodes: str) -> bool:
        return "" not in self.disturbed and self.disturbed.isdisjoint(nodes)

    def disturbed_hosts(self) -> Collection[str] | None:
        return None if "" in self.disturbed else tuple(sorted(self.disturbed))

    def stream(self, name: str) -> Random:
        return Random(name)
