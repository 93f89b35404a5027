"""What becomes of requests: counted at once as if each of them went through the load balancers' tables by itself."""

from __future__ import annotations

from collections import Counter
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.history import History
from swarmsim.analysis.history.requests import ClientRequests
from swarmsim.swarm.gossip.messages import EndpointRecord
from swarmsim.trace.events import (
    ClientStarted,
    ContainerBoots,
    ContainerExited,
    ContainerStarted,
    EndpointDropped,
    EndpointLearned,
    FaultEnded,
    FaultStarted,
    HostCrashed,
    HostStarted,
    ObjectChanged,
    PortBlocked,
    RunEnded,
)
from swarmsim.trace.recorder import Trace
from tests.swarm.gossip.load_balancer import LoadBalancer

NODES = ("n1", "n2", "n3")
MS = 1000
END = 3000 * MS
VIP = "10.0.0.2"


def client(**changes: Any) -> ClientStarted:
    """50 requests a second to web's port 80, of all nodes by turns."""
    return ClientStarted("request", "web", "", NODES, 80, False, 50, 1_000_000, 30 * MS, None)._replace(**changes)


class Tale:
    """A trace in the making, of which every event is possible."""

    def __init__(self) -> None:
        self.trace = Trace()
        self.now = 0
        self.places: dict[str, str] = {}  # task -> node, of containers that run
        self.known: set[tuple[str, str]] = set()  # (node, task)
        self.off: dict[str, str] = {}
        self.cuts: set[str] = set()
        self.add(ObjectChanged(1, "network", "mesh", "ingress", "CREATE"))
        for task, node in (("web.1", "n1"), ("web.2", "n2"), ("web.3", "n3"), ("api.1", "n1"), ("api.2", "n2")):
            self.start(task, node)
            for other in NODES:
                self.turn(other, task)

    def add(self, event: Any) -> None:
        self.trace.record(event, self.now, 0)

    def start(self, task: str, node: str, boots: int = 0) -> None:
        if any(r.event.task == task for r in self.trace.of(ContainerStarted)) or node in self.off:
            return
        if boots:
            self.add(ContainerBoots(node, task, task, boots * MS))
        self.add(ContainerStarted(node, task, task, task[:3]))
        self.places[task] = node

    def exit(self, task: str, why: str = "killed") -> None:
        if task in self.places:
            self.add(ContainerExited(self.places.pop(task), task, task, task[:3], 1, why))

    def turn(self, node: str, task: str) -> None:
        """The node learns of the task, or drops it."""
        kind = EndpointDropped if (node, task) in self.known else EndpointLearned
        if node in self.off or not any(r.event.task == task for r in self.trace.of(ContainerStarted)):
            return
        self.known ^= {(node, task)}
        for network in ("mesh", "back"):
            self.add(kind(node, task, task, network))

    def switch(self, node: str, how: str) -> None:
        """The host goes off, or starts again."""
        if node in self.off:
            del self.off[node]
            self.add(HostStarted(node))
            self.known = {(n, task) for n, task in self.known if n != node}
            return
        self.off[node] = how
        self.add(HostCrashed(node, how))
        for task in [task for task, place in self.places.items() if place == node and how != "process"]:
            self.exit(task, "crash" if how == "power" else "stopped")

    def cut(self, node: str, port: str) -> None:
        entry, others = f"cut {node}", tuple(name for name in NODES if name != node)
        if entry in self.cuts:
            self.add(FaultEnded(entry, "partition", (node,)))
        else:
            self.add(FaultStarted(entry, "partition", (node,), others, None, ""))
            if port:
                self.add(PortBlocked(entry, port))
        self.cuts ^= {entry}

    def listen(self, node: str, peer: str) -> None:
        entry = f"ear {node}"
        if entry in self.cuts:
            self.add(FaultEnded(entry, "eavesdrop", (node,)))
        else:
            self.add(FaultStarted(entry, "eavesdrop", (node,), (peer,), None, ""))
        self.cuts ^= {entry}


TASKS = st.sampled_from([f"web.{i}" for i in range(1, 6)] + ["api.1", "api.3"])
NODE = st.sampled_from(NODES)
ACTS = st.one_of(
    st.tuples(st.just("start"), TASKS, NODE, st.sampled_from([0, 100])),
    st.tuples(st.just("exit"), TASKS),
    st.tuples(st.just("turn"), NODE, TASKS),
    st.tuples(st.just("switch"), NODE, st.sampled_from(["power", "process", "stopped"])),
    st.tuples(st.just("cut"), NODE, st.sampled_from(["", "4789", "7946", "esp"])),
    st.tuples(st.just("listen"), NODE, NODE),
)


