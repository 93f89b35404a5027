"""Judges `restored_within` and `reachable_within`, following the docstring of `checks.expectations.restored`."""

from collections.abc import Callable
from typing import Any

from . import leaderless
from .crash_loops import crash_loops, exit_code_is_unknown
from .outages import Span, outages, without_absent_nodes
from .routes import stays_without_route
from .samples import Observed
from .states import FAIL, PASS, UNKNOWN, worst
from .witness import censuses


def verdict(expect: dict[str, Any], seen: Observed, limit: int, first: int, until: int | None) -> str:
    """`limit`, `first` and `until` are the expectation's limit, `from` and `until` in microseconds."""
    timed = spans(expect, seen, first, in_full="service" in expect)
    states = [_timed(span, seen, limit, first) for span in timed if until is None or span[0] < until]
    periods = [(start, end) for start, end in spans(expect, seen, first) if until is None or start < until]
    if not any(first < end for _, end in periods) and any(entry.began is None for entry in seen.entries.values()):
        states.append(UNKNOWN)  # docs/measures.md#not-measured
    if until is None:
        undecided = any(exit_code_is_unknown(service, seen) for service in _services(expect, seen))
    else:
        undecided = seen.end < until - 1 or until <= first
    return worst([*states, UNKNOWN if undecided or seen.end < first or _never_ran(expect, seen) else PASS])


def verdict_after(
    expect: dict[str, Any],
    seen: Observed,
    first: int,
    after: int,
    limit: int,
    is_explained: Callable[[dict[str, Any], int], bool],
    later: list[int],
) -> str:
    """Judge an expectation with `after`, whose entry began at `first`.

    `is_explained` says whether a related entry explains a subject's outage that begins at a given time. `later` has
    the times at which later entries began. The samples cannot tell which replicas those took, so an outage ends at the
    first of them, unless earlier entries are suspected.
    """
    services, states, has_outage = _services(expect, seen), [], False
    is_suspicious = "suspect_earlier_entries" in expect
    for subject in [expect] if "leader" in expect else [expect | {"service": service} for service in services]:
        is_one_of_all = "service" in subject and "service" not in expect
        returns = (
            without_absent_nodes(subject["service"], seen, "reachable_within" in expect)[1] if is_one_of_all else ()
        )
        timed = spans(subject, seen, in_full=not is_one_of_all)
        for start, end in dict.fromkeys([*timed, *spans(subject, seen)]):
            is_late = (start, end) in timed and start not in returns and start <= after + limit < min(end, seen.end)
            may_be_revealed = "reachable_within" in expect and start in later
            if is_late and may_be_revealed and stays_without_route(subject["service"], seen, after, after + limit):
                return FAIL
            # A container that reaches its `run` time can prolong a later entry's outage, also of what needs it.
            name = subject.get("service")
            exiting = {name, *(needed for dependent, needed in seen.missed_at if dependent == name)}
            has_exit = any(each.service in exiting and start < each.time < end for each in seen.exits)
            has_new_cause = is_explained(subject, start) and not (is_suspicious and has_exit)
            if end <= first or (has_new_cause and any(time <= start for time in later)):
                continue
            has_outage = True
            deadline = max(after, start if start in returns or has_new_cause else 0) + limit
            taken_over = [time for time in later if start <= time and "service" in subject and not is_suspicious]
            if (start, end) in timed:
                states.append(_timed((0, min([end, *taken_over])), seen, deadline, 0))
    undecided = any(exit_code_is_unknown(name, seen) for name in services) or _never_ran(expect, seen)
    is_cut_short = seen.end < after + limit or any(entry.began is None for entry in seen.entries.values())
    return worst([*states, UNKNOWN if undecided or (is_cut_short and not has_outage) else PASS])


def _never_ran(expect: dict[str, Any], seen: Observed) -> bool:
    """Return whether the named service never had a replica, or else a global service."""
    stored = seen.at(seen.end).store.services
    names = [name for name in _services(expect, seen) if "service" in expect or stored[name].replicas is None]
    return any(not any(census.up for census in censuses(name, seen)) for name in names)


def spans(expect: dict[str, Any], seen: Observed, first: int = 0, in_full: bool = True) -> list[Span]:
    """Return the outages, crash loops or leaderless periods. Unless `in_full`, the time of absent nodes is left out."""
    if "leader" in expect:
        return [(period.start, period.end) for period in leaderless.periods(seen.committers, seen.end)]
    periods, routed = [], "reachable_within" in expect
    for service in _services(expect, seen):
        loops = crash_loops(service, seen, routed)
        periods += [(max(start, first), end) for start, end in loops if first < end]
        single = outages(service, seen, routed) if in_full else without_absent_nodes(service, seen, routed)[0]
        periods += [span for span in single if not any(start <= span[0] < end for start, end in loops)]
    return periods


def _services(expect: dict[str, Any], seen: Observed) -> list[str]:
    if "leader" in expect:
        return []
    return [expect["service"]] if "service" in expect else sorted(seen.at(seen.end).store.services.keys() - {"job"})


def _timed(span: Span, seen: Observed, limit: int, first: int) -> str:
    start, end = span
    if end > max(start, first) + limit:
        return FAIL if first <= start else UNKNOWN
    return UNKNOWN if end > seen.end else PASS
