"""Every page can be read on a laptop and on a phone, and has no serious violation of axe-core's accessibility rules."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Frame, Page, expect

import swarmsim
from swarmsim.lab.check import lab_named
from swarmsim.tools.play.session import EXAMPLE, RAFT, Session, with_heartbeats
from tests.lab import bugs
from tests.lab.page_steps import press, start_check, upload
from tests.tools.play.serving import served
from .driver import LAPTOP, PAUSED, PHONE, chromium, tab
from .test_playground import play

pytestmark = pytest.mark.slow

LARGE_LAPTOP = {"width": 1440, "height": 900}
VIEWS = ("Raft", "Cluster", "Pipeline", "Gossip")
#: Makes each upload different, because the page does not store the code that it already has.
UPLOADS = count()
AXE = Path(__file__).parents[3] / "node_modules/axe-core/axe.min.js"

SERIOUS_VIOLATIONS = """async () => {
  const rules = { "label-content-name-mismatch": { enabled: true } };
  const { violations } = await axe.run({ rules, iframes: false, resultTypes: ["violations"] });
  const serious = violations.filter(({ impact }) => ["serious", "critical"].includes(impact));
  return serious.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
}"""
#: The smallest font size among the elements, in pixels on the screen.
SMALLEST_SVG_FONT = """(all) =>
  Math.min(...all.map((text) => Number.parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a))"""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


@pytest.fixture(scope="module")
def axe() -> str:
    """The code of axe-core."""
    if not AXE.exists() and os.environ.get("CI") == "true":
        pytest.fail("CI has no axe-core: `make frontend` installs it")
    if not AXE.exists():
        pytest.skip("needs axe-core: run `make frontend`")
    return AXE.read_text(encoding="utf-8")


@pytest.fixture(scope="module")
def home(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("home")


@pytest.fixture
def learn(server: str, home: Path) -> str:
    """The address of a server on which no test has left its progress."""
    for file in home.glob("swarmsim/labs/progress/*"):
        file.unlink()
    return server


@pytest.fixture(scope="module")
def server(home: Path) -> Iterator[str]:
    """The address of `swarmsim learn`. It cannot find npm, so it downloads nothing."""
    env = os.environ | dict.fromkeys(("PATH", "XDG_DATA_HOME", "XDG_CACHE_HOME"), str(home))
    command = [sys.executable, "-m", "swarmsim", "learn", "--no-browser"]
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        address = re.search(r"http\S+", process.stdout.readline())
        assert address
        yield address[0]
        process.terminate()


@pytest.fixture(scope="module")
def worker_crash() -> str:
    return swarmsim.run("worker-crash").html()


@pytest.fixture(scope="module")
def many_nodes() -> str:
    cluster, services = {"managers": 1, "workers": 19}, {"web": {"image": "nginx"}}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, duration="9s")).html()


@contextmanager
def report(browser: Browser, html: str, folder: Path, hash_: str = "", **settings: Any) -> Iterator[Page]:
    file = folder / "report.html"
    file.write_text(html, encoding="utf-8")
    with tab(browser, file.as_uri() + hash_, **settings) as page:
        yield page


def fail_the_snapshot_stage(page: Page) -> Frame:
    """Check a solution that fails stage 5, and return the frame of its animation."""
    code = bugs.raft_with("conflicting entries kept after a snapshot")
    upload(page, f"{code}# upload {next(UPLOADS)}")
    start_check(page, "snapshots", "28")
    expect(page.locator("#status")).to_have_text("FAIL snapshots")
    expect(page.frame_locator("#animation iframe").locator("body.hides-lanes .ring")).to_be_visible()
    return page.main_frame.child_frames[0]


def serious_violations(page: Page | Frame, axe: str) -> list[str]:
    """Return the serious and critical violations in the light and in the dark color scheme."""
    page.evaluate(axe)
    violations = []
    for scheme in ("light", "dark"):
        (page.page if isinstance(page, Frame) else page).emulate_media(color_scheme=scheme)
        violations += [f"{scheme} {text}" for text in page.evaluate(SERIOUS_VIOLATIONS)]
    return violations


# ---- the lanes ----


@pytest.mark.parametrize("viewport", [LAPTOP, LARGE_LAPTOP, PHONE], ids=["1366", "1440", "390"])
def test_all_lanes_of_six_nodes_show(browser: Browser, worker_crash: str, tmp_path: Path, viewport: Any) -> None:
    with report(browser, worker_crash, tmp_path, viewport=viewport) as page:
        assert page.eval_on_selector("#lanes-box", "(box) => box.scrollHeight - box.clientHeight") == 0
        expect(page.locator(".scroll-hint")).to_be_empty()


def test_lanes_that_do_not_fit_are_counted(browser: Browser, many_nodes: str, tmp_path: Path) -> None:
    with report(browser, many_nodes, tmp_path) as page:
        hint = page.get_by_text(re.compile(r"scroll for \d+ more lanes"))
        expect(hint).to_be_in_viewport(ratio=1)

        page.locator("#lanes-box").hover()
        page.mouse.wheel(0, 1000)

        expect(page.locator(".scroll-hint")).to_be_empty()


def test_only_a_missed_deadline_is_red(browser: Browser, tmp_path: Path) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "web:1"}},
        timeline=[{"at": "10s", "crash": "w1", "for": "20s"}],
        expect=[{"service": "web", "restored_within": limit} for limit in ("10s", "40s")],
        duration="60s",
    )
    background = "(element) => getComputedStyle(element).backgroundColor"

    with report(browser, swarmsim.run(scenario).html(), tmp_path) as page:
        labels = page.locator(".deadline")
        expect(labels).to_have_text(
            ["deadline 20.0 s, missed: web restored within 10s", "deadline 50.0 s, met: web restored within 40s"]
        )
        red = page.locator(".badge.FAIL").evaluate(background)
        assert [label.evaluate(background) == red for label in labels.all()] == [True, False]


# ---- the details of a report ----


def test_the_result_shows_code_without_backticks(browser: Browser, worker_crash: str, tmp_path: Path) -> None:
    with report(browser, worker_crash, tmp_path) as page:
        expect(page.locator(".result code").first).to_have_text("docker service ls")
        assert "`" not in page.inner_text("body")


@pytest.mark.parametrize("table", ["#story", "#pipeline"])
def test_on_a_phone_an_event_is_under_its_row(browser: Browser, worker_crash: str, tmp_path: Path, table: str) -> None:
    with report(browser, worker_crash, tmp_path, viewport=PHONE) as page:
        cells = page.locator(f"{table} tbody tr").first.locator("td")
        *others, event = cells.evaluate_all("(all) => all.map((cell) => cell.getBoundingClientRect().toJSON())")

        assert event["top"] >= max(cell["bottom"] for cell in others)
        assert event["width"] > 0.8 * PHONE["width"]
        assert page.eval_on_selector(table, "(box) => box.scrollWidth - box.clientWidth") == 0


# ---- the labs ----


@pytest.mark.parametrize(("viewport", "pixels"), [(LAPTOP, 8.5), (LARGE_LAPTOP, 9)], ids=["1366", "1440"])
def test_the_labels_of_a_labs_ring_can_be_read(browser: Browser, learn: str, viewport: Any, pixels: float) -> None:
    with tab(browser, f"{learn}lab.html", viewport=viewport) as page:
        frame = fail_the_snapshot_stage(page)

        assert frame.locator(".ring text").evaluate_all(SMALLEST_SVG_FONT) >= pixels


def test_on_a_phone_the_lab_page_does_not_scroll_sideways(browser: Browser, learn: str) -> None:
    with tab(browser, f"{learn}lab.html", viewport=PHONE) as page:
        expect(page.locator("#check")).to_be_enabled()

        expect(page.locator("#stop")).to_be_in_viewport(ratio=1)
        assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"]


@pytest.mark.parametrize("lab", ["raft", "reconciler"])
def test_the_seeds_field_and_the_handout_give_the_runs_of_each_stage(browser: Browser, learn: str, lab: str) -> None:
    with tab(browser, f"{learn}lab.html#lab={lab}") as page:
        expect(page.locator("#check")).to_be_enabled()
        for stage, runs in lab_named(lab).all_stages.items():
            page.select_option("#chosen-stage", stage)

            expect(page.locator("#seeds")).to_have_attribute("placeholder", f"seeds 1..{runs}")
            assert re.search(rf"\b{runs} (runs|times|for the)", page.inner_text("#handout"))


# ---- accessibility ----


def test_screen_readers_do_not_announce_the_clock(browser: Browser, worker_crash: str, tmp_path: Path) -> None:
    with report(browser, worker_crash, tmp_path) as page:
        expect(page.locator("#now")).to_have_attribute("aria-live", "off")


@pytest.mark.parametrize("view", VIEWS)
def test_a_report_is_accessible(browser: Browser, axe: str, worker_crash: str, tmp_path: Path, view: str) -> None:
    with report(browser, worker_crash, tmp_path, reduced_motion="reduce") as page:
        page.fill("#time", "24000000")
        press(page, view)

        assert serious_violations(page, axe) == []


@pytest.mark.parametrize(
    ("name", "address"), [("commit-own-term", "#t=4.48"), ("start-first", "#t=4")], ids=["election", "update"]
)
def test_ballots_messages_and_versions_are_accessible(
    browser: Browser, axe: str, tmp_path: Path, name: str, address: str
) -> None:
    with report(browser, swarmsim.run(name).html(), tmp_path, address) as page:
        expect(page.locator(".tally, .chip small").first).to_be_visible()

        assert serious_violations(page, axe) == []


def test_a_gossip_table_that_scrolls_is_accessible(browser: Browser, axe: str, many_nodes: str, tmp_path: Path) -> None:
    with report(browser, many_nodes, tmp_path, "#t=9&view=gossip") as page:
        assert page.eval_on_selector(".beside", "(box) => box.scrollHeight > box.clientHeight")

        assert serious_violations(page, axe) == []


@pytest.mark.parametrize("scenario", [EXAMPLE, RAFT], ids=["swarm", "raft"])
def test_play_is_accessible(browser: Browser, axe: str, scenario: Any) -> None:
    session = Session(with_heartbeats(swarmsim.Scenario(**scenario)))
    with served(session, PAUSED) as address, tab(browser, address) as page:
        page.wait_for_function("() => window.page")
        page.evaluate("async () => { await page.request({ op: 'advance', to: 5e6 }); page.go(5e6); }")

        assert serious_violations(page, axe) == []


@pytest.mark.parametrize("button", ["Open…", "Nodes…", "More…", "Share…", "Save as a test"])
def test_the_playgrounds_dialogs_are_accessible(browser: Browser, axe: str, button: str) -> None:
    with play(browser) as user:
        user.start()
        user.press(button)
        expect(user.page.locator("dialog")).to_be_visible()

        assert serious_violations(user.page, axe) == []


@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
@pytest.mark.parametrize("lesson", ["03-partitions", "08-rolling-updates"])
def test_a_lesson_is_accessible(browser: Browser, axe: str, learn: str, lesson: str, viewport: Any) -> None:
    with tab(browser, f"{learn}#lesson={lesson}&step=3", viewport=viewport, reduced_motion="reduce") as page:
        page.locator("#panel[aria-busy=false]").wait_for(state="attached")
        page.locator(".choice, #lesson-next").first.click()
        expect(page.locator(".result-text")).not_to_be_empty()

        assert serious_violations(page, axe) == []


@pytest.mark.parametrize("viewport", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_the_lab_page_is_accessible(browser: Browser, axe: str, learn: str, viewport: Any) -> None:
    with tab(browser, f"{learn}lab.html", viewport=viewport) as page:
        expect(page.locator("#check")).to_be_enabled()
        assert serious_violations(page, axe) == []

        frame = fail_the_snapshot_stage(page)

        assert serious_violations(page, axe) == []
        assert serious_violations(frame, axe) == []

        frame.get_by_role("button", name="Your variables and prints").click()

        assert serious_violations(frame, axe) == []
