"""Uses the real commands in several tabs of Chromium. Nothing that a user did may be lost."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from playwright.sync_api import Browser, BrowserContext, Page, Response, expect

from swarmsim.tools.play.lessons import lesson_files
from swarmsim.tools.play.runs import MAX_RUNS
from swarmsim.tools.play.server import MAX_REQUEST
from tests.lab.bugs import source
from tests.lab.page_steps import NEW_TERM, start_check, upload
from .browser import TIMEOUT
from .driver import LAPTOP, chromium, minimize, press

pytestmark = pytest.mark.slow

PASTE = """text => {
  const clipboardData = new DataTransfer();
  clipboardData.setData("text", text);
  document.body.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true }));
}"""
STACK = "services: {shop: {image: nginx, deploy: {replicas: 3}}}"
LESSONS = list(lesson_files())


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


@pytest.fixture
def window(browser: Browser) -> Iterator[BrowserContext]:
    """A browser whose tabs share their storage."""
    errors: list[str] = []
    with browser.new_context(viewport=LAPTOP, reduced_motion="reduce") as context:
        context.set_default_timeout(TIMEOUT * 1000)
        context.on("weberror", lambda error: errors.append(str(error.error.stack)))
        yield context
    assert not errors


@contextmanager
def running(home: Path, *arguments: str) -> Iterator[str]:
    """Run a command with its own home and without npm, and yield the address of its page."""
    env = os.environ | dict.fromkeys(("PATH", "XDG_DATA_HOME", "XDG_CACHE_HOME"), str(home))
    command = [sys.executable, "-m", "swarmsim", *arguments, "--no-browser"]
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout
            yield re.findall(r"http[^\s#]+", server.stdout.readline())[0]
        finally:
            server.terminate()


@pytest.fixture(scope="module")
def play(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with running(tmp_path_factory.mktemp("home"), "play") as address:
        yield address


def visit(window: BrowserContext, address: str) -> Page:
    page = window.new_page()
    minimize(page)
    page.goto(address)
    return page


def duplicate(page: Page) -> Page:
    """Open the address in a tab that has a copy of this one's sessionStorage."""
    with page.expect_popup() as opened:
        page.evaluate("void window.open(location.href)")
    return opened.value


def choose(page: Page, node: str, item: str) -> None:
    page.locator(f"#picture [data-pick='node {node}']").first.press("Enter")
    page.get_by_role("menuitem", name=item, exact=True).press("Enter")


def crash(page: Page, node: str) -> None:
    choose(page, node, "Crash")
    expect(page.locator("#done")).to_contain_text(f"Crash {node}")


def expect_crashes(page: Page, *nodes: str) -> None:
    expect(page.locator("#done li", has_text="Undo")).to_contain_text([f"Crash {node}" for node in reversed(nodes)])
    expect(page.locator("#done li", has_text="Undo")).to_have_count(len(nodes))


def paste_stack(page: Page) -> None:
    expect(page.locator("#picture .node").first).to_be_visible()
    page.evaluate(PASTE, STACK)
    page.wait_for_url("**/#play=own")


def test_a_link_in_a_second_tab_leaves_the_first_tab_its_run(window: BrowserContext, play: str) -> None:
    first = visit(window, play)
    paste_stack(first)
    crash(first, "w1")
    press(first, "Share…")
    press(first, "Make the link")
    link = first.get_by_label("Link", exact=True).input_value()
    first.keyboard.press("Escape")
    crash(first, "w2")

    second = visit(window, link)
    expect(second.locator("#question")).to_have_text("What happens?")
    crash(second, "m3")

    crash(first, "m2")
    expect_crashes(first, "w1", "w2", "m2")
    for page in (first, second):
        page.reload()
    expect_crashes(first, "w1", "w2", "m2")
    expect_crashes(second, "m3")


def test_a_duplicated_tab_goes_its_own_way_and_a_script_changes_neither(window: BrowserContext, play: str) -> None:
    first = visit(window, play)
    crash(first, "w1")

    second = duplicate(first)
    expect_crashes(second, "w1")
    crash(second, "w2")
    answer = first.request.post(f"{play}api", data={"op": "act", "action": {"crash": "m1"}}).json()
    crash(first, "w3")

    assert len(answer["actions"]) == 1
    for page in (first, second):
        page.reload()
    expect_crashes(first, "w1", "w3")
    expect_crashes(second, "w1", "w2")


