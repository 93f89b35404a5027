"""Plays every lesson in Chromium, and solves each challenge by clicking, as a student would."""

import base64
import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from swarmsim.cli import app
from swarmsim.tools.play.classroom import Classroom, extension
from swarmsim.tools.play.lessons import lesson_files, load_lesson
from tests.support import nightly
from tests.tools.play.serving import served
from .driver import PAUSED, PHONE, chromium, press, tab

pytestmark = pytest.mark.slow

FILES = lesson_files()
START = "openClassroom(LESSONS, httpTransport('api')).then((room) => { window.page = room.page; });"
FIRST_STEP = '{"op": "lesson", "name": "01-elections", "step": 0}'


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
        press(self.page, label)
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
        for summary in self.page.locator("dialog summary").all():
            summary.click()
        for name, text in {verb: target, **fields}.items():
            field = self.page.locator(f"dialog [name={name}]")
            field.select_option(text) if field.evaluate("one => one.tagName") == "SELECT" else field.fill(text)
        self.press("Apply")
        expect(self.page.locator("dialog")).to_be_hidden()

    def propose(self, value: str) -> None:
        self.page.fill("#value", value)
        self.press("Propose")

    def wait(self, seconds: float) -> None:
        play = "(by) => { page.setSpeed(by * 20); return page.playUntil(page.time + by * 1e6); }"
        assert self.page.evaluate(play, seconds)
        self.idle()

    def watch(self) -> None:
        self.page.locator(".choice, #lesson-next").first.click()
        expect(self.page.locator(".result-text")).not_to_be_empty()

    def reload(self) -> None:
        """As on the static site, the simulator forgets its run."""
        self.page.route("**/api", lambda route: route.continue_(post_data=FIRST_STEP), times=1)
        self.page.reload()
        self.idle()

    def passes(self) -> bool:
        self.press("Check")
        verdict = self.page.locator(".result-text b").first
        expect(verdict).to_have_text(re.compile("Challenge passed|Not yet"))
        return verdict.inner_text() == "Challenge passed"


@contextmanager
def student(started: Browser, name: str, address: str = "", **settings: Any) -> Iterator[Student]:
    file = FILES.get(name, name)
    lesson = load_lesson(file)
    page_code = extension([lesson], START)
    settings = {"reduced_motion": "reduce", **settings}
    with served(Classroom({lesson.name: file}), page_code) as root, tab(started, root + address, **settings) as page:
        player = Student(page)
        player.idle()
        yield player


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
    s.wait(0.1)
    s.choose("s3", "Reconnect", "Time out now")


def survive(s: Student, right: bool) -> None:
    for name in ["w1", "w2"] if right else ["w1"]:
        s.choose(name, "Promote to manager")
    s.wait(5)
    s.choose("m1", "Crash")


def rescue(s: Student, right: bool) -> None:
    s.form("activate", "w3")
    s.form("label", "w3" if right else "w1", labels="disk=ssd")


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


def save_an_entry(s: Student, right: bool) -> None:
    s.choose("s1", "Restart")
    s.choose("s1" if right else "s2", "Time out now")
    if not right:
        s.form("partition", "s1")


def forget_the_log(s: Student, right: bool) -> None:
    for item in ("Crash", "Restart"):
        for name in ["s1", "s2", "s3"] if right else ["s3"]:
            s.choose(name, item)


def force_a_snapshot(s: Student, right: bool) -> None:
    s.choose("s2", "Crash")
    for value in range(4 if right else 1):
        s.propose(f"x={value}")
    s.wait(0.05)
    s.choose("s2", "Restart")


def replace_a_server(s: Student, right: bool) -> None:
    if right:
        s.choose("s3", "Remove from the members")
        s.wait(0.08)
    s.choose("s4", "Add to the members")


def read_the_past(s: Student, right: bool) -> None:
    s.choose("s3", "Time out now")
    s.wait(0.07)
    s.choose("s3", "Cut off from all others")
    s.choose("s1", "Time out now")
    if right:
        s.wait(0.05)
        s.propose("x=1")
        s.wait(0.05)
    s.choose("s3", "Read from it")


def lose_a_replica(s: Student, right: bool) -> None:
    if not right:
        s.choose("m1", "Crash")
    s.form("kill", "web.2")
    if right:
        s.choose("m1", "Crash")


