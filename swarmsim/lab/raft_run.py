"""One run of the Raft lab: a student's servers as SimPy processes on the simulated network and disks.

The scenario's faults come first. After they end, the servers must agree on a leader, apply one more command, answer all
clients, and then send few messages while idle. The run stops at the first failure.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Collection, Generator, Mapping
from contextlib import nullcontext, redirect_stdout
from copy import deepcopy
from functools import partial
from string import ascii_letters
from typing import TYPE_CHECKING, Any

from swarmsim.api.values import Micros, parse_duration
from swarmsim.machine import DATAGRAM, MILLISECOND, SECOND, Address, Machine, Outbox
from swarmsim.trace.events import FaultEnded, FaultStarted, SteadyReached, StepAnswered, StepSent, SwarmReady
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim import rng
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network
from .raft import AppendEntries, AppendEntriesReply, Command, Entry, Message, RaftServer
from .raft_clients import LINEARIZABLE, KeyValueClient, Results
from .raft_rules import STALE_REPLY, RaftChecker, ServerState
from .submission import INTERFACE, LOG_HEADING, Lab, LabFailure, LabOutcome, LabScenario, Submission

if TYPE_CHECKING:
    from .raft_animation import Animation

SIZES = (3, 5)
LATENCY = (10 * MILLISECOND, 15 * MILLISECOND)
POLL_INTERVAL = 50 * MILLISECOND
#: The maximum extra delay of a delayed message, and of the second copy of a duplicated one.
MAX_DELAY = {"delay": 300 * MILLISECOND, "duplicate": 1500 * MILLISECOND}
#: A leader is established when all servers have been in its term for longer than any election timeout.
ESTABLISHED_AFTER = 400 * MILLISECOND
ELECTION_LIMIT, APPLY_LIMIT, IDLE_TIME = 5 * SECOND, 10 * SECOND, 500 * MILLISECOND
#: The maximum number of messages: per follower while the cluster is idle, and for all servers in a whole run.
IDLE_BUDGET, RUN_BUDGET = 40, 20_000
CLIENTS = ("c1", "c2", "c3")

ELECTED = "Progress: once a majority can communicate, it elects a leader and keeps it (section 5.2)"
APPLIED = "Progress: once a majority can communicate, all servers commit and apply a command (section 5.3)"
ANSWERED = "Progress: once a majority can communicate, every client gets an answer (section 8)"
BUDGET = "Message budget: an idle leader sends little more than a heartbeat every 50 ms"

_NETWORK = ["partition"] * 4 + ["loss", "delay", "delay", "duplicate"]
#: The actions of each stage. Repeating an action makes it more likely.
_VERBS = {
    "elections": _NETWORK,
    "replication": _NETWORK + ["propose"] * 8,
    "persistence": _NETWORK + ["propose"] * 8 + ["crash"] * 6,
    "key-value": _NETWORK + ["append"] * 8 + ["get"] * 5 + ["crash"] * 3,
}


def scenario(stage: str, seed: int) -> LabScenario:
    random_source = rng.stream(seed, "lab", stage)
    size = random_source.choice(SIZES)
    names = [f"m{i + 1}" for i in range(size)]
    timeline = []
    for at in sorted(random_source.randrange(0, 2500, 10) for _ in range(random_source.randint(6, 24))):
        verb = random_source.choice(_VERBS[stage])
        target = random_source.choice(("leader", "leader", "follower", random_source.choice(names)))
        duration = {"for": f"{random_source.choice((50, 200, 400, 700, 1000))}ms"}
        action: dict[str, Any]
        if verb == "partition":
            action = {
                verb: target,
                **duration,
                **random_source.choice(({}, {}, *({k: random_source.choice(names)} for k in ("with", "from")))),
            }
        elif verb == "crash":
            action = {verb: random_source.choice((target, target, target, "all")), **duration}
        elif verb == "propose":
            action = {verb: "leader"}
        elif verb in ("append", "get"):
            action = {verb: random_source.choice("xxy"), "name": random_source.choice(CLIENTS)}
        else:
            action = {verb: "all", **duration}
        timeline.append({"at": f"{at}ms", **action})
        isolates_leader = target == "leader" and verb in ("partition", "crash")
        if isolates_leader and stage != "elections" and random_source.random() < 0.6:
            request = {"propose": "leader"}  # a request close to the fault makes the logs diverge
            if stage == "key-value":
                request = {"append": "x", "name": random_source.choice(CLIENTS)}
            timeline.append({"at": f"{max(0, at - random_source.choice((-10, 5, 20)))}ms", **request})
    if random_source.random() < 0.4:  # a minority never returns
        timeline += [{"at": f"{random_source.randrange(0, 2500, 10)}ms", "crash": "leader"} for _ in range(size // 2)]
    if stage == "replication" and random_source.random() < 0.4:  # makes a follower's log extend past the last new entry
        timeline.append({"at": f"{random_source.randrange(0, 1500, 10)}ms", "trim": "all", "for": "2000ms"})
    # Crash a server right after it overwrites an entry, because its next append would save the change anyway.
    if stage == "persistence" and random_source.random() < 0.7:
        timeline.append({"at": "0ms", "restart": "all", "for": "3600ms"})
    return {
        "cluster": {"managers": size},
        "timeline": sorted(timeline, key=lambda action: parse_duration(action["at"])),
    }


class _LinkFault:
    """A rule for `sim.network`. A partition separates `nodes` from `peers`; the other kinds affect all links."""

    port, protocol, effect_count = 0, "", 0

    def __init__(self, fault: FaultStarted, cause: int, random_source: random.Random) -> None:
        self.fault, self.entry, self.cause, self.random_source = fault, fault.entry, cause, random_source

    def verdict(self, src: str, dst: str, stream: bool, now: Micros) -> tuple[str, Any] | None:
        kind = self.fault.kind
        if kind == "partition":
            return ("drop", self.entry) if self.blocks(src, dst) else None
        if kind == "loss":
            return "lose", 0.3
        return (kind, self.random_source.randrange(MAX_DELAY[kind])) if self.random_source.random() < 0.5 else None

    def blocks(self, src: str, dst: str) -> bool:
        _, kind, nodes, peers, *_ = self.fault
        return kind == "partition" and ((src in nodes and dst in peers) or (src in peers and dst in nodes))

    def affects(self, nodes: Collection[str]) -> bool:
        return True


def _copy(value: Any) -> Any:
    """Copy a value. Entries are immutable, so a log needs no deep copy."""
    return list(value) if type(value) is list and set(map(type, value)) <= {Entry} else deepcopy(value)


def _is_invalid(entry: Any) -> bool:
    return type(entry.term) is not int or entry.term < 1 or not isinstance(entry.command, Command | None)


class ServerMachine(Machine):
    """An adapter that calls the handlers of a student's server, performs its effects, and checks the result."""

    server: Any
    out: Outbox

    def __init__(self, run: RaftLabRun, name: str) -> None:
        self.run, self.name = run, name
        self.peers = {peer: Address(peer, "raft") for peer in run.names if peer != name}
        self._sent: list[tuple[str, Message]] = []
        self._applied: list[int] = []

    def on_start(self, saved: Mapping[Any, Any], out: Outbox) -> None:
        self.out = out
        attributes = {"me": self.name, "peers": list(self.peers), "random": out.rng, "_host": self}
        try:
            self.server = self.run.submission.create("Server", RaftServer, **attributes)
        except BaseException as error:
            self.run.record_exception(error, self.name)
            return
        self._call(out, "on_start", {key: _copy(value) for key, (value,) in saved.items()})

    def on_timer(self, name: Any, out: Outbox) -> None:
        self._call(out, "on_timer", *name)

    def on_message(self, src: Address, message: Any, out: Outbox) -> None:
        if type(message) is Command:
            self._call(out, "on_request", message)
        elif type(message) is AppendEntries:
            self._call(out, "on_message", src.node, message._replace(entries=list(message.entries)))
        else:
            self._call(out, "on_message", src.node, message)

    def _call(self, out: Outbox, handler: str, *arguments: Any) -> None:
        if not self.run.failure:
            self._handle(out, handler, arguments)
            self.run.blame(self.name)

    def _handle(self, out: Outbox, handler: str, arguments: tuple[Any, ...]) -> None:
        run, name, rules = self.run, self.name, self.run.rules
        if run.animation:
            run.animation.log_call(name, handler, arguments)
        self._sent, self._applied = [], []
        sender, received = arguments if handler == "on_message" else ("", None)
        try:
            is_stale = type(received) is AppendEntriesReply and received.term < rules.states[name].current_term
            before = self.progress(sender) if is_stale else None
            getattr(self.server, handler)(*arguments)
            state = self._state()
        except BaseException as error:
            run.record_exception(error, name)
            return
        if state is None:
            return
        if run.animation:
            run.animation.on_handled(self, state, arguments, self._sent, self._applied)
        if handler == "on_start":
            rules.on_start(name, state, out.now)
        if before and (after := self.progress(sender)) and after[0] > before[0]:
            details = f"{name}, in term {state.current_term}, raised match_index[{sender!r}] to {after[0]}"
            run.fail(STALE_REPLY, f"{details} for a reply of term {received.term}")
        old_log = rules.states[name].log
        if run.restarting and state.log[: len(old_log)] != old_log:
            run.env.process(run.act({"at": "1ms", "crash": name, "for": "50ms"}))
        rules.on_handled(name, state, sender, received, self._sent, out.now)
        for index in self._applied:
            rules.on_applied(name, index)

    def progress(self, peer: str) -> list[int] | None:
        """Return a leader's match index and next index for a peer, if it stores them as the handout suggests."""
        try:
            server = self.server
            return [int(server.match_index[peer]), int(server.next_index[peer])] if server.role == "leader" else None
        except (AttributeError, LookupError, TypeError, ValueError):
            return None

    def _state(self) -> ServerState | None:
        role, term, vote, log, commit = (getattr(self.server, field, ...) for field in ServerState._fields)
        if role not in ("follower", "candidate", "leader"):
            problem = 'self.role must be "follower", "candidate" or "leader"'
        elif type(term) is not int or type(commit) is not int or commit < 0:
            problem = "self.current_term and self.commit_index must be integers from 0"
        elif vote is not None and vote not in self.run.names:
            problem = "self.voted_for must be the name of a server, or None"
        elif type(log) is not list or set(map(type, log)) - {Entry}:
            problem = "self.log must be a list of Entry"
        elif tuple(log) != self.run.rules.states[self.name].log and (invalid := next(filter(_is_invalid, log), None)):
            problem = f"self.log has {invalid!r}; it starts empty, and an entry has a term from 1 and a Command or None"
        else:
            return ServerState(role, term, vote, tuple(log), commit)
        self.run.fail(INTERFACE, f"on {self.name}, {problem}")
        return None

    # -- the methods behind `RaftServer`; an exception here is reported with the student's line --
    def send(self, to: str, message: Any) -> None:
        if to not in self.peers:
            raise ValueError(f"{to!r} is not one of self.peers")
        if not isinstance(message, Message) or type(message.term) is not int:
            raise TypeError(f"{message!r} is not one of the four messages with an integer term")
        if type(message) is AppendEntries:
            message = message._replace(entries=tuple(message.entries))
            if set(map(type, message.entries)) - {Entry}:
                raise TypeError("entries must be a list of Entry")
            if self.run.trimming and self.run.trimming.random() < 0.5:
                message = message._replace(entries=())
        self.run.messages += 1
        if self.run.messages > RUN_BUDGET:
            self.run.fail(BUDGET, f"the servers have sent more than {RUN_BUDGET:,} messages")
            return
        self._sent.append((to, message))
        self.out.send(self.peers[to], message, DATAGRAM)

    def save(self, values: dict[str, Any]) -> None:
        self.out.save({key: (_copy(value),) for key, value in values.items()})  # a bare None would delete the key

    def applied(self, index: int) -> None:
        if type(index) is not int:
            raise TypeError(f"applied() takes an index, not {index!r}")
        self._applied.append(index)

    def reply(self, command: Any, result: Any) -> None:
        if type(command) is not Command or type(result) is not str:
            raise TypeError("reply() takes the client's Command and a string")
        if command.client in self.run.clients:
            self.out.send(Address(command.client, "client"), (command, result), DATAGRAM)


