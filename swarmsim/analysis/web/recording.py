"""Records the details that the viewer animates but the trace leaves out: messages, timers and Raft state.

A `Recording` observes a cluster without changing it, so a run has the same digest with and without one. It is an
append-only list of rows. Each row starts with its type and its time, followed by these values:

    message    src, dst, protocol, kind, delay, arrives, fields
    discarded  src, dst, protocol, the time at which it would have arrived, kind
    server     node, and its `RecordedServer` as a list, or None while no Raft server runs there
    timer      node, the deadline of its election timer (None if stopped), and the timer's full length
    log        node, first index, [term, text] for each entry from there on; a change of members also has a label
    suspects   node, and the nodes that its gossip suspects
    expiry     node, when the dispatcher will mark it as down if it stays silent (or None), and the grace period
    addresses  task, and the addresses that the allocator gave it
    audience   task and network, and the nodes on that network when the task's endpoint was first learned
    operation  the ID of a client's operation in a lab, and its new fields: first `client` and `request`, then `server`
               and `answer`. `mark` is "wrong" for a wrong answer, and "conflict" for the operation that it contradicts

A run keeps no recording, so writing a report repeats the run, unless it has over 20,000 trace events or 300,000 SimPy
events, or was stopped early from Python. The picture then says so, and shows roles, votes and logs from the trace.
"""

from collections import Counter
from collections.abc import Sequence
from heapq import heappop, heappush
from typing import Any, NamedTuple

from swarmsim.api.messages import HeartbeatRequest, KeepAlive, RaftEnvelope
from swarmsim.api.objects import Task
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros
from swarmsim.machine import Call
from swarmsim.swarm.gossip import Gossip
from swarmsim.swarm.gossip import messages as gossip
from swarmsim.swarm.manager.raft_node import RaftNode
from swarmsim.swarm.raft.membership import ConfChangeType, as_v2
from swarmsim.swarm.raft.messages import AppendEntries, Entry, EntryType, InstallSnapshot
from swarmsim.swarm.raft.state import LEADER
from swarmsim.swarm.store.actions import Proposal
from swarmsim.trace import events as ev
from swarmsim.world.cluster import Cluster
from swarmsim.world.sim.network import ANSWER, Packet

#: The maximum number of log entries or gossip statements that are listed for one message.
MAX_PARTS = 6
#: The limit on the rows in an HTML report, which then take about 1.3 MB.
MAX_REPORT_ROWS = 15_000
#: A larger cluster gets no `expiry` and `audience` rows: each needs a scan of all nodes, and the Cluster view shows at
#: most this many nodes.
MAX_NODES_WATCHED = 48


class RecordedServer(NamedTuple):
    """A server's state, as in Figure 2 of the Raft paper. Only candidates have `votes`, and leaders `progress`."""

    role: str
    term: int
    voted_for: str
    leader: str
    first: int  # entries before it exist only in the snapshot
    last: int
    commit: int
    voters: list[str]
    votes: dict[str, bool]
    progress: dict[str, list[int]]  # match index and next index
    skips_heartbeats: bool
    snapshot: Sequence[int] = ()  # the last index and term of its latest snapshot
    joint: Sequence[list[str]] = ()  # during joint consensus, the old and the new voters


