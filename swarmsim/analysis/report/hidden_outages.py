"""Says when `docker service ls` hides an outage, and what shows the outage instead.

The command counts the tasks that the managers' store lists as RUNNING, including those that hang, have no route or are
on a dead node. It hides an outage while that count is at least the desired number next to it, although fewer replicas
than desired are reachable. Without a leader, or with a frozen one, it shows no count.

A report mentions a period of at least 5 s that is most of its outage, and any period of at least 20 s. That leaves out
an orderly stop, and the detection of a failure that then stays visible.
"""

from collections import Counter
from collections.abc import Iterator
from itertools import groupby
from typing import NamedTuple

from swarmsim.api.states import NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.events import ContainerExited
from swarmsim.trace.routes import Obstacle
from ..history import History, View
from ..history.downtime import outage_periods
from ..history.reasons import Reason, Status, TaskRecord
from ..history.services import ServiceHistory
from ..history.step_function import Period, StepFunction, joint_spans, running_total

MIN_LENGTH: Micros = 5_000_000
ALWAYS_MENTIONED: Micros = 20_000_000
#: The maximum number of notes in a report. Services with the same cause share one.
MAX_NOTES = 2

# What shows each cause. `{service}`, `{node}` and `{needs}` are filled in.
_NO_LEADER = "there is no leader, so run `docker ps` on each node instead"
_BLOCKED = "no Docker command shows the blocked traffic, but a request from another node to the task on {node} does"
_NO_GOSSIP = (
    "on other nodes, `nslookup tasks.{service}` in a container lacks the task, and `docker network inspect ingress` "
    "lacks the peer {node}"
)
_NOT_ANNOUNCED = "on other nodes, `nslookup tasks.{service}` in a container lacks the task"
_NO_ROUTE = "a request from another node to the task on {node} shows the missing route"
_HANGS = "without a health check, no Docker command shows that the container on {node} hangs, but a request does"
_FAILS_CHECKS = "`docker inspect` of the container on {node} shows its failed health checks"
_NEED_UNMET = "a request to {service} shows that it fails without {needs}"
_NOT_LISTENING = "a request shows that the container on {node} accepts no connections yet"
_EXITED = "`docker ps -a` on {node} shows that the container has exited"
_NODE_DOWN = (
    "`docker node ls` shows {node} as Down from {since}, and `docker service ps {service}` lists the lost tasks"
)
_NODE_READY = "{node} is not marked Down, but a request from another node to its task gets no answer"
_TASKS = "`docker service ps {service}` shows the tasks that have stopped or are waiting"
_BY_OBSTACLE = {
    Obstacle.BLOCKED: _BLOCKED,
    Obstacle.ESP_BLOCKED: _BLOCKED,
    Obstacle.GOSSIP_BLOCKED: _NO_GOSSIP,
    Obstacle.NOT_ANNOUNCED: _NOT_ANNOUNCED,
}


class HiddenOutage(NamedTuple):
    """A part of an outage in which `docker service ls` looks healthy or fails."""

    service: str
    period: Period
    shown: str  # the count that it shows longest, such as `3/3`, or "" if the command fails
    outage: Period


class Advice(NamedTuple):
    template: str
    node: str = ""
    needs: str = ""
    since: str = ""

    def text(self, service: str) -> str:
        return self.template.format(service=service, **self._asdict())


def describe_hidden_outages(history: History) -> list[str]:
    """Return the notes for the report of a run, starting with the longest period."""
    longest: list[HiddenOutage] = []
    for name in history.services.by_name:
        mentioned = [hidden for hidden in hidden_outages(history, name) if _is_worth_a_note(hidden)]
        longest += sorted(mentioned, key=_priority)[:1]
    groups: dict[str, tuple[Advice, list[HiddenOutage]]] = {}
    for hidden in sorted(longest, key=_priority):
        advice = _advice(history, hidden)
        groups.setdefault(advice.template, (advice, []))[1].append(hidden)
    notes = []
    for advice, group in list(groups.values())[:MAX_NOTES]:
        lengths = list(dict.fromkeys(format_seconds(hidden.period.length) for hidden in group))
        time = f"for {'up to ' if len(lengths) > 1 else ''}{lengths[0]} of the outage"
        notes.append(f"{_describe_listing(group, time)}; {advice.text(group[0].service)}")
    return notes


def describe_hidden_outage_at(history: History, name: str, at: Micros) -> str:
    """Return the note for `why`, or "" if `docker service ls` shows that replicas are missing at that time."""
    now = Period(at, at + 1)
    hidden = next(_hidden_parts(history, history.services.by_name[name], now), None)
    if hidden is None:
        return ""
    return f"{_describe_listing([hidden], 'at this time')}; {_advice(history, hidden).text(name)}"


def hidden_outages(history: History, name: str) -> Iterator[HiddenOutage]:
    """Yield the hidden parts of all outages of a service, however short they are."""
    if not history.unreachable[name].outages:
        return
    for since, until in outage_periods(history, name, View.REACHABLE):
        yield from _hidden_parts(history, history.services.by_name[name], Period(since, min(until, history.end)))


