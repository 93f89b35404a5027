"""Plays every lesson in Chromium, and solves each challenge by clicking, as a student would."""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from swarmsim.play.classroom import Classroom, extension
from swarmsim.play.lessons import lesson_files, load_lesson

from ..play.serving import served
from .driver import PHONE, chromium, tab

pytestmark = pytest.mark.slow

FILES = lesson_files()
START = "openClassroom(LESSONS, httpTransport('api')).then((room) => { window.page = room.page; });"


@pytest.fixture(scope="module")
def started() -> Iterator[Browser]:
    with chromium() as browser:
        yield browser


class Student:
    def __init__(self, page: Page) -> None:
        self.page = page

    def idle(self) -> None:
        self.page.locator("#panel[aria-busy=false]").wait_for(state="attached")
        self.page.evaluate("page.queue.then(() => page.queue).then(() => null)")

    def press(self, label: str) -> None:
        self.page.get_by_role("button", name=label, exact=True).click()
        self.idle()

    def choose(self, thing: str, *items: str) -> None:
        """Open the menu of a node or a service."""
        for item in items:
            self.page.locator(f"#picture [aria-label^='{thing}']").first.press("Enter")
            self.page.get_by_role("menuitem", name=item, exact=True).click()
            self.idle()

    def form(self, verb: str, target: str, **fields: str) -> None:
        self.press("More…")
        self.page.select_option("#verb", verb)
        for name, text in {verb: target, **fields}.items():
            field = self.page.locator(f"dialog [name={name}]")
            field.select_option(text) if field.evaluate("one => one.tagName") == "SELECT" else field.fill(text)
        self.press("Apply")
        expect(self.page.locator("dialog")).to_be_hidden()

    def propose(self, value: str) -> None:
        self.page.fill("#value", value)
        self.press("Propose")

    def wait(self, seconds: float) -> None:
        play = "(by) => { page.setSpeed(by * 2); return page.playUntil(page.time + by * 1e6); }"
        assert self.page.evaluate(play, seconds)
        self.idle()

    def passes(self) -> bool:
        self.press("Check")
        verdict = self.page.locator(".result-text b").first
        expect(verdict).to_have_text(re.compile("Challenge passed|Not yet"))
        return verdict.inner_text() == "Challenge passed"


@contextmanager
def student(started: Browser, name: str, address: str = "", **settings: Any) -> Iterator[Student]:
    page_code = extension([load_lesson(FILES[name])], START)
    settings = {"reduced_motion": "reduce", **settings}
    with served(Classroom({name: FILES[name]}), page_code) as root, tab(started, root + address, **settings) as page:
        one = Student(page)
        one.idle()
        yield one


def elect(s: Student, right: bool) -> None:
    if right:
        s.form("partition", "m3", peers="m1, m2")
    s.choose("m3", "Time out now")


def commit(s: Student, right: bool) -> None:
    s.propose("x=5")
    for name in ["m4"] if right else ["m4", "m5"]:
        s.choose(name, "Restart")


def lose_an_entry(s: Student, right: bool) -> None:
    if not right:
        s.propose("x=9")
        s.wait(0.1)
    s.choose("m1", "Cut off from all others")
    if right:
        s.propose("x=9")
    s.wait(0.5)
    s.choose("m1", "Reconnect")


def break_raft(s: Student, right: bool) -> None:
    s.choose("s3", "Cut off from all others")
    if right:
        s.propose("x=1")
    s.wait(0.4)
    s.choose("s3", "Reconnect", "Time out now")


def survive(s: Student, right: bool) -> None:
    for name in ["w1", "w2"] if right else ["w1"]:
        s.choose(name, "Promote to manager")
    s.wait(5)
    s.choose("m1", "Crash")


def rescue(s: Student, right: bool) -> None:
    s.form("activate", "w3")
    s.form("label", "w3" if right else "w1", labels="disk: ssd")


def rebalance(s: Student, right: bool) -> None:
    for replicas in ("8" if right else "4", "6"):
        s.form("scale", "web", replicas=replicas)
        s.wait(5)


def update(s: Student, right: bool) -> None:
    s.form("update", "api", image="api:2", order="start-first" if right else "stop-first")


def disagree(s: Student, right: bool) -> None:
    s.form("partition", "w1", **({"port": "7946"} if right else {}))


def recover(s: Student, right: bool) -> None:
    s.form("init_swarm", "m3", force_new_cluster="true")
    s.wait(5)
    for name in ["w1", "w3"] if right else ["w1"]:
        s.choose(name, "Promote to manager")
    s.form("scale", "web", replicas="8")


ATTEMPTS: list[Callable[[Student, bool], None]] = [
    *(elect, commit, lose_an_entry, break_raft, survive),
    *(rescue, rebalance, update, disagree, recover),
]


