"""Writes the summary at the end of a report: the outages of each service, and Docker's tables.

The tables come from `tables`, and are reduced to the notable rows, because thousands of similar rows help no reader.
"""

from collections import Counter
from collections.abc import Container, Iterable, Mapping, Sequence

from swarmsim.api.grouping import group_by
from swarmsim.api.specs import ContainerSpec
from swarmsim.api.states import Availability, NodeState, TaskState
from swarmsim.api.values import Micros
from swarmsim.terminal import Line
from swarmsim.text import count_of, format_length, format_seconds, join_and, join_commas, with_short_digests, wrap
from swarmsim.trace.events import ContainerNotKilled, TaskChanged
from ..checks.expectations.cause_texts import describe_duplicate
from ..checks.harms import HarmKind
from ..data.lost_data import MissingData
from ..history import Downtime, History, View
from ..history.downtime import MIN_UPTIME, time_at_lowest
from ..history.endings import Ending, has_finished, work_at_end
from ..history.missing import describe_missing, shortfall
from ..history.nodes import NodeHistory
from ..history.requests import losses_by_service
from ..history.services import ServiceHistory
from ..history.tasks import TaskHistory
from ..history.traffic import service_of
from ..history.writers import TwoWriters, two_writers
from . import tables
from .columns import align_with_remarks, page_width, wrap_each
from .end_states import end_states
from .failing_nodes import affected_services, describe_failing_nodes
from .hidden_outages import describe_hidden_outages
from .images import describe_mixed_versions
from .old_addresses import explain_old_addresses
from .partitions import describe_cut_off_leader
from .time_spent import Settings, describe_parts, part_lines, slowest_growth, time_lines
from .unreachable import describe_unreachable

#: The maximum number of services that are listed individually.
MAX_SERVICES = 12
#: Without `--all`, the number of services whose outage is shown with its settings.
MAX_WITH_SETTINGS = 3
#: The maximum number of names in a list within a sentence.
MAX_LISTED_NAMES = 6
#: The row limits: `MAX_TASKS` for one `docker service ps` (or an abridged `docker node ls`), `MAX_NODES` for an
#: unabridged `docker node ls`, and `MAX_ROWS` for all task tables together.
MAX_TASKS, MAX_NODES, MAX_ROWS = 20, 12, 30
MAX_TASKS_AT_DEADLINE = 4
TWO_WRITERS = "two writers on one volume"

# ---- under-replicated services ------------------------------------------------------------------------------