ATTEMPTS: list[Callable[[Student, bool], None]] = [
    *(elect, commit, lose_an_entry, break_raft, survive),
    *(rescue, rebalance, update, disagree, recover),
    *(save_an_entry, forget_the_log, force_a_snapshot, replace_a_server, read_the_past),
    lose_a_replica,
]


#: By lesson and step: the texts of all elements of the picture that match a selector, at the end of the step.
SHOWN: dict[tuple[str, int], dict[str, list[str]]] = {
    ("01-elections", 0): {".logs, .term": [], "#captions p:last-child": ["m1 has a majority"]},
    ("01-elections", 3): {".server.down .term": ["term 1"] * 2, ".server.leader .term": ["term 2"]},
    ("02-log-replication", 1): {".entry.snapshot": [], "[data-pick='entry m1 1']": ["T1x=1"]},
    ("03-partitions", 3): {".client.waiting": ["x=2"], ".client.answered": ["x=3"], "td.data": ["1", "1", *"333"]},
    ("04-raft-rules", 4): {".entry .flag s": ["x=1"] * 4, ".violation": ["safety is violated"]},
    ("04-raft-rules", 5): {".flag, .violation": []},
    ("06-five-stages", 4): {".chip .detail": ["10.0.0.", "on w1", "10.0.0.", "on w2"]},
    ("07-reconciliation", 2): {".node.off .countdown.overdue": ["timeout in"], ".node:not(.off) .countdown": []},
    ("08-rolling-updates", 3): {".node .failed": ["v3✗ failed"], ".countdown": [], "#captions": ["web.3 fails"]},
    ("08-rolling-updates", 4): {".node .failed": []},
    ("08-rolling-updates", 5): {".node .failed": ["v2✗ failed"] * 3, "#captions": ["fails"]},
    ("09-gossip", 4): {".lost-requests.bad": ["Requests lost so far"]},
    ("10-lost-quorum", 2): {".quorum-card.lost": ["No quorum"]},
    ("11-log-repair", 5): {"td.data": ["x=3", "x=4", "x=4"], ".entry .flag s": ["no-op", "x=4"]},
    ("12-persistence", 3): {".server.leader": ["s1", "s2"]},
    ("13-snapshots", 3): {"td.data": ["x=5y=2"] * 3, "td .entry:not(.empty)": ["to index 8, T1x=5 y=2"] * 3},
    ("14-membership-changes", 1): {".server.outside": ["s5"], "td.members": ["s1 s2 s3 s4"] * 4 + ["–"]},
    ("14-membership-changes", 3): {
        ".voters.met": ["has 2", "has 3"],
        ".client.wrong": ["lost"],
        ".entry .flag": ["! lost"] * 2,
    },
    ("14-membership-changes", 4): {
        "td.members": ["old s1 s2 s3new s1 s2 s3 s4 s5"] * 5,
        ".voters.met": ["new", "old"],
        ".voters.unmet": ["old", "new"],
    },
    ("15-reads", 3): {".client.answered": ["x=2✓ done"], ".client.wrong": ["stale read✗ x=1"]},
}


@pytest.mark.parametrize("name", nightly.sample(3, FILES))
def test_a_lesson_can_be_played_and_only_a_solution_passes(started: Browser, name: str) -> None:
    attempt = dict(zip(FILES, ATTEMPTS, strict=True))[name]
    fits = "[...document.querySelectorAll('.lesson .body, #picture')].every((e) => e.scrollHeight <= e.clientHeight)"
    with student(started, name) as s:
        for step in load_lesson(FILES[name]).steps:
            expect(s.page.locator(".lesson h2")).to_have_text(step.keys.title)
            expect(s.page.locator(".result-text")).to_be_empty()
            assert s.page.evaluate("page.time") == step.start
            (s.page.locator(".choice").last if step.keys.ask else s.page.locator("#lesson-next")).click()
            expect(s.page.locator(".result-text")).not_to_be_empty()
            assert s.page.evaluate("page.time") == step.keys.until
            assert s.page.evaluate(fits), f"`{step.keys.title}` needs scrolling on a laptop"
            presented = f"page.present(true); page.redraw(); {{ const fits = {fits}; page.present(false); fits; }}"
            assert s.page.evaluate(presented), f"`{step.keys.title}` needs scrolling in a presentation"
            for selector, texts in SHOWN.get((name, step.number), {}).items():
                expect(s.page.locator("#stage").locator(selector)).to_have_count(len(texts))
                expect(s.page.locator("#stage").locator(selector)).to_contain_text(texts)
            s.page.click("#lesson-next")
            s.idle()

        assert not s.passes()
        expect(s.page.locator(".goals .seen").first).to_contain_text("Seen: ")
        s.press("Start over")
        attempt(s, False)
        assert not s.passes()
        s.press("Start over")
        attempt(s, True)
        assert s.passes()


