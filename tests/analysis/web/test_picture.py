"""Uses the viewer's picture with mouse and keyboard, in reports and on the live page."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

import swarmsim
from swarmsim.analysis.web import page_of_trace
from swarmsim.runner.live import Simulation
from swarmsim.tools.play.lessons import lesson_files
from swarmsim.tools.play.session import EXAMPLE, RAFT, Session, with_heartbeats
from swarmsim.tools.play.viewer import Viewer
from swarmsim.trace.events import BecameCandidate, BecameLeader, TaskPlaced
from swarmsim.trace.reader import read_trace
from tests.support import nightly
from tests.tools.play.serving import served
from .driver import LAPTOP, PAUSED, PHONE, chromium, tab

pytestmark = pytest.mark.slow

VIEWS = ("Raft", "Cluster", "Pipeline", "Gossip")


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


@contextmanager
def report(browser: Browser, html: str, folder: Path, hash_: str = "", **settings: Any) -> Iterator[Page]:
    file = folder / "report.html"
    file.write_text(html, encoding="utf-8")
    with tab(browser, file.as_uri() + hash_, **settings) as page:
        yield page


@contextmanager
def live(browser: Browser, data: dict[str, Any]) -> Iterator[tuple[Page, Session]]:
    session = Session(with_heartbeats(swarmsim.Scenario(**data)))
    with served(session, PAUSED) as address, tab(browser, address) as page:
        expect(page.locator("#views button").first).to_be_visible()
        yield page, session


def go_to(page: Page, seconds: float) -> None:
    page.evaluate(
        "async (to) => { while (page.model.end < to) await page.request({ op: 'advance', to }); page.go(to); }",
        round(seconds * 1e6),
    )


def thing(page: Page, name: str) -> Any:
    return page.locator(f'#picture [data-pick="{name}"]')


def choose(page: Page, name: str, item: str) -> None:
    thing(page, name).click()
    page.get_by_role("menuitem", name=item).click()
    expect(page.locator("#inspector")).to_be_hidden()


def show(page: Page, view: str) -> None:
    page.locator("#views").get_by_role("button", name=view).click()


# ---- reports ----------------------------------------------------------------------------------------------


def test_votes_are_labeled_and_counted_against_the_majority(browser: Browser, tmp_path: Path) -> None:
    with report(browser, swarmsim.run("commit-own-term").html(), tmp_path) as page:

        def at(seconds: float) -> list[str]:
            page.evaluate(f"location.hash = '#t={seconds}'")
            expect(page.locator("#now")).to_have_text(f"{seconds:.3f} s")
            return page.locator(".message text").all_text_contents()

        assert at(4.17) == ["✗ No"] * 3
        assert at(4.32) == ["Vote?"] * 4
        expect(page.locator(".box.in-flight")).to_have_count(0)
        assert at(4.48) == ["✓ Yes"] * 3
        expect(page.locator(".tally")).to_have_text("has 1 of 5 votes, needs 3")
        expect(page.locator(".box.in-flight")).to_have_count(3)
        at(4.51)
        expect(thing(page, "node s5")).to_have_class(re.compile("leader"))
        colours = page.eval_on_selector_all("td button.entry", "all => all.map((one) => one.className)")
        assert {re.search(r"term-\d", classes)[0] for classes in colours} == {"term-2", "term-3"}  # type: ignore[index]


def test_hiding_the_future_hides_the_verdict_and_later_events(browser: Browser, tmp_path: Path) -> None:
    with report(browser, swarmsim.run("commit-own-term").html(), tmp_path) as page:
        assert "VIOLATED" in page.inner_text("body")

        page.get_by_label("hide future").check()

        assert not re.search(r"raft safety|s5 becomes leader|s5 elected", page.inner_text("body"), re.IGNORECASE)


@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_every_view_fits_the_screen(browser: Browser, tmp_path: Path, viewport: dict[str, int]) -> None:
    with report(browser, swarmsim.run("worker-crash").html(), tmp_path, "#t=24", viewport=viewport) as page:
        for view in VIEWS:
            show(page, view)
            assert page.evaluate("document.documentElement.scrollWidth") == viewport["width"]
            assert page.eval_on_selector("#picture", "one => one.scrollHeight - one.clientHeight") <= 1, view
            for part in ("#picture", "#controls", "#explanation", "#lanes-box") if viewport is LAPTOP else ():
                expect(page.locator(part)).to_be_in_viewport(ratio=1)


def test_versions_differ_in_colour_and_label(browser: Browser, tmp_path: Path) -> None:
    with report(browser, swarmsim.run("start-first").html(), tmp_path, "#t=4") as page:
        looks = page.eval_on_selector_all(
            "button.chip.running", "all => all.map((one) => [one.lastChild.textContent, getComputedStyle(one).color])"
        )

    assert {label for label, _ in looks} == {"v1", "v2"}
    assert len({colour for _, colour in looks}) == 2


def test_the_scheduler_has_a_reason_for_each_node(browser: Browser, tmp_path: Path) -> None:
    services = {
        "web": {"image": "nginx", "deploy": {"replicas": 5, "placement": {"constraints": ["node.role==worker"]}}}
    }
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, services=services, duration="9s"))

    with report(browser, result.html(), tmp_path, "#t=9&view=pipeline") as page:
        for placed in (recorded.event for recorded in result.trace.of(TaskPlaced)):
            thing(page, f"task {placed.task}").click()
            expect(page.locator(".reasons .refused")).to_have_text("✗ m1 fails the constraints")
            expect(page.locator(".reasons .chosen")).to_contain_text(f"{placed.node} had {placed.service_tasks} of web")
        page.locator(".raft-entry").nth(3).click()
        expect(page.locator("#inspector")).to_contain_text("the scheduler assigns")
        expect(page.locator(".logs .entry.selected")).to_be_visible()


def test_a_crashed_node_is_listed_as_ready_until_the_managers_notice(browser: Browser, tmp_path: Path) -> None:
    with report(browser, swarmsim.run("worker-crash").html(), tmp_path, "#t=14&view=cluster") as page:
        expect(page.locator(".node.off")).to_contain_text("but listed READY")
        page.evaluate("location.hash = '#t=30'")
        expect(page.locator(".node.off")).to_contain_text("listed DOWN")


def test_nodes_show_their_certificates_while_a_swarm_forms(browser: Browser, tmp_path: Path) -> None:
    html = swarmsim.run(lesson_files()["05-forming-a-swarm"]).html()
    with report(browser, html, tmp_path, "#t=24&view=cluster") as page:
        expect(page.locator(".credentials")).to_have_text(
            [re.compile(text) for text in ("^manager.*authority", "^worker.*✓", "^no .*✗", "^no certificate$")]
        )
        page.evaluate("location.hash = '#t=36'")
        expect(page.locator(".certificate.for-manager")).to_have_count(2)


def test_the_routing_mesh_forwards_to_a_dead_task_until_gossip_notices(browser: Browser, tmp_path: Path) -> None:
    with report(browser, swarmsim.run(lesson_files()["09-gossip"]).html(), tmp_path, "#t=26&view=gossip") as page:
        expect(page.locator(".route .chip")).to_have_count(2)
        expect(page.locator(".route .chip.gone")).to_have_text("web.1 on w1")
        page.evaluate("location.hash = '#t=33'")
        expect(page.locator(".route .chip")).to_have_text(["web.2 on w2"])
        page.evaluate("location.hash = '#t=55'")
        expect(page.locator(".route")).to_have_count(0)


def test_a_saved_trace_shows_roles_and_logs_and_says_what_it_lacks(browser: Browser, tmp_path: Path) -> None:
    trace = read_trace(swarmsim.run("leader-crash").trace.lines(), "run.jsonl")
    elected = list(trace.of(BecameLeader))[-1]

    with report(browser, page_of_trace(trace, "run"), tmp_path, f"#t={elected.at / 1e6 + 1}&view=raft") as page:
        expect(thing(page, f"node {elected.event.node}")).to_have_class(re.compile("leader"))
        expect(page.locator(".beside")).to_contain_text("Messages and timers were not recorded")
        assert page.locator("td .entry.committed.term-3").count() > 0
        for view in VIEWS:
            show(page, view)


@pytest.mark.parametrize(
    "name", nightly.sample(2, ["from-nothing", "wiped-disk", "joint-consensus", "leader-demoted", "node-removed"])
)
def test_every_view_can_be_drawn_and_inspected_at_any_time(browser: Browser, tmp_path: Path, name: str) -> None:
    sweep = """() => {
      const slider = document.getElementById("time");
      let picked = 0;
      for (const view of "1234") {
        document.body.dispatchEvent(new KeyboardEvent("keydown", { key: view, bubbles: true }));
        for (let i = 0; i <= 20; i++) {
          slider.value = (slider.max * i) / 20;
          slider.dispatchEvent(new Event("input"));
          const things = document.querySelectorAll("#picture [data-pick]");
          picked += Boolean(things[(7 * i) % things.length]?.dispatchEvent(new MouseEvent("click", { bubbles: true })));
          if (/undefined|NaN|\\[object/.test(document.getElementById("screen").innerHTML)) return `${view} ${i}`;
        }
      }
      return picked > 40;
    }"""

    with report(browser, swarmsim.run(name).html(), tmp_path) as page:
        assert page.evaluate(sweep) is True


# ---- live -------------------------------------------------------------------------------------------------


def test_user_can_crash_the_leader_watch_the_election_and_save_the_run(browser: Browser, tmp_path: Path) -> None:
    with live(browser, RAFT) as (page, session):
        page.get_by_label("Value to propose").fill("<b>y</b>")
        page.get_by_role("button", name="Propose").click()
        expect(page.locator("td .entry:not(.committed)", has_text="<b>y</b>")).to_have_count(1)
        go_to(page, 0.1)
        expect(page.locator("td .entry.committed", has_text="<b>y</b>")).to_have_count(5)

        choose(page, "node m1", "Crash")
        choose(page, "node m3", "Time out now")
        expect(page.locator("#explanation")).to_contain_text("m3 is a candidate in term 3")
        go_to(page, 0.2)
        expect(page.locator("#explanation")).to_contain_text("m3 leads term 3")
        choose(page, "node m1", "Restart")
        expect(thing(page, "node m1")).to_have_class(re.compile("follower"))

        for label in ("Save and share", "Save…"):
            page.get_by_role("button", name=label).click()
        with page.expect_download() as download:
            page.get_by_role("button", name="Download scenario.yaml").click()
        download.value.save_as(tmp_path / "scenario.yaml")

    assert swarmsim.run(tmp_path / "scenario.yaml").digest == session.simulation.result().digest


@pytest.mark.parametrize(("button", "candidates"), [("Align timers", 4), ("Spread timers", 1)])
def test_aligned_timers_split_the_vote_and_spread_ones_do_not(
    browser: Browser, tmp_path: Path, button: str, candidates: int
) -> None:
    with live(browser, RAFT) as (page, session):
        go_to(page, 0.04)
        page.keyboard.press("x")
        expect(page.locator(".server.down")).to_have_count(1)
        page.get_by_role("button", name=button).click()
        expect(page.locator("#done li")).to_have_count(2)
        go_to(page, 0.4)

    (tmp_path / "saved.yaml").write_text(session.handle({"op": "save"})["file"], encoding="utf-8")
    result = swarmsim.run(tmp_path / "saved.yaml")
    assert result.digest == session.simulation.result().digest
    assert [candidacy.event.term for candidacy in result.trace.of(BecameCandidate)].count(3) == candidates


def test_keys_act_on_the_run_but_not_while_typing(browser: Browser) -> None:
    with live(browser, RAFT) as (page, session):
        go_to(page, 0.04)
        page.get_by_label("Value to propose").press_sequentially("x=abc")
        page.keyboard.press("Escape")
        page.keyboard.press("c")
        expect(page.locator("#value")).to_have_value("")
        choose(page, "node m4", "Crash")
        choose(page, "node m5", "Cut off")
        go_to(page, 0.08)
        page.keyboard.press("B")
        expect(page.locator(".server.down, .link.cut")).to_have_count(0)
        page.keyboard.press("r")
        expect(page.locator(".server.down")).to_have_count(1)
        go_to(page, 0.09)
        expect(page.locator(".server.follower")).to_have_count(5)
        page.keyboard.press("?")
        expect(page.locator("dialog")).to_contain_text("Align the election timers")

    assert [next(iter(action.data.items())) for action in session.user_actions] == [
        ("propose", "m1"),
        ("crash", "m4"),
        ("partition", "m5"),
        ("crash", "m1"),
    ]
    assert session.user_actions[0].data["value"] == "x=abc"


def test_a_message_can_be_inspected_and_dropped_and_a_link_cut_and_repaired(browser: Browser) -> None:
    with live(browser, RAFT) as (page, _):
        page.get_by_role("button", name="Propose").click()
        expect(page.locator("#done li")).to_contain_text("Propose")
        go_to(page, 0.005)
        page.get_by_label("AppendEntries from m1 to m2").click()
        expect(page.locator("#inspector")).to_contain_text("x=1 (T2)")
        page.get_by_role("menuitem", name="Drop this message").click()
        expect(page.locator(".message.lost")).to_have_count(1)
        go_to(page, 0.02)
        expect(page.locator("td .entry", has_text="x=1")).to_have_count(4)

        thing(page, "link m2 m3 2377").focus()  # and the same with the keyboard
        page.keyboard.press("Enter")
        page.keyboard.press("Enter")
        expect(page.locator(".link.cut")).to_have_count(1)
        go_to(page, 0.2)
        choose(page, "link m2 m3 2377", "Repair")
        expect(page.locator(".link.cut")).to_have_count(0)


def test_playing_keeps_typed_text_and_speed_and_pauses_for_a_menu(browser: Browser) -> None:
    session = Session(with_heartbeats(swarmsim.Scenario(**EXAMPLE)))
    with served(session) as address, tab(browser, address) as page:
        page.evaluate("window.unreloaded = true")
        page.get_by_label("Filter lanes").fill("web")
        expect(page.locator("button.chip.running")).to_have_count(6)

        thing(page, "node w1").click()
        expect(page.locator("#play")).to_have_text("Play")
        page.get_by_role("menuitem", name="Crash").click()

        expect(page.locator(".node.off")).to_contain_text("w1")
        expect(page.locator("#play")).to_have_text("Pause")
        assert (page.input_value("#filter"), page.input_value("#speed")) == ("web", "1")
        assert page.evaluate("window.unreloaded")


def test_playback_does_not_start_automatically_with_reduced_motion(browser: Browser) -> None:
    session = Session(swarmsim.Scenario(**RAFT))
    with served(session) as address, tab(browser, address, reduced_motion="reduce") as page:
        expect(thing(page, "node m1")).to_be_visible()
        expect(page.locator("#play")).to_have_text("Play")
        page.get_by_label("Step forward").click()
        expect(page.locator("#now")).not_to_have_text("0.000 s")


def test_a_form_keeps_its_fields_after_an_error_and_creates_a_service(browser: Browser) -> None:
    with live(browser, EXAMPLE) as (page, _):
        go_to(page, 5)
        page.get_by_role("button", name="New service").click()
        for name, text in {"create": "db", "image": "postgres", "replicas": "two"}.items():
            page.fill(f"dialog [name={name}]", text)
        page.get_by_role("button", name="Create", exact=True).click()
        expect(page.locator("dialog .error")).to_contain_text("replicas")
        assert page.input_value("dialog [name=image]") == "postgres"

        page.fill("dialog [name=replicas]", "2")
        page.keyboard.press("Enter")
        for _ in range(3):
            page.get_by_label("Scale up db").click()
        expect(page.locator("#done li")).to_have_count(4)
        go_to(page, 15)

        expect(page.locator("button.chip.running", has_text="db.")).to_have_count(5)


def test_reopened_form_keeps_the_typed_text(browser: Browser) -> None:
    with live(browser, EXAMPLE) as (page, _):
        go_to(page, 5)
        for shown, typed in [("nginx:1.27", "nginx:2"), ("nginx:2", "")]:
            thing(page, "service web").click()
            page.get_by_role("menuitem", name="Update…").click()
            expect(page.locator("dialog [name=image]")).to_have_value(shown)
            page.fill("dialog [name=image]", typed)
            page.keyboard.press("Escape")


def test_commands_go_to_the_leader_unless_another_manager_is_chosen(browser: Browser) -> None:
    with live(browser, EXAMPLE) as (page, session):
        go_to(page, 5)
        choose(page, "node m1", "Cut off")
        go_to(page, 40)
        expect(page.locator(".side h3")).to_have_text(["2 of 3 managers: quorum", "1 of 3 managers: no quorum"])
        page.get_by_label("Scale up web").click()
        expect(page.locator(".service dd").first).to_have_text("7")

        page.select_option("#via", "m1")
        page.get_by_label("Scale up web").click()
        expect(page.locator("#done li")).to_have_count(3)
        go_to(page, 65)

        leader = session.simulation.cluster.leader()
        expect(page.locator("#notice")).to_contain_text(f"m1 was asked, but {leader} is the leader")


def test_rewinding_branches_and_the_list_of_actions_keeps_its_height(browser: Browser) -> None:
    with live(browser, EXAMPLE) as (page, _):
        box = page.locator("#done-box").bounding_box()
        go_to(page, 10)
        page.evaluate("async () => { for (let i = 0; i < 30; i++) await page.act({ scale: 'web', replicas: i % 3 }); }")
        assert page.locator("#done-box").bounding_box() == box

        page.locator("#time").fill("5000000")
        choose(page, "node w1", "Drain")
        expect(page.locator("#done li")).to_have_count(2)
        page.get_by_role("button", name="Restore").click()

        expect(page.get_by_role("button", name="Undo")).to_have_count(30)


def test_a_rule_can_be_disabled_and_its_violation_is_shown(browser: Browser) -> None:
    with live(browser, RAFT) as (page, _):
        page.get_by_role("button", name="Rules").click()
        page.locator("[value=one-vote]").uncheck()
        page.get_by_role("button", name="Apply").click()
        expect(page.locator("#rules")).to_have_text("Rules: 1 off")
        choose(page, "node m1", "Crash")
        for name in ("m2", "m3"):
            choose(page, f"node {name}", "Time out now")
        go_to(page, 0.1)

        expect(page.locator("#explanation")).to_contain_text("both lead term 3")
        expect(page.locator("#violation")).to_have_text("raft safety violated")


def test_page_built_from_updates_equals_one_built_from_the_whole_run(browser: Browser) -> None:
    """The live page gets small updates, and now and then the whole run."""
    pictures = """() => [5, 12, 21, 40, 58].flatMap((time) => ["raft", "cluster", "pipeline", "gossip"].map((view) => {
      page.setView(view);
      page.go(time * 1e6);
      return document.getElementById("picture").textContent;
    }))"""
    actions = [{"crash": "m1", "for": "25s"}, {"join": "w4", "via": "m2"}, {"update": "web", "image": "nginx:2"}]
    with live(browser, EXAMPLE) as (page, _):
        for step in range(1, 121):
            go_to(page, step / 2)
            if step % 30 == 10 and actions:
                assert page.evaluate("async (action) => (await page.act(action)).ok", actions.pop(0))
        from_pieces = page.evaluate(pictures)

        page.evaluate("page.request({ op: 'details' })")

        assert page.evaluate(pictures) == from_pieces
        assert page.evaluate("page.model.story.length") > 5


def test_the_page_follows_a_simulation_that_something_else_drives(browser: Browser) -> None:
    simulation = Simulation(swarmsim.Scenario(**EXAMPLE))
    viewer = Viewer(simulation)
    simulation.advance(5_000_000)

    with served(viewer) as address, tab(browser, address) as page:
        expect(page.locator("button.chip.running")).to_have_count(6)
        expect(page.locator("#save-menu")).to_be_hidden()
        choose(page, "node w1", "Crash")
        expect(page.locator(".node.off")).to_have_count(1)

    assert not simulation.cluster.hosts["w1"].up
    assert simulation.now < 5_000_010
