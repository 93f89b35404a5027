"""Finds the expectations that a run did not test, and says what to write instead. `untested` makes them UNKNOWN.

An expectation is in doubt if its condition was never disturbed, or if an entry went wrong in one of these ways:

- A fault *misses*: it touches no service that an expectation names or needs, no manager, no node that an expectation
  names, and no node to which requests are sent.
- An entry *begins too early*: its `when` is true before any container runs, or it comes before the `steady` from which
  the expectation counts. One at 0s is taken to describe the conditions of the whole run.

It has been tested all the same if another entry hit its subject, or took away the leader. A fault *touches* a service
if it hits one of its tasks or a node that has one, or had one when it was drained, or if the service has an outage
while the fault is active, before the next fault or command.

An expectation is also untested if its period ends at a named moment that came before the first fault or command. So is
a `running` or `serving` with `from` if neither `until` nor `duration` is set, and the run ends before a container has
reached the end of its `run` time.
"""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.states import TaskState
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.language.time_refs import STEADY
from swarmsim.scenario.moment import Moment
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import ClientStarted, FaultStarted, StepSent
from ..checks import BoundExpectation, ScenarioBinding, Verdict, related
from ..checks.expectations.counters import why_requests_prove_nothing
from ..checks.expectations.recoveries import REACHABLE_WITHIN
from ..checks.warnings import EXPECTATION, Unused
from ..history import History
from ..history.entries import TimelineAction
from ..history.step_function import FOREVER, Period
from ..history.traffic import service_of

if TYPE_CHECKING:
    from swarmsim.scenario.language.resolved import Expectation
    from swarmsim.scenario.loader import Scenario

MAX_NAMES = 4
_ANY_COUNT = (0, None)  # `0..` only accepts harm, and cannot fail
_IF_INTENDED = "if you expect no change, add nothing_happens: true"
_OTHER_OUTAGES = "all outages are due to earlier or later entries; to judge them, remove `after`"


def find_missed(
    scenario: Scenario, history: History, verdicts: Sequence[Verdict], early: Sequence[Unused]
) -> Iterator[Unused]:
    """Yield the reasons why expectations that passed were not tested. `early` has each `when` that came too early."""
    passed = {(verdict.name, verdict.line): verdict for verdict in verdicts if verdict.passed}
    if not any((e.text, e.line) in passed for e in scenario.expect):
        return
    bound = ScenarioBinding(scenario, history).expectations()
    yield from _ended_at_early_moment(scenario, history, bound)
    too_early = {item.subject for item in early}
    entries = [action for action in history.entries.actions if not action.error and action.label not in too_early]
    missed = next(_missed_faults(scenario, history, bound), None)
    for source, e in zip(scenario.expect, bound, strict=True):
        verdict = passed.get((e.text, e.line))
        if verdict is None or e.subject in ("convergence", "violates") or e.expected == _ANY_COUNT:
            continue
        if reason := _before_steady(source, history):
            is_tested = _is_tested(e, _in_period(e, entries), scenario, history)
        elif verdict.undisturbed:
            reason = _why_untested(e, scenario, history)
            needs_more = e.subject == "event" or e.property in ("lost", "uptime")  # than an entry in its period
            is_tested = not needs_more and _is_tested(e, _in_period(e, entries), scenario, history)
        elif early or (missed and e.subject == "service"):
            if early:
                reason = f"`{early[0].subject}` began too early: {early[0].reason}"
            elif missed:
                label, fault, names = missed
                own = [name for name in names if name in e.names] or names
                reason = f"`{label}` {_describe_miss(fault, own, scenario, history)}; {_IF_INTENDED}"
            downtimes = history.unreachable if e.property == REACHABLE_WITHIN else history.downtime
            had_outage = any(downtimes[name].outages for name in e.names if name in downtimes)
            is_tested = had_outage or _is_tested(e, entries, scenario, history)
        else:
            is_tested = True
        if not is_tested:
            yield Unused(EXPECTATION, e.text, reason, e.line)
    yield from _ended_before_exit(scenario, history)