def service_lines(
    history: History,
    containers: Mapping[str, ContainerSpec] | None = None,
    missing_data: Sequence[MissingData] = (),
    is_brief: bool = False,
    settings: Settings | None = None,
    stated: Container[tuple[HarmKind, str]] = (),
    outside_volumes: Mapping[str, str] | None = None,
) -> list[Line]:
    """Return a table of how long each service was down or degraded and why, and a line for the other services.

    `is_brief` leaves out what Docker shows, and the table if it would have only one row. `stated` has the kinds of
    harm, each with its service, that a failure already states.
    """
    affected = {name: downtime for name, downtime in history.downtime.items() if downtime.outages}
    no_downtime = [s.name for s in history.services.by_name.values() if s.event is not None and s.name not in affected]
    at_end = end_states(history)
    losses = losses_by_service(history.clients)
    overlaps = two_writers(history, containers or {})
    harmed_tasks = [data.name for data in missing_data] + [data.name for data in history.data.left_behind]
    harmed_tasks += [wait.name for wait in history.expired_waits]
    unreachable = describe_unreachable(history)
    harmed = {*losses, *unreachable, *map(service_of, harmed_tasks), *(overlap.service for overlap in overlaps)}
    harmed |= affected_services(history)
    harmed |= {name for name in no_downtime if (HarmKind.REPLICAS, name) in stated and _ends_short(history, name)}
    # A container that outlives its replacement usually comes with an outage. Otherwise nothing else would show it.
    twice = {d.service: d for d in reversed(history.duplicates) if d.is_abandoned and d.service in no_downtime}
    harmed |= twice.keys()
    unaffected = [name for name in no_downtime if name not in at_end and name not in harmed]

    unstated = [text for name, text in unreachable.items() if (HarmKind.UNREACHABLE, name) not in stated]
    paragraphs = _abridge(unstated, "with unreachable tasks")
    paragraphs += [describe_duplicate(duplicate, history.end) for duplicate in twice.values()][:MAX_SERVICES]
    paragraphs += describe_cut_off_leader(history)
    has_survivors = any(history.trace.of(ContainerNotKilled))  # no explanation of a failure names these
    if has_survivors or any((HarmKind.REPLICAS, name) not in stated for name in affected_services(history)):
        paragraphs += describe_failing_nodes(history)
    paragraphs += [] if is_brief else describe_hidden_outages(history)
    ends = [f"{name} at the end: {state}" for name, state in at_end.items() if (HarmKind.REPLICAS, name) not in stated]
    paragraphs += _abridge(ends, "in such a state")
    reachable = (name for name in no_downtime if name not in unreachable)
    if lossy := [f"{name} ({losses[name].lost} of {losses[name].sent})" for name in reachable if name in losses]:
        paragraphs.append(f"requests lost without an outage: {join_commas(lossy, MAX_LISTED_NAMES)}")

    if is_brief and len(affected) == 1:
        [name] = affected
        out = _outage_lines(history, name, (HarmKind.REPLICAS, name) in stated, settings)
    else:
        remarks = {name: _outage_remarks(history, name, (HarmKind.REPLICAS, name) in stated) for name in affected}
        out = _outage_table(history, remarks, settings, MAX_WITH_SETTINGS if is_brief else MAX_SERVICES)
    growths = {name: growth for name in no_downtime if (growth := slowest_growth(history, name))}
    for name in sorted(growths, key=lambda name: growths[name].length)[-1:]:
        growth = growths[name]
        subject = f"{name} reached {growth.desired}/{growth.desired} in {format_length(growth.length)}"
        if name in unaffected and not history.why_not_measured:
            unaffected.remove(name)
            subject += ", with no outage"
        out += time_lines(describe_parts(history, name, growth, settings), subject)
    out += wrap_each(paragraphs, "    ")
    out += _unaffected_lines(history, unaffected)
    out += wrap_each(explain_old_addresses(history, history.end)[:MAX_LISTED_NAMES], "    ")
    return [Line(text) for text in [*out, *_warnings(history, missing_data, overlaps, stated, outside_volumes or {})]]


def _ends_short(history: History, name: str) -> bool:
    """Return whether a service lacks replicas without an outage: it never had a task, or has exited with 0 for good."""
    service, work = history.services.by_name[name], work_at_end(history, name)
    if service.mode == "global" and not history.replicas.of(name).tasks:
        return True
    return work.ending is Ending.ENDED and work.is_short and not service.is_job


def _outage_lines(history: History, name: str, is_end_stated: bool, settings: Settings | None) -> list[str]:
    """Describe the longest outage of a service. The last line of the report sums up all of them."""
    outages = history.downtime[name].outages
    longest = max(outages, key=lambda outage: outage.length)
    spans = history.replicas.of(name).counts[View.AVAILABLE].spans(longest.since, longest.until)
    is_level = time_at_lowest(history, name, longest) == longest.length
    is_level = is_level and all(available >= longest.lowest for _, _, available in spans)
    state = f"was at {longest.lowest}/{longest.desired}" if is_level else "lacked replicas"
    subject = f"{name} {state} for {format_length(longest.length)}"
    subject += f" in the longest of {len(outages)} outages" if len(outages) > 1 else ""
    if all(shortfall(history, name, longest.since - lead) for lead in (1, MIN_UPTIME)):
        subject += f", counted from {format_seconds(longest.since)}"  # a start is no outage until it is held up
    subject += "" if longest.is_over else ", until the end"
    lines = time_lines(describe_parts(history, name, longest, settings), subject)
    return [*lines, *wrap_each((f"{name} {text}" for text in _missing_at_end(history, name, is_end_stated)), "    ")]


