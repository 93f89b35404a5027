"""Finds the expectations that a run did not test, and says what to write instead. `untested` makes them UNKNOWN.

If the file has entries that can disturb something, an expectation on a service needs one that *affected* the service:
it changed its spec or one of its tasks, hit a node that has a task or had one when it was drained, or the service had
an outage before the next fault or command. A change of its spec by a component or a controller counts too.

- An expectation of a recovery or an update needs that for its own service. With `after`, only that entry counts, and
  an update must be under way then or later.
- Any other one says that the service stays well. It is also tested by an entry that affected a service that it needs,
  another expected service, or a manager.

An entry on a node that the expectation names, or to which its requests go, tests both kinds.

An entry that *begins too early* does not count: its `when` is true before any container runs, or it comes before the
`steady` from which the expectation counts. One at 0s is taken to describe the conditions of the whole run.

An expectation is also untested if its period ends at a named moment that came before the first fault or command. So is
a `running` or `serving` with `from` if neither `until` nor `duration` is set, and the run ends before a container has
reached the end of its `run` time.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from swarmsim.api.behaviour import all_dependencies
from swarmsim.api.states import UPDATE_IN_PROGRESS, TaskState
from swarmsim.api.values import Micros, format_duration
from swarmsim.scenario.language.time_refs import STEADY
from swarmsim.scenario.moment import Moment
from swarmsim.text import format_seconds, join_and
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import ClientStarted, FaultStarted, StepSent, TaskChanged
from ..checks import BoundExpectation, ScenarioBinding, Verdict, related
from ..checks.expectations.counters import why_requests_prove_nothing
from ..checks.expectations.recoveries import REACHABLE_WITHIN
from ..checks.warnings import EXPECTATION, Unused
from ..history import History
from ..history.entries import TimelineAction
from ..history.reasons import Reason
from ..history.step_function import FOREVER, Period
from ..history.traffic import service_of
from ..invariants.result import FinishedRun

if TYPE_CHECKING:
    from swarmsim.scenario.language.resolved import Expectation
    from swarmsim.scenario.loader import Scenario

MAX_NAMES = 4
_ANY_COUNT = (0, None)  # `0..` only accepts harm, and cannot fail
_IF_INTENDED = "if you expect no change, add nothing_happens: true"
_OTHER_OUTAGES = "all outages are due to earlier or later entries; to judge them, remove `after`"


def find_missed(result: FinishedRun, verdicts: Sequence[Verdict], early: Sequence[Unused]) -> Iterator[Unused]:
    """Yield the reasons why expectations that passed were not tested. `early` has each `when` that came too early."""
    scenario, history = result.scenario, result.history
    passed = {(verdict.name, verdict.line): verdict for verdict in verdicts if verdict.passed and verdict.expectation}
    if not passed:
        return
    bound = ScenarioBinding(scenario, history).expectations()
    yield from _ended_at_early_moment(scenario, history, bound)
    too_early = {item.subject for item in early}
    entries = [action for action in history.entries.actions if not action.error and action.label not in too_early]
    can_miss = not scenario.has_rates and any(map(_can_disturb, entries))
    for source, e in zip(scenario.expect, bound, strict=True):
        verdict = passed.get((e.text, e.line))
        if verdict is None or e.subject in ("convergence", "violates") or e.expected == _ANY_COUNT:
            continue
        if e.property == "update" and e.entry and not _is_updated_since(e, history):
            reason, is_tested = f"no update was under way at or after `{e.entry}`; {_IF_INTENDED}", False
        elif reason := _before_steady(source, history):
            is_tested = _is_tested(e, _in_period(e, entries), result)
        elif verdict.undisturbed:
            reason = _why_untested(e, result)
            needs_more = e.subject == "event" or e.property in ("lost", "uptime")  # than an entry in its period
            is_tested = not needs_more and _is_tested(e, _in_period(e, entries), result)
        elif early or (e.subject == "service" and e.after != 0 and can_miss):  # the first start tests `after: 0s`
            downtimes = history.unreachable if e.property == REACHABLE_WITHIN else history.downtime
            is_tested = any(downtimes[name].outages for name in e.names or downtimes if name in downtimes)
            is_tested = is_tested or _is_tested(e, entries, result)
            if early:
                reason = f"`{early[0].subject}` began too early: {early[0].reason}"
            elif not is_tested:
                reason = _describe_miss(next(filter(_can_disturb, entries)), _subjects(e, history), result)
        else:
            is_tested = True
        if not is_tested:
            yield Unused(EXPECTATION, e.text, reason, e.line)
    yield from _ended_before_exit(scenario, history)


def _can_disturb(entry: TimelineAction) -> bool:
    return related.Disturbance(entry.at, entry).disturbs is not Disturbs.NOTHING


def _is_updated_since(e: BoundExpectation, history: History) -> bool:
    since, service = history.entries.disturbed_since(e.entry) or 0, history.services.by_name.get(e.names[0])
    if service is None or not any(service.update.values):  # the expectation is that there is none
        return True
    return service.update.at(since) in UPDATE_IN_PROGRESS or service.update.times[-1] >= since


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


def _is_tested(e: BoundExpectation, entries: Sequence[TimelineAction], result: FinishedRun) -> bool:
    history = result.history
    entries = [entry for entry in entries if entry.label or not isinstance(entry.event, StepSent)]  # skip the set-up
    if e.subject == "service":
        return _tests_service(e, list(filter(_can_disturb, entries)), result)
    losses = [since for since, _ in history.without_leader]
    on_managers = [entry for entry in entries if _hits_host(entry, _managers(entry, history))]
    if any(entry.at <= at <= (entry.ended_at or FOREVER) for entry in on_managers for at in losses):
        return True
    if e.restored_within:  # only a lost leader tests how soon it is replaced; `0s` says that it is never lost
        return False
    named = {name for part in e.parts() for name in part.names}
    for entry in entries:
        hit = entry.event.hit_nodes if isinstance(entry.event, FaultStarted) else entry.nodes
        if e.subject == "event" or not (named if e.subject == "node" else _managers(entry, history)).isdisjoint(hit):
            return True
    return False


def _tests_service(e: BoundExpectation, entries: Sequence[TimelineAction], result: FinishedRun) -> bool:
    history = result.history
    nodes = set(history.nodes.by_name if e.per else e.nodes or ())
    if e.property in (REACHABLE_WITHIN, "lost", "serving"):
        nodes.update(name for client in history.trace.of(ClientStarted) for name in client.event.nodes)
    expected = [verdict.expectation for verdict in result.standard_verdicts if verdict.expectation]
    if e.property == "update" or e.restored_within or (e.within is not None and not e.is_moment):
        names = _subjects(e, history)
    elif any(_hits_host(entry, _managers(entry, history)) for entry in entries):
        return True
    elif any(other.events and other.events.is_about_tasks for other in expected):
        names = list(history.services.by_name)
    else:
        names = _with_needed([other for other in expected if other.subject == "service"], result)
    if not names or any(_hits_host(entry, nodes) or _affects(entry, names, result) for entry in entries):
        return True
    return any(_is_changed_by_logic(name, entries, result) for name in names)


def _affects(entry: TimelineAction, names: Sequence[str], result: FinishedRun) -> bool:
    history = result.history
    if any(related.affects_calls(name, history, entry) for name in names):
        return True
    if isinstance(entry.event, FaultStarted):
        return _touches(entry, names, history)
    changes = [changed for name in names for changed in _changes(entry, name, result)]
    if changes or entry.verb in related.SERVICE_UPDATES:
        return any(changes)
    command, until = related.Disturbance(entry.at, entry), entry.ended_at or history.end
    if related.had_effect(history, command) and any(related.to_service(n, history, command, until) for n in names):
        return True
    writes = (write for write in history.trace.of(TaskChanged) if write.event.service in names and write.at >= entry.at)
    return any(
        history.roots[write.seq] == entry.seq or (write.event.action == "CREATE" and write.event.node in entry.nodes)
        for write in writes
    )


def _is_changed_by_logic(name: str, entries: Sequence[TimelineAction], result: FinishedRun) -> bool:
    """Return whether a component or a controller changed the service's spec after one of the entries."""
    history, writes = result.history, result.stored_specs.writes.get(name, ())
    changes = (write for (_, old), (write, new) in pairwise(writes) if new != old)
    times = (write.at for write in changes if history.roots[write.seq] not in history.entries.by_seq)
    return any(entry.at <= at for at in times for entry in entries)