#: Resolves to the number of matching elements at the moment when the first `trigger` appears.
COUNT_WHEN = """([trigger, counted]) => {
  page.refreshDetails = () => {}; // as on a machine that never has time for it
  window.counted = new Promise((resolve) => {
    const look = () => document.querySelector(trigger) && resolve(document.querySelectorAll(counted).length);
    new MutationObserver(look).observe(document.body, { childList: true, subtree: true });
  });
}"""


@pytest.mark.parametrize(
    ("name", "step", "marks", "count"),
    [("04-raft-rules", 4, ".violation, .entry .flag", 5), ("09-gossip", 4, ".lost-requests.bad", 1)],
)
def test_a_result_appears_together_with_its_marks(
    started: Browser, name: str, step: int, marks: str, count: int
) -> None:
    with student(started, name, f"#lesson={name}&step={step}", reduced_motion="no-preference") as s:
        s.page.evaluate(COUNT_WHEN, [".result-text p", marks])
        s.page.evaluate("page.setSpeed(page.speed * 20)")

        s.watch()

        assert s.page.evaluate("counted") == count


def test_a_violation_in_free_play_appears_together_with_its_event(started: Browser) -> None:
    with student(started, "15-reads", "#lesson=15-reads&step=challenge") as s:
        s.page.evaluate(COUNT_WHEN, [".client.wrong", ".violation"])

        read_the_past(s, True)
        s.wait(0.01)

        assert s.page.evaluate("counted") == 1


@pytest.mark.parametrize("step", ["2", "challenge"])
def test_the_slider_moves_freely_within_what_has_been_watched(started: Browser, step: str) -> None:
    with student(started, "01-elections", f"#lesson=01-elections&step={step}") as s:
        s.wait(0.2) if step == "challenge" else s.watch()

        for time in (150_000, 270_000):
            s.page.fill("#time", str(time))
            assert s.page.evaluate("page.time") == time


@pytest.mark.parametrize("name", nightly.first(1, ["03-partitions", "08-rolling-updates", "14-membership-changes"]))
def test_a_phone_shows_a_result_together_with_its_picture(started: Browser, name: str) -> None:
    is_visible = "(e) => e.getBoundingClientRect().top >= 0 && e.getBoundingClientRect().bottom <= innerHeight + 1"
    with student(started, name, viewport=PHONE) as s:
        for _ in load_lesson(FILES[name]).steps:
            s.watch()

            assert all(s.page.eval_on_selector(part, is_visible) for part in ("#picture > *", ".result-text"))
            s.page.click("#lesson-next")
            s.idle()


def test_a_workers_refusal_appears_only_after_the_prediction(started: Browser) -> None:
    with student(started, "05-forming-a-swarm", "#lesson=05-forming-a-swarm&step=6", viewport=PHONE) as s:
        expect(s.page.locator(".terminal")).to_have_count(0)

        s.watch()

        expect(s.page.locator(".terminal")).to_contain_text("w1$ docker node ls Error response from daemon: This node")
        assert s.page.evaluate("document.documentElement.scrollWidth <= innerWidth")


def test_promotions_finish_while_the_clock_is_paused(started: Browser) -> None:
    with student(started, "05-forming-a-swarm", "#lesson=05-forming-a-swarm&step=challenge") as s:
        for workers in (["w1"], ["w1", "w2"]):
            for name in workers:
                s.choose(name, "Promote to manager")
            s.choose("m1", "Crash")

            assert s.passes() is (len(workers) == 2)
            s.press("Start over")


def test_a_join_token_is_printed_and_fits_on_a_phone(started: Browser) -> None:
    with student(started, "05-forming-a-swarm", "#lesson=05-forming-a-swarm&step=2", viewport=PHONE) as s:
        s.watch()

        expect(s.page.locator(".terminal")).to_contain_text(re.compile(r"SWMTKN-1-\w+-\w+"))
        expect(s.page.locator("#stage")).not_to_contain_text("token of")
        assert s.page.eval_on_selector(".terminal", "(e) => e.scrollWidth <= e.clientWidth")


