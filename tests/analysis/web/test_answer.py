"""The page of a run, and that of its trace, give the terminal's answer word for word, and open at the failure."""

import json
import sys

import pytest
from playwright.sync_api import expect

import swarmsim
from swarmsim.analysis.report.columns import unwrapped
from swarmsim.analysis.report.page import report_lines
from swarmsim.analysis.report.saved import saved_result, trace_lines
from swarmsim.analysis.report.verdict_list import verdict_list
from swarmsim.analysis.web import page, page_of_trace
from swarmsim.trace.reader import read_trace
from tests.support import nightly
from tests.support.shipped import example_scenarios
from .driver import PHONE, chromium
from .test_layout import report
from .test_page import Elements, data

pytestmark = pytest.mark.slow

LAPTOP = {"width": 1280, "height": 800}
DATABASE = {
    "cluster": {
        "managers": 1,
        "workers": 2,
        "nodes": {"m1": {"availability": "drain"}, "w2": {"availability": "pause"}},
    },
    "services": {"db": {"image": "postgres:16"}},
    "timeline": [{"at": "15s", "activate": "w2"}, {"at": "20s", "crash": "w1"}],
}


@pytest.fixture(scope="module")
def browser():
    with chromium() as opened:
        yield opened


def run(**changes):
    """Run a swarm whose leader crashes at 10 s, and find the causes as the command does."""
    defaults = {
        "cluster": {"managers": 3, "workers": 1},
        "services": {"web": {"image": "web:1", "ports": ["80:80"], "deploy": {"replicas": 4}}},
        "timeline": [{"at": "10s", "crash": "m1"}],
        "duration": "100s",
    }
    result = swarmsim.run(swarmsim.Scenario(**defaults | changes), 1)
    result.find_causes()
    return result


def replayed(result):
    return page_of_trace(read_trace(trace_lines(result), "run.jsonl"), "run.jsonl")


def plain(text):
    return " ".join(text.replace("`", "").split())


def printed(result):
    with unwrapped():
        return [plain(line.text) for line in report_lines(result)]


def answer_texts(result):
    """Return the terminal's last line, and the headlines and sentences of its verdicts."""
    with unwrapped():
        lines = map(plain, verdict_list(result, has_times=True))
        kept = [line.removeprefix("= ") for line in lines if line.startswith(("PASS", "FAIL", "UNKNOWN", "= "))]
    return [printed(result)[-1], *kept]


def missing_from(html, texts):
    shown = plain(Elements(html).text)
    return [text for text in texts if text not in shown]


@pytest.mark.parametrize("file", nightly.sample(8, example_scenarios()), ids=str)
def test_a_shipped_scenario_and_its_replay_have_the_terminals_verdicts_and_last_line(file):
    result = swarmsim.run(file)
    texts = answer_texts(result)

    assert missing_from(page(result), texts) == missing_from(replayed(result), texts) == []


@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_a_count_opens_at_the_first_event_too_many_and_names_it(browser, tmp_path, viewport):
    result = run(expect=[{"event": "BecameLeader", "count": 0, "from": "steady"}])
    last_line, _, sentence, *_ = answer_texts(result)
    elected_at = result.history.nodes.leader.times[-1]

    with report(browser, result.html(), tmp_path, viewport=viewport) as opened:
        assert float(opened.inner_text("#now").removesuffix(" s")) == pytest.approx(elected_at / 1e6, abs=0.1)
        expect(opened.locator("#sentence")).to_have_text(last_line)
        expect(opened.locator(".failure")).to_contain_text(sentence)
        expect(opened.locator(".failure")).to_be_in_viewport(ratio=1)
        assert opened.evaluate("document.documentElement.scrollWidth") == viewport["width"]

        opened.check("#hide")
        expect(opened.locator("#sentence")).to_be_hidden()