def _hidden_parts(history: History, service: ServiceHistory, outage: Period) -> Iterator[HiddenOutage]:
    """Yield each unbroken period in which replicas are missing and the command looks healthy, or fails."""
    reachable = history.replicas.of(service.name).counts[View.REACHABLE]
    as_desired = history.derived(_listed_as_desired, service)
    counts = reachable, service.desired, service.listed, as_desired, history.leader_answers
    shown: StepFunction[str | None] = StepFunction(None)  # None while nothing is hidden
    for since, _, (number, desired, listed, listed_desired, leader) in joint_spans(*outage, *counts):
        if number >= desired or (leader and listed < listed_desired):
            shown.put(since, None)
        else:
            shown.put(since, f"{listed}/{listed_desired}" if leader else "")
    for _, group in groupby(shown.spans(*outage), lambda span: (span[2] is None, span[2] == "")):
        spans = list(group)
        *_, longest = max(spans, key=lambda span: span[1] - span[0])
        if longest is not None:
            yield HiddenOutage(service.name, Period(spans[0][0], spans[-1][1]), longest, outage)


def _listed_as_desired(history: History, service: ServiceHistory) -> StepFunction[int]:
    """Return the number after the slash. For a global service, it leaves out a task that waits for its restart."""
    if service.mode != "global":
        return service.desired
    changes: Counter[Micros] = Counter()
    for task in service.tasks:
        was_counted = False
        for write in history.tasks.by_id[task].events:
            is_counted = write.event.action != "REMOVE" and write.event.desired is TaskState.RUNNING
            changes[write.at] += is_counted - was_counted
            was_counted = is_counted
    return running_total(changes)


def _is_worth_a_note(hidden: HiddenOutage) -> bool:
    length = hidden.period.length
    return length >= ALWAYS_MENTIONED or (length >= MIN_LENGTH and 2 * length > hidden.outage.length)


def _priority(hidden: HiddenOutage) -> tuple[bool, Micros]:
    """Sort a healthy count before an error, which misleads nobody, and then the longest period first."""
    return not hidden.shown, -hidden.period.length


def _describe_listing(group: list[HiddenOutage], time: str) -> str:
    if not group[0].shown:
        return f"`docker service ls` fails {time}"
    return f"`docker service ls` looks healthy {time} ({join_and([f'{h.service} {h.shown}' for h in group])})"


def _advice(history: History, hidden: HiddenOutage) -> Advice:
    """Return what shows the reason for which replicas were missing longest in this period."""
    if not hidden.shown:
        return Advice(_NO_LEADER)
    record = history.replicas.of(hidden.service)
    shown: Counter[tuple[str, Reason, int]] = Counter()  # how long each replica had each status
    for name, replica in record.replicas.items():
        for start, end, status in replica.status.spans(*hidden.period):
            if status is not None:
                shown[name, status.reason, status.event.seq] += end - start
    times: Counter[Advice] = Counter()
    for task in record.tasks:
        for start, end, status in task.status.spans(*hidden.period):
            if status is not None and status.reason not in View.REACHABLE.value:
                # A task that has been replaced no longer decides the status of its replica.
                times[_advice_for(task, status)] += min(end - start, shown[task.name, status.reason, status.event.seq])
    advice = max(+times, key=times.__getitem__, default=Advice(_TASKS))
    if advice.template in (_NODE_READY, _NO_ROUTE, _TASKS):
        return _node_marked_down(history, hidden) or advice
    return advice


def _advice_for(task: TaskRecord, status: Status) -> Advice:
    if status.obstacle is not None:
        return Advice(_BY_OBSTACLE.get(status.obstacle, _NO_ROUTE), task.node)
    if status.reason in (Reason.NODE_OFF, Reason.CUT_OFF, Reason.FROZEN):
        return Advice(_NODE_READY, task.node)
    if status.reason is Reason.HANGING:
        return Advice(_FAILS_CHECKS if task.has_health_check else _HANGS, task.node)
    if status.reason is Reason.NEED_UNMET:
        return Advice(_NEED_UNMET, needs=status.event.event.needs)
    if status.reason is Reason.NOT_LISTENING:
        return Advice(_NOT_LISTENING, task.node)
    if type(status.event.event) is ContainerExited:  # the store does not know of the exit yet
        return Advice(_EXITED, task.node)
    return Advice(_TASKS)


def _node_marked_down(history: History, hidden: HiddenOutage) -> Advice | None:
    """Return the advice to list the nodes, if one is DOWN in this period while its task still counts as running."""
    for task in history.replicas.of(hidden.service).tasks:
        if task.stored is None or task.node not in history.nodes.by_name:
            continue
        states = history.nodes.by_name[task.node].state
        for since, _, state in states.spans(*hidden.period):
            stored = history.tasks.by_id[task.id].at(since)
            if state is NodeState.DOWN and stored and stored.now is TaskState.RUNNING:
                return Advice(_NODE_DOWN, task.node, since=format_seconds(max(t for t in states.times if t <= since)))
    return None
