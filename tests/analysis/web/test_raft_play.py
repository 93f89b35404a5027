"""Proposes values in the playground of `play --raft`, in Chromium."""

from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect

import swarmsim
from swarmsim.tools.play import saved_test
from swarmsim.tools.play.pasted import scenario_of_text
from swarmsim.tools.play.playground import UNELECTED_RAFT, Playground, extension
from tests.tools.play.serving import served
from .driver import PAUSED, chromium, press, tab

pytestmark = pytest.mark.slow

IS_WHOLE = "all => all.map((e) => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight + 2)"


@pytest.fixture(scope="module")
def started() -> Iterator[Browser]:
    with chromium() as browser:
        yield browser


@pytest.fixture
def page(started: Browser) -> Iterator[Page]:
    code = extension("openPlayground(httpTransport('api')).then((opened) => { window.page = opened.page; });")
    session = Playground(swarmsim.Scenario(**UNELECTED_RAFT))
    with served(session, code) as root, tab(started, root, reduced_motion="reduce") as opened:
        while not opened.evaluate("Boolean(window.page?.queue)"):
            opened.wait_for_timeout(10)
        yield opened


def advance(page: Page, seconds: float) -> None:
    page.evaluate("page.queue.then(() => null)")
    request = "by => page.request({ op: 'advance', to: page.model.end + by }).then(() => page.go(page.model.end))"
    page.evaluate(request, round(seconds * 1e6))


def test_the_notice_of_a_missing_leader_goes_when_one_is_elected(page: Page) -> None:
    press(page, "Propose")
    expect(page.locator("#notice")).to_contain_text("none right now")
    advance(page, 1)
    expect(page.locator("#notice")).to_be_empty()


def test_a_double_click_proposes_once_and_the_value_is_shown_whole(page: Page) -> None:
    advance(page, 1)
    page.fill("#value", "grade=1.10")
    page.get_by_role("button", name="Propose", exact=True).dblclick()
    advance(page, 0.2)

    assert page.evaluate("page.journal.done.length") == 1
    logs = page.get_by_role("table", name="The Raft log of each server")  # the table of events may have the value too
    assert logs.get_by_text("grade=1.10").evaluate_all(IS_WHOLE) == [True] * 10


def test_a_saved_test_passes_whoever_wins_the_elections(page: Page, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(saved_test, "SEEDS", range(1, 3))
    advance(page, 1)
    page.evaluate("page.act({ crash: page.model.leader.at(page.time) })")
    advance(page, 1)
    press(page, "Propose")
    advance(page, 0.1)

    press(page, "Save as a test")
    expect(page.locator("dialog pre")).to_contain_text("propose: leader")

    test = scenario_of_text(page.inner_text("dialog pre"))
    assert [each["committed"] for each in test.data["expect"] if "committed" in each] == [["x=1"]]
    assert all(swarmsim.run(test, seed).passed for seed in (3, 4, 5))


def test_waiting_tasks_are_not_hidden_by_three_services(started: Browser) -> None:
    stuck = {"image": "app:1", "deploy": {"replicas": 2, "placement": {"constraints": ["node.labels.a == b"]}}}
    scenario = swarmsim.Scenario(cluster={"managers": 3}, services=dict.fromkeys(("web", "db", "queue"), stuck))
    with served(Playground(scenario), PAUSED) as root, tab(started, root) as page:
        page.wait_for_selector(".node")
        advance(page, 1)
        expect(page.locator(".service.waiting .chip")).to_have_count(6)
        assert page.locator(".services").evaluate_all(IS_WHOLE) == [True]