@pytest.mark.parametrize(("name", "attempt"), list(zip(FILES, ATTEMPTS, strict=True)), ids=list(FILES))
def test_a_lesson_can_be_played_and_only_a_solution_passes(
    started: Browser, name: str, attempt: Callable[[Student, bool], None]
) -> None:
    fits = (
        "document.querySelector('.lesson .body').scrollHeight <= document.querySelector('.lesson .body').clientHeight"
    )
    with student(started, name) as s:
        for step in load_lesson(FILES[name]).steps:
            expect(s.page.locator(".lesson h2")).to_have_text(step.keys.title)
            expect(s.page.locator(".result-text")).to_be_empty()
            assert s.page.evaluate("page.time") == step.start
            (s.page.locator(".choice").last if step.keys.ask else s.page.locator("#lesson-next")).click()
            expect(s.page.locator(".result-text")).not_to_be_empty()
            assert s.page.evaluate("page.time") == step.keys.until
            assert s.page.evaluate(fits), f"`{step.keys.title}` needs scrolling on a laptop"
            s.page.click("#lesson-next")
            s.idle()

        assert not s.passes()
        s.press("Start over")
        attempt(s, False)
        assert not s.passes()
        s.press("Start over")
        attempt(s, True)
        assert s.passes()


def test_the_story_does_not_go_on_before_a_prediction(started: Browser) -> None:
    with student(started, "01-elections", "#lesson=01-elections&step=2", reduced_motion="no-preference") as s:
        s.page.click("#play")
        expect(s.page.locator("#notice")).to_contain_text("Make a prediction first")
        assert s.page.evaluate("page.time") == 190_000

        chosen = "(question) => { question.querySelector('.choice').click(); return question.textContent; }"
        assert "You predict: " in s.page.eval_on_selector(".question", chosen)
        expect(s.page.locator(".question")).to_contain_text("✗ You predicted")
        assert s.page.evaluate("[page.time, page.playing]") == [300_000, False]


def test_watching_the_solution_does_not_count_as_passing(started: Browser) -> None:
    with student(started, "01-elections", "#lesson=01-elections&step=challenge", viewport=PHONE) as s:
        assert not s.passes()
        s.press("Show a solution")

        expect(s.page.locator(".goals .good")).to_have_count(2)
        expect(s.page.locator(".steps .done")).to_have_count(0)
        assert s.page.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_a_shared_link_repeats_the_run_and_a_truncated_one_is_reported(started: Browser) -> None:
    with student(started, "01-elections", "#play=raft") as s:
        s.page.get_by_role("button", name="Share…").wait_for()
        s.choose("m2", "Crash")
        s.press("Share…")
        link = s.page.get_by_label("Link", exact=True).input_value()

        with tab(started, link, reduced_motion="reduce") as other:
            other.get_by_role("button", name="Scenario…").click()
            expect(other.locator("textarea")).to_have_value(re.compile("crash: m2"))
        with tab(started, link[:-8]) as other:
            expect(other.locator("#notice")).to_contain_text("This link is incomplete")


def test_a_refused_scenario_stays_in_the_editor(started: Browser) -> None:
    text = "cluster: {managers: 1}\ncomponents: [this:Anything]  # <b>ü</b>\n"
    encoded = base64.urlsafe_b64encode(text.encode()).decode().rstrip("=")
    with student(started, "01-elections", f"#length={len(encoded)}&scenario={encoded}") as s:
        expect(s.page.locator("dialog .error")).to_contain_text("line 2: `components` loads Python code")
        expect(s.page.locator("textarea")).to_have_value(text)

        s.page.fill("textarea", "cluster: {managers: none}")
        s.press("Run")
        expect(s.page.locator("dialog .error")).to_contain_text("line 1: ")
        s.press("Close")
        s.press("Scenario…")
        expect(s.page.locator("textarea")).to_have_value("cluster: {managers: none}")


def test_typed_scenarios_outlast_examples_links_and_reloads(started: Browser) -> None:
    first, second = "cluster: {managers: 2}  # <b>mine</b>", "cluster: ["
    with student(started, "07-reconciliation", "#play=swarm") as s:
        editor = s.page.locator("#scenario")
        for text in (first, second):
            s.press("Scenario…")
            expect(editor).to_have_value(re.compile("nginx"))
            editor.fill(text)
            s.page.locator("#notice").evaluate("old => old.replaceChildren()")  # so that the new notice is awaited
            s.page.get_by_role("button", name="A swarm").click()
            expect(s.page.locator("#notice")).to_contain_text("What you typed is kept")

        s.page.evaluate("location.hash = '#length=4&scenario=eDog'")
        expect(editor).to_have_value("x: ")
        s.page.reload()
        expect(s.page.locator("dialog .error")).to_contain_text("cannot be run")

        for text in (first, second):
            s.page.get_by_role("button", name=text).click()
            expect(editor).to_have_value(text)