@pytest.mark.parametrize(
    ("step", "shown"),
    [(0, "not a swarm manager.*docker swarm init.*Swarm mode"), (10, r"web\.1 +m\d +Running.*gossip.*Lesson 9")],
)
def test_the_first_lesson_on_swarms_shows_the_basics(started: Browser, step: int, shown: str) -> None:
    with student(started, "05-forming-a-swarm", f"#lesson=05-forming-a-swarm&step={step}") as s:
        s.watch()

        expect(s.page.locator(".result-text")).to_contain_text(re.compile(shown, re.DOTALL))


def test_the_lesson_on_reconciliation_ends_at_the_lab(started: Browser) -> None:
    with student(started, "07-reconciliation", "#lesson=07-reconciliation&step=challenge") as s:
        rebalance(s, True)

        assert s.passes()
        expect(s.page.locator(".result-text a")).to_have_attribute("href", "lab.html#lab=reconciler")


def test_play_raft_opens_with_empty_logs_before_the_first_election(
    started: Browser, monkeypatch: pytest.MonkeyPatch
) -> None:
    sessions: list[Any] = []
    monkeypatch.setattr("swarmsim.tools.play.server.serve", lambda session, *_: sessions.append(session))
    assert app.main(["play", "--raft"]) == 0

    with served(sessions[0], PAUSED) as root, tab(started, root) as page:
        expect(page.locator(".server .term")).to_have_text(["term 0"] * 5)
        expect(page.locator(".server.leader, td .entry:not(.empty)")).to_have_count(0)

        page.evaluate("page.setSpeed(10); page.playUntil(1e6)")

        expect(page.locator(".server.leader")).to_have_count(1)


def test_the_playground_starts_as_the_paper_does(started: Browser) -> None:
    with student(started, "01-elections", "#play=raft") as s:
        s.page.get_by_role("button", name="Open…").wait_for()

        s.propose("x=7")

        expect(s.page.locator("[data-pick='entry m1 1']")).to_have_text("T1x=7")


def test_both_conflicting_operations_are_drawn_even_if_one_client_sent_them(started: Browser) -> None:
    operations = [("c1", "append x a", "'a'"), ("c2", "get y", "''"), ("c1", "get y", "''"), ("c1", "get x", "''")]
    changes = [(i, {"client": c, "request": r, "server": "s1", "answer": a}) for i, (c, r, a) in enumerate(operations)]
    changes += [(4, {"client": "c3", "request": "get z"}), (0, {"mark": "conflict"}), (3, {"mark": "wrong"})]
    rows = [["operation", 72_000, *change] for change in changes]
    with student(started, "15-reads") as s:
        s.page.evaluate("(rows) => { page.recording.extend({ rows }); page.redraw(); }", rows)

        for state, request in {
            "conflict": "append x a",
            "wrong": "get x",
            "answered": "get y",
            "waiting": "get z",
        }.items():
            assert s.page.locator(f".client.{state} .request").all_text_contents() == [request]


def test_lesson_does_not_advance_before_a_prediction(started: Browser) -> None:
    with student(started, "01-elections", "#lesson=01-elections&step=2", reduced_motion="no-preference") as s:
        s.page.click("#play")
        expect(s.page.locator("#notice")).to_contain_text("Make a prediction first")
        assert s.page.evaluate("page.time") == 190_000

        s.page.evaluate("page.setSpeed(page.speed * 20)")
        chosen = "(question) => { question.querySelectorAll('.choice')[1].click(); return question.textContent; }"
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


def test_answers_and_actions_survive_a_reload_and_back_returns_to_the_previous_step(started: Browser) -> None:
    with student(started, "01-elections", "#lesson=01-elections&step=2") as s:
        s.watch()
        s.press("Challenge: Elect m3")
        elect(s, True)

        s.reload()
        expect(s.page.locator("#done li")).to_have_count(2)
        assert s.passes()

        s.page.go_back()
        expect(s.page.locator(".lesson h2")).to_have_text("The leader crashes")
        expect(s.page.locator(".question")).to_contain_text("✓ Right")
        s.press("Lessons")
        s.press("Start afresh…")
        s.press("Erase my progress")
        expect(s.page.locator(".steps .done")).to_have_count(0)
        s.press("Step 2: The leader crashes")
        expect(s.page.locator(".choice")).to_have_count(3)


