"""Request outcomes are counted in bulk, with the same result as routing each request through the load balancers."""

from collections import Counter
from typing import Any

import pytest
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
from tests.support import nightly
from tests.support.entries import fault_ended, fault_started
from tests.swarm.gossip.load_balancer import LoadBalancer

NODES = ("n1", "n2", "n3")
MS = 1000
END = 3000 * MS
VIP = "10.0.0.2"


def client(**changes: Any) -> ClientStarted:
    """Return a client that sends 50 requests per second to port 80 of web, through each node in turn."""
    return ClientStarted("request", "web", "", NODES, 80, False, 50, 1_000_000, 30 * MS, None)._replace(**changes)


class TraceBuilder:
    """A trace builder that skips impossible events."""

    def __init__(self) -> None:
        self.trace = Trace()
        self.now = 0
        self.places: dict[str, str] = {}  # the node of each running container, by task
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
        """Add the task's endpoint to the node's table, or drop it if it is there."""
        kind = EndpointDropped if (node, task) in self.known else EndpointLearned
        if node in self.off or not any(r.event.task == task for r in self.trace.of(ContainerStarted)):
            return
        self.known ^= {(node, task)}
        for network in ("mesh", "back"):
            self.add(kind(node, task, task, network))

    def switch(self, node: str, how: str) -> None:
        """Turn the host off if it is on, and on if it is off."""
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
            self.add(fault_started(entry, "partition", (node,), others))
            if port:
                self.add(PortBlocked(entry, port))
        self.cuts ^= {entry}

    def listen(self, node: str, peer: str) -> None:
        entry = f"ear {node}"
        if entry in self.cuts:
            self.add(fault_ended(entry, "eavesdrop", (node,)))
        else:
            self.add(fault_started(entry, "eavesdrop", (node,), (peer,)))
        self.cuts ^= {entry}


TASKS = st.sampled_from([f"web.{i}" for i in range(1, 6)] + ["api.1", "api.3"])
NODE = st.sampled_from(NODES)
ACTIONS = st.one_of(
    st.tuples(st.just("start"), TASKS, NODE, st.sampled_from([0, 100])),
    st.tuples(st.just("exit"), TASKS),
    st.tuples(st.just("turn"), NODE, TASKS),
    st.tuples(st.just("switch"), NODE, st.sampled_from(["power", "process", "stopped"])),
    st.tuples(st.just("cut"), NODE, st.sampled_from(["", "4789", "7946", "esp"])),
    st.tuples(st.just("listen"), NODE, NODE),
)


def route_each_request(trace: Trace, e: ClientStarted, since: int) -> tuple[Counter[str], Counter[int]]:
    """Route every request separately through its node's table, as a slow reference.

    Return the number of requests with each outcome, and the number that each eavesdropper sees.
    """
    balancers = {name: LoadBalancer() for name in NODES}
    running: dict[str, tuple[str, int]] = {}  # for each task: its node, and when it starts listening
    boots: dict[str, int] = {}
    off: dict[str, str] = {}
    cuts: dict[str, str] = {}
    taps: dict[str, tuple[int, set[str]]] = {}
    network = "back" if e.source else "mesh"
    events = [r for r in trace if type(r.event) is not ClientStarted]

    def apply_event(event: Any, at: int, seq: int) -> None:
        match event:
            case FaultStarted(kind="eavesdrop"):
                taps[event.entry] = seq, {*event.nodes, *event.peers}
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
                taps.pop(event.entry, None)
            case PortBlocked() if event.port != ("esp" if e.encrypted else "4789"):
                del cuts[event.entry]

    def silent(a: str, b: str) -> bool:
        return "power" in (off.get(a), off.get(b)) or (a != b and (a in cuts.values() or b in cuts.values()))

    outcomes: Counter[str] = Counter()
    waiting: list[tuple[int, str, str, int]] = []  # (answer time, node, task, request number)
    intercepted: set[tuple[int, int]] = set()

    def resolve(now: int) -> None:
        """Resolve the requests in flight that have been answered or never will be."""
        for request in list(waiting):
            answered, node, task, request_number = request
            place = next(r.event.node for r in trace.of(ContainerStarted) if r.event.task == task)
            intercepted.update(
                (tap, request_number) for tap, ends in taps.values() if node != place and {node, place} == ends
            )
            outcome = "timed out" if silent(node, place) else "cut" if task not in running else ""
            outcome = outcome or ("served" if answered < now else "")
            if outcome:
                waiting.remove(request)
                outcomes[outcome] += 1

    times = [since + i * e.per // e.count for i in range(END * e.count // e.per + 1)]
    number = 0
    for at in sorted({*(r.at for r in events), *times, *(t + e.takes + 1 for t in times)}):
        for request in [w for w in waiting if w[0] < at]:
            waiting.remove(request)
            outcomes["served"] += 1
        while events and events[0].at <= at:
            apply_event(events[0].event, at, events.pop(0).seq)
        resolve(at)
        while number < len(times) and times[number] == at:
            if at < END:
                nodes = [n for t, (n, _) in running.items() if t[:3] == "api"] if e.source else e.nodes
                if nodes:
                    node = nodes[number % len(nodes)]
                    picked = None if off.get(node) == "power" else balancers[node].pick(network, VIP)
                    if off.get(node) == "power":
                        outcomes["timed out"] += 1
                    elif picked is None:
                        outcomes["refused"] += 1
                    else:
                        task = picked.task_id
                        place = next(r.event.node for r in trace.of(ContainerStarted) if r.event.task == task)
                        if silent(node, place):
                            outcomes["timed out"] += 1
                        elif task not in running or running[task][1] > at:
                            outcomes["refused"] += 1
                        else:
                            waiting.append((at + e.takes, node, task, number))
            number += 1
        resolve(at)
    outcomes["served"] += len(waiting)
    return outcomes, Counter(tap for tap, _ in intercepted)


@settings(max_examples=nightly.size(50, 150), deadline=None)
@given(
    st.lists(st.tuples(st.integers(0, 300), ACTIONS), min_size=4, max_size=40),
    st.sampled_from([1, 7, 50, 333]),
    st.sampled_from(["", "api"]),
    st.integers(0, 3),
    st.booleans(),
)
@pytest.mark.slow
def test_bulk_counts_equal_routing_each_request_separately(
    actions: list[tuple[int, Any]], rate: int, source: str, first: int, encrypted: bool
) -> None:
    builder, e = TraceBuilder(), client(count=rate, source=source, nodes=() if source else NODES, encrypted=encrypted)
    since = None
    for number, (gap, (verb, *arguments)) in enumerate(actions):
        builder.now += gap * MS
        if builder.now >= END:
            break
        if number == first:
            builder.add(e)
            since = builder.now
        getattr(builder, verb)(*arguments)
    if since is None:
        since = builder.now = min(builder.now, END)
        builder.add(e)
    builder.now = END
    builder.add(RunEnded("duration"))

    (requests,) = History(builder.trace).clients

    outcomes, intercepted = route_each_request(builder.trace, e, since)
    assert {str(outcome): n for outcome, n in requests.counts.items() if n} == dict(+outcomes)
    assert _count_by_tap(requests) == intercepted


def _count_by_tap(client: ClientRequests) -> Counter[int]:
    counts: Counter[int] = Counter()
    for interception in client.intercepted:
        counts[interception.tap] += interception.count
    return counts
