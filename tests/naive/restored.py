"""Judges `restored_within` and `reachable_within`, following the docstring of `analysis.checks.restored`."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from . import leaderless
from .crash_loops import crash_loops, exit_code_is_unknown
from .outages import Span, outages
from .samples import Observed
from .states import FAIL, PASS, UNKNOWN, worst


def verdict(expect: dict[str, Any], seen: Observed, limit: int, first: int, until: int | None) -> str:
    """`limit`, `first` and `until` are the expectation's limit, `from` and `until` in microseconds."""
    periods = [(start, end) for start, end in spans(expect, seen, first) if until is None or start < until]
    states = [_timed(span, seen, limit, first) for span in periods]
    if not any(first < end for _, end in periods) and any(entry.began is None for entry in seen.entries.values()):
        states.append(UNKNOWN)  # docs/measures.md#not-measured
    if until is None:
        undecided = any(exit_code_is_unknown(service, seen) for service in _services(expect, seen))
    else:
        undecided = seen.end < until - 1 or until <= first
    return worst([*states, UNKNOWN if undecided or seen.end < first else PASS])


def verdict_after(
    expect: dict[str, Any],
    seen: Observed,
    first: int,
    deadline: int,
    is_explained: Callable[[dict[str, Any], int], bool],
) -> str:
    """Judge an expectation with `after`, whose entry began at `first`.

    `is_explained` says whether a related entry explains a subject's outage that begins at a given time.
    """
    services, ends = _services(expect, seen), []
    for subject in [expect] if "leader" in expect else [expect | {"service": service} for service in services]:
        periods = [span for span in spans(subject, seen) if span[0] <= deadline or not is_explained(subject, span[0])]
        ends += [end for _, end in periods if first < end]
    if deadline <= seen.end and any(deadline < end for end in ends):
        return FAIL
    undecided = any(seen.end < end for end in ends) or any(exit_code_is_unknown(name, seen) for name in services)
    is_cut_short = seen.end < deadline or any(entry.began is None for entry in seen.entries.values())
    return UNKNOWN if undecided or (is_cut_short and not ends) else PASS


def spans(expect: dict[str, Any], seen: Observed, first: int = 0) -> list[Span]:
    """Return the outages, crash loops or leaderless periods to which the expectation applies."""
    if "leader" in expect:
        return [(period.start, period.end) for period in leaderless.periods(seen.committers, seen.end)]
    periods, routed = [], "reachable_within" in expect
    for service in _services(expect, seen):
        loops = crash_loops(service, seen, routed)
        periods += [(max(start, first), end) for start, end in loops if first < end]
        single = outages(service, seen, routed)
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