class Recording:
    """An observer of a cluster that collects up to about `limit` rows."""

    def __init__(self, cluster: Cluster, limit: int) -> None:
        self.rows: list[list[Any]] = []
        # The time at which the limit was reached and recording stopped, or None while it continues.
        self.until: Micros | None = None
        self._cluster = cluster
        self._limit = limit
        self._managers = dict.fromkeys(name for name, node in cluster.nodes.items() if node.raft)
        self._known_events = len(cluster.trace)  # how many events of the trace have been read
        self._gossip_due: list[tuple[Micros, str]] = []  # a heap of (arrival time, receiver)
        self._dispatcher_acted = True  # a dispatcher's deadlines may have changed since the last poll
        # The values that were last recorded, so that only changes get a row.
        self._suspects: dict[str, list[str]] = {}
        self._expiries: dict[str, Micros] = {}
        self._endpoints: set[str] = set()
        self._states: dict[str, Any] = {}
        self._timers: dict[str, Micros | None] = {}
        self._logs: dict[str, dict[int, tuple[int, int]]] = {}  # node -> index -> term and hash of the data
        cluster.network.observer = self
        cluster.env.after_each_microsecond(self.poll)
        self.poll()

    def rows_since(self, first: int = 0) -> dict[str, Any]:
        """Return the rows from index `first` on, for the browser."""
        return {"rows": self.rows[first:], "until": self.until}

    def _add(self, kind: str, *values: Any) -> None:
        self.rows.append([kind, self._cluster.env.now, *values])

    # -- messages --
    def sent(self, packet: Packet, delay: Micros, arrives: bool) -> None:
        self._dispatcher_acted |= packet.src.machine == "dispatcher"
        described = _describe_packet(packet) if self.until is None else None
        if described is not None:
            protocol, kind, fields = described
            self._add("message", packet.src.node, packet.dst.node, protocol, kind, delay, int(arrives), fields)
            if "news" in fields or kind == "PushPull":
                heappush(self._gossip_due, (self._cluster.env.now + delay, packet.dst.node))

    def discarded(self, packet: Packet, due: Micros) -> None:
        described = _describe_packet(packet)
        if described is not None:
            protocol, kind, _ = described
            self._add("discarded", packet.src.node, packet.dst.node, protocol, due, kind)

    # -- servers --
    def poll(self) -> None:
        """Add a row for each change in a Raft server, a dispatcher's deadlines, or gossip's suspicions."""
        if self.until is not None:
            return
        cluster = self._cluster
        if self._known_events != len(cluster.trace):
            self._poll_events()
        if self._dispatcher_acted and not cluster.spec.only and len(cluster.hosts) <= MAX_NODES_WATCHED:
            self._poll_dispatchers()
        # A receiver is polled once all events of the microsecond in which the message arrives have run.
        while self._gossip_due and self._gossip_due[0][0] <= min(cluster.env.now, cluster.env.peek() - 1):
            self._poll_gossip(heappop(self._gossip_due)[1])
        for name in self._managers:
            driver = cluster.hosts[name].drivers.get("raft")
            raft: Any = None if driver is None else driver.machine
            if driver is None or raft.raw is None:
                if self._states.get(name) is not None:
                    self._states[name] = self._timers[name] = None
                    self._add("server", name, None)
                continue
            self._poll_server(name, raft)
            deadline = raft.election_deadline(driver.deadline("tick"))
            if deadline != self._timers.get(name):
                self._timers[name] = deadline
                self._add("timer", name, deadline, raft.raw.randomized_election_timeout * raft.tick)
        if len(self.rows) >= self._limit:
            self.until = cluster.env.now

    def _poll_events(self) -> None:
        trace = self._cluster.trace
        for recorded in trace.events[self._known_events :]:
            event = recorded.event
            if type(event) is ev.RaftRestarted:
                self._managers[event.node] = None
            elif type(event) in (ev.PeerSuspected, ev.PeerDeclaredDead, ev.PeerRecovered, ev.HostCrashed, ev.NodeLeft):
                self._poll_gossip(event.node)
            elif type(event) is ev.TaskChanged and event.was is TaskState.NEW:
                self._poll_task(event.task)
            elif type(event) is ev.EndpointLearned:
                self._poll_audience(f"{event.task} {event.network}", event.network)
        self._known_events = len(trace)
        self._dispatcher_acted = True

    def _poll_task(self, id: str) -> None:
        task = self._cluster.store_recorder.last_recorded(Task, id)
        addresses = [address for attachment in task.networks for address in attachment.addresses] if task else []
        if addresses:
            self._add("addresses", id, [address.partition("/")[0] for address in addresses])

    def _poll_audience(self, endpoint: str, network: str) -> None:
        if endpoint in self._endpoints or len(self._cluster.hosts) > MAX_NODES_WATCHED:
            return
        self._endpoints.add(endpoint)
        drivers = {name: host.drivers.get("gossip") for name, host in self._cluster.hosts.items()}
        machines = {name: driver.machine for name, driver in drivers.items() if driver}
        gossips = {name: machine for name, machine in machines.items() if isinstance(machine, Gossip)}
        members = [name for name, machine in gossips.items() if network in machine.state.db.joined]
        self._add("audience", endpoint, members)

    def _poll_dispatchers(self) -> None:
        self._dispatcher_acted = False
        expiries, graces = {}, {}
        for name in self._managers:
            driver = self._cluster.hosts[name].drivers.get("dispatcher")
            if not driver:
                continue
            for id, session in getattr(driver.machine, "sessions", {}).items():
                if session.id and (deadline := driver.deadline(("node", id))):
                    expiries[session.host], graces[session.host] = deadline, session.grace
        for name in self._expiries | expiries:
            if expiries.get(name) != self._expiries.get(name):
                self._add("expiry", name, expiries.get(name), graces.get(name, 0))
        self._expiries = expiries

    def _poll_gossip(self, name: str) -> None:
        driver = self._cluster.hosts[name].drivers.get("gossip")
        machine = None if driver is None else driver.machine
        suspects = sorted(machine.state.suspicions) if isinstance(machine, Gossip) else []
        if suspects != self._suspects.get(name, []):
            self._suspects[name] = suspects
            self._add("suspects", name, suspects)

    def _poll_server(self, name: str, raft: RaftNode) -> None:
        raw, log = raft.raw, raft.raw.log
        progress = [(id, peer.match_index, peer.next_index) for id, peer in raw.peers] if raw.role is LEADER else []
        log_extent = log.first_index, log.last_index, log.last_term()
        role = raw.role, raw.current_term, raw.voted_for, raw.leader_id, len(raw.votes)
        snapshot = log.unstable_snapshot or log.snapshot
        snapshot_end = [snapshot.index, snapshot.term] if snapshot else []
        state = log_extent, role, log.commit_index, raw.conf, progress, raft.skips_heartbeats, snapshot_end
        previous = self._states.get(name)
        if state == previous:
            return
        self._states[name] = state
        if previous is None or previous[0] != log_extent:
            self._poll_log(name, raft)

        def host(id: int) -> str:
            return name if id == raft.id else raft.group.host(id)

        server = RecordedServer(
            raw.role.name.lower().replace("_", "-"),
            raw.current_term,
            host(raw.voted_for),
            host(raw.leader_id),
            log.first_index,
            log.last_index,
            log.commit_index,
            [host(id) for id in raw.voter_ids()],
            {host(id): granted for id, granted in raw.votes.items()},
            {host(id): [match, next_index] for id, match, next_index in progress},
            raft.skips_heartbeats,
            snapshot_end,
            [list(map(host, half)) for half in (raw.conf.voters_outgoing, raw.conf.voters) if raw.conf.voters_outgoing],
        )
        self._add("server", name, list(server))

    def _poll_log(self, name: str, raft: RaftNode) -> None:
        """Record the end of the log, back to the last entry that is already recorded."""
        log, known = raft.raw.log, self._logs.setdefault(name, {})
        while known and next(reversed(known)) > log.last_index:
            known.popitem()
        new: list[Entry] = []
        for index in range(log.last_index, log.first_index - 1, -1):
            (entry,) = log.slice(index, index + 1)
            if known.get(index) == (entry.term, _data_hash(entry)):
                break
            new.append(entry)
        new.reverse()
        known.update((entry.index, (entry.term, _data_hash(entry))) for entry in new)
        if new:
            cells = [[entry.term, describe_entry(entry), *_change_label(entry, raft)] for entry in new]
            self._add("log", name, new[0].index, cells)