def _outage_table(
    history: History, remarks: Mapping[str, list[str]], settings: Settings | None, limit: int
) -> list[str]:
    """Return a table of the services with the longest outages, and a line that counts the rest.

    The `limit` worst ones have the parts of their longest outage below them, and the others in their remark.
    """
    affected = {name: history.downtime[name] for name in remarks}
    shown = sorted(affected, key=lambda name: -affected[name].longest)[:MAX_SERVICES]
    columns = ("service", "desired", "lowest", "down", "degraded", "recovery", "")
    rows: list[Sequence[str]] = [("", "", "", "longest", "longest", "longest", ""), columns]
    below: dict[int, list[str]] = {}
    for name in (name for name in affected if name in shown):
        parts = describe_parts(history, name, max(affected[name].outages, key=lambda outage: outage.length), settings)
        texts = remarks[name]
        if settings is not None and name in shown[:limit]:
            below[len(rows)] = part_lines(parts, "    ")
        else:
            texts = [" + ".join(f"{part.length} {part.phrase}" for part in parts), *texts]
        rows.append((*_outage_cells(name, affected[name]), "; ".join(texts)))
    out = align_with_remarks(rows, below=below) if affected else []
    if len(affected) > len(shown):
        times = [affected[name].longest for name in affected if name not in shown]
        low, high = format_seconds(min(times)), format_seconds(max(times))
        out.append(f"and {count_of(len(times), 'more service')}, recovered after {low} to {high}")
    return out


def _abridge(paragraphs: list[str], condition: str) -> list[str]:
    """Keep the paragraphs of the first services, and count the rest as "and 2 more services `condition`"."""
    if len(paragraphs) <= MAX_SERVICES:
        return paragraphs
    rest = count_of(len(paragraphs) - MAX_SERVICES, "more service")
    return [*paragraphs[:MAX_SERVICES], f"and {rest} {condition}"]


def _unaffected_lines(history: History, unaffected: list[str]) -> list[str]:
    """Name the services that came to no harm, and say which of them were removed or scaled down."""
    # Having no outages proves nothing if outages were not measured, so say that instead.
    looks_unharmed = unaffected or not history.services.by_name
    if looks_unharmed and history.why_not_measured and not history.is_raft_only:
        scope = f" for {join_commas(unaffected, MAX_LISTED_NAMES)}" if unaffected else ""
        return wrap(f"outages not measured{scope}: {history.why_not_measured}", page_width(), then="    ")
    groups = group_by(unaffected, lambda name: _describe_unharmed(history, name))
    return wrap_each(f"{join_and(names, MAX_LISTED_NAMES)} {text}" for text, names in groups.items())


def _describe_unharmed(history: History, name: str) -> str:
    service = history.services.by_name[name]
    if has_finished(history, name):
        return "finished"
    if service.removed:
        return "had no outage before being removed"
    if service.is_job:
        return f"completed {count_of(service.completed.now, 'task')}"
    if service.desired.now < max(service.desired.values, default=0):
        text = f"shrank to {count_of(service.desired.now, 'replica')}"
        return f"{text}, with no outage" if service.desired.now else text
    return "had no outage"


def describe_writers(overlap: TwoWriters) -> str:
    """Describe two writers on one volume: `the old and the new db.1 on w1 for 3.1 s (volume data)`."""
    older, newer = overlap.names
    writers = f"the old and the new {newer}" if older == newer else f"{older} and {newer}"
    nodes = join_and(overlap.nodes)
    return f"{writers} on {nodes} for {format_seconds(overlap.length)} ({overlap.source})"


def describe_left_behind(history: History) -> list[str]:
    """Describe the data that tasks left behind when they moved: `db.1 on w1 (volume data)`."""
    texts = (f"{data.name} on {data.old_node} ({join_and(data.sources)})" for data in history.data.left_behind)
    return list(dict.fromkeys(texts))


def _describe_missing(selected: Iterable[MissingData]) -> list[str]:
    """Describe data that was lost or left behind: `db.1 on w1 (volume data)`."""
    return [f"{data.name}{f' on {data.old_node}' if data.old_node else ''} ({data.place})" for data in selected]


def _missing_by_heading(history: History, missing_data: Sequence[MissingData]) -> dict[str, list[str]]:
    certain = [data for data in missing_data if data.is_certain]
    return {
        "data lost": _describe_missing(data for data in certain if data.is_lost),
        "data left behind": [*describe_left_behind(history), *_describe_missing(d for d in certain if not d.is_lost)],
        "data at risk": _describe_missing(data for data in missing_data if not data.is_certain),
    }


