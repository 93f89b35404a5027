"""The state of one run of the Raft lab: its hosts, network and clients, and the rules that were broken."""

from collections import Counter
from collections.abc import Callable, Container, Generator
from itertools import chain, count
from string import ascii_letters
from typing import TYPE_CHECKING, Any

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import StepAnswered, StepSent
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network
from .calls import HandlerCall
from .raft import Command, InstallSnapshot, Message
from .raft_checker import RaftChecker
from .raft_clients import KeyValueClient, Results
from .raft_rules import LINEARIZABLE, ServerState
from .rules import Rule, Severity
from .submission import LabFailure, Submission

if TYPE_CHECKING:
    from .raft_animation import Animation

CLIENTS = ("c1", "c2", "c3")
CLIENT_STAGES = ("key-value", "snapshots")
#: The message with which the simulator makes a server call `on_compact`.
COMPACT_NOW = "compact"
LATENCY = (10 * MILLISECOND, 15 * MILLISECOND)
POLL_INTERVAL = 50 * MILLISECOND

Process = Generator[Any, Any]


class LabCluster:
    def __init__(
        self, submission: Submission, stage: str, size: int, seed: int, network: Network | None = None
    ) -> None:
        self.submission, self.stage, self.seed = submission, stage, seed
        self.names = [f"m{i + 1}" for i in range(size)]  # of the servers
        self.network = network or Network(SimClock(), Trace(), seed, LATENCY)
        self.env, self.trace = self.network.env, self.network.trace
        self.checker = RaftChecker(self.names, self.fail, stage)
        self.results = Results()
        client_names = CLIENTS if stage in CLIENT_STAGES else ()
        self.clients = {name: KeyValueClient(self.names, self._on_request, self._on_answer) for name in client_names}
        host_names = (*self.names, *client_names)
        # The (0, 0) is the range of fsync times, so disk writes take no time.
        self.hosts = {name: Host(self.env, self.trace, self.network, name, seed, (0, 0)) for name in host_names}
        self.animation: Animation | None = None
        self.broken: list[LabFailure] = []  # see `LabOutcome.broken`
        self.failure: LabFailure | None = None  # the failure that has ended the run
        self.until: Container[str] = ()  # the rules that end this run, besides those that end every run
        self.actions: list[str] = []  # a line for each fault and request so far
        self.message_count = 0
        self.checks_disk = stage in ("persistence", *CLIENT_STAGES)
        self.checked_saves: set[object] = set()  # the kinds of change that are known to be saved
        self.has_checked_memory = False  # whether a server is known to remember nothing but its disk
        self.origins: dict[str, list[str]] = {}  # server -> the restart and the snapshot that its data comes from
        self.sent_snapshots: dict[tuple[str, int], InstallSnapshot] = {}  # by sender and last index
        self.first_messages: dict[tuple[str, str, type, int], Message] = {}  # by sender, recipient, kind and term
        self.log_limit = 0  # if set, a server compacts its log when it has this many applied entries
        self.loses_answers = False
        self.loses_snapshot = False  # only the next one
        self.favorite = ""  # if set, the votes for other candidates are lost
        self.replies: dict[tuple[str, Command, str], HandlerCall] = {}  # (server, command, result) -> the first call
        self.trims: Callable[[], bool] | None = None  # during a fault, whether a message loses its entries
        self.on_overwrite: Callable[[str], object] | None = None  # during a restart fault, crashes the given server
        self.command_counts: Counter[str] = Counter()  # by client
        self._starts: dict[Command, int] = {}  # unanswered command -> the seq of its StepSent event
        # Most commands have their own letter. A long run in the playground continues with those of other alphabets.
        self._letters = chain(ascii_letters, filter(str.isalpha, map(chr, count(ord("À")))))

    def fail(
        self, rule: Rule, details: str, call: HandlerCall | None = None, *effects: object, ends_run: bool = False
    ) -> None:
        """Report a broken rule. `call` and `effects` locate it in the student's file.

        The run goes on if it can, so that a frequent mistake does not hide a rare one that is more severe.
        """
        ends_run = ends_run or rule.ends_run or rule in self.until
        if ends_run or self._is_new(rule):
            self.report(self.submission.violation(rule, details, self.env.now, call, *effects), ends_run)

    def report(self, failure: LabFailure, ends_run: bool = True) -> None:
        if self.failure:
            return
        if self._is_new(failure.rule):
            self.broken.append(failure)
        if ends_run:
            self.failure = failure
        elif self.animation:
            label = "warning" if failure.rule.severity is Severity.WARNING else "another mistake"
            self.animation.note(f"{label}: {failure.rule}: {failure.details}")

    def _is_new(self, rule: Rule) -> bool:
        return not any(rule.follows_from(earlier.rule) for earlier in self.broken)

    def running_servers(self) -> dict[str, ServerState]:
        return {name: state for name, state in self.checker.states.items() if self.hosts[name].up}

    def note(self, text: str) -> None:
        self.actions.append(f"{self.env.now / SECOND:6.3f} s  {text}")
        if self.animation:
            self.animation.note(text)

    def targets(self, target: str) -> list[str]:
        """Resolve a target to running servers or a client. If no server leads, "leader" has the highest term."""
        up = self.running_servers()
        ranked = sorted(up, key=lambda name: (up[name].role != "leader", -up[name].current_term))
        groups = {"all": list(up), "leader": ranked[:1], "follower": ranked[-1:]}
        return groups.get(target, [target] if target in up or target in self.clients else [])

    def compact(self, names: list[str]) -> None:
        for name in names:
            self.hosts[name].wake("raft", COMPACT_NOW)

    def request(self, op: str, key: str, client: str, letter: str = "") -> Command:
        """Submit a command. Without a client, all servers get it immediately and once, and no answer is expected."""
        sender = client or "c0"
        self.command_counts[sender] += 1
        letter = letter or next(self._letters)
        command = Command(sender, self.command_counts[sender], op, key, letter if op == "append" else "")
        leaders = [name for name, state in self.running_servers().items() if state.role == "leader"]
        proposal = f"propose {command} to all servers (leader: {', '.join(leaders) or 'none'})"
        self.note(f"{client} requests {command}" if client else proposal)
        if client:
            self.hosts[client].drivers["client"].deliver(self.clients[client].submit, (command,), 0)
        else:
            seq = self._record_start(command, "a client")
            for name in self.running_servers():
                self.hosts[name].wake("raft", command, seq)
            self._record_end(command, f"all running servers have received {command}")
        return command

    def _record_start(self, command: Command, sender: str) -> int:
        step = StepSent(f"{command.client} #{command.number}", "request", str(command), sender, "the cluster")
        step = step._replace(declared=Disturbs.NOTHING.value)
        seq = self._starts[command] = self.trace.record(step, self.env.now, 0)
        return seq

    def _record_end(self, command: Command, text: str) -> None:
        cause = self._starts.pop(command)
        self.trace.record(StepAnswered(f"{command.client} #{command.number}", "request", text, ""), self.env.now, cause)

    def _on_request(self, command: Command) -> int:
        self.results.on_request(command, self.env.now)
        if self.animation:
            self.animation.show_request(command)
        return self._record_start(command, command.client)

    def _on_answer(self, server: str, command: Command, result: str) -> None:
        text = f"{server} answered {command.client}'s {command} with {result!r}"
        self._record_end(command, text)
        problem = self.results.check_result(command, result, self.env.now)
        if self.animation:
            self.animation.note(text)
            self.animation.show_answer(command, server, result, bool(problem), self.results.conflict)
        if problem:
            attempts = self.clients[command.client].attempts
            retried = f" after it was sent {attempts} times" if attempts > 1 else ""
            details = f"{server} answered {self.results.answered[command]} with {result!r}{retried}, but {problem}"
            other = self.results.conflict or command
            indexes = [str(i) for i, (entry, _) in enumerate(self.checker.committed, 1) if entry.command == other]
            if other.value and result.count(other.value) > 1 and len(indexes) > 1:
                details += f"; the log has {other} at the indexes {', '.join(indexes)}"
            self.fail(LINEARIZABLE, details, self.replies[server, command, result], command)
            if self.failure:
                self.failure = self.failure._replace(notes=(*self.failure.notes, *self.origins.get(server, ())))