def _in_period(e: BoundExpectation, entries: Sequence[TimelineAction]) -> list[TimelineAction]:
    """Return the entries that begin or end in the period, or at `after`, which ignores what later entries do."""
    periods = [
        Period(part.from_, part.until or FOREVER) if part.after is None else Period(part.after, part.after + 1)
        for part in e.parts()
    ]
    named = {part.entry for part in e.parts()} - {""}
    return [
        entry
        for entry in entries
        if entry.label in named
        or any(since <= at < until for since, until in periods for at in (entry.at, entry.ended_at or entry.at))
    ]


def _is_tested(e: BoundExpectation, entries: Sequence[TimelineAction], scenario: Scenario, history: History) -> bool:
    """Return whether one of the entries hit the expectation's subject, or took away the leader."""
    entries = [entry for entry in entries if entry.label or not isinstance(entry.event, StepSent)]  # skip the set-up
    losses = [since for since, _ in history.without_leader]
    managers = _managers(history)
    on_managers = [entry for entry in entries if _hits_host(entry, managers)]
    if any(entry.at <= at <= (entry.ended_at or FOREVER) for entry in on_managers for at in losses):
        return True
    if e.subject == "service":
        names = _tested_services(scenario, history, [e])
        return not names or any(_hits_service(entry, names, history) for entry in entries)
    if e.restored_within:  # only a lost leader tests how soon it is replaced; `0s` says that it is never lost
        return False
    nodes = {name for part in e.parts() for name in part.names} if e.subject == "node" else managers
    hit = (entry.event.hit_nodes if isinstance(entry.event, FaultStarted) else entry.nodes for entry in entries)
    return any(e.subject == "event" or not nodes.isdisjoint(names) for names in hit)


def _hits_service(entry: TimelineAction, names: Sequence[str], history: History) -> bool:
    if isinstance(entry.event, FaultStarted):
        return entry.event.disturbs is not Disturbs.NOTHING and _touches(entry, names, history)
    command, until = related.Disturbance(entry.at, entry), entry.ended_at or history.end
    if command.disturbs is Disturbs.NOTHING or not related.had_effect(history, command):
        return False
    return any(related.to_service(name, history, command, until) for name in names)


def _ended_at_early_moment(scenario: Scenario, history: History, bound: Sequence[BoundExpectation]) -> Iterator[Unused]:
    if not history.entries.actions:
        return
    first = history.entries.actions[0]
    for source, e in zip(scenario.expect, bound, strict=True):
        written, end = (source.after, e.after) if source.is_moment else (source.until, e.until)
        if written is None or written.entry is None or end is None or end >= first.at or e.nothing_happens:
            continue
        if scenario.anchors.find(written.entry).verb == Moment.verb:
            start = first.label if first.label.isidentifier() else format_duration(first.at)  # `crash 2` is no anchor
            reason = f"its period ended at {format_seconds(end)}, before the first fault or command"
            yield Unused(EXPECTATION, e.text, f"{reason}; add at: {start} to `{written.entry}`", e.line)


def _before_steady(e: Expectation, history: History) -> str:
    """Describe a fault, or a command that stops containers, that `from: steady` leaves out."""
    steady_at = history.entries.steady_at
    if steady_at is None or e.from_ is None or e.from_.anchor != STEADY:
        return ""
    faults = _faults(history)
    for action in history.entries.actions:
        stops = isinstance(action.event, StepSent) and action.event.stops and not action.error
        if 0 < action.at < steady_at and (stops or action in faults) and action.label:
            reason = f"`{action.label}` began before `steady`, which came only at {format_seconds(steady_at)}"
            return f"{reason}; write at: steady + {format_duration(action.at)}"
    return ""


def _ended_before_exit(scenario: Scenario, history: History) -> Iterator[Unused]:
    if scenario.duration is not None:
        return
    counts = (e for e in scenario.expect if e.subject == "service" and e.property in ("running", "serving", "started"))
    for e in counts:
        has_period = e.from_ is not None or e.property == "started"
        if not has_period or e.until is not None or e.nothing_happens:
            continue
        if any(c.service == e.target and not c.has_precedent for c in history.crash_loops.timed_containers()):
            reason = "the run ended before a container reached the end of its `run` time; set `until` or `duration`"
            yield Unused(EXPECTATION, e.text, reason, e.line)


