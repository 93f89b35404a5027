"""The page of a long run opens on its uptime, and a click on an outage goes there."""

import re

import pytest
from playwright.sync_api import expect

from swarmsim.analysis.history import History
from swarmsim.analysis.web import uptime
from tests.analysis.report.test_long_runs import LONG_NAME, site, year
from .driver import chromium
from .test_layout import LARGE_LAPTOP, PHONE, axe, report, serious_violations  # noqa: F401 (`axe` is a fixture)

pytestmark = pytest.mark.slow

#: Returns the position of the last pixel that has the color of a time down.
LAST_MARK = """(canvas) => {
  const { data, width } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const pixel = new Uint32Array(data.buffer).lastIndexOf(0xff0b36b3);
  return { x: pixel % width, y: Math.floor(pixel / width) };
}"""


@pytest.fixture(scope="module")
def browser():
    with chromium() as opened:
        yield opened


@pytest.mark.parametrize("viewport", [LARGE_LAPTOP, PHONE], ids=["1440", "390"])
def test_the_answer_is_on_the_first_screen_and_a_mark_brings_the_cluster_into_view(browser, tmp_path, viewport):
    with report(browser, site().html(), tmp_path, viewport=viewport) as page:
        expect(page.locator(".strip b")).to_have_text(["port 80", "db", LONG_NAME, "(leader)"])
        for selector in ("#sentence:has-text('% uptime (port 80)')", "#uptime .bad:has-text('Data at risk')", ".strip"):
            expect(page.locator(selector).first).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") == viewport["width"]
        marks = page.locator(".strip").first.locator("a")
        assert marks.first.bounding_box()["height"] > 2 * marks.last.bounding_box()["height"]

        marks.first.press("Enter")
        expect(page.locator("#now")).to_have_text("03h00m00.000s")
        expect(page.locator("#picture")).to_be_in_viewport(ratio=0.9)


def test_a_crowded_strip_keeps_its_longest_outage_and_counts_the_others(monkeypatch):
    monkeypatch.setattr(uptime, "MAX_MARKS", 1)
    html = uptime.uptime_html(site().history)
    assert re.findall("<title>port 80 down for (.*?) · [^<]* after `crash", html) == ["2 h on day 0, 03:00"]
    assert "shorter not drawn" in html


def test_the_name_of_an_entry_point_stays_text():
    history, application = History(site().history.trace), site().history.application
    history.application = application._replace(entry_points=(application.entry_points[0]._replace(name="<i>"),))
    html = uptime.uptime_html(history)
    assert "&lt;i&gt;" in html
    assert "<i>" not in html


def test_nodes_are_in_the_order_of_their_names_although_w2_fails_first():
    assert "<th>m1</th><th>w1</th><th>w2</th>" in site().html()


def test_a_click_on_an_outage_moves_the_cursor_and_zooms_in(browser, tmp_path, axe):  # noqa: F811
    with report(browser, year().html(), tmp_path) as page:
        page.locator("#uptime a", has_text="on day 150").click()
        expect(page.locator("#now")).to_have_text("150d00h00m00.020s")
        expect(page.locator(".tick", has_text="150 d 20 s")).to_be_visible()

        page.keyboard.press("0")
        page.fill("#filter", "web")
        lanes = page.locator("#lanes")
        lanes.click(position=lanes.evaluate(LAST_MARK))
        expect(page.locator("#now")).to_have_text("300d00h00m00.020s")
        expect(page.locator(".tick", has_text="300 d 20 s")).to_be_visible()
        assert serious_violations(page, axe) == []


def test_the_lanes_label_the_outages_and_cut_no_label_short(browser, tmp_path):
    with report(browser, year().html(), tmp_path) as page:
        page.evaluate(
            "() => { window.drawn = []; CanvasRenderingContext2D.prototype.fillText = (t) => drawn.push(t); }"
        )
        page.check("#all-lanes")
        page.evaluate("() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
        labels = page.evaluate("drawn")

    assert any(re.fullmatch(r"down \d+\.\d s", label) for label in labels)
    assert not [label for label in labels if label.endswith("…")]
