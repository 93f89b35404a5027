"""Words the uptimes and outages of a long run, for its verdicts, report, figure and page."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import ceil

from swarmsim.text import count_of, format_day, format_rough, format_seconds, join_and
from swarmsim.trace.application import RequestPath
from ..history import History, View
from ..history.closed_entry_points import moved_periods
from ..history.down_causes import causes_in, main_cause, shares, time_by_cause, time_by_entry
from ..history.long_runs import is_long, lowest_uptime, measured_uptime, services_by_downtime
from ..history.missing import describe_missing, main_phase, shortfall
from ..history.outage_records import OutageRecord, outage_records
from ..history.paths import service_down
from ..history.reasons import Reason
from ..history.step_function import FOREVER, Period
from ..history.uptime import (
    LEADER,
    Subject,
    Uptime,
    count_starts_without_data,
    down_periods,
    format_uptime,
    services_of,
)

#: Has parentheses, because a service may be named `leader`.
LEADER_LABEL = "(leader)"
#: The phases whose length depends on the service's own settings, which its cause does not show.
_OWN_WAITS = (Reason.RESTART_DELAY, Reason.PULLING, Reason.NOT_LISTENING, Reason.NOT_HEALTHY)
_WHOLE_RUN = Period(0, FOREVER)
#: The clause for each circumstance in `down_causes` and `first_causes`.
CIRCUMSTANCES = {
    "not restarted": "the restart policy allowed no new task",
    "one-node swarm": "the swarm's only node was off",
    "no node left": "all nodes were off",
    "no suitable node": "no node could take a replica",
    "dependency down": "a needed service was down",
    "no leader": "the managers had no leader",
    "rejected tasks": "nodes rejected the new tasks",
    "failed starts": "new containers failed to start",
    "no address": "no IP address was free",
    "no registry": "the image could not be pulled",
    "never started": "no replica had started yet",
    "exited": "the last container exited",
    "single replica": "the only replica was lost",
    "overlapping failures": "the last remaining replica was lost",
    "all replicas on one node": "the node with all replicas was lost",
    "all replicas at once": "all replicas were lost at once",
    "no quorum": "a clustered service had no quorum",
    "no route": "no replica could be reached",
    "closed": "its port was unpublished or a service was turned off",
    "moved": "its port in host mode was on another node",
}


def name_of(subject: Subject) -> str:
    return subject.name if isinstance(subject, RequestPath) else subject or LEADER_LABEL


def describe_lowest(history: History) -> str:
    """Return the answer of a long run, such as `99.87% uptime (port 80)`."""
    lowest = lowest_uptime(history)
    text = f"{format_uptime(lowest[1].percent)} uptime ({name_of(lowest[0])})" if lowest else "uptime not measured"
    if lowest and isinstance(lowest[0], RequestPath):
        if with_stores := _with_stores_if_lower(history, lowest[0], lowest[1]):
            text += f", or {with_stores}"
        text += _describe_ignored(history, lowest[0], lowest[1])
    still_down = _down_at_the_end(history)
    return f"{text}, {join_and(still_down, 2)} down at the end" if still_down else text


def _with_stores_if_lower(history: History, path: RequestPath, uptime: Uptime) -> str:
    other = measured_uptime(history, history.application.with_unnamed_stores(path))
    return describe_with_stores(history, other) if other and _reads_lower(other, uptime) else ""


def _describe_ignored(history: History, path: RequestPath, uptime: Uptime) -> str:
    """Return a clause on the worst service that the entry point may need, if it was down for longer than that."""
    stores = {name for step in history.application.unnamed_stores for name in step.services}
    for name in () if path.service in history.application.stores else _ignored(history):
        if name not in stores and (own := measured_uptime(history, name)) and _reads_lower(own, uptime):
            return f", ignoring {history.application.short_names.get(name, name)} at {format_uptime(own.percent)}"
    return ""


def _reads_lower(uptime: Uptime, other: Uptime) -> bool:
    return uptime.percent < other.percent and format_uptime(uptime.percent) != format_uptime(other.percent)


def _ignored(history: History) -> list[str]:
    """Return the services that were down and are behind no entry point, worst first. A store's own port is none."""
    application = history.application
    paths = (path for path in application.entry_points if path.service not in application.stores)
    counted = {*application.standbys, *(name for path in paths for name in path.services)}
    return [name for name in services_by_downtime(history) if name not in counted and history.downtime[name].down]