def _warnings(
    history: History,
    missing_data: Sequence[MissingData],
    overlaps: Sequence[TwoWriters],
    stated: Container[tuple[HarmKind, str]],
    outside_volumes: Mapping[str, str],
) -> list[str]:
    """Warn about data that is lost, left behind or on a single node, overlapping tasks, and mixed image versions."""
    moved = {data.name for data in history.data.left_behind} | {data.name for data in missing_data}
    volumes: dict[tuple[str, str], list[str]] = {}
    for (name, source), node in history.data.locations.items():
        is_replicated = history.services.by_name[service_of(name)].mode == "replicated"
        if is_replicated and name not in moved and name not in outside_volumes:
            volumes.setdefault((name, node), []).append(source)
    single_node = [f"{name} on {node} ({join_and(sources)})" for (name, node), sources in volumes.items()]
    unstated = (overlap for overlap in overlaps if (HarmKind.TWO_WRITERS, overlap.service) not in stated)
    warnings = {
        **_missing_by_heading(history, missing_data),
        TWO_WRITERS: [describe_writers(overlap) for overlap in unstated],
        "started before the old task had stopped": list(dict.fromkeys(wait.name for wait in history.expired_waits)),
        "data on one node only": single_node,
        "different versions of one image": describe_mixed_versions(history),
    }
    warnings["data at risk"] += [f"{name} ({why})" for name, why in outside_volumes.items() if name not in moved]
    left_behind = history.data.left_behind
    if len(left_behind) == 1 and not missing_data and (HarmKind.NO_DATA, service_of(left_behind[0].name)) in stated:
        del warnings["data left behind"]  # the verdict says where
    texts = (f"{heading}: {join_commas(items, MAX_LISTED_NAMES)}" for heading, items in warnings.items() if items)
    return wrap_each(texts, "    ")


def _outage_cells(name: str, downtime: Downtime) -> tuple[str, ...]:
    worst = min(downtime.outages, key=lambda outage: outage.lowest)
    down, degraded = (format_seconds(time) if time else "-" for time in (downtime.down, downtime.degraded))
    recovery = format_length(downtime.longest) if downtime.recovered else "never"
    return (name, str(worst.desired), str(worst.lowest), down, degraded, recovery)


def _outage_remarks(history: History, name: str, is_end_stated: bool) -> list[str]:
    """Count the outages if there were several, and say what is missing at the end. Each text follows the name."""
    downtime, remarks = history.downtime[name], []
    if len(downtime.outages) > 1:
        total = format_length(downtime.total_down + downtime.total_degraded)
        remarks.append(f"had {len(downtime.outages)} outages in the whole run, {total} in total")
    return remarks + _missing_at_end(history, name, is_end_stated)


def _missing_at_end(history: History, name: str, is_stated: bool) -> list[str]:
    why = "" if history.downtime[name].recovered or is_stated else describe_missing(history, name, history.end)
    return [f"lacks replicas at the end: {with_short_digests(why)}"] if why else []


# ---- Docker's tables at the end -----------------------------------------------------------------------------


def docker_lines(history: History) -> list[Line]:
    """Return `docker node ls`, and `docker service ps` for services that were disturbed or have not converged."""
    if all(node.event is None for node in history.nodes.by_name.values()):
        return []  # `only: raft`: there is no swarm
    out = ["$ docker node ls"]
    error = tables.daemon_error(history)
    if error:
        out += [*wrap(error, page_width()), "last state in the store:"]
    out += _node_table(history)
    row_count = 0
    omitted = []
    for service in _services_by_priority(history):
        table = _task_table(history, service)
        if not table:
            continue
        if row_count == 0 or row_count + len(table) <= MAX_ROWS:  # the first table is always shown
            row_count += len(table)
            out += ["", f"$ docker service ps {service.name}", *table]
        else:
            omitted.append(service.name)
    if omitted:
        out += ["", f"and {count_of(len(omitted), 'more service')} with task changes: {join_commas(omitted, 8)}"]
    return [Line(text) for text in out]