def _changes(entry: TimelineAction, name: str, result: FinishedRun) -> Iterator[bool]:
    """Yield for each write of the service that the entry caused whether it changed anything."""
    before = None
    for write, spec in result.stored_specs.writes.get(name, ()):
        if result.history.roots[write.seq] == entry.seq:
            yield spec != before or write.event.action != "UPDATE"
        before = spec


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
    unreachable = (status for status in statuses if status.obstacle or status.reason is Reason.CUT_OFF)
    return any(getattr(status.event.event, "entry", "") == label for status in unreachable)


def _why_untested(e: BoundExpectation, result: FinishedRun) -> str:
    scenario, history = result.scenario, result.history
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
    entries = (entry for entry in history.entries.actions if not entry.error and _can_disturb(entry))
    missed = [entry for entry in entries if not _affects(entry, names, result)]
    lost_only_routes = any(history.unreachable[n].outages and not history.downtime[n].outages for n in names)
    if e.property != REACHABLE_WITHIN and lost_only_routes:
        return f"the desired replicas kept running; to test whether clients get an answer, use `{REACHABLE_WITHIN}`"
    was_disturbed = any(history.downtime[name].outages for name in names)
    if e.after is not None and was_disturbed:
        return _OTHER_OUTAGES
    if missed and names:
        return _describe_miss(missed[0], names, result)
    return f"no replica was lost in its period; add a fault such as kill: one of SERVICE; {_IF_INTENDED}"


