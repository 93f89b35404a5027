"""The figure paints only the judged time, says each thing once, and draws any label on one line."""

from collections.abc import Callable
from dataclasses import replace
from math import inf
from typing import Any

import pytest
from matplotlib.colors import same_color

import swarmsim
from swarmsim.analysis.checks.expectations.answer import Gap
from swarmsim.analysis.checks.rows import VerdictRow, verdict_rows
from swarmsim.analysis.checks.story import Story
from swarmsim.analysis.history.beliefs import read_beliefs
from swarmsim.analysis.history.step_function import Period
from swarmsim.analysis.plots import style
from swarmsim.analysis.plots.replicas import DEGRADED_KEY, DOWN_KEY
from swarmsim.analysis.plots.verdicts import draw_verdicts
from .drawn import overlaps, panels, texts, words
from .test_story import ON_WORKERS, SERVERS, WEB, WORKERS, crash, run, times


def test_a_hanging_update_is_painted_and_counted_from_its_start_and_has_its_reason() -> None:
    deploy = {"mode": "global", "update_config": {"order": "start-first"}}
    proxy = {"image": "proxy:1", "ports": [{"target": 443, "published": 443, "mode": "host"}], "deploy": deploy}
    timeline = [{"at": "30s", "update": "proxy", "image": "proxy:2"}]
    expect = [{"service": "proxy", "update": "completed", "within": "5m", "after": "update"}]
    result = run(cluster=WORKERS, services={"proxy": proxy}, timeline=timeline, expect=expect)

    found = panels(result.plot())

    assert times(result, "fails") == [30, 330]
    assert any("300.0 s" in text for text in words(found["Expectations"]))
    (reason,) = [text for text in found["Nodes"].texts if "port already in" in text.get_text().replace("\n", " ")]
    assert reason.get_position()[1] < 1  # in the first row


def test_nothing_is_painted_or_labeled_outside_the_judged_time() -> None:
    result = crash({"service": "web", "running": 1, "from": "11s", "until": "20s"})

    assert (times(result, "holds"), times(result, "does not hold")) == ([11, 20], [])
    assert not [text for text in panels(result.plot())["Expectations"].texts if text.get_bbox_patch()]


def test_a_judged_moment_and_a_count_have_no_gaps_from_other_times() -> None:
    result = crash({"service": "web", "running": 2, "at": "end"}, {"service": "web", "started": 1, "from": "9s"})

    moment, count = verdict_rows(result)

    assert (moment.gaps, [gap.since > 9e6 for gap in count.gaps]) == ((), [True])


def test_a_label_that_does_not_fit_on_its_bar_is_left_out() -> None:
    result = crash({"service": "web", "running": 2, "from": "5s", "until": "11s"})

    assert times(result, "fails") == [10, 11]
    assert not [text for text in panels(result.plot())["Expectations"].texts if text.get_bbox_patch()]


def test_a_condition_that_is_met_in_time_but_does_not_last_is_painted_where_it_ends() -> None:
    timeline = [{"at": "10s", "drain": "m1"}, {"at": "5s", "crash": "w1"}]
    expect = [{"node": "w1", "state": "ready", "within": "1s", "after": "drain"}]

    (row,) = verdict_rows(run(cluster=WORKERS, services=WEB, timeline=timeline, expect=expect))

    assert (row.state, row.deadlines) == ("FAIL", (11_000_000,))
    assert [gap.since > 11e6 for gap in row.gaps if gap.is_failure] == [True]


def test_a_refused_command_is_marked_when_it_was_refused() -> None:
    timeline = [{"at": "10s", "crash": ["m1", "m2"], "for": "1m"}, {"at": "40s", "drain": "w1"}]

    assert times(run(cluster={"managers": 3, "workers": 1}, timeline=timeline), "failed") == [40]


@pytest.mark.parametrize("limits", [["30s"], ["30s", "40s"], ["5s", "40s"]])
def test_each_verdict_is_stated_once_and_the_answer_follows_the_title(limits: list[str]) -> None:
    result = crash(*({"service": "web", "restored_within": limit} for limit in limits))

    figure = result.plot()

    shown = [text for text, _ in texts(figure)]
    assert [sum(row.result in text for text in shown) for row in verdict_rows(result)] == [1] * len(limits)
    assert figure.texts[1].get_fontsize() > style.NORMAL
    assert len(limits) > 1 or verdict_rows(result)[0].result in figure.texts[1].get_text()


def test_a_lane_names_the_services_that_run_on_its_node_at_the_time() -> None:
    services = {name: {"image": "app:1", "deploy": ON_WORKERS} for name in ("db", "web")}
    result = run(cluster=WORKERS, services=services, timeline=[{"at": "10s", "crash": "node running db.1"}])

    found = panels(result.plot())

    place = {text.get_text(): text.get_position() for text in found["Nodes"].texts}
    assert place["db"][1] == place["DOWN"][1] != place["web"][1] == place["db, web"][1]
    assert place["db"][0] < 10 < place["db, web"][0]
    assert "RUNNING in the store" not in words(found["Services"])


def test_a_suspicion_that_gossip_has_spread_is_drawn() -> None:
    expect = [{"node": "w1", "gossip": "suspect", "seen_by": "m1", "reached_within": "5s", "after": "freeze"}]
    timeline = [{"at": "10s", "freeze": "w1", "for": "4s"}]
    result = run(cluster={"managers": 1, "workers": 4}, timeline=timeline, expect=expect)

    corners = panels(result.plot())["Gossip"].collections[-2].get_paths()[0].vertices

    assert corners[corners[:, 0] < 12.4, 1].min() == pytest.approx(0.16)  # the top of the stack
    assert read_beliefs(result.history)["w1"][-1][1:] == (4, 0, 0)


