"""Durations and percentages are accepted as people type them."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.api.values import format_times, parse_duration, parse_duration_range
from swarmsim.errors import ScenarioError
from swarmsim.scenario.language import time_refs
from swarmsim.scenario.language.network_and_raft import parse_latency
from swarmsim.tools.sweep.axes import Axis

FORMS = {"1w": "7d", "1y": "365d", "30 Days": "30d", "1 h 54 min": "1h54m", "1 hour .. 2 weeks": "1h..14d"}


@pytest.mark.parametrize("typed", FORMS)
def test_a_duration_may_have_spaces_and_names_of_units(typed: str) -> None:
    assert format_times(parse_duration_range(typed)) == FORMS[typed]


def test_a_typed_duration_may_be_part_of_a_longer_value() -> None:
    assert time_refs.parse("crash + 2 days") == time_refs.parse("crash + 2d")
    assert parse_latency("normal 5 ms 3 ms") == parse_latency("normal 5ms 3ms")
    assert [each.text for each in Axis.parse("duration=1 week..2 weeks:7 days").settings()] == ["7d", "14d"]


@pytest.mark.parametrize(("typed", "days"), [("1M", 30), ("1mo", 30), ("1 month", 30), ("3 months", 90)])
def test_months_are_refused_with_their_days(typed: str, days: int) -> None:
    with pytest.raises(ValueError, match=f"write {days}d"):
        parse_duration(typed)


@pytest.mark.parametrize("typed", ["1 5s", "1 m s", "1 h 30", "days"])
def test_spaces_do_not_join_two_numbers_or_two_units(typed: str) -> None:
    with pytest.raises(ValueError, match="not a valid duration"):
        parse_duration(typed)


def load(folder: Path, line: str) -> swarmsim.Scenario:
    (folder / "a.yaml").write_text("cluster: {managers: 3}\nservices: {web: {image: web}}\n" + line)
    return swarmsim.load(folder / "a.yaml")


@pytest.mark.parametrize("typed", ["99.9 %", "'99,9%'"])
def test_a_percentage_may_have_a_space_or_a_comma(tmp_path: Path, typed: str) -> None:
    timeline = f"timeline: [{{at: 1s, loss: 50 % of managers, share: {typed}}}]"

    scenario = load(tmp_path, f"{timeline}\nexpect: [{{service: web, uptime: {typed}}}]")

    assert scenario.timeline[0].action.share == pytest.approx(0.999)
    assert scenario.expect[0].text == "web uptime 99.9%"


@pytest.mark.parametrize("start", ["expect: [{service: web, uptime", "expect: [{uptime", "timeline: [{loss: m1, share"])
def test_a_percentage_that_yaml_splits_gets_one_error(tmp_path: Path, start: str) -> None:
    with pytest.raises(ScenarioError, match=r"at the comma; write 99\.9%") as caught:
        load(tmp_path, start + ": 99,9%}]")

    assert len(caught.value.problems) == 1