def _subjects(e: BoundExpectation, history: History) -> list[str]:
    """Return the services of an expectation. Leave out any that never had a task."""
    services = history.services.by_name
    names = (name for name in e.names or services if name in services)
    return [name for name in names if services[name].tasks or services[name].former_tasks]


def _with_needed(of_services: Sequence[BoundExpectation], result: FinishedRun) -> list[str]:
    """Return the services that have these expectations, and those that they need."""
    history, writes = result.history, result.stored_specs.writes
    tested = [name for e in of_services for name in _subjects(e, history)]
    needs = {
        name: [n for _, spec in own for n, _ in spec.task.container.behaviour.needs] for name, own in writes.items()
    }
    needed = [other for name in tested for other in all_dependencies(needs, name)]
    for name in (name for e in of_services if e.property == "uptime" for name in e.names if name in history.downtime):
        needed += history.application.paths[name].services
    return [name for name in dict.fromkeys([*tested, *needed]) if name in history.services.by_name]


def _managers(entry: TimelineAction, history: History) -> set[str]:
    """Return the managers when a fault began. A command may itself make a node one."""
    nodes, is_fault = history.nodes.by_name.items(), isinstance(entry.event, FaultStarted)
    return {name for name, node in nodes if (node.member.at(entry.at) if is_fault else any(node.member.values))}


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


def _describe_miss(entry: TimelineAction, names: Sequence[str], result: FinishedRun) -> str:
    if entry.verb in related.SERVICE_UPDATES:
        own = entry.verb == "deploy" or any(True for name in names for _ in _changes(entry, name, result))
        advice = "choose another number" if entry.verb == "scale" else "change the tag, or add force: true to an update"
        text = f"changed nothing; {advice}" if own else "changed only another service"
    else:
        text = _describe_nodes(entry, names[0], result)
    return f"`{entry.label or entry.verb}` {text}; {_IF_INTENDED}"


def _describe_nodes(entry: TimelineAction, service: str, result: FinishedRun) -> str:
    """Say what the entry hit and where the service ran, and suggest a selector that follows it."""
    e, short_name = entry.event, result.scenario.stack.short_name
    hit_tasks, hit_nodes = (e.tasks, e.hit_nodes) if isinstance(e, FaultStarted) else ((), entry.nodes)
    if not (isinstance(e, FaultStarted) or entry.verb == "drain"):
        return f"did not affect {short_name(service)}"
    tasks = [task for task in result.history.tasks.by_id.values() if task.last.service == service]
    running = {task.last.name: node for task in tasks if (node := task.container.at(entry.at - 1))}
    hit = f"hit only {join_and(hit_tasks or hit_nodes, MAX_NAMES)}"
    if set(hit_nodes).isdisjoint(entry.nodes):
        hit += ", the smaller side"
    if not running and any(task.container.times[-1] and task.container.times[-1] < entry.at for task in tasks):
        return f"{hit}, while {short_name(service)} had no container"
    if not running:
        return f"{hit}, before {short_name(service)} ran; write at: steady + 5s"
    replica = short_name(min(running))
    target = replica if hit_tasks else f"node running {replica}"
    nodes = join_and(sorted(set(running.values())), MAX_NAMES)
    return f"{hit}, but {short_name(service)} ran on {nodes}; write {entry.verb}: {target}"