@pytest.mark.parametrize("crashes", [1, 7])
def test_the_axis_of_a_long_run_breaks_before_its_idle_end(crashes: int) -> None:
    timeline = [{"at": f"{10 + 60 * i}s", "crash": "m1", "for": "30s"} for i in range(crashes)]

    *_, axes = panels(run(cluster={"managers": 3}, timeline=timeline, duration="10h").plot()).values()

    assert axes.get_xlim()[1] < 90 * crashes
    assert any("10 h" in text for text in words(axes))


@pytest.mark.filterwarnings("error:Glyph")
@pytest.mark.parametrize(("value", "drawn"), [("a\nb\nc", r"a\nb\nc"), ("日本", r"\u65e5\u672c"), ("é→я", "é→я")])
def test_a_value_is_drawn_on_one_line_with_escapes_for_what_the_font_lacks(value: str, drawn: str) -> None:
    timeline, expect = [{"at": "1s", "propose": "m1", "value": value}], [{"node": "m1", "log": [value]}]

    figure = run(cluster=SERVERS, timeline=timeline, expect=expect).plot()

    for title in ("Faults and commands", "Expectations", "Logs"):
        assert any(drawn in text for text in words(panels(figure)[title]))
    assert not overlaps(texts(figure))


@pytest.mark.parametrize(
    "fit",
    [
        lambda text: style.truncate(text, 3),
        lambda text: style.truncate_start(text, 3),
        lambda text: style.wrap_name(text, 3, 3),
        lambda text: style.wrap_text(text, 3, inf),
    ],
)
def test_fitting_a_text_measures_each_letter_only_a_few_times(
    fit: Callable[[str], Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    text, measured = "key=1, " * 500, []
    monkeypatch.setattr(style, "_char_width", lambda letter, weight: measured.append(letter) or 0.6)

    fit(text)

    assert 0 < len(measured) < 2 * len(text)


def extent(axes: Any, text: Any) -> tuple[float, float]:
    """Return the times at a text's left and right edges."""
    (left, _), (right, _) = axes.transData.inverted().transform(text.get_window_extent())
    return left, right


def test_down_and_degraded_have_different_fills_for_their_own_periods() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "15s", "crash": "w2"}]
    axes = panels(run(cluster=WORKERS, services=WEB, timeline=timeline, duration="18s").plot())["Services"]

    def period(fills: list[Any]) -> tuple[float, float]:
        xs = [x for fill in fills for path in fill.get_paths() for x in path.vertices[:, 0]]
        return min(xs), max(xs)

    assert period([fill for fill in axes.collections if fill.get_hatch() == DEGRADED_KEY.hatch]) == (10, 15)
    assert period([fill for fill in axes.collections if same_color(fill.get_facecolor(), DOWN_KEY.color)]) == (15, 18)
    assert {"down", "degraded"} <= set(words(axes))


@pytest.mark.parametrize("at", [10, 60, 150])
def test_the_labels_of_an_outage_and_of_a_wait_stay_within_their_time(at: int) -> None:
    pinned = {"db": {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}}
    timeline = [{"at": f"{at}s", "drain": "w1"}, {"at": f"{at + 40}s", "activate": "w1"}]
    result = run(cluster=WORKERS, services=pinned, timeline=timeline)
    (outage,), figure = result.history.downtime["db"].outages, result.plot()
    found = panels(figure)
    texts(figure)

    (length,) = [text for text in found["Services"].texts if text.get_bbox_patch()]
    (reason,) = [text for text in found["Nodes"].texts if text.get_text().startswith("db:")]

    left, right = extent(found["Services"], length)
    assert outage.since / 1e6 <= left < right <= outage.until / 1e6
    left, right = extent(found["Nodes"], reason)
    assert at <= left < right <= at + 40.2


def test_a_built_in_check_that_passed_with_a_caveat_has_no_row() -> None:
    result = crash({"service": "web", "restored_within": "60s"})
    checks = [verdict for verdict in result.verdicts if verdict.always]
    result.__dict__["verdicts"] = [*result.verdicts, replace(checks[0], caveat="one replica cannot be reached")]

    assert [row.subject for row in verdict_rows(result)] == ["service"]


def test_the_row_of_a_violated_property_has_only_its_own_violation_and_names_it_once() -> None:
    result = swarmsim.run("figure-8")
    broken = [each for verdict in result.verdicts for each in verdict.broken]
    rows = {row.name: row for row in verdict_rows(result)}

    for name in ("leader completeness", "state machine safety"):
        row = rows[f"violates {name}"]
        assert [gap.since for gap in row.gaps] == [min(each.at for each in broken if each.property == name)]
        assert row.result.count(name) == 1


def test_the_label_of_a_violation_is_not_beyond_the_mark_of_another() -> None:
    gaps = (Gap(500, 500, "first"), Gap(508, 508, "second"))
    row = VerdictRow("FAIL", "raft safety", judged=(Period(0, 1000),), gaps=gaps)
    axes = style.panel_axes(None, 1.0)

    draw_verdicts(axes, [row], Story(set(), [], 1000, 1000))

    lefts = {text.get_text(): text.get_position()[0] / style.AXIS_WIDTH for text in axes.texts}
    assert lefts["first"] < 0.5
    assert lefts["second"] > 0.508
