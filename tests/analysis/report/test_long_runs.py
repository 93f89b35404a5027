"""The reports of a long run begin with uptime, and show every outage."""

import json
import re
from functools import cache

import numpy
import pytest
from matplotlib.colors import to_rgb
from matplotlib.image import imread

import swarmsim
from swarmsim.analysis.checks.impact import Kind, describe_impact
from swarmsim.analysis.checks.uptime_summary import describe_uptime
from swarmsim.analysis.plots import status
from swarmsim.analysis.plots.sweep import Dimension
from swarmsim.analysis.plots.yearly_downtime import Bar, downtime_figure
from swarmsim.analysis.report.page import full_lines, report_lines
from swarmsim.cli.commands.times import parse_time
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import format_seconds, format_timestamp
from swarmsim.tools.suite.results import FileReport
from swarmsim.tools.suite.runs import run_one
from tests.analysis.plots.drawn import cut_off, overlaps, texts

#: The first crash degrades web. Each of the other five hits the node that has both replicas.
YEAR = {
    "cluster": {"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
    "services": {"web": {"image": "web:1", "deploy": {"replicas": 2}}},
    "timeline": [{"at": f"{50 * (i + 1)}d20ms", "crash": f"w{i % 2 + 1}", "for": "2m"} for i in range(6)],
    "duration": "365d",
}


def run(**changes):
    return swarmsim.run(swarmsim.Scenario(**YEAR | changes), gossip=False)


year = cache(run)
LONG_NAME = "customer-notification-dispatcher-backend-eu-central"


@cache
def site():
    """Return a run in which the entry point seems to need a database, which moves and leaves its data behind."""
    web = {"image": "web:1", "ports": ["80:80"], "environment": {"DB": "postgres://db/x"}, "deploy": {"mode": "global"}}
    db = {"image": "postgres:16", "volumes": ["data:/var/lib/postgresql/data"]}
    timeline = [
        {"at": "1h", "crash": "w2", "for": "2m"},
        {"at": "2h", "crash": "w1", "for": "2m"},
        {"at": "3h", "crash": ["w1", "w2"], "for": "2h"},
    ]
    services = {LONG_NAME: web | {"networks": ["back"]}, "db": db | {"networks": ["back"]}}
    return run(services=services, networks={"back": {}}, volumes={"data": {}}, timeline=timeline, duration="1d")


def report(result):
    return "\n".join(line.text for line in report_lines(result))


def test_the_report_begins_with_uptime_and_says_since_when_replicas_shared_a_node():
    text = report(year())
    assert re.match(r"web +99\.999\d\d% uptime · down 5 times", text.splitlines()[2])
    days = re.search(
        r"on day (\d+), 00:00 · the node with all replicas was lost after `crash w\d`; "
        r"they had shared it since day (\d+)",
        " ".join(text.split()),
    )
    assert int(days[1]) - int(days[2]) == 50
    assert "Only the failures that you gave are counted." in text
    assert not re.search(r"\d{5}\.\d", text)
    assert len(text.splitlines()) <= 30


def test_the_exact_time_of_an_outage_is_within_it():
    text = "\n".join(line.text for line in full_lines(year()))
    at = parse_time("--at", re.search(r"web down for .* at (.*) · ", text)[1])
    assert any(outage.since <= at < outage.until for outage in year().outages["web"])


@pytest.mark.parametrize(("duration", "is_long"), [("5h59m", False), ("6h", True)])
def test_a_run_is_long_from_six_hours_on(duration, is_long):
    assert ("100% uptime" in report(run(timeline=[], duration=duration))) == is_long


def test_a_service_that_never_starts_has_no_good_uptime():
    nowhere = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.labels.a == b"]}}}
    result = run(services={"web": nowhere}, timeline=[], duration="6h")
    assert not result.uptime["web"]
    assert ", and not recovered · no node could take a replica" in report(result)


@pytest.mark.parametrize(("condition", "recovers"), [("any", True), ("none", False)])
def test_an_outage_counts_until_the_duration_and_may_end_with_a_later_repair(condition, recovers):
    deploy = {"placement": {"constraints": ["node.hostname == w1"]}, "restart_policy": {"condition": condition}}
    timeline = [{"at": "21h30m", "crash": "w1", "mtbf": "1s", "for": "10h"}]

    result = run(services={"web": {"image": "web:1", "deploy": deploy}}, timeline=timeline, duration="1d")

    assert ("not recovered" not in describe_uptime(result.history, "web")) is recovers
    [down] = [impact.size for impact in describe_impact(result.history) if impact.kind is Kind.DOWN]
    assert down / 1e6 == pytest.approx(2.5 * 3600, abs=10)


@pytest.mark.parametrize(
    ("us", "text", "timestamp"),
    [
        (3_599_000_000, "3599.0 s", "3599.000"),
        (3_600_000_000, "1 h", "01h00m00.000s"),
        (863_999_999_999, "10 d", "10d00h00m00.000s"),
        (9_136_787_600_000, "105 d 17 h 59 min 47.6 s", "105d17h59m47.600s"),
    ],
)
def test_times_from_an_hour_up_have_days_and_hours(us, text, timestamp):
    assert (format_seconds(us), format_timestamp(us)) == (text, timestamp)
    assert parse_time("--at", text) == parse_time("--at", format_timestamp(us, " s")) == round(us, -3)


def test_every_outage_colors_pixels_of_the_figure(tmp_path):
    year().plot(tmp_path / "year.png")
    pixels = imread(tmp_path / "year.png")[:, :, :3]
    for key, count in ((status.DOWN, 5), (status.DEGRADED, 1)):
        has_color = numpy.isclose(pixels, to_rgb(key.color), atol=0.01).all(axis=2)
        in_band = numpy.isclose(pixels, to_rgb(status.UP.color), atol=0.01).all(axis=2).mean(axis=1) > 0.5
        assert numpy.diff(has_color[in_band].any(axis=0)).sum() == 2 * count  # each mark has two edges


def test_the_figure_begins_with_the_entry_point_and_cuts_no_label():
    figure = site().plot()
    labels = [text.get_text().replace("\n", " ") for axes in figure.axes for text in axes.texts]
    labels = [label for label in labels if "% uptime" in label]
    assert [label.partition(":")[0] for label in labels] == ["port 80", "db", LONG_NAME, "(leader)"]
    assert labels[0].endswith("without data · rests on a guessed dependency")
    boxes = texts(figure)
    assert overlaps(boxes) == cut_off(boxes, figure) == []


def test_a_longer_outage_has_a_higher_mark_in_the_figure():
    down = next(p for p in site().plot().axes[2].patches if p.get_facecolor()[:3] == to_rgb(status.DOWN.color))
    sizes = sorted(tuple(numpy.ptp(bar[:4], axis=0)) for bar in down.get_path().vertices.reshape(-1, 5, 2))
    assert sizes[-1][1] > 2 * sizes[0][1]  # the heights of the widest and the narrowest mark


def test_long_titles_and_notes_fit_into_the_figure_of_a_sweep():
    bar = Bar(
        200, {"stop_engine: all replicas on one node": 0.6, "crash": 0.4}, "200.0 s in 1300 outages (data is lost)"
    )
    panels = {f"{LONG_NAME}.example.com": [bar] * 2, "db": [bar] * 2}
    figure = downtime_figure("site", [Dimension("placement", [LONG_NAME, "none"], None)], panels, 100)
    boxes = texts(figure)
    assert overlaps(boxes) == cut_off(boxes, figure) == []


def test_the_dataframe_agrees_with_the_uptime():
    frame = year().outages_dataframe()
    assert list(frame.cause) == ["crash", *["crash: all replicas on one node"] * 5]
    assert 100 - year().uptime["web"] == pytest.approx(100 * frame.down.sum() / (365 * 86_400))
    assert list(run(timeline=[], duration="1m").outages_dataframe()) == list(frame)


def test_the_suite_gives_the_uptime_as_text_and_as_json(tmp_path):
    (tmp_path / "year.yaml").write_text(json.dumps(YEAR))
    record = run_one(RunSpec(str(tmp_path / "year.yaml")), 1)
    assert record.to_json()["downtime"]["web"]["uptime"] == year().uptime["web"]
    assert re.search(r"lowest uptime 99\.999\d\d% \(web\)", FileReport("year.yaml", [record]).head())


def test_the_report_blames_a_long_restart_delay_for_the_outage():
    web = {"image": "web:1", "deploy": {"restart_policy": {"delay": "24h"}}}
    result = run(services={"web": web}, timeline=[{"at": "1h", "kill": "web"}], duration="2d")
    assert "web down for 1 d on day 0, 01:00, mostly waiting for the restart delay" in report(result)


@pytest.mark.parametrize(
    ("keys", "node", "is_left_out"),
    [({}, "w1", True), ({}, "w2", False), ({"x-sim": {"needs": {"db": "fail"}}}, "w1", False)],
)
def test_a_guessed_need_that_a_workers_uptime_leaves_out_is_an_assumption(keys, node, is_left_out):
    worker = {"image": "worker:1", "environment": {"POSTGRES_HOST": "db"}, "networks": ["back"], **keys}
    db = {"image": "postgres:16", "networks": ["back"], "deploy": {"placement": {"constraints": ["node.hostname==w1"]}}}
    timeline = [{"at": "1h", "crash": node, "for": "10m"}]
    result = run(services={"worker": worker, "db": db}, networks={"back": {}}, timeline=timeline, duration="6h")
    text = " ".join(report(result).split())
    assert ("The uptime of worker leaves out a likely need for db" in text) == is_left_out
    assert ("give worker `x-sim: {needs: {db: fail}}`" in text) == is_left_out
