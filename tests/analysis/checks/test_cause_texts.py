"""How a report names a timeline entry, a long error, and a replica with two containers."""

from typing import Any

import pytest

from swarmsim.analysis.checks.expectations import cause_texts
from swarmsim.analysis.history.entries import TimelineAction
from swarmsim.analysis.history.step_function import Period
from tests.support.entries import fault_started
from .outage_story import OutageStory
from .story import us

DUPLICATE = "the old web.1 on w1 ran concurrently with its replacement for 90.0 s from 10.0 s"


@pytest.mark.parametrize(
    ("kind", "fields", "text"),
    [
        ("disk", {"detail": "full", "is_": "full"}, "`disk w1, w2: full` (until the end)"),
        ("partition", {"peers": ("m1",)}, "`partition w1, w2` (from m1, until the end)"),
        ("partition", {"peers": ("w2", "w1")}, "`partition w1, w2` (from each other, until the end)"),
        ("partition", {"peers": ("w2",), "groups": (("w1",), ("w2",))}, "`partition into [w1], [w2]` (until the end)"),
        ("loss", {"peers": ("m1",), "detail": "5%"}, "`loss w1, w2` (5%, on the links to m1, until the end)"),
    ],
)
def test_a_fault_is_described_with_each_fact_once(kind: str, fields: dict[str, Any], text: str) -> None:
    fault = fault_started(kind, kind, ("w1", "w2"))._replace(**fields)

    assert cause_texts.describe_entry(TimelineAction(0, fault), in_full=True) == text


def test_only_an_error_over_the_limit_loses_its_middle() -> None:
    error = " middle ".center(cause_texts.MAX_DETAIL_LENGTH, "x")

    assert cause_texts.shorten_error(error) == error
    assert cause_texts.shorten_error(f"first {error} last") == "first … last"


@pytest.mark.parametrize(
    ("name", "at", "texts"),
    [("web", 10, [DUPLICATE]), ("web.1", 50, [DUPLICATE]), ("web", 9, []), ("web", 100, []), ("db", 50, [])],
)
def test_a_duplicate_is_named_while_both_containers_run(name: str, at: int, texts: list[str]) -> None:
    history = OutageStory().at(10).running("new", "w2").at(100).dies().history()

    assert cause_texts.describe_duplicates_at(history, name, us(at)) == texts


def test_a_duplicate_that_outlasts_the_run_says_so() -> None:
    history = OutageStory().at(10).running("new", "w2").history()

    assert cause_texts.describe_duplicates_at(history, "web", us(50)) == [f"{DUPLICATE} to the end"]


@pytest.mark.parametrize(("at", "text"), [(20, "when the crash ended"), (40, "when `reboot` ended"), (50, "")])
def test_a_time_is_named_after_the_end_of_a_fault_but_not_of_a_command(at: int, text: str) -> None:
    story = OutageStory().at(10).crash("w2").at(20).recover("w2")
    story.at(30).crash("w2", entry="reboot").at(40).recover("w2", entry="reboot")
    story.at(50).step("scale").answered("scale")

    assert cause_texts.describe_fault_end(story.history(), us(at)) == text


@pytest.mark.parametrize(
    ("until", "text"), [(10, ""), (11, "m1 could not commit for 90.0 s from 10.0 s, because of `crash m2`")]
)
def test_a_leader_that_cannot_commit_is_named_only_within_the_period(until: int, text: str) -> None:
    history = OutageStory(managers=2).at(10).crash("m2").history()

    assert cause_texts.describe_stalled_leader(history, Period(0, us(until))) == text
