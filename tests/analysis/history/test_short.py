"""When a service counts as short: the definition that the report, the figure and `swarmsim test` share."""

from __future__ import annotations

from itertools import pairwise

from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.analysis.history import History, ServiceOutage, outages
from tests.analysis.history.levels import Levels, service_with
from tests.analysis.report.story import Story, us


def short(*levels: Levels, end: float = 60) -> list[tuple[float, float, int, int]]:
    """(from, until, lowest, wanted) of each outage of a service with these levels; 0 until: to the end."""
    found = outages(History(service_with(levels)).services.get("web"), us(end))
    return [(o.since / 1e6, o.until / 1e6 if o.is_over else 0, o.lowest, o.desired) for o in found]


def test_a_service_is_short_while_fewer_of_its_containers_run_than_before() -> None:
    assert short((0, 6, 6), (8, 4, 6), (24, 6, 6)) == [(8, 24, 4, 6)]


def test_a_service_that_is_created_or_scaled_up_is_not_short() -> None:
    assert short((0, 0, 3), (2, 1, 3), (3, 3, 3), (10, 3, 9), (12, 9, 9)) == []


def test_while_it_is_scaled_up_it_owes_what_it_had() -> None:
    assert short((0, 3, 3), (10, 3, 9), (11, 2, 9), (12, 9, 9)) == [(11, 12, 2, 9)]


def test_what_it_never_reaches_counts_from_the_moment_that_it_was_wanted() -> None:
    """The lowest number is the one that it reached: its start is no outage."""
    assert short((0, 0, 3), (2, 1, 3)) == [(0, 0, 1, 3)]
    assert short((0, 3, 3), (10, 3, 9), (12, 5, 9)) == [(10, 0, 5, 9)]


def test_an_outage_within_a_longer_one_is_not_counted_twice() -> None:
    """It never had the fourth container, and lost one of the three for a while."""
    found = outages(History(service_with(((0, 0, 4), (1, 3, 4), (10, 2, 4), (11, 3, 4)))).services.get("web"), us(20))

    assert found == [ServiceOutage(0, us(20), 0, 2, 4)]


def test_a_service_that_is_scaled_down_or_removed_is_not_short() -> None:
    assert short((0, 5, 5), (10, 5, 2), (11, 2, 2)) == []
    assert short((0, 2, 2), (10, 2, 0), (11, 0, 0)) == []


def test_an_outage_that_is_not_over_lasts_to_the_end() -> None:
    assert short((0, 2, 2), (10, 1, 2), end=30) == [(10, 0, 1, 2)]


def test_the_longest_outage_of_all_services_counts_for_a_run() -> None:
    s = Story()
    s.service(0, "web", 1)
    s.up(1, "web.1", "w1")
    for at, lasts in ((10, 3.5), (20, 1.0)):
        s.exits(at, "web.1", "w1", why="exited")
        s.runs(at + lasts, "web.1", "w1")

    assert s.end(30).history.longest_outage == 3.5


def test_a_job_is_never_short() -> None:
    s = Story()
    s.service(0, "batch", 1, mode="replicated-job", completions=1, iteration=0)
    s.up(1, "batch.1", "w1")
    s.exits(2, "batch.1", "w1", why="exited", code=0)

    assert s.end(5).history.longest_outage is None


@settings(deadline=None)
@given(st.lists(st.tuples(st.integers(0, 4), st.integers(0, 4)), min_size=1, max_size=12))
def test_outages_are_what_a_second_by_second_count_finds(levels: list[tuple[int, int]]) -> None:
    """The slow twin: at every second, what is owed is the most that ran since, at most what is wanted."""
    end = len(levels)
    had, owing = 0, []
    for running, wanted in levels:
        had = min(wanted, max(had, running))
        owing.append(running < had)
    if levels[-1][0] < levels[-1][1]:  # at the end what it never had counts, too
        since = max((i + 1 for i, (running, wanted) in enumerate(levels) if running >= wanted), default=0)
        owing[since:] = [True] * (end - since)
    trace = service_with(tuple((i, running, wanted) for i, (running, wanted) in enumerate(levels)))

    found = outages(History(trace).services.get("web"), us(end))

    assert [any(o.since <= us(i) < o.until for o in found) for i in range(end)] == owing
    assert all(a.until <= b.since for a, b in pairwise(found))
