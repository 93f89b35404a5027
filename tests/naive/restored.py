"""Judges `restored_within` from samples, following the docstring of `analysis.checks.restored`."""

from __future__ import annotations

from typing import Any

from . import leaderless
from .crash_loops import crash_loops, exit_code_is_unknown
from .outages import Span, outages
from .sampler import Observed
from .states import FAIL, PASS, UNKNOWN, worst


def verdict(expect: dict[str, Any], seen: Observed, limit: int, first: int, until: int | None) -> str:
    """`limit`, `first` and `until` are the expectation's `restored_within`, `from` and `until` in microseconds."""
    periods = [(start, end) for start, end in spans(expect, seen, first) if until is None or start < until]
    states = [_timed(span, seen, limit, first) for span in periods]
    if not any(first < end for _, end in periods) and any(entry.began is None for entry in seen.entries.values()):
        states.append(UNKNOWN)  # docs/measures.md#not-measured
    if until is None:
        undecided = any(exit_code_is_unknown(service, seen) for service in _services(expect, seen))
    else:
        undecided = seen.end < until - 1 or until <= first
    return worst([*states, UNKNOWN if undecided or seen.end < first else PASS])


def spans(expect: dict[str, Any], seen: Observed, first: int = 0) -> list[Span]:
    """Return the outages, crash loops or leaderless periods to which the expectation applies."""
    if "leader" in expect:
        return [(period.start, period.end) for period in leaderless.periods(seen.committers, seen.end)]
    periods = []
    for service in _services(expect, seen):
        loops = crash_loops(service, seen)
        periods += [(max(start, first), end) for start, end in loops if first < end]
        periods += [span for span in outages(service, seen) if not any(start <= span[0] < end for start, end in loops)]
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
