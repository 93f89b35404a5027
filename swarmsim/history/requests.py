"""What became of the requests that clients sent (docs/requests.md).

A request goes to a node, whose own load balancer picks one of the tasks that it knows. No request is an event of the
simulation: between two changes of what matters (the node's table, containers, hosts, links) all requests that go to one
task fare alike. So they are counted, however many there are. `traffic` knows what matters.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from ..api.values import Micros
from ..trace.events import ClientStarted, ConnectionsIdle, ProxyListsTasks
from ..trace.recorder import Trace
from .proxy import TaskLists
from .step_function import StepFunction
from .traffic import CUT, REFUSED, SERVED, TIMED_OUT, Fate, TableStep, Traffic

#: Lost requests that are no further apart are told together.
APART: Micros = 1_000_000


class Span(NamedTuple):
    since: Micros
    until: Micros


@dataclass
class Overheard:
    """Requests of one client that somebody could follow on their way between nodes, readable or not."""

    tap: int  # the seq of the event that says who listens where
    since: Micros
    links: dict[tuple[str, str], int]  # how many there were between which two

    @property
    def count(self) -> int:
        return sum(self.links.values())


class Client:
    """One client, and how its requests fared."""

    def __init__(self, event: ClientStarted, since: Micros, end: Micros) -> None:
        self.event = event
        self.since = since
        self.until = end if event.until is None else min(end, event.until)
        self.counts: dict[Fate, int] = dict.fromkeys(Fate, 0)
        self.proxy: ProxyListsTasks | None = None  # if it keeps its own list of tasks
        self.idle_limit: Micros = 0  # if it reuses connections that the load balancer forgets
        self.lost_when_idle = 0
        self.misdirected = 0  # lost because the client, outside of the swarm, sent them to a node that had failed
        self.killed = 0  # cut because the container was killed at the end of its stop grace period
        self.losses: list[tuple[Span, int]] = []  # when requests were not served, and how many
        self._overheard: dict[int, Overheard] = {}

    @property
    def sent(self) -> int:
        return sum(self.counts.values())

    @property
    def lost(self) -> list[Span]:
        """The times in which requests were not served."""
        found: list[Span] = []
        for span, _ in sorted(self.losses):
            if found and span.since - found[-1].until <= APART:
                span = Span(found[-1].since, max(span.until, found.pop().until))
            found.append(span)
        return found

    def add(self, fate: Fate, count: int, span: Span) -> None:
        self.counts[fate] += count
        if fate is not SERVED:
            self.losses.append((span, count))

    @property
    def overheard(self) -> list[Overheard]:
        return list(self._overheard.values())

    def hear(self, tap: int, asked: str, node: str, count: int, span: Span) -> None:
        """On the way from the node that was asked to that of the container, and back."""
        found = self._overheard.setdefault(tap, Overheard(tap, span.since, {}))
        found.since = min(found.since, span.since)
        link = min(asked, node), max(asked, node)
        found.links[link] = found.links.get(link, 0) + count

    def sent_at(self, number: int) -> Micros:
        return self.since + number * self.event.per // self.event.count

    def sent_before(self, at: Micros) -> int:
        """How many by then. Number i, from 0, is sent i × `per` / `count` after the first."""
        return -(-(at - self.since) * self.event.count // self.event.per)


class Askers(NamedTuple):
    """From `since` on, requests start at these nodes by turns; a node may stand there several times.

    For a proxy with its own lists they are its tasks instead, because each of its containers has a list of its own.
    """

    since: Micros
    nodes: tuple[str, ...]


def clients(trace: Trace, end: Micros, leader: StepFunction[str] | None = None) -> list[Client]:
    """All clients of a run that ended at `end`, in the order in which they began. `leader`: who leads when."""
    found = [Client(recorded.event, recorded.at, end) for recorded in trace.of(ClientStarted)]
    if found:
        traffic = Traffic(trace)
        proxies = {r.event.entry: r.event for r in trace.of(ProxyListsTasks)}
        limits = {r.event.entry: r.event.limit for r in trace.of(ConnectionsIdle)}
        for client in found:
            client.proxy, client.idle_limit = proxies.get(client.event.entry), limits.get(client.event.entry, 0)
            lists = (
                None if client.proxy is None else TaskLists(trace, traffic, leader or StepFunction(""), client.proxy)
            )
            _count(client, traffic, lists)
    return found


def _count(client: Client, traffic: Traffic, lists: TaskLists | None) -> None:
    phases = _askers(client, traffic)
    changes = {*traffic.changes(client.event), *(phase.since for phase in phases)}
    if _may_idle(client):
        changes |= {client.sent_at(i) + more for i in range(client.sent_before(client.until)) for more in (0, 1)}
    open_: dict[str, Micros] = {}  # by asker: when its connection was last used
    for asker in dict.fromkeys(node for phase in phases for node in phase.nodes):
        node = asker if lists is None else traffic.containers[asker].node
        table = Table(traffic.table(node, client.event) if lists is None else lists.table(asker))
        for span in _spans({*changes, *(step.at for step in table.steps)}, client.since, client.until):
            phase = phases[bisect_right(phases, span.since, key=lambda phase: phase.since) - 1]
            first, last = client.sent_before(span.since), client.sent_before(span.until)
            table.forward(span.since)
            count = turns(first, last, phase.nodes, asker)
            if count and _may_idle(client) and _is_forgotten(client, open_, asker, span.since):
                client.lost_when_idle += count
                client.add(TIMED_OUT, count, span)
            else:
                served = client.counts[SERVED]
                _share(client, traffic, node, table, count, span)
                asked_and_answered = (span.since, span.since + client.event.takes)
                if count and not client.event.source and any(traffic.has_failed(node, at) for at in asked_and_answered):
                    client.misdirected += count - (client.counts[SERVED] - served)


def _may_idle(client: Client) -> bool:
    """Can a connection be idle for too long, between two requests or while it waits for an answer?"""
    e = client.event
    return 0 < client.idle_limit < max(e.per // e.count, e.takes)


def _is_forgotten(client: Client, open_: dict[str, Micros], asker: str, at: Micros) -> bool:
    """Has the load balancer forgotten the connection of this request? The next request then opens a new one."""
    forgotten = max(at - open_.pop(asker, at), client.event.takes) > client.idle_limit
    if not forgotten:
        open_[asker] = at + client.event.takes
    return forgotten


def _share(client: Client, traffic: Traffic, node: str, table: Table, count: int, span: Span) -> None:
    """Requests that start at a node while nothing changes, among the tasks that it knows."""
    if not count:
        return
    if traffic.is_off(node, span.since):
        client.add(TIMED_OUT, count, span)
        return
    picked = table.spread(count)
    if not picked:
        client.add(REFUSED, count, span)
    for task, share in picked:
        fate = traffic.fate(node, task, span.since, client.event)
        client.add(fate, share, span)
        if fate is CUT and traffic.containers[task].killed:
            client.killed += share
        for tap in traffic.taps(node, task, span.since, client.event):
            client.hear(tap.seq, node, traffic.containers[task].node, share, span)


def _askers(client: Client, traffic: Traffic) -> list[Askers]:
    """Clients outside of the swarm ask the nodes that they were given; a service's clients are its containers."""
    if not client.event.source:
        return [Askers(client.since, client.event.nodes)]
    tasks = {task: traffic.containers[task] for task in traffic.tasks.get(client.event.source, ())}
    lives = [(task if client.proxy else life.node, life) for task, life in tasks.items()]
    times = {at for _, life in lives for at in (life.started, life.ended) if client.since < at < client.until}
    return [
        Askers(at, tuple(asker for asker, life in lives if life.started <= at < life.ended))
        for at in sorted({client.since, *times})
    ]