def has_removed_a_route(label: str, history: History) -> bool:
    """Return whether the fault with this label made a task unreachable, which it can do without dropping a packet."""
    statuses = (status for task in history.replicas.tasks.values() for status in task.status.values if status)
    return any(status.obstacle and getattr(status.event.event, "entry", "") == label for status in statuses)


def _why_untested(e: BoundExpectation, scenario: Scenario, history: History) -> str:
    if e.property == "lost":
        reason = why_requests_prove_nothing(e.names[0], history)
        return f"{reason}; send requests throughout the disturbance; {_IF_INTENDED}"
    if e.property == "uptime":
        advice = "use a longer `duration`" if scenario.has_rates else "add {crash: nodes, mtbf: 30d, mttr: 1h}"
        return f"nothing failed; {advice}; {_IF_INTENDED}"
    was_down = e.subject == "service" and any(history.downtime[n].outages for n in e.names if n in history.downtime)
    if e.restored_within is None and was_down:
        return f"only other entries disturbed the service; name one of them in `after`; {_IF_INTENDED}"
    if e.restored_within is None:
        advice = "to check a recovery, use `restored_within`; " if e.subject == "service" else ""
        return f"its condition held throughout; {advice}{_IF_INTENDED}"
    if e.subject == "leader" and e.after is not None and history.without_leader:
        return _OTHER_OUTAGES
    if e.subject == "leader":
        return f"there was always a leader; to test it, write crash: leader; {_IF_INTENDED}"
    names = [name for name in e.names or history.services.by_name if name in history.services.by_name]
    faults = _faults(history)
    missed = [fault for fault in faults if not _touches(fault, names, history)]
    lost_only_routes = any(history.unreachable[n].outages and not history.downtime[n].outages for n in names)
    if e.property != REACHABLE_WITHIN and lost_only_routes:
        return f"the desired replicas kept running; to test whether clients get an answer, use `{REACHABLE_WITHIN}`"
    was_disturbed = any(history.downtime[name].outages for name in names)
    if e.after is not None and was_disturbed:
        return _OTHER_OUTAGES
    if missed and names:
        return f"`{_event(missed[0]).entry}` {_describe_miss(missed[0], names, scenario, history)}; {_IF_INTENDED}"
    return f"no replica was lost in its period; add a fault such as kill: one of SERVICE; {_IF_INTENDED}"


def _missed_faults(
    scenario: Scenario, history: History, expectations: Sequence[BoundExpectation]
) -> Iterator[tuple[str, TimelineAction, list[str]]]:
    """Yield each fault that hit no watched node and touched no tested service, with its label and those services."""
    of_services = [e for e in expectations if e.subject == "service"]
    if all(e.nothing_happens for e in of_services):
        return
    names = _tested_services(scenario, history, of_services)
    if not names:
        return
    watched = _watched_nodes(history, expectations)
    counts_tasks = any(e.events and e.events.is_about_tasks for e in expectations)
    counted = list(history.services.by_name) if counts_tasks else []
    entries = {entry.label: entry for entry in scenario.timeline}
    by_first_label: dict[str, list[TimelineAction]] = {}  # a repeated entry misses only if all its repetitions do
    for fault in _faults(history):
        label = _event(fault).entry
        if label in entries and entries[label].rate is None:
            by_first_label.setdefault(entries[label].repeats or label, []).append(fault)
    for label, faults in by_first_label.items():
        if any(_hits_host(fault, watched) for fault in faults):
            continue
        if any(_touches(fault, [*names, *counted], history) for fault in faults):
            continue
        yield label, faults[0], names


def _tested_services(scenario: Scenario, history: History, of_services: Sequence[BoundExpectation]) -> list[str]:
    """Return the services that have an expectation, and those that they need. Leave out any that never had a task."""
    tested = list(dict.fromkeys(name for e in of_services for name in e.names or history.services.by_name))
    needs = {name: dict(spec.task.container.behaviour.needs) for name, spec in scenario.services.items()}
    needed = [other for name in tested for other in all_dependencies(needs, name)]
    for name in (name for e in of_services if e.property == "uptime" for name in e.names if name in history.downtime):
        needed += history.application.paths[name].services
    had_tasks = {name for name, service in history.services.by_name.items() if service.tasks or service.former_tasks}
    return [name for name in dict.fromkeys([*tested, *needed]) if name in had_tasks]


