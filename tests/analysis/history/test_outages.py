"""The definition of an under-replicated service, which the report, the figure and `swarmsim test` share."""

from itertools import groupby

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.history import History, ServiceOutage
from swarmsim.tools.suite.earlier_measures import longest_unmerged
from swarmsim.trace.events import RunEnded
from tests.analysis.history.levels import Levels, service_with
from tests.analysis.report.story import Story, us


def history_of(levels: tuple[Levels, ...], end: float) -> History:
    trace = service_with(levels)
    trace.record(RunEnded("duration"), us(end), 0)
    return History(trace)


def shortfalls(*levels: Levels, end: float = 60) -> list[tuple[float, float, int, int]]:
    """Return (from, until, lowest, desired) for each outage. `until` is 0 if the outage lasts to the end."""
    periods = history_of(levels, end).downtime["web"].outages
    return [(o.since / 1e6, o.until / 1e6 if o.is_over else 0, o.lowest, o.desired) for o in periods]


def test_service_is_under_replicated_while_fewer_containers_run_than_before() -> None:
    assert shortfalls((0, 6, 6), (8, 4, 6), (24, 6, 6)) == [(8, 24, 4, 6)]


def test_creating_or_scaling_up_a_service_is_not_an_outage() -> None:
    assert shortfalls((0, 0, 3), (2, 1, 3), (3, 3, 3), (10, 3, 9), (12, 9, 9)) == []


def test_service_that_is_scaling_up_must_keep_the_containers_that_it_had() -> None:
    assert shortfalls((0, 3, 3), (10, 3, 9), (11, 2, 9), (12, 9, 9)) == [(11, 12, 2, 9)]


def test_replicas_that_never_start_count_from_the_time_they_were_desired() -> None:
    """The lowest count is the one that the service reached, because its start is not an outage."""
    assert shortfalls((0, 0, 3), (2, 1, 3)) == [(0, 0, 1, 3)]
    assert shortfalls((0, 3, 3), (10, 3, 9), (12, 5, 9)) == [(10, 0, 5, 9)]


def test_an_outage_within_a_longer_one_is_not_counted_twice() -> None:
    """The service never got its fourth container, and temporarily lost one of the other three."""
    periods = history_of(((0, 0, 4), (1, 3, 4), (10, 2, 4), (11, 3, 4)), 20).downtime["web"].outages

    assert periods == (ServiceOutage(0, us(20), False, 2, 4),)


def test_scaling_down_or_removing_a_service_is_not_an_outage() -> None:
    assert shortfalls((0, 5, 5), (10, 5, 2), (11, 2, 2)) == []
    assert shortfalls((0, 2, 2), (10, 2, 0), (11, 0, 0)) == []


def test_an_outage_that_is_not_over_lasts_to_the_end() -> None:
    assert shortfalls((0, 2, 2), (10, 1, 2), end=30) == [(10, 0, 1, 2)]


def test_the_longest_outage_of_all_services_counts_for_a_run() -> None:
    s = Story()
    s.service(0, "web", 1)
    s.up(1, "web.1", "w1")
    for at, duration in ((10, 3.5), (20, 1.0)):
        s.exits(at, "web.1", "w1", why="exited")
        s.runs(at + duration, "web.1", "w1")

    assert s.end(30).history.longest_outage == 3.5


def test_job_has_no_outages() -> None:
    s = Story()
    s.service(0, "batch", 1, mode="replicated-job", completions=1, iteration=0)
    s.up(1, "batch.1", "w1")
    s.exits(2, "batch.1", "w1", why="exited", code=0)

    assert s.end(5).history.longest_outage is None


@pytest.mark.slow
@settings(deadline=None)
@given(st.lists(st.tuples(st.integers(0, 4), st.integers(0, 4)), min_size=1, max_size=12))
def test_the_measure_of_old_baselines_matches_a_second_by_second_count(levels: list[tuple[int, int]]) -> None:
    """The reference requires, at each second, the highest running count so far, capped by the desired count."""
    end = len(levels)
    required, is_below = 0, []
    for running, desired in levels:
        required = min(desired, max(required, running))
        is_below.append(running < required)
    if levels[-1][0] < levels[-1][1]:  # at the end, replicas that never started count too
        since = max((i + 1 for i, (running, desired) in enumerate(levels) if running >= desired), default=0)
        is_below[since:] = [True] * (end - since)
    history = history_of(tuple((i, running, desired) for i, (running, desired) in enumerate(levels)), end)

    longest = max((len(list(group)) for below, group in groupby(is_below) if below), default=0)
    assert longest_unmerged(history, "web") == us(longest)
