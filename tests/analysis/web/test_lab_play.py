"""Plays with a student's own Raft servers in Chromium."""

from pathlib import Path

import pytest
from playwright.sync_api import expect

from swarmsim.lab.playground import extension, open_playground
from tests.lab.bugs import source
from tests.tools.play.serving import served
from .driver import chromium, tab

pytestmark = pytest.mark.slow


def test_a_student_crashes_her_leader_sees_her_mistake_and_starts_over_with_the_fix(tmp_path: Path) -> None:
    correct = source("raft", 'self.role = "leader"', 'self.role = "leader"; print("<b>won</b>", self.current_term)')
    file = tmp_path / "raft.py"
    file.write_text(correct.replace('saved.get("log", [])', "[]"), encoding="utf-8")
    with (
        served(open_playground("raft", str(file)), extension()) as address,
        chromium() as browser,
        tab(browser, address) as page,
    ):

        def choose(server: str, item: str) -> None:
            page.locator(f".server.{server}").click()
            page.get_by_role("menuitem", name=item, exact=True).click()

        prints, mistake = page.locator("#prints samp"), page.locator("#mistake")
        expect(page.locator("#play")).to_have_text("Pause")
        page.select_option("#speed", "0.2")
        expect(prints).to_have_text(["<b>won</b> 1"])
        expect(page.locator(":is(#rules, #save-menu, #timers, #propose):visible")).to_have_count(0)
        page.get_by_role("button", name="Append to x").click()
        expect(page.locator(".client.answered")).to_contain_text("'a'")
        choose("leader", "Crash")
        expect(prints).to_have_count(2)
        choose("down", "Restart")
        expect(mistake).to_contain_text("in on_start: self.log = []")
        expect(page.locator("#play")).to_have_text("Play")

        page.locator("#prints a").first.click()
        expect(prints).to_have_count(1)
        expect(mistake).to_be_hidden()

        file.write_text(correct, encoding="utf-8")
        page.click("#reset")
        expect(prints).to_have_count(0)
        page.get_by_role("button", name="Restore").click()
        expect(page.locator(".server.follower")).to_have_count(4)
        expect(mistake).to_be_hidden()
