"""The figure shows what the file asked: its expectations, the panels that change, and the harm."""

import re
from pathlib import Path
from random import Random
from typing import Any

import pytest
from matplotlib.axes import Axes
from matplotlib.figure import Figure

import swarmsim
from swarmsim.analysis import plots
from swarmsim.analysis.checks.rows import verdict_rows
from swarmsim.analysis.history.long_runs import is_long
from swarmsim.analysis.report.saved import saved_result, trace_lines
from swarmsim.analysis.web.html import page
from swarmsim.trace.reader import read_trace
from tests.laws import runbooks
from tests.support import nightly
from .drawn import TIME_PANELS, cut_off, marks, overlaps, panels, texts, time_panels, words

SHIPPED = sorted(path for path in (Path(__file__).parents[3] / "scenarios").rglob("*.yaml"))
RAFT = {"rules": "paper", "tick": "clock", "election": "150ms..300ms", "heartbeat": "50ms"}
SERVERS = {"managers": 3, "only": "raft", "raft": RAFT}
WORKERS = {"managers": 1, "workers": 2}
ON_WORKERS = {"placement": {"constraints": ["node.role == worker"]}}
WEB = {"web": {"image": "nginx:1.27", "ports": ["80:80"], "deploy": {"replicas": 2, **ON_WORKERS}}}


def run(**keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys), seed=1)


def crash(*expect: dict[str, Any], **keys: Any) -> swarmsim.Result:
    timeline = [{"at": "10s", "crash": "w1"}]
    return run(cluster=WORKERS, services=WEB, timeline=timeline, expect=list(expect), **keys)


def times(result: swarmsim.Result, label: str) -> Any:
    return pytest.approx(marks(result.plot(), label, result.ended_at / 1e6), abs=0.01)


def test_a_row_shows_the_judged_period_and_the_failure_with_its_value() -> None:
    result = crash({"service": "web", "running": 2, "from": "5s", "until": "40s"})
    (outage,) = result.history.downtime["web"].outages

    assert times(result, "judged") == [5, 40]
    assert times(result, "fails") == [10, outage.until / 1e6]
    assert times(result, "failed") == [10]
    assert f"1 for {outage.length / 1e6:.1f} s" in words(panels(result.plot())["Expectations"])


def test_the_label_of_a_gap_does_not_claim_that_a_changing_value_lasted() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "15s", "crash": "w2"}]
    expect = [{"service": "web", "running": 2, "from": "5s"}]

    row = verdict_rows(run(cluster=WORKERS, services=WEB, timeline=timeline, expect=expect, duration="40s"))[0]

    assert row.gaps[0].label == "0 to 1 for 30.0 s"


def test_an_outage_fails_its_row_only_if_it_is_late() -> None:
    late, in_time = (crash({"service": "web", "restored_within": limit}) for limit in ("5s", "30s"))

    assert (times(late, "deadline"), times(late, "failed"), times(late, "does not hold")) == ([15], [15], [])
    assert (times(in_time, "deadline"), times(in_time, "failed"), times(in_time, "fails")) == ([40], [], [])


def test_an_undecided_expectation_is_marked_at_the_end() -> None:
    result = crash({"node": "w2", "state": "down", "within": "9m", "after": "crash"}, duration="50s")

    assert times(result, "undecided") == [50]


def test_of_many_expectations_those_that_passed_are_counted() -> None:
    passing = [{"node": "w2", "state": "ready", "from": f"{second}s"} for second in range(8)]

    rows = verdict_rows(crash(*passing, {"node": "w1", "state": "ready"}))

    assert [(row.state, row.names) for row in rows] == [("FAIL", ("w1",)), ("", ())]
    assert "8" in rows[-1].name


