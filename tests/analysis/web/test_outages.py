"""In the page of a long run, a click on an outage goes there."""

import pytest
from playwright.sync_api import expect

from tests.analysis.report.test_long_runs import year
from .driver import chromium
from .test_layout import axe, report, serious_violations  # noqa: F401 (`axe` is a fixture)

pytestmark = pytest.mark.slow

#: Returns the position of the last pixel that has the color of a time down.
LAST_MARK = """(canvas) => {
  const { data, width } = canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height);
  const pixel = new Uint32Array(data.buffer).lastIndexOf(0xff0b36b3);
  return { x: pixel % width, y: Math.floor(pixel / width) };
}"""


def test_a_click_on_an_outage_moves_the_cursor_and_zooms_in(tmp_path, axe):  # noqa: F811
    with chromium() as browser, report(browser, year().html(), tmp_path) as page:
        page.locator("#uptime a", has_text="at 150 d").click()
        expect(page.locator("#now")).to_have_text("150d00h00m00.020s")
        expect(page.locator(".tick", has_text="150 d 20 s")).to_be_visible()

        page.keyboard.press("0")
        page.fill("#filter", "web")
        lanes = page.locator("#lanes")
        lanes.click(position=lanes.evaluate(LAST_MARK))
        expect(page.locator("#now")).to_have_text("300d00h00m00.020s")
        expect(page.locator(".tick", has_text="300 d 20 s")).to_be_visible()
        assert serious_violations(page, axe) == []