def describe_with_stores(history: History, uptime: Uptime) -> str:
    application = history.application
    stores = [application.short_names.get(name, name) for step in application.unnamed_stores for name in step.services]
    return f"{format_uptime(uptime.percent)} if it needs {join_and(stores)}"


def _down_at_the_end(history: History) -> list[str]:
    return [name for name in services_by_downtime(history) if history.downtime[name].ends_down]


def describe_uptime(history: History, subject: Subject, with_degraded: bool = True) -> str:
    """Return a text such as `99.99946% uptime · down 9 times, 170.1 s in total · degraded for 19.6 s`."""
    uptime = measured_uptime(history, subject)
    if uptime is None:
        return "uptime not measured"
    parts = [f"{format_uptime(uptime.percent)} uptime"]
    if isinstance(subject, RequestPath):
        if with_stores := _with_stores_if_lower(history, subject, uptime):
            parts[0] = f"{with_stores}, otherwise {parts[0]}"
        parts[0] += _describe_ignored(history, subject, uptime)
    if uptime.down:
        state = "no leader" if subject == LEADER else "down"
        parts.append(f"{state} {count_of(len(uptime.down_periods), 'time')}, {format_rough(uptime.down)} in total")
    if uptime.ends_down and down_periods(history, subject)[-1].until >= history.end:
        parts.append("not recovered")
    if starts := count_starts_without_data(history, subject):
        parts.append(f"{count_of(starts, 'start')} without data")
    if isinstance(subject, str) and subject != LEADER:
        if with_degraded and (degraded := history.downtime[subject].total_degraded):
            parts.append(f"degraded for {format_rough(degraded)}")
        if history.is_longer_unreachable(subject):
            parts.append(f"unreachable for {format_rough(history.unreachable[subject].total_down)}")
    return " · ".join(parts)


def describe_lost_data(history: History, services: Iterable[str], period: Period = _WHOLE_RUN) -> str:
    """Return a text such as `db started without its data 6 times`, or ""."""
    starts = history.application.starts_without_data
    counts = Counter(name for name in services for at in starts.get(name, ()) if period.since <= at < period.until)
    if not counts:
        return ""
    whose = "its" if len(counts) == 1 else "their"
    return f"{join_and(list(counts), 8)} started without {whose} data {count_of(counts.total(), 'time')}"


def describe_guesses(history: History, paths: Sequence[RequestPath]) -> str:
    """Return a clause that begins with `if`, on the guessed dependencies, or "" if none of them was down."""
    if not (down := _guessed_and_down(history, paths)):
        return ""
    names = list(dict.fromkeys([*down, *(name for path in paths for step in path.guessed for name in step.services)]))
    return f"if requests need {join_and(names)}, which is a guess; {_advise_needs(history, paths)}"


def _guessed_and_down(history: History, paths: Sequence[RequestPath]) -> list[str]:
    guessed = ((path, name) for path in paths for step in path.guessed for name in step.services)
    return list(dict.fromkeys(name for path, name in guessed if service_down(history, name, name in path.over_routes)))


def _advise_needs(history: History, paths: Sequence[RequestPath]) -> str:
    needs, short_names = history.application.guessed_needs, history.application.short_names
    callers = (name for path in paths for name in path.services[path.services.index(path.service) :] if name in needs)
    hints = [f"{short_names.get(name, name)} `x-sim: {{needs: {needs[name]}}}`" for name in callers]
    return f"to settle it, give {join_and(hints, 4) or 'each caller its `needs`'}, or `needs: []`"