def test_only_the_repetition_that_failed_is_drawn_as_a_failure() -> None:
    timeline = [{"at": "10s", "name": "off", "crash": "w1", "for": "30s", "every": "60s", "times": 2}]
    timeline += [{"at": "69s", "drain": "w2"}]
    expect = [{"service": "web", "running": 2, "within": "29s", "after": "off"}]

    (row,) = verdict_rows(run(cluster=WORKERS, services=WEB, timeline=timeline, expect=expect))

    assert [gap.since // 10**7 for gap in row.gaps if gap.is_failure] == [7]
    assert row.deadlines == (39_000_000, 99_000_000)


def test_a_panel_appears_only_if_it_changes_or_is_asked_about() -> None:
    assert list(panels(crash().plot())) == ["Faults and commands", "Services", "Nodes"]
    assert "Managers" in panels(crash({"leader": "m1"}).plot())


def test_a_service_that_neither_changes_nor_is_asked_about_has_no_lane() -> None:
    on_manager = {"image": "redis:7", "deploy": {"placement": {"constraints": ["node.role == manager"]}}}
    services = WEB | {"asked": on_manager, "idle": on_manager}
    timeline, expect = [{"at": "10s", "crash": "w1"}], [{"service": "asked", "running": 1}]

    figure = run(cluster=WORKERS, services=services, timeline=timeline, expect=expect).plot()

    assert {label.get_text() for label in panels(figure)["Services"].get_yticklabels()} == {"web", "asked"}


def test_a_run_in_which_nothing_happens_shows_its_deploy() -> None:
    result = run(cluster=WORKERS, services=WEB, duration="5m")

    assert result.history.entries.steady_at < panels(result.plot())["Services"].get_xlim()[1] * 1e6 < 10e6


def test_the_axis_breaks_after_the_last_change_and_later_verdicts_are_marked_after_it() -> None:
    timeline, expect = [{"at": "1s", "crash": "leader", "for": "1s"}], [{"node": "m1", "caught_up": True, "at": "end"}]
    result = run(cluster=SERVERS, timeline=timeline, expect=expect)

    lowest = panels(result.plot())["Servers"]

    assert 2 < lowest.get_xlim()[1] < 3
    assert any("302 s" in text for text in words(lowest))
    assert times(result, "judged moment") == [302]


def test_an_outage_that_lasts_beyond_the_break_has_its_whole_length() -> None:
    timeline = [{"at": "10s", "crash": "w1..w2"}]

    axes = panels(run(cluster=WORKERS, services=WEB, timeline=timeline, duration="5m").plot())["Services"]

    assert axes.get_xlim()[1] < 60
    assert any("290.0 s" in text for text in words(axes))


def test_lost_requests_and_partly_unreachable_replicas_are_drawn() -> None:
    client = {"at": "10s", "request": "web", "rate": "10/s", "to": "w1"}
    partition = {"at": "30s", "partition": "w1", "peers": "w2", "port": 4789, "for": "2m"}

    found = panels(run(cluster=WORKERS, services=WEB, timeline=[client, partition]).plot())

    (lost,) = [
        each.get_paths()[0].vertices[:, 0] for each in found["Services"].collections if each.get_label() == "lost"
    ]
    assert (min(lost), max(lost)) == pytest.approx((30, 150), abs=0.2)
    assert "partly unreachable" in words(found["Services"])
    assert any(text.startswith("600 of") for text in words(found["Services"]))
    assert "request web: 10/s to w1" in words(found["Faults and commands"])


def test_a_start_without_data_is_marked() -> None:
    db = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"], "deploy": ON_WORKERS}
    timeline = [{"at": "30s", "crash": "node running db.1"}]
    result = run(cluster=WORKERS, services={"db": db}, volumes={"data": {}}, timeline=timeline)

    (mark,) = [line for line in panels(result.plot())["Services"].lines if line.get_label() == "start without data"]

    assert list(mark.get_xdata()) == [result.history.services.by_name["db"].started[1] / 1e6]


def test_an_update_shows_each_version_and_the_counts_that_it_reaches() -> None:
    timeline = [{"at": "10s", "update": "web", "image": "nginx:1.28"}]

    axes = panels(run(cluster=WORKERS, services=WEB, timeline=timeline).plot())["Services"]

    x = {text.get_text(): text.get_position()[0] for text in axes.texts}
    assert x["nginx:1.27"] < 10 < x["nginx:1.28"]
    assert {"0", "1", "2"} <= set(x)


def test_a_raft_only_figure_has_values_and_failed_pre_votes_and_no_words_of_the_swarm() -> None:
    cluster = SERVERS | {"raft": RAFT | {"pre_vote": True}}
    timeline = [{"at": "0.5s", "propose": "m1", "value": "x=1"}, {"at": "1s", "partition": "m3", "for": "2s"}]

    figure = run(cluster=cluster, timeline=timeline, duration="5s", expect=[{"convergence": "waived"}]).plot()

    (mark,) = [line for line in panels(figure)["Servers"].lines if line.get_label() == "failed pre-vote"]
    assert 1.1 < mark.get_xdata()[0] < 1.31
    assert mark.get_ydata()[0] == 2.5
    assert sum(text.startswith("x=1") for text in words(panels(figure)["Logs"])) >= 3
    assert not [text for text, _ in texts(figure) if re.search("(?i)manager|swarm|port", text)]


def test_a_join_shows_the_curve_of_the_nodes_that_know_it() -> None:
    expect = [{"node": "w10", "gossip": "alive", "within": "3s", "after": "join"}]
    result = run(cluster={"managers": 1, "workers": 9}, timeline=[{"at": "10s", "join": "w10"}], expect=expect)

    found = panels(result.plot())

    assert list(found) == ["Faults and commands", "Expectations", "Gossip"]
    corners = found["Gossip"].collections[-1].get_paths()[0].vertices
    assert corners[:, 0].min() > 10
    assert len(set(corners[:, 1])) > 5


def test_a_panel_displays_itself_in_a_notebook() -> None:
    axes = plots.replicas(crash())

    assert isinstance(axes, Axes)
    assert axes._repr_png_().startswith(b"\x89PNG")


def test_the_page_and_a_saved_trace_have_the_rows_of_the_figure() -> None:
    result = crash({"service": "web", "restored_within": "5s"}, duration="40s")

    assert re.findall(r'class="failed" x="([^"]*)"', page(result)) == ["25.00%"]
    assert saved_result(read_trace(trace_lines(result), "run")).rows == verdict_rows(result)


def last_drawn_change(figure: Figure, end: float) -> float:
    """Return the latest time before the right edge at which a shape of a panel has a corner, or a mark stands."""
    found = time_panels(figure)
    latest = 0.0
    for title, axes in found.items():
        if title in ("Expectations", "Checks"):
            xs = [x for label in ("does not hold", "fails", "counted event") for x in marks(figure, label, end)]
        else:
            shapes = [each for each in axes.collections if type(each).__name__ != "LineCollection"]
            xs = [x for each in shapes for path in each.get_paths() for x in path.vertices[:, 0]]
            xs += [x for line in axes.lines if line.get_transform() is not axes.transAxes for x in line.get_xdata()]
            xs += [text.get_position()[0] for text in axes.texts if text.get_transform() is axes.transData]
        edge = list(found.values())[-1].get_xlim()[1]
        latest = max([latest, *(x for x in xs if x < edge * 0.9999)])
    return latest


WITH_LASTING_HARM = 20826016


def check_figure(result: swarmsim.Result) -> None:
    figure, end = result.plot(), result.ended_at / 1e6
    boxes, found = texts(figure), time_panels(figure)
    assert not overlaps(boxes)
    assert not cut_off(boxes, figure)
    if is_long(result.history):
        return
    for state, label in (("FAIL", "failed"), ("UNKNOWN", "undecided")):
        failed = [v for v in result.verdicts if v.state == state]
        ends = [v.violations[0].at if (v.name, state) == ("timeline", "FAIL") else v.certain_at for v in failed]
        ends = [v.at if at is None else at for v, at in zip(failed, ends, strict=True)]  # when lasting harm began
        named = [end if at is None else at / 1e6 for at in ends]
        assert not named or sorted(marks(figure, label, end)) == pytest.approx(sorted(named), abs=0.01)
    for title, axes in found.items():
        shapes = [each for each in axes.collections if type(each).__name__ != "LineCollection"]
        has_labels = any(text.get_transform() is axes.transData for text in axes.texts)
        has_curve = any(len(line.get_xdata()) > 1 and line.get_zorder() > 2 for line in axes.lines)
        assert title not in TIME_PANELS or shapes or has_labels or has_curve, f"{title} is empty"
    lowest, last = list(found.values())[-1], last_drawn_change(figure, end)
    if "Managers" in found or "Servers" in found:  # the label of a candidate counts its terms
        last = max(last, *(node.term.times[-1] / 1e6 for node in result.history.nodes.by_name.values()))
    share = last / lowest.get_xlim()[1] * lowest.get_position().width / 0.85  # of the whole axis
    assert share > 0.66 or not result.history.entries.actions


@pytest.mark.slow
@pytest.mark.parametrize("path", nightly.sample(16, SHIPPED), ids=lambda path: path.stem)
def test_the_figure_of_a_shipped_scenario_is_complete_and_legible(path: Path) -> None:
    check_figure(swarmsim.run(str(path), seed=1))


@pytest.mark.slow
@pytest.mark.parametrize("seed", [WITH_LASTING_HARM, *nightly.first(8, runbooks.seeds(100))])
def test_the_figure_of_a_generated_scenario_is_complete_and_legible(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    timings = [{}, {"from": "steady"}, {"within": "10s", "after": "first"}, {"at": "first + 3s"}]
    expect = [condition | rng.choice(timings) for condition in rng.sample(runbooks.conditions(data), 3)]

    check_figure(swarmsim.run(swarmsim.Scenario(**data, expect=[*expect, {"restored_within": "20s"}])))