def each_by_itself(trace: Trace, e: ClientStarted, since: int) -> tuple[Counter[str], Counter[int]]:
    """The slow twin: every request is sent when its time has come, and picks its task from the node's table.

    How they fare, and for each who listens how many requests he can follow.
    """
    balancers = {name: LoadBalancer() for name in NODES}
    running: dict[str, tuple[str, int]] = {}  # task -> its node, and when it listens
    boots: dict[str, int] = {}
    off: dict[str, str] = {}
    cuts: dict[str, str] = {}
    ears: dict[str, tuple[int, set[str]]] = {}
    network = "back" if e.source else "mesh"
    events = [r for r in trace if type(r.event) is not ClientStarted]

    def happens(event: Any, at: int, seq: int) -> None:
        match event:
            case FaultStarted(kind="eavesdrop"):
                ears[event.entry] = seq, {*event.nodes, *event.peers}
            case EndpointLearned() | EndpointDropped() if event.network == network and event.name[:3] == "web":
                known = EndpointRecord(event.task, event.name, network, "web", "web", VIP, "")
                (balancers[event.node].learn if type(event) is EndpointLearned else balancers[event.node].drop)(known)
            case ContainerBoots():
                boots[event.task] = event.takes
            case ContainerStarted():
                running[event.task] = event.node, at + boots.get(event.task, 0)
            case ContainerExited():
                del running[event.task]
            case HostCrashed():
                off[event.node] = event.how
                if event.how == "stopped":
                    balancers[event.node].clear()
            case HostStarted():
                del off[event.node]
                balancers[event.node].clear()
            case FaultStarted():
                cuts[event.entry] = event.nodes[0]
            case FaultEnded():
                cuts.pop(event.entry, None)
                ears.pop(event.entry, None)
            case PortBlocked() if event.port != ("esp" if e.encrypted else "4789"):
                del cuts[event.entry]

    def silent(a: str, b: str) -> bool:
        return "power" in (off.get(a), off.get(b)) or (a != b and (a in cuts.values() or b in cuts.values()))

    fates: Counter[str] = Counter()
    waiting: list[tuple[int, str, str, int]] = []  # (when the answer comes, node, task, its number)
    heard: set[tuple[int, int]] = set()

    def look(now: int) -> None:
        """Which of the requests under way have an answer, or never will."""
        for one in list(waiting):
            answered, node, task, mine = one
            place = next(r.event.node for r in trace.of(ContainerStarted) if r.event.task == task)
            heard.update((ear, mine) for ear, ends in ears.values() if node != place and {node, place} == ends)
            fate = "timed out" if silent(node, place) else "cut" if task not in running else ""
            fate = fate or ("served" if answered < now else "")
            if fate:
                waiting.remove(one)
                fates[fate] += 1

    times = [since + i * e.per // e.count for i in range(END * e.count // e.per + 1)]
    number = 0
    for at in sorted({*(r.at for r in events), *times, *(t + e.takes + 1 for t in times)}):
        for one in [w for w in waiting if w[0] < at]:
            waiting.remove(one)
            fates["served"] += 1
        while events and events[0].at <= at:
            happens(events[0].event, at, events.pop(0).seq)
        look(at)
        while number < len(times) and times[number] == at:
            if at < END:
                nodes = [n for t, (n, _) in running.items() if t[:3] == "api"] if e.source else e.nodes
                if nodes:
                    node = nodes[number % len(nodes)]
                    picked = None if off.get(node) == "power" else balancers[node].pick(network, VIP)
                    if off.get(node) == "power":
                        fates["timed out"] += 1
                    elif picked is None:
                        fates["refused"] += 1
                    else:
                        task = picked.task_id
                        place = next(r.event.node for r in trace.of(ContainerStarted) if r.event.task == task)
                        if silent(node, place):
                            fates["timed out"] += 1
                        elif task not in running or running[task][1] > at:
                            fates["refused"] += 1
                        else:
                            waiting.append((at + e.takes, node, task, number))
            number += 1
        look(at)
    fates["served"] += len(waiting)
    return fates, Counter(ear for ear, _ in heard)


@settings(max_examples=150, deadline=None)
@given(
    st.lists(st.tuples(st.integers(0, 300), ACTS), min_size=4, max_size=40),
    st.sampled_from([1, 7, 50, 333]),
    st.sampled_from(["", "api"]),
    st.integers(0, 3),
    st.booleans(),
)
def test_requests_fare_as_if_each_went_through_the_tables(
    acts: list[tuple[int, Any]], rate: int, source: str, first: int, encrypted: bool
) -> None:
    tale, e = Tale(), client(count=rate, source=source, nodes=() if source else NODES, encrypted=encrypted)
    since = None
    for number, (gap, (verb, *words)) in enumerate(acts):
        tale.now += gap * MS
        if tale.now >= END:
            break
        if number == first:
            tale.add(e)
            since = tale.now
        getattr(tale, verb)(*words)
    if since is None:
        since = tale.now = min(tale.now, END)
        tale.add(e)
    tale.now = END
    tale.add(RunEnded("duration"))

    (found,) = History(tale.trace).clients

    fates, heard = each_by_itself(tale.trace, e, since)
    assert {str(fate): n for fate, n in found.counts.items() if n} == dict(+fates)
    assert _by_ear(found) == heard


def _by_ear(client: ClientRequests) -> Counter[int]:
    found: Counter[int] = Counter()
    for one in client.intercepted:
        found[one.tap] += one.count
    return found
