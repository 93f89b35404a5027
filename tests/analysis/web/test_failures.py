"""The first screen of a report says what failed and why, and its chart marks the missed deadlines."""

import json
from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, expect

import swarmsim
from swarmsim.analysis.checks.verdict import FAIL, PASS, UNKNOWN, Verdict
from swarmsim.analysis.report.saved import SavedResult, trace_lines
from swarmsim.analysis.web import page_of_trace
from swarmsim.analysis.web.data import run_data
from swarmsim.analysis.web.html import render_report
from swarmsim.trace.reader import read_trace
from .driver import LAPTOP, PHONE, chromium, tab
from .test_page import Elements

MISSED = Verdict("web restored", FAIL, "too late", at=30_000_000, deadline=30_000_000)


@pytest.fixture(scope="module")
def result() -> Any:
    """A run of 60 s that misses a deadline at 30 s."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1"}},
        timeline=[{"at": "10s", "crash": "w1", "for": "30s"}],
        expect=[{"service": "web", "restored_within": "20s"}],
        duration="60s",
    )
    return swarmsim.run(scenario)


@pytest.fixture(scope="module")
def started() -> Iterator[Browser]:
    with chromium() as browser:
        yield browser


def report(result: Any, *verdicts: Verdict) -> str:
    """Return the page of the run, with these verdicts instead of its own."""
    picture = {"recording": None, "pace": {"speed": 1}, "view": "cluster"}
    data = run_data(result.history, verdicts) | {"picture": picture}
    return render_report(data, result.history, SavedResult("FAIL", verdicts), "Is web restored?")


def header(page: str) -> Elements:
    return Elements(page[page.index('<header id="top">') : page.index("</header>")])


def saved(page: str, folder: Path) -> str:
    file = folder / "report.html"
    file.write_text(page, encoding="utf-8")
    return file.as_uri()


def test_header_has_no_verdict_that_passed(result: Any) -> None:
    assert "web restored:" not in header(report(result, Verdict("web restored", PASS, "in time"))).text


def test_header_lists_failed_verdicts_before_unknown_ones_and_counts_the_rest(result: Any) -> None:
    unknown = [Verdict(f"check {i}", UNKNOWN, "undecided") for i in range(4)]

    text = header(report(result, *unknown, MISSED)).text

    assert text.index("FAIL web restored: too late.") < text.index("UNKNOWN check 0 could not be decided: undecided.")
    assert "UNKNOWN check 1 could not be decided: undecided. and 2 more" in " ".join(text.split())


@pytest.mark.parametrize("at", [None, 1])
def test_markup_in_a_failed_verdict_stays_text(result: Any, at: int | None) -> None:
    markup = '<img src="x"> & $script'

    elements = header(report(result, Verdict(markup, FAIL, markup, at=at)))

    assert f"FAIL {markup}: {markup}" in elements.text
    assert "img" not in [tag for tag, _ in elements.tags]


def test_replayed_trace_has_the_same_header_as_the_run(result: Any) -> None:
    trace = read_trace(trace_lines(result), "run.jsonl")

    assert header(page_of_trace(trace, result.scenario.name)).text == header(result.html()).text


def test_trace_without_deadlines_still_shows_the_reason(result: Any) -> None:
    *lines, last = trace_lines(result)
    record = json.loads(last)
    del record["result"]["answer"]
    for verdict in record["result"]["verdicts"]:
        del verdict["deadline"], verdict["explanation"]
    [failed] = [v for v in result.verdicts if v.state is FAIL]

    page = page_of_trace(read_trace([*lines, json.dumps(record) + "\n"], "old.jsonl"), "old.jsonl")

    assert f"FAIL {failed.name}: {failed.seen}".replace("`", "") in header(page).text


@pytest.mark.slow
@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_first_screen_has_the_whole_reason(result: Any, started: Browser, tmp_path: Path, viewport: Any) -> None:
    reason = "no suitable node; " * 20 + "x" * 200

    with tab(started, saved(report(result, replace(MISSED, seen=reason)), tmp_path), viewport=viewport) as page:
        failure = page.locator(".failure")

        expect(failure).to_contain_text(f"FAIL web restored: {reason}.")
        expect(failure).to_be_in_viewport(ratio=1)
        assert failure.evaluate("(p) => p.scrollWidth <= p.clientWidth && p.scrollHeight <= p.clientHeight")


@pytest.mark.slow
def test_chart_marks_the_deadline_unless_the_future_is_hidden(result: Any, started: Browser, tmp_path: Path) -> None:
    with tab(started, saved(result.html(), tmp_path)) as page:
        label = page.locator(".deadline")
        expect(label).to_have_text("deadline 30.0 s, missed: web restored within 20s")
        expect(label).to_be_in_viewport(ratio=1)
        left = "(element) => element.getBoundingClientRect().left"
        assert label.evaluate(left) == pytest.approx(page.locator(".cursor").evaluate(left), abs=2)

        page.keyboard.press("Home")
        page.check("#hide")

        expect(label).to_have_count(0)
        expect(page.locator(".failure").first).to_be_hidden()


@pytest.mark.slow
@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_deadline_labels_neither_overlap_nor_leave_the_chart(
    result: Any, started: Browser, tmp_path: Path, viewport: Any
) -> None:
    verdicts = [replace(MISSED, deadline=seconds * 1_000_000) for seconds in (60, 0, 30, 30, 31, 59)]
    verdicts.append(replace(MISSED, name="another expectation with the same deadline " * 9))

    with tab(started, saved(report(result, *verdicts), tmp_path), viewport=viewport) as page:
        expect(page.locator(".deadline")).to_have_count(6)
        boxes = page.locator(".titles div").evaluate_all("(all) => all.map((e) => e.getBoundingClientRect().toJSON())")
        chart = page.locator("#lanes").evaluate("(e) => e.getBoundingClientRect().toJSON()")

    assert all(chart["left"] <= box["left"] and box["right"] <= chart["right"] + 1 for box in boxes)
    for a, b in combinations(boxes, 2):
        assert a["right"] <= b["left"] or b["right"] <= a["left"] or a["bottom"] <= b["top"] or b["bottom"] <= a["top"]