def test_the_legend_has_a_swatch_for_each_term_and_neutral_samples_of_states(started: Browser) -> None:
    colors = "(all) => [...new Set(all.map((one) => getComputedStyle(one).getPropertyValue('--hue')))]"
    with student(started, "03-partitions", "#lesson=03-partitions&step=2") as s:
        s.watch()

        entries = s.page.locator("td button.entry").evaluate_all(colors)
        assert len(entries) == 2
        assert s.page.locator(".legend .swatch").evaluate_all(colors) == entries
        assert not set(s.page.locator(".legend .entry").evaluate_all(colors)) & set(entries)


def test_a_restart_is_listed_in_order_and_can_be_undone(started: Browser) -> None:
    with student(started, "02-log-replication", "#lesson=02-log-replication&step=challenge") as s:
        down = s.page.locator(".server.down").count()
        s.choose("m3", "Restart")
        s.wait(0.01)
        s.propose("x=5")
        expect(s.page.locator("#done li")).to_contain_text(["x=5", "Restart m3"])
        expect(s.page.locator(".server.down")).to_have_count(down - 1)

        s.page.locator("#done li", has_text="m3").get_by_role("button", name="Undo").click()

        expect(s.page.locator(".server.down")).to_have_count(down)
        expect(s.page.locator("#done li:not(.branch)")).to_have_count(1)


def test_the_playground_keeps_its_rules_and_actions_over_a_reload(started: Browser) -> None:
    with student(started, "01-elections", "#play=raft") as s:
        s.press("Rules")
        expect(s.page.locator("[value=pre-vote]")).not_to_be_checked()
        s.page.check("[value=pre-vote]")
        s.press("Apply")
        s.choose("m2", "Crash")

        s.reload()

        expect(s.page.locator(".server.down")).to_have_count(1)
        s.press("Rules")
        expect(s.page.locator("[value=pre-vote]")).to_be_checked()


def test_aligned_timers_split_the_vote_although_heartbeats_were_on_their_way(started: Browser) -> None:
    with student(started, "01-elections", "#play=raft") as s:
        s.page.get_by_role("button", name="Open…").wait_for()
        s.wait(0.053)
        s.choose("m1", "Crash")
        s.press("Align timers")
        expect(s.page.locator("#done li")).to_have_count(2)

        s.page.click("#leap-next")

        expect(s.page.locator("#explanation")).to_contain_text("m2, m3, m4 and m5 are candidates")


def test_a_teachers_lesson_has_lists_links_highlights_and_feedback(started: Browser, tmp_path: Path) -> None:
    text = "See *this* and [that](https://example.org), not [me](javascript:x) or 2 * 3 * 4:\\n- one\\n- <b>two</b>"
    step = f'title: T, text: "{text}", until: 1s, result: R, highlight: [{{index: 2, node: m2}}]'
    step += ", ask: Q, choices: [a, b], answer: 2, feedback: {1: Not a.}"
    file = tmp_path / "own.yaml"
    lesson = f"x-lesson: {{title: T, summary: S, view: raft, steps: [{{{step}}}]}}"
    file.write_text(f"cluster: {{managers: 3, only: raft}}\n{lesson}\n", encoding="utf-8")
    with student(started, str(file)) as s:
        s.watch()

        expect(s.page.locator(".text :is(em, a, li)")).to_have_text(["this", "that", "one", "<b>two</b>"])
        expect(s.page.locator(".highlighted")).to_have_attribute("data-pick", "entry m2 2")
        expect(s.page.locator(".feedback")).to_have_text("Not a.")
        expect(s.page.locator("#lesson-next")).to_have_text("To the playground")