def _change_label(entry: Entry, raft: RaftNode) -> list[str]:
    """Return the label of a change of members, such as `add s4` or `old +new`. Other entries have none."""
    if entry.type is EntryType.NORMAL:
        return []
    change = as_v2(entry.data)
    if len(change.changes) != 1:
        return ["old +new" if change.changes and "joint-consensus" not in raft.differences else "new"]
    kind, id = change.changes[0]
    host = getattr(change.context, "host", "") or raft.group.host(id) or raft.group.removed.get(id, "")
    return [f"{'drop' if kind is ConfChangeType.REMOVE_NODE else kind.value} {host}"]


def _data_hash(entry: Entry) -> int:
    """Return a hash that tells proposed values apart, in case a disabled rule lets two leaders write in one term."""
    return hash(entry.data) if isinstance(entry.data, str) else 0


def describe_entry(entry: Entry) -> str:
    """Summarize an entry as `x=1`, `6 tasks` or `members`. The no-op that starts a leader's term gives ""."""
    data = entry.data
    if isinstance(data, Proposal):
        kinds = Counter(type(action.new).__name__.lower() for action in data.actions)
        return ", ".join(kind if count == 1 else f"{count} {kind}s" for kind, count in kinds.items())
    if entry.type is not EntryType.NORMAL:
        return "members"
    return "" if data is None else str(data)