Process = Generator[Any, Any, None]


class RaftLabRun:
    def __init__(self, submission: Submission, stage: str, data: LabScenario, seed: int) -> None:
        self.submission, self.stage, self.seed = submission, stage, seed
        self.timeline: list[dict[str, Any]] = data["timeline"]
        self.names = [f"m{i + 1}" for i in range(data["cluster"]["managers"])]
        self.env, self.trace = SimClock(), Trace()
        self.network = Network(self.env, self.trace, seed, LATENCY)
        self.rules = RaftChecker(self.names, self.fail)
        self.results = Results()
        self.clients = {
            name: KeyValueClient(self.names, self.results, self._on_answer) for name in CLIENTS if stage == "key-value"
        }
        self.hosts = {
            name: Host(self.env, self.trace, self.network, name, seed, (0, 0)) for name in (*self.names, *self.clients)
        }
        self.animation: Animation | None = None
        self.failure: LabFailure | None = None
        self.culprit = ""  # the server that failed, if one did
        self.actions: list[str] = []
        self.messages = 0
        self.trimming: random.Random | None = None  # during a trim fault, picks the messages that lose their entries
        self.restarting = False  # during a restart fault
        self._commands: dict[Command, int] = {}  # command -> the seq of its StepSent event

    def fail(self, rule: str, details: str) -> None:
        self.failure = self.failure or LabFailure(rule, details, self.env.now)

    def blame(self, name: str) -> None:
        """Mark the server that was just checked as the culprit if that check produced the first failure."""
        if self.failure and not self.culprit:
            self.culprit = name

    def record_exception(self, error: BaseException, name: str) -> None:
        self.failure = self.failure or self.submission.failure(error, name, self.env.now)

    def execute(self) -> None:
        self.trace.record(SwarmReady("nobody", tuple(self.names), ()), 0, 0)
        self.trace.record(SteadyReached(), 0, 0)
        for name in self.names:
            self.hosts[name].boot = partial(self._boot, name)
            self._boot(name, 0)
        for name, client in self.clients.items():
            self.hosts[name].spawn("client", client, None, 0)
        main = self.env.process(self._main())
        self.env.process(self._watch_timers())
        while not self.failure and not main.triggered:
            self.env.step()

    def _boot(self, name: str, cause: int) -> None:
        self.hosts[name].spawn("raft", ServerMachine(self, name), None, cause)

    def _running_servers(self) -> dict[str, ServerState]:
        return {name: state for name, state in self.rules.states.items() if self.hosts[name].up}

    def _watch_timers(self) -> Process:
        while True:
            yield self.env.timeout(POLL_INTERVAL // 2)
            for name in self._running_servers():
                self.rules.check_timer(name, self.env.now)
                self.blame(name)

    # -- the actions --
    def _note(self, text: str) -> None:
        self.actions.append(f"{self.env.now / SECOND:6.3f} s  {text}")
        if self.animation:
            self.animation.note(text)

    def _targets(self, target: str) -> list[str]:
        """Resolve a target to running servers. Without a leader, `leader` is the server with the highest term."""
        up = self._running_servers()
        ranked = sorted(up, key=lambda name: (up[name].role != "leader", -up[name].current_term))
        groups = {"all": list(up), "leader": ranked[:1], "follower": ranked[-1:]}
        return groups.get(target, [target] if target in up else [])

    def act(self, action: dict[str, Any]) -> Process:
        yield self.env.timeout(parse_duration(action["at"]))
        verb, target = next(item for item in action.items() if item[0] != "at")
        if verb == "propose":
            self._request("append", "x", "")
        elif verb in ("append", "get"):
            self._request(verb, target, action["name"])
        elif nodes := self._targets(target):
            yield from self._fault(verb, nodes, action)

    def _fault(self, kind: str, nodes: list[str], action: dict[str, Any]) -> Process:
        if action.get("with") in self.names:
            nodes = sorted({*nodes, action["with"]})
        peers = [name for name in self.names if name not in nodes]
        peers = [action["from"]] if action.get("from") in peers else peers
        crash_kind = "power" if kind == "crash" else ""
        duration = parse_duration(action["for"]) if "for" in action else None
        permanent_crashes = sum("for" not in other and "crash" in other for other in self.timeline)
        if duration is None and permanent_crashes * 2 > len(self.names):
            return  # the scenario was shrunk to fewer servers, and a majority must remain
        text = {
            "crash": f"crash {', '.join(nodes)}",
            "partition": f"cut {', '.join(nodes)} off from {', '.join(peers)}",
            "loss": "lose 30% of the messages",
            "trim": "turn half of the AppendEntries into heartbeats by removing their entries",
            "restart": "crash each server that has just overwritten an entry",
            "delay": "delay half of the messages by up to 300 ms",
            "duplicate": "repeat half of the messages up to 1.5 s later",
        }[kind]
        self._note(text + (f", for {action['for']}" if duration else ", for good"))
        if kind not in ("crash", "partition"):
            nodes = peers = self.names
        entry = f"{kind} {len(self.actions)}"
        fault = FaultStarted(
            entry, kind, tuple(nodes), () if crash_kind else tuple(peers), duration, "", off=crash_kind
        )
        seq = self.trace.record(fault, self.env.now, 0)
        rule = _LinkFault(fault, seq, rng.stream(self.seed, kind, action["at"]))
        if crash_kind:
            for name in nodes:
                self.hosts[name].crash(crash_kind, seq)
        elif kind == "trim":
            self.trimming = rule.random_source
        elif kind == "restart":
            self.restarting = True
        else:
            self.network.install(rule)
        if duration is None:
            return
        yield self.env.timeout(duration)
        seq = self.trace.record(FaultEnded(entry, kind, fault.nodes, crash_kind), self.env.now, seq)
        if crash_kind:
            for name in nodes:
                self.hosts[name].start(seq)
        elif kind == "trim":
            self.trimming = None
        elif kind == "restart":
            self.restarting = False
            yield self.env.timeout(2 * POLL_INTERVAL)  # until the last of these servers is back
        else:
            self.network.remove(rule, seq)
            yield self.env.timeout(MAX_DELAY.get(kind, 0))  # the fault is over when its last message has arrived

    def _request(self, op: str, key: str, client: str) -> Command:
        """Submit a command. Without a client, all servers get it immediately and once, and no answer is expected."""
        number = 1 + sum(other.client == (client or "c0") for other in self._commands)
        letter = ascii_letters[len(self._commands)]
        command = Command(client or "c0", number, op, key, letter if op == "append" else "")
        leaders = [name for name, state in self._running_servers().items() if state.role == "leader"]
        proposal = f"propose {command} to all servers (leader: {', '.join(leaders) or 'none'})"
        self._note(f"{client} requests {command}" if client else proposal)
        step = StepSent(f"{client} #{number}" if client else "submit", "submit", str(command), "", "the cluster")
        seq = self._commands[command] = self.trace.record(step, self.env.now, 0)
        if client:
            self.hosts[client].drivers["client"].deliver(self.clients[client].submit, (command,), seq)
        else:
            for name in self._running_servers():
                self.hosts[name].wake("raft", command, seq)
            self.trace.record(StepAnswered(*step[:3], ""), self.env.now, seq)
        return command

    def _on_answer(self, server: str, command: Command, result: str) -> None:
        attempts = self.clients[command.client].attempts
        retried = f" (sent {attempts} times)" if attempts > 1 else ""
        details = f"{server} answered {command.client}'s {command}{retried} with {result!r}"
        entry = f"{command.client} #{command.number}"
        self.trace.record(StepAnswered(entry, "submit", str(command), ""), self.env.now, self._commands[command])
        if self.animation:
            self.animation.note(details)
        if problem := self.results.check_result(command, result):
            self.fail(LINEARIZABLE, f"{details}, but {problem}")
            self.blame(server)

    # -- progress --
    def _main(self) -> Process:
        yield self.env.all_of([self.env.process(self.act(action)) for action in self.timeline])
        self._leader: tuple[str, int] | None = None
        self._since = self.env.now
        yield from self._wait(ELECTED, ELECTION_LIMIT, self._leader_problem)
        leader = self._leader
        if self.stage != "elections":
            yield from self._wait(ANSWERED, APPLY_LIMIT, self._answer_problem)
            command = self._request("append", "x", CLIENTS[0] if self.clients else "")
            self.actions[-1] += " (the final command of every run)"
            yield from self._wait(APPLIED, APPLY_LIMIT, partial(self._apply_problem, command))
            yield from self._wait(ANSWERED, APPLY_LIMIT, self._answer_problem)
        before = self.messages
        yield self.env.timeout(IDLE_TIME)
        sent, allowed = self.messages - before, IDLE_BUDGET * (len(self.names) - 1)
        if self._leader_problem() or self._leader != leader:
            self.fail(ELECTED, f"the leader lost its role although there was no fault: {self._format_roles()}")
        if sent > allowed:
            self.fail(BUDGET, f"the idle servers sent {sent} messages in 500 ms; the budget is {allowed}")

    def _wait(self, rule: str, limit: Micros, missing: Callable[[], str]) -> Process:
        deadline = self.env.now + limit
        while problem := missing():
            if self.env.now >= deadline:
                self.fail(rule, f"after {limit // SECOND} s without new faults, {problem}")
            yield self.env.timeout(POLL_INTERVAL)

    def _format_roles(self) -> str:
        return ", ".join(
            f"{name} is {state.role} in term {state.current_term}" for name, state in self._running_servers().items()
        )

    def _leader_problem(self) -> str:
        up = self._running_servers()
        (name,) = self._targets("leader")
        term = up[name].current_term
        followers = sum((state.role, state.current_term) == ("follower", term) for state in up.values())
        leader = (name, term) if up[name].role == "leader" and followers == len(up) - 1 else None
        if leader is None or leader != self._leader:
            self._leader, self._since = leader, self.env.now
        if self.env.now - self._since >= ESTABLISHED_AFTER:
            return ""
        return f"no leader has been followed by all running servers for 400 ms: {self._format_roles()}"

    def _apply_problem(self, command: Command) -> str:
        index = next((i for i, (entry, _) in enumerate(self.rules.committed, 1) if entry.command == command), 0)
        if not index:
            return f"{command} is not committed"
        behind = [name for name in self._running_servers() if self.rules.last_applied[name] < index]
        return f"entry {index} is committed, but not applied on {', '.join(behind)}" if behind else ""

    def _answer_problem(self) -> str:
        waiting = (
            f"{name} has no answer to {client.waiting[0]}" for name, client in self.clients.items() if client.waiting
        )
        return ", ".join(waiting)


def run(submission: Submission, stage: str, data: LabScenario, seed: int, record: bool) -> LabOutcome:
    if data["cluster"]["managers"] not in SIZES:  # the shrinker tries other sizes
        return LabOutcome(None, [])
    lab_run = RaftLabRun(submission, stage, data, seed)
    if record:
        from .raft_animation import Animation

        lab_run.animation = Animation(lab_run.network, lab_run.names)
    with redirect_stdout(lab_run.animation.log) if lab_run.animation else nullcontext():
        lab_run.execute()
    actions = [f"{0:6.3f} s  start {len(lab_run.names)} servers", *lab_run.actions]
    if lab_run.animation is None or lab_run.failure is None:
        return LabOutcome(lab_run.failure, actions)
    page = lab_run.animation.page(lab_run.failure, lab_run.culprit, actions)
    return LabOutcome(lab_run.failure, actions, page, LOG_HEADING + lab_run.animation.log.getvalue())


LAB = Lab(dict.fromkeys(_VERBS, 200), scenario, run)