def assumptions(history: History) -> Iterator[str]:
    """Yield a sentence on each assumption that the uptimes rest on. Every command and format lists these."""
    application = history.application
    if unsafe := list(application.unsafe_data.values()):
        yield f"Data at risk: {join_and(unsafe)}, which counts as up; see `swarmsim survive`."
    if application.stand_ins:
        yield f"Stand-in values for {join_and(application.stand_ins)} decide what runs where; set yours with --env."
    if guesses := describe_guesses(history, application.entry_points):
        yield f"The entry points' uptimes hold {guesses}."
    sites = [path.name for path in application.entry_points if path.service not in application.stores]
    if sites and (uncounted := _ignored(history)):
        advice = "To count a dependency, list it under `x-sim: {needs: […]}` with its caller's other needs."
        yield f"The uptime of {join_and(sites, 2)} ignores {join_and(uncounted, 4)}. {advice}"
    yield from _assumptions_about_workers(history)
    if any(path.has_outside_proxy for path in application.entry_points):
        yield "A proxy outside the stack is assumed to be up; add its file with --with-stack."
    yield from _assumptions_about_clients(history)
    if application.jobs:
        yield f"Jobs have no uptime: {join_and(application.jobs)}."
    if exhausted := [name for name in services_by_downtime(history) if _is_out_of_attempts(history, name)]:
        yield f"No update resets the restart attempts that {join_and(exhausted)} used up; remove `max_attempts`."
    yield "Only the failures that you gave are counted. No other deploy or operator steps in."


def _assumptions_about_workers(history: History) -> Iterator[str]:
    """Name the guessed dependencies of the services behind no entry point, whose own uptimes leave them out."""
    application = history.application
    covered = {*application.jobs, *(name for path in application.entry_points for name in path.services)}
    others = (path for name, path in application.paths.items() if name not in covered)
    if paths := [path for path in others if _guessed_and_down(history, [path])]:
        names, needed = join_and([path.service for path in paths], 4), join_and(_guessed_and_down(history, paths), 4)
        yield f"The uptime of {names} leaves out a likely need for {needed}; {_advise_needs(history, paths)}."


def _assumptions_about_clients(history: History) -> Iterator[str]:
    """Say how clients must find a node that answers."""
    paths = history.application.entry_points
    fronts = dict.fromkeys(name for path in paths if not path.has_outside_proxy for name in path.steps[0].services)
    services = list(filter(None, map(history.services.by_name.get, fronts)))
    is_spread = any(
        max(each.desired.values) > 1 or any(write.event.ports for write in each.events) for each in services
    )
    if (is_spread or any(len(path.steps[0].services) > 1 for path in paths)) and len(history.nodes.by_name) > 1:
        yield "A load balancer in front of the swarm is assumed to avoid dead nodes at once."
    if moved := [name for name in fronts if any(moved_periods(history, path, name) for path in paths)]:
        accept = "if DNS or a balancer does, write x-sim: {accept: port-moves}"
        yield f"Clients do not follow the host port of {join_and(moved)} to another node; {accept}."


def _is_out_of_attempts(history: History, name: str) -> bool:
    spec = history.services.by_name[name].event
    if spec is None or not spec.max_attempts or spec.condition == "none":
        return False
    missing = shortfall(history, name, history.end - 1)
    return missing is not None and any(group.status.reason is Reason.NOT_RESTARTED for group in missing.groups)


def notes(history: History) -> Iterator[str]:
    """Yield the sentences that follow the uptimes: lost data, and the causes of the lowest uptime."""
    if lost := describe_lost_data(history, history.application.starts_without_data):
        yield f"Data at risk: {lost}, which counts as up; see `swarmsim survive`."
    if (lowest := lowest_uptime(history)) and lowest[1].down:
        parts = causes_in(history, lowest[0], lowest[1].down_periods)
        causes = describe_shares(shares(time_by_cause(parts)), shares(time_by_entry(history, parts)))
        yield f"{name_of(lowest[0])} was {causes}."
    for name in _down_at_the_end(history)[:1]:
        yield f"{name} is down at the end, with {describe_missing(history, name, history.end - 1) or 'a crash loop'}."
    if history.entries.steady_at is None:
        yield "Uptime is measured once every service has all its replicas, and that never happened."