def _describe_packet(packet: Packet) -> tuple[str, str, dict[str, Any]] | None:
    """Return a message's protocol, kind and fields, or None if it is not shown. `call` marks calls and answers."""
    body = packet.body
    between_servers = packet.src.machine == packet.dst.machine == "raft"
    if type(body) is Call:
        if type(body.request) is HeartbeatRequest and packet.src.machine == "agent":
            return "agent", "Heartbeat", {}
        if type(body.request) is RaftEnvelope:
            return "raft", "InstallSnapshot", _raft_fields(body.request.message) | {"call": True}
        return ("raft", "HealthCheck", {"call": True}) if between_servers and type(body.request) is KeepAlive else None
    if packet.kind == ANSWER:
        return ("raft", "Answer", {"call": True}) if between_servers and body[1] is True else None
    if type(body) is RaftEnvelope:
        return "raft", type(body.message).__name__, _raft_fields(body.message)
    if packet.dst.machine == "gossip" and packet.src.machine == "gossip" and packet.src != packet.dst:
        fields: dict[str, Any] = {"target": body.target} if hasattr(body, "target") else {}
        statements = [_describe_statement(part) for part in getattr(body, "parts", ())[:MAX_PARTS]]
        return "gossip", type(body).__name__, fields | ({"news": statements} if statements else {})
    return None


def _raft_fields(rpc: Any) -> dict[str, Any]:
    if type(rpc) is InstallSnapshot:
        return {"term": rpc.term, "last_included_index": rpc.snapshot.index, "last_included_term": rpc.snapshot.term}
    numbers = {name: n for name, n in rpc._asdict().items() if isinstance(n, int) and name not in ("src", "dst")}
    omitted_if_zero = ("context", "transfer", "reject_hint", "log_term")
    fields: dict[str, Any] = {name: n for name, n in numbers.items() if n or name not in omitted_if_zero}
    if type(rpc) is AppendEntries:
        fields["count"] = len(rpc.entries)
        fields["entries"] = [[entry.term, describe_entry(entry)] for entry in rpc.entries[:MAX_PARTS]]
    return fields


def _describe_statement(part: gossip.Statement) -> str:
    if isinstance(part, gossip.TableEvent):
        if part.deleting:
            return f"{part.value.name} is gone"
        return f"{part.value.name} is {'stopping' if part.value.disabled else 'reachable'}"
    if isinstance(part, gossip.NodeAddresses):
        return f"the addresses of {part.owner}"
    if isinstance(part, gossip.NetworkEvent):
        return f"{part.node} {'leaves' if part.leaving else 'joins'} a network"
    return f"{part.node} is {type(part).__name__.lower()}"