def test_a_shared_link_repeats_the_run_and_a_truncated_one_is_reported(started: Browser) -> None:
    with student(started, "01-elections", "#play=raft") as s:
        s.page.get_by_role("button", name="Open…").wait_for()
        s.choose("m2", "Crash")
        s.press("Share…")
        s.press("Make the link")
        link = s.page.get_by_label("Link", exact=True).input_value()

        with tab(started, link, reduced_motion="reduce") as other:
            other.get_by_role("button", name="Open…").click()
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
        expect(s.page.locator("dialog .error")).to_be_empty()
        s.press("Run")
        expect(s.page.locator("dialog .error")).to_contain_text("line 1: ")
        s.page.wait_for_timeout(1000)  # The dialog is drawn again shortly after the last key.
        s.idle()
        assert "line 1: " in s.page.inner_text("dialog .error")
        s.press("Close")
        s.press("Open…")
        expect(s.page.locator("textarea")).to_have_value("cluster: {managers: none}")


def test_typed_scenarios_survive_examples_links_and_reloads(started: Browser) -> None:
    first, second = "cluster: {managers: 2}  # <b>mine</b>", "cluster: ["
    with student(started, "07-reconciliation", "#play=swarm") as s:
        editor = s.page.locator("#scenario")
        for text in (first, second):
            s.press("Open…")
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


def test_an_action_during_a_paused_check_happens_at_the_time_shown(started: Browser) -> None:
    name = "11-log-repair"
    with student(started, name, f"#lesson={name}&step=challenge", reduced_motion="no-preference") as s:
        s.page.evaluate("page.addEventListener('time', () => page.playing && page.toggle())")
        s.press("Check")
        expect(s.page.locator("#lesson-next")).to_have_text("Check")
        shown, end = s.page.evaluate("[page.time, page.model.end]")
        assert shown < end

        s.choose("s1", "Restart")

        assert s.page.evaluate("page.journal.lifted.map(([at]) => at)") == [shown + 1]


def test_a_lesson_is_passed_once_the_actions_of_the_solution_are_undone(started: Browser) -> None:
    name = "14-membership-changes"
    with student(started, name, f"#lesson={name}&step=challenge") as s:
        assert not s.passes()
        s.press("Show a solution")
        expect(s.page.locator(".result-text")).to_contain_text("To pass the lesson")
        while count := s.page.evaluate("page.journal.done.length"):
            expect(s.page.locator(".result-text")).to_contain_text("To pass the lesson")
            s.page.evaluate("index => page.change({ op: 'undo', index })", count - 1)

        replace_a_server(s, True)

        assert s.passes()
        expect(s.page.locator(".steps .done")).to_have_text("★")


@pytest.mark.parametrize(
    ("name", "attempt", "seen"),
    [
        ("01-elections", elect, "m1 votes for m3 in term 2 at 0."),
        ("04-raft-rules", None, "the check raft safety"),
        ("05-forming-a-swarm", None, "“m1 goes down” has not happened."),
        ("10-lost-quorum", None, "As in a real swarm, managers that are gone"),
    ],
)
def test_a_wrong_attempt_is_described_in_the_words_of_the_timeline(
    started: Browser, name: str, attempt: Callable[[Student, bool], None] | None, seen: str
) -> None:
    with student(started, name, f"#lesson={name}&step=challenge") as s:
        if attempt:
            attempt(s, False)
        assert not s.passes()
        expect(s.page.locator("#panel")).to_contain_text(seen)
        assert not re.search("[`×]|no-quorum", s.page.inner_text("#panel"))


def in_challenge(started: Browser, name: str, **settings: Any) -> AbstractContextManager[Student]:
    return student(started, name, f"#lesson={name}&step=challenge", **settings)


def test_a_shown_solution_never_counts_as_the_students_own(started: Browser) -> None:
    with in_challenge(started, "02-log-replication") as s:
        restore = s.page.get_by_role("button", name="Restore")
        s.propose("x=5")  # exactly as in the solution
        assert not s.passes()
        s.press("Show a solution")
        expect(s.page.locator(".goals .good")).to_have_count(2)
        s.press("Start over")

        restore.first.click()
        s.press("Check")

        expect(s.page.locator(".goals .good")).to_have_count(2)
        expect(s.page.locator(".result-text")).to_contain_text("One solution")
        expect(s.page.locator(".steps .done")).to_have_count(0)

        s.press("Start over")
        s.reload()
        expect(restore).to_have_count(1)  # her own attempt
        s.press("Restore")
        s.choose("m4", "Restart")
        assert s.passes()