def describe_shares(by_cause: Mapping[str, float], by_entry: Mapping[str, float]) -> str:
    """List the causes of a time down. The entries follow, unless their names are only the verbs of those causes."""
    clauses = {describe_cause(cause): share for cause, share in by_cause.items()}
    text = f"down because {_format_shares(clauses)}"
    verbs = {verb for cause in by_cause for verb in cause.partition(":")[0].split(" and ")}
    return text if verbs.issuperset(by_entry) else f"{text}; by timeline entry: {_format_shares(by_entry)}"


def _format_shares(fractions: Mapping[str, float]) -> str:
    texts = [f"{key} ({share:.0%})" for key, share in fractions.items() if share > 0.005]
    has_remainder = len(texts) < len(fractions) and max(fractions.values()) < 0.995  # no share is rounded to 100%
    return ", ".join([*texts, "others (<1%)"] if has_remainder else texts)


def describe_longest(history: History, subject: Subject, uptime: Uptime, is_endless: bool) -> Iterator[str]:
    """Yield sentences on the longest time down. If the period `is_endless`, that is one that lasts to its end."""
    down = max(uptime.down_periods, key=lambda period: period.length)
    if is_endless and uptime.ends_down:
        down = uptime.down_periods[-1]
    cause = main_cause(causes_in(history, subject, [down]))
    began = f"on {format_day(down.since)}" if is_long(history) else f"at {format_seconds(down.since)}"
    length = "lasted to the end" if down.until == history.end else f"took {format_rough(down.length)}"
    yield f"The longest outage began {began}, and {length}: {describe_cause(cause.text, cause.nodes)}."
    for name in services_of(subject):
        if missing := describe_missing(history, name, down.since + down.length // 2, View.REACHABLE):
            yield f"{name} had {missing}."


def describe_cause(cause: str, nodes: Sequence[str] = ()) -> str:
    """Turn a code such as `crash: no leader` into a clause: "the managers had no leader after `crash m1`"."""
    verb, _, circumstance = cause.partition(": ")
    if cause in CIRCUMSTANCES:
        verb, circumstance = "", cause
    clause = CIRCUMSTANCES.get(circumstance, "a replica was missing")
    if " and " in verb:
        verbs = verb.replace(" and ", "` and `")
        return f"{clause} after `{verbs}`" + (f" on {join_and(nodes)}" if nodes else "")
    entry = f"{verb} {join_and(nodes)}".rstrip()
    return f"{clause} after `{entry}`" if verb else clause


def worst_outages(history: History) -> list[OutageRecord]:
    """Return the worst outage of each service, by their time down and then by their length."""

    def rank(outage: OutageRecord) -> tuple[int, int]:
        return outage.down, outage.until - outage.since

    by_service = filter(None, (outage_records(history, name) for name in services_by_downtime(history)))
    return sorted((max(outages, key=rank) for outages in by_service), key=rank, reverse=True)


def describe_outage(history: History, outage: OutageRecord, is_exact: bool = False) -> str:
    """Say what happened and why, after the service's name. An exact time is rounded up for `why --at`."""
    at = outage.down_since or outage.since
    length = format_rough(outage.down or outage.until - outage.since)
    time = f"at {format_seconds(ceil(at / 100_000) * 100_000)}" if is_exact else f"on {format_day(at)}"
    headline = f"{'down' if outage.down else 'degraded'} for {length} {time}"
    if not outage.is_over:
        headline += ", and not recovered"
    cause = describe_cause(outage.cause, outage.nodes)
    if outage.on_one_node_since is not None:
        cause += f"; they had shared it since {format_day(outage.on_one_node_since)}"
    measured = next(each for each in history.downtime[outage.service].outages if each.since == outage.since)
    if (phase := main_phase(history, outage.service, measured)) and phase.reason in _OWN_WAITS:
        headline += f", mostly {phase.phrase}"
    return f"{headline} · {cause}" if outage.cause else headline