def deadline_lines(history: History, service: str, at: Micros) -> list[Line]:
    """Return `docker service ps` as of a missed deadline, if Docker has an error for a replica that is missing."""
    missing = shortfall(history, service, at)
    if not missing:
        return []
    names = [name for group in missing.groups for name in group.names]
    then = history.as_of(at) if names else None
    if then is None or tables.daemon_error(then):
        return []
    tasks = [task for task in tables.tasks_of(then, service) if task.last.name in names][:MAX_TASKS_AT_DEADLINE]
    if not any(task.last.error for task in tasks):
        return []
    table = tables.format_table(tables.TASK_COLUMNS, tables.task_rows(then, tasks), page_width())
    heading = f"$ docker service ps {service}    # at the deadline, {format_seconds(at)}; only the missing replicas"
    return [Line(text) for text in [heading, *table]]


def _services_by_priority(history: History) -> list[ServiceHistory]:
    """Return the services in the store, starting with those that do not have their desired number of tasks."""
    stored = [s for s in history.services.by_name.values() if s.event is not None and not s.removed]
    return sorted(stored, key=lambda s: s.serving.now == s.desired.now)


def _node_table(history: History) -> list[str]:
    nodes = [n for n in history.nodes.by_name.values() if n.event is not None]
    shown = nodes
    if len(nodes) > MAX_NODES:
        shown = [n for n in nodes if n.is_manager or _is_unavailable(n) or _has_changed(n)][:MAX_TASKS]
    rest = [n for n in nodes if n not in shown]
    out = tables.format_table(tables.NODE_COLUMNS, tables.node_rows(history, shown), page_width())
    if rest:
        unavailable = sum(_is_unavailable(n) for n in rest)
        status = f"{unavailable} not Ready and Active" if unavailable else "Ready and Active"
        out.append(f"and {count_of(len(rest), 'more node')}, {status}")
    return out


def _has_changed(node: NodeHistory) -> bool:
    return len(node.on.values) > 1 or len(node.state.values) > 1


def _is_unavailable(node: NodeHistory) -> bool:
    assert node.event is not None, f"{node.name} is not in the store"
    return node.event.state is not NodeState.READY or node.event.availability is not Availability.ACTIVE


def _task_table(history: History, service: ServiceHistory) -> list[str]:
    """Return the table of slots with a notable or replaced task, and a count of the others. Empty if there are none."""
    tasks = tables.tasks_of(history, service.name)
    tasks_per_slot = Counter(task.last.name for task in tasks)
    slots = {t.last.name for t in tasks if tasks_per_slot[t.last.name] > 1 or _is_notable(t, history)}
    shown = [task for task in tasks if task.last.name in slots][:MAX_TASKS]
    if not shown:
        return []
    out = tables.format_table(tables.TASK_COLUMNS, tables.task_rows(history, shown), page_width())
    states = Counter(task.last.now.name.capitalize() for task in tasks if task not in shown)
    if states:
        counts = ", ".join(f"{n} {state}" for state, n in states.items())
        status = counts if len(states) > 1 else f"all {next(iter(states))}"
        out.append(f"and {count_of(states.total(), 'more task')}, {status}")
    return [*out, *_stale_task_lines(history, shown)]


def _is_notable(task: TaskHistory, history: History) -> bool:
    """Return whether the task is not in its desired state, has an error, or is stale in the store."""
    event = task.last
    is_completed_job = event.now is TaskState.COMPLETE and event.iteration is not None
    is_as_desired = is_completed_job or event.now is event.desired
    return not is_as_desired or bool(event.error) or _is_stale(event, history)


def _is_stale(event: TaskChanged, history: History) -> bool:
    return event.now is TaskState.RUNNING and event.task not in history.tasks.containers


def _stale_task_lines(history: History, shown: list[TaskHistory]) -> list[str]:
    """Name the tasks that the store lists as running although their containers exited, which Docker cannot know."""
    names = [f"{task.last.name} on {task.last.node}" for task in shown if _is_stale(task.last, history)]
    return wrap_each([f"listed as Running, but the container has exited: {join_commas(names, 4)}"]) if names else []