def test_a_reload_keeps_what_was_undone_and_back_returns_to_the_first_run(window: BrowserContext, play: str) -> None:
    page = visit(window, play)
    crash(page, "w3")
    page.evaluate("location.hash = 'play=raft'")
    expect(page.locator(".server")).to_have_count(5)
    crash(page, "m2")
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_role("button", name="Restore")).to_be_visible()

    page.reload()
    page.get_by_role("button", name="Restore").click()
    expect_crashes(page, "m2")

    page.go_back()
    expect_crashes(page, "w3")


def test_a_tab_says_that_its_run_was_dropped_and_a_reload_repeats_it(window: BrowserContext, play: str) -> None:
    page = visit(window, play)
    crash(page, "w1")
    for number in range(MAX_RUNS):
        page.request.post(f"{play}api", data={"op": "open", "run": str(number)})

    page.click("#play")

    expect(page.locator("#notice .error")).to_contain_text("dropped")
    expect(page.locator("#play")).to_have_text("Play")
    page.reload()
    expect_crashes(page, "w1")


def test_reloads_drop_no_run_of_another_tab(window: BrowserContext, play: str) -> None:
    first, second = visit(window, play), visit(window, play)
    crash(first, "w1")
    crash(second, "w3")
    for number in range(MAX_RUNS - 2):
        first.request.post(f"{play}api", data={"op": "open", "run": f"other {number}"})

    for _ in range(2):
        first.reload()
        expect_crashes(first, "w1")

    crash(second, "w2")


def test_each_tab_of_lab_play_has_its_own_run(window: BrowserContext, tmp_path: Path) -> None:
    file = tmp_path / "raft.py"
    file.write_text(source("raft"), encoding="utf-8")
    with running(tmp_path, "lab", "play", str(file)) as address:
        first = visit(window, address)
        crash(first, "m1")
        second = duplicate(first)
        expect_crashes(second, "m1")
        crash(second, "m2")

        file.write_text("class Raft(", encoding="utf-8")
        expect(visit(window, address).locator("#notice .error")).to_contain_text("SyntaxError")
        first.reload()
        crash(first, "m3")
        expect_crashes(first, "m1", "m3")


def test_a_challenge_is_not_passed_by_the_run_of_another_tab(window: BrowserContext, tmp_path: Path) -> None:
    with running(tmp_path, "learn") as address:
        first = visit(window, f"{address}#lesson={LESSONS[11]}&step=challenge")
        expect(first.locator("#lesson-next")).to_be_enabled()
        title = first.inner_text("#question")
        second = visit(window, f"{address}#lesson={LESSONS[1]}&step=challenge")
        solve_lesson_2(second)

        for _ in range(2):
            with first.expect_response(lambda response: '"check"' in (response.request.post_data or "")):
                press(first, "Check")
            expect(first.locator(".result-text")).to_contain_text("Not yet")

        assert first.inner_text("#question") == title
        assert passed_lessons(first) == [2]


def solve_lesson_2(page: Page) -> None:
    expect(page.locator("#lesson-next")).to_be_enabled()
    page.fill("#value", "x=5")
    press(page, "Propose")
    expect(page.locator("#done li")).to_have_count(1)
    choose(page, "m4", "Restart")
    expect(page.locator("#done li")).to_have_count(2)
    press(page, "Check")
    expect(page.locator(".result-text")).to_contain_text("Challenge passed")


def passed_lessons(page: Page) -> list[int]:
    press(page, "Lessons")
    expect(page.locator("dialog .number")).to_have_count(len(LESSONS))
    marks = page.locator("dialog .number").all_inner_texts()
    page.keyboard.press("Escape")
    return [number for number, mark in enumerate(marks, 1) if mark == "✓"]


def saving(text: str) -> Callable[[Response], bool]:
    return lambda response: response.url.endswith("save-progress") and text in (response.request.post_data or "")


def pass_lesson_2(window: BrowserContext, address: str) -> Page:
    page = visit(window, f"{address}#lesson={LESSONS[1]}&step=challenge")
    with page.expect_response(saving("swarmsim-passed")):
        solve_lesson_2(page)
    return page