def _watched_nodes(history: History, expectations: Sequence[BoundExpectation]) -> set[str]:
    """Return the nodes that an expectation names, the managers, and the nodes to which requests are sent."""
    watched = {name for e in expectations if e.subject == "node" for name in e.names}
    watched |= _managers(history)
    watched.update(name for client in history.trace.of(ClientStarted) for name in client.event.nodes)
    return watched


def _managers(history: History) -> set[str]:
    return {name for name, node in history.nodes.by_name.items() if any(node.member.values)}


def _hits_host(entry: TimelineAction, nodes: set[str]) -> bool:
    """Return whether the entry hits one of these nodes itself, rather than a task on it."""
    if isinstance(entry.event, FaultStarted):
        return not entry.event.tasks and not nodes.isdisjoint(entry.event.hit_nodes)
    return not nodes.isdisjoint(entry.nodes)


def _faults(history: History) -> list[TimelineAction]:
    faults = (action for action in history.entries.actions if isinstance(action.event, FaultStarted))
    return [fault for fault in faults if _event(fault).disturbs is not Disturbs.NOTHING]


def _event(fault: TimelineAction) -> FaultStarted:
    assert isinstance(fault.event, FaultStarted), f"event {fault.seq} is not a fault"
    return fault.event


def _touches(fault: TimelineAction, names: Sequence[str], history: History) -> bool:
    e = _event(fault)
    until = fault.at if e.at_once else fault.ended_at or history.end
    if any(service_of(task) in names for task in e.tasks):
        return True
    later = (related.Disturbance(action.at, action) for action in history.entries.actions if action.at > fault.at)
    alone_until = min([until, *(other.at - 1 for other in later if other.disturbs is not Disturbs.NOTHING)])
    if any(o.since <= alone_until and fault.at < o.until for name in names for o in history.unreachable[name].outages):
        return True
    nodes = () if e.tasks else e.hit_nodes
    drained_at = _drained_before(fault, history)
    for task in history.tasks.by_id.values():
        if task.last.service in names and task.last.node in nodes and task.created_at <= until:
            stored = task.at(max(drained_at.get(task.last.node, fault.at), task.created_at))
            if stored is not None and stored.now <= TaskState.RUNNING:
                return True
    return False


def _drained_before(fault: TimelineAction, history: History) -> dict[str, Micros]:
    """Return since when each of the fault's nodes has been drained by a command, if it has."""
    drained_at: dict[str, Micros] = {}
    for action in history.entries.actions:
        if action.seq < fault.seq and isinstance(action.event, StepSent) and not action.error:
            for node in action.event.nodes:
                if action.event.verb == "drain" and node in _event(fault).hit_nodes:
                    drained_at.setdefault(node, action.at)
                elif action.event.verb == "activate":
                    drained_at.pop(node, None)
    return drained_at


def _describe_miss(fault: TimelineAction, names: Sequence[str], scenario: Scenario, history: History) -> str:
    """Say what the fault hit and where the first of the services ran, and suggest a selector that follows it."""
    e, short_name = _event(fault), scenario.stack.short_name
    tasks = [task for task in history.tasks.by_id.values() if task.last.service == names[0]]
    running = {task.last.name: node for task in tasks if (node := task.container.at(fault.at - 1))}
    hit = f"hit only {join_and(e.tasks or e.hit_nodes, MAX_NAMES)}"
    if set(e.hit_nodes).isdisjoint(e.nodes):
        hit += ", the smaller side"
    if not running and any(task.container.times[-1] and task.container.times[-1] < fault.at for task in tasks):
        return f"{hit}, while {short_name(names[0])} had no container"
    if not running:
        return f"{hit}, before {short_name(names[0])} ran; write at: steady + 5s"
    replica = short_name(min(running))
    target = replica if e.tasks else f"node running {replica}"
    nodes = join_and(sorted(set(running.values())), MAX_NAMES)
    return f"{hit}, but {short_name(names[0])} ran on {nodes}; write {e.kind}: {target}"