def turns(first: int, last: int, nodes: Sequence[str], node: str) -> int:
    """How many of the requests from number `first` up to `last` start at that node."""
    many = len(nodes)
    places = [i for i, name in enumerate(nodes) if name == node]
    return sum((last - i + many - 1) // many - (first - i + many - 1) // many for i in places)


def _spans(times: Iterable[Micros], since: Micros, until: Micros) -> Iterator[Span]:
    inner = sorted(at for at in times if since < at < until)
    return (Span(a, b) for a, b in pairwise([since, *inner, until]))


class Table:
    """What one node's load balancer knows of one service, as time goes on (`agent.load_balancer`: round robin)."""

    def __init__(self, steps: Sequence[TableStep]) -> None:
        self.steps = steps
        self.tasks: dict[str, None] = {}
        self._next = 0  # whose turn it is
        self._done = 0

    def forward(self, to: Micros) -> None:
        while self._done < len(self.steps) and self.steps[self._done].at <= to:
            step = self.steps[self._done]
            self._done += 1
            if step.change == "learn":
                self.tasks.setdefault(step.task)
            elif step.change == "drop":
                self.tasks.pop(step.task, None)
            else:
                self.tasks.clear()
            if not self.tasks:
                self._next = 0  # with its last task the service goes

    def spread(self, count: int) -> list[tuple[str, int]]:
        """To whom the next `count` requests go, and how many to each."""
        tasks = list(self.tasks)
        if not tasks:
            return []
        first, (rounds, rest) = self._next, divmod(count, len(tasks))
        self._next = (first + count) % len(tasks)
        return [(tasks[(first + i) % len(tasks)], rounds + (i < rest)) for i in range(min(count, len(tasks)))]