def test_a_failed_run_shows_the_terminals_verdicts_and_where_the_time_went(browser, tmp_path):
    result = run(
        timeline=[
            {"at": "10s", "crash": "w1"},
            {"name": "down", "at": "crash", "when": {"node": "w1", "state": "down"}},
        ],
        expect=[
            {"service": "web", "restored_within": "10s"},
            {"service": "web", "running": 4, "within": "3s", "after": "down"},
            {"event": "RestartScheduled", "count": "1.."},
        ],
    )
    lines = printed(result)
    start = next(i for i, line in enumerate(lines) if line.startswith("Where the time went"))
    texts = [*lines[start : lines.index("", start)], *answer_texts(result)]

    for html in (result.html(), replayed(result)):
        with report(browser, html, tmp_path) as opened:
            shown = plain(opened.inner_text("body"))
        assert [text for text in texts if text not in shown] == []
        assert "Cause" not in shown


def test_a_long_run_shows_the_terminals_worst_outages_and_assumptions(browser, tmp_path, command):
    stack, html = tmp_path / "site.yml", tmp_path / "year.html"
    stack.write_text("services: {web: {image: 'nginx:1.27', ports: ['80:80']}}")
    with unwrapped():
        out = command(f"run {stack} --mtbf 60d --mttr 1h --html {html}").out
    lines = [plain(line).removeprefix("- ") for line in out.splitlines()]
    start = next(i for i, line in enumerate(lines) if line.startswith("Worst outages"))

    with report(browser, html.read_text(encoding="utf-8"), tmp_path, viewport=LAPTOP) as opened:
        shown = plain(opened.inner_text("#uptime"))
        expect(opened.locator("#sentence")).to_have_text(lines[-1])

    assert lines[0].startswith("assumed: one node")
    assert [text for text in [lines[0], *lines[start : lines.index("", start)]] if text not in shown] == []


@pytest.mark.parametrize(
    ("changes", "earliest", "latest"),
    [
        ({"expect": [{"leader_changes": 0}]}, 20, 35),
        ({"expect": [{"service": "web", "restored_within": "5s"}]}, 15, 15),
        ({"expect": [{"event": "RestartScheduled", "count": "5.."}]}, 100, 100),
        ({"timeline": [{"at": "10s", "crash": ["m1", "m2"]}], "duration": "400s"}, 10, 10),
        (DATABASE, 30, 50),
        (
            {
                "timeline": [{"at": "5s", "request": "web", "rate": "5/s", "for": "40s"}, {"at": "20s", "crash": "w1"}],
                "expect": [{"service": "web", "lost": "..3"}],
            },
            20,
            22,
        ),
    ],
    ids=["too many", "deadline", "too few", "no quorum", "lost data", "lost requests"],
)
def test_a_failed_run_and_its_replay_open_when_the_failure_happened(changes, earliest, latest):
    result = run(**changes)

    [link] = {data(html)["picture"]["failure"] for html in (page(result), replayed(result))}

    assert earliest <= float(link.removeprefix("#t=")) <= latest
    assert missing_from(replayed(result), answer_texts(result)) == []


def test_a_run_that_passed_has_no_failure_to_open_at():
    assert data(page(run()))["picture"]["failure"] == ""


def test_the_page_is_the_same_in_a_narrow_terminal(monkeypatch):
    result = run(**DATABASE)
    usual = page(result)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    monkeypatch.setenv("COLUMNS", "80")

    assert page(result) == usual


def test_a_quoted_expectation_does_not_name_its_folder():
    scenario = swarmsim.load("one-vote")
    scenario.switch([], ["one-vote"])

    assert "<code>one-vote.yaml:" in page(swarmsim.run(scenario))


def with_result(result, **changes):
    *lines, last = trace_lines(result)
    record = json.loads(last)
    record["result"] = {key: value for key, value in (record["result"] | changes).items() if value is not None}
    return read_trace([*lines, json.dumps(record)], "run.jsonl")


def test_a_trace_without_an_answer_still_has_its_verdicts_its_outage_and_its_lost_data():
    result = run(**DATABASE)
    trace = with_result(result, answer=None, data_loss="data lost: db.1 on w1 (no volume)")

    texts = [answer_texts(result)[1], "Where the time went", "data lost: db.1 on w1 (no volume)"]
    assert missing_from(page_of_trace(trace, "old"), texts) == []


def test_an_answer_that_explains_a_missing_verdict_is_not_read():
    trace = with_result(run(), answer=[[[99, ["text"], []]], "PASS", [], []])

    assert saved_result(trace).state == "UNKNOWN"