def test_the_progress_of_all_tabs_survives_a_restart(window: BrowserContext, tmp_path: Path) -> None:
    step = f"#lesson={LESSONS[0]}&step=2"
    with running(tmp_path, "learn") as address:
        lesson, lab = visit(window, address + step), visit(window, f"{address}lab.html")
        upload(lab, source("raft", NEW_TERM, "self.log[0]"))
        pass_lesson_2(window, address)
        with lesson.expect_response(saving('"isWatched":true')):
            lesson.locator(".choice").first.click()
        prediction = lesson.inner_text(".question")
        with lab.expect_response(saving("swarmsim-verdict")):
            start_check(lab, "elections", "1")
        for guarded, headers, status in (("lab", {"Origin": "null"}, 403), ("../lab", {}, 404)):
            for name in ("load-progress", "save-progress"):
                assert lab.request.post(f"{address}{guarded}/{name}", data="[]", headers=headers).status == status
        assert lab.request.post(f"{address}lab/save-progress", data=" " * (MAX_REQUEST + 1)).status == 413

    with running(tmp_path, "learn") as address:
        expect(visit(window, f"{address}lab.html").locator("#status")).to_have_text("FAIL elections")
        lesson = visit(window, address + step)
        expect(lesson.locator(".question")).to_have_text(prediction, use_inner_text=True)
        assert passed_lessons(lesson) == [2]
        press(lesson, "Lessons")
        press(lesson, "Start afresh…")
        with ExitStack() as stack:
            for kind in ("passed", "step", "verdict"):
                stack.enter_context(lesson.expect_response(saving(f"swarmsim-{kind}")))
            press(lesson, "Erase my progress")

    with running(tmp_path, "learn") as address:
        lesson = visit(window, address + step)
        expect(lesson.locator(".choice")).to_have_count(3)
        assert passed_lessons(lesson) == []
        lab = visit(window, f"{address}lab.html")
        expect(lab.locator("#stages button").first).to_contain_text("not checked")
        expect(lab.locator("textarea")).to_have_value(source("raft", NEW_TERM, "self.log[0]"))


def test_the_place_survives_a_restart_and_deleting_the_folder_erases_all_progress(
    window: BrowserContext, tmp_path: Path
) -> None:
    with running(tmp_path, "learn") as address:
        page = pass_lesson_2(window, address)
        with page.expect_response(saving(LESSONS[5])):
            page.evaluate(f"location.hash = 'lesson={LESSONS[5]}&step=3'")

    with running(tmp_path, "learn") as address:
        page = visit(window, address)
        expect(page).to_have_url(f"{address}#lesson={LESSONS[5]}&step=3")
        assert passed_lessons(page) == [2]

        shutil.rmtree(folder := tmp_path / "swarmsim/labs/progress")
        page.reload()

        expect(page.locator("#panel")).to_have_attribute("aria-busy", "false")
        assert (passed_lessons(page), folder.exists()) == ([], False)
        expect(visit(window, address)).to_have_url(f"{address}#lesson={LESSONS[0]}&step=0")


def test_progress_that_cannot_be_saved_or_read_is_reported_and_kept(window: BrowserContext, tmp_path: Path) -> None:
    folder = tmp_path / "swarmsim/labs/progress"
    folder.parent.mkdir(parents=True)
    folder.write_text("a file in the folder's place")
    with running(tmp_path, "learn") as address:
        page = pass_lesson_2(window, address)
        expect(page.locator("#notice .error")).to_contain_text("not saved")
        assert folder.read_text() == "a file in the folder's place"

        folder.unlink()
        with page.expect_response(saving("swarmsim-passed")):
            page.reload()
        [file] = (file for file in folder.glob("*.json") if "swarmsim-passed" in file.read_text())
        file.write_text("{")

    with running(tmp_path, "learn") as address:
        expect(visit(window, address).locator("#notice .error")).to_contain_text(str(file))
        assert file.read_text() == "{"


def test_progress_in_the_storage_of_an_earlier_release_is_taken_over(window: BrowserContext, tmp_path: Path) -> None:
    with running(tmp_path, "learn") as address:
        page = visit(window, address)
        expect(page.locator("#panel")).to_have_attribute("aria-busy", "false")
        page.evaluate("name => localStorage['swarmsim-passed-lessons'] = JSON.stringify([name])", LESSONS[2])
        with page.expect_response(saving("swarmsim-passed")):
            page.reload()
        assert page.evaluate("localStorage['swarmsim-passed-lessons']") is None  # or deleting the folder would not work

    with running(tmp_path, "learn") as address:
        assert passed_lessons(visit(window, address)) == [3]