def test_a_passed_challenge_looks_passed_unless_it_has_other_actions(started: Browser) -> None:
    with in_challenge(started, "02-log-replication") as s:
        s.propose("x=6")
        s.press("Start over")
        commit(s, True)
        assert s.passes()

        s.reload()

        expect(s.page.locator(".goals .good")).to_have_count(2)
        expect(s.page.locator(".result-text")).to_contain_text("Challenge passed")
        expect(s.page.locator("#notice")).to_be_empty()

        s.press("Restore")
        s.reload()
        expect(s.page.locator(".goals .good")).to_have_count(0)
        expect(s.page.locator(".steps .done")).to_have_text("★")


def test_progress_is_erased_only_after_asking(started: Browser) -> None:
    with in_challenge(started, "02-log-replication") as s:
        commit(s, True)
        assert s.passes()

        for answer, ticks in (("Close", 1), ("Erase my progress", 0)):
            for label in ("Lessons", "Start afresh…", answer):
                s.press(label)
            expect(s.page.locator(".steps .done")).to_have_count(ticks)

        s.page.locator(".steps button", has_text="★").click()
        s.idle()
        expect(s.page.locator(".goals .good, #done button")).to_have_count(0)


def propose(value: str) -> Callable[[Student, bool], None]:
    return lambda s, _: s.propose(value)


@pytest.mark.parametrize(
    ("name", "attempt", "seen", "is_lost"),
    [
        ("02-log-replication", None, "no value was proposed", False),
        ("02-log-replication", propose("x=6"), "x=5 was not proposed, only x=6", False),
        ("02-log-replication", propose("x=5"), "at 0.500 s, x=5 is stored on 2 of 5 servers, and needs 3", False),
        ("02-log-replication", commit, "m4 restarts at 0.1", True),
        ("07-reconciliation", None, "expected w1 to have 2 running containers", False),
        ("07-reconciliation", rebalance, "from 6.6 s to", True),
        ("08-rolling-updates", update, "from 5.6 s to 7.2 s", True),
        ("11-log-repair", None, "another entry has taken its place", True),
    ],
)
def test_feedback_says_why_and_whether_only_starting_over_helps(
    started: Browser, name: str, attempt: Callable[[Student, bool], None] | None, seen: str, is_lost: bool
) -> None:
    with in_challenge(started, name) as s:
        if attempt:
            attempt(s, False)

        assert not s.passes()

        expect(s.page.locator(".goals")).to_contain_text(seen)
        expect(s.page.locator(".result-text")).to_contain_text("can no longer" if is_lost else "Go on")


@pytest.mark.parametrize("step", [3, 7])
def test_a_planned_refusal_is_not_an_error_of_the_page(started: Browser, step: int) -> None:
    with student(started, "05-forming-a-swarm", f"#lesson=05-forming-a-swarm&step={step}") as s:
        s.watch()

        expect(s.page.locator(".terminal")).to_contain_text("Error")
        expect(s.page.locator("#notice")).to_be_empty()
        assert "step-2" not in (s.page.text_content("#screen") or "")


def test_a_label_without_a_value_is_explained_in_the_terms_of_the_form(started: Browser) -> None:
    with in_challenge(started, "06-five-stages") as s:
        s.press("More…")
        s.page.select_option("#verb", "label")
        s.page.fill("dialog [name=label]", "w2")
        s.page.fill("dialog [name=labels]", "ssd")
        s.press("Apply")

        expect(s.page.locator("dialog .error")).to_have_text("A label needs a name and a value, such as disk=ssd.")


@pytest.mark.parametrize(
    ("name", "verb", "field"), [("08-rolling-updates", "update", "order"), ("09-gossip", "partition", "port")]
)
def test_a_setting_that_a_challenge_needs_is_not_folded_away(
    started: Browser, name: str, verb: str, field: str
) -> None:
    with in_challenge(started, name) as s:
        s.press("More…")
        s.page.select_option("#verb", verb)

        expect(s.page.locator(f"dialog [name={field}]")).to_be_visible()


@pytest.mark.parametrize("name", ["06-five-stages", "07-reconciliation"])
def test_a_phone_shows_the_task_without_scrolling(started: Browser, name: str) -> None:
    with student(started, name, viewport=PHONE) as s:
        expect(s.page.locator(".lesson .text")).to_be_in_viewport(ratio=1)

        s.page.locator(".steps button", has_text="★").click()
        s.idle()

        expect(s.page.locator(".lesson .goals")).to_be_in_viewport(ratio=1)
