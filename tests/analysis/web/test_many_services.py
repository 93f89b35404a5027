"""The page shows a whole stack at once, says what is wrong with a service, and lists actions as sentences."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

import swarmsim
from .browser import evaluated
from .driver import PHONE, chromium
from .test_layout import LARGE_LAPTOP, axe, report, serious_violations  # noqa: F401 (`axe` is a fixture)
from .test_playground import play

pytestmark = pytest.mark.slow

CARDS = ".service:not(.waiting)"
ON_W2 = {"placement": {"constraints": ["node.hostname == w2"]}}
COLORS = "(all) => all.map((element) => getComputedStyle(element).getPropertyValue('--hue'))"


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as started:
        yield started


def stack(count: int) -> dict[str, Any]:
    """Return a scenario with five nodes. Its last service can run only on w2, and the others only elsewhere."""
    elsewhere = {"replicas": 2, "placement": {"constraints": ["node.hostname != w2"]}}
    services = {f"shop_part{i}": {"image": "app:1", "deploy": elsewhere} for i in range(count - 1)}
    services["shop_db"] = {"image": "db:1", "deploy": ON_W2}
    return {"cluster": {"managers": 3, "workers": 2}, "services": services}


def html_of(data: dict[str, Any], *timeline: dict[str, Any]) -> str:
    return swarmsim.run(swarmsim.Scenario(**data, timeline=list(timeline), duration="60s")).html()


def names_at(page: Page, seconds: float) -> list[str]:
    page.fill("#time", str(round(seconds * 10**6)))
    return page.locator(f"{CARDS} .title").all_text_contents()


@pytest.mark.parametrize("count", [1, 12, 40])
def test_every_service_is_in_view_and_the_broken_one_is_first(
    browser: Browser,
    axe: str,  # noqa: F811
    tmp_path: Path,
    count: int,
) -> None:
    data = stack(count)
    html = html_of(data, {"at": "20s", "crash": "w2"})
    with report(browser, html, tmp_path, "#view=cluster", viewport=LARGE_LAPTOP) as page:
        assert names_at(page, 19) == list(data["services"])
        assert names_at(page, 55) == ["shop_db", *list(data["services"])[:-1]]

        for card in page.locator(CARDS).all():
            expect(card).to_be_in_viewport(ratio=0.99)
        expect(page.locator(".service.down")).to_have_count(1)
        assert len(set(page.locator(CARDS).evaluate_all(COLORS))) == count
        of_db = page.locator(":is(.service, .chip)[title^=shop_db]").evaluate_all(COLORS)
        assert (len(of_db) > 1, len(set(of_db))) == (True, 1)
        assert serious_violations(page, axe) == []

        page.set_viewport_size({"width": PHONE["width"], "height": PHONE["height"]})
        page.wait_for_function("() => document.documentElement.scrollWidth === 390")
        assert serious_violations(page, axe) == []


def test_cards_stay_in_place_while_services_start_scale_or_crash_in_a_loop(browser: Browser, tmp_path: Path) -> None:
    data = stack(5)
    kills = [{"at": f"{at}s", "kill": "shop_db.1"} for at in (30, 39, 48)]
    html = html_of(data, {"at": "15s", "scale": "shop_part2", "replicas": 4}, *kills)
    with report(browser, html, tmp_path, "#view=cluster") as page:
        assert {tuple(names_at(page, at / 2)) for at in range(1, 40)} == {tuple(data["services"])}
        assert {names_at(page, at)[0] for at in range(31, 56)} == {"shop_db"}


@pytest.mark.parametrize(
    ("deploy", "action", "seconds", "caption"),
    [
        ({}, {}, 1, "web is starting"),
        ({}, {}, 30, "Every service has"),
        ({"placement": {"constraints": ["node.labels.disk == ssd"]}}, {}, 30, "web is down: no suitable node"),
        ({"mode": "global", "placement": {"constraints": ["node.labels.a == b"]}}, {}, 30, "web is down: no node"),
        ({"replicas": 6, "placement": {"max_replicas_per_node": 1}}, {}, 30, "5 of its 6 desired replicas: no suit"),
        ({}, {"kill": "web.1"}, 22, "web is down: web.1 failed"),
        ({"restart_policy": {"condition": "none"}}, {"exit": "web.1"}, 50, "web is down."),
        (ON_W2, {"crash": "w2"}, 21, "web is down. w2 is off"),
    ],
)
def test_the_caption_says_why_a_service_lacks_replicas(
    browser: Browser, tmp_path: Path, deploy: Any, action: Any, seconds: int, caption: str
) -> None:
    data = {"cluster": {"managers": 3, "workers": 2}, "services": {"web": {"image": "web:1", "deploy": deploy}}}
    html = html_of(data, *([{"at": "20s", **action}] if action else []))
    with report(browser, html, tmp_path, f"#t={seconds}&view=cluster") as page:
        assert caption in page.inner_text("#explanation")


def test_actions_and_branches_are_listed_with_rounded_times(browser: Browser) -> None:
    with play(browser) as user:
        user.wait(12.345678)
        user.choose("node w1", "Crash")
        user.wait(7.658401)
        user.choose("node w1", "Restart")

        expect(user.page.locator("#done .when")).to_have_text(["20 s", "12.3 s"])
        expect(user.page.locator("#done span")).to_have_text(["Restart w1", "Crash w1 for 7.7 s"])

        user.page.get_by_role("button", name="Undo").first.click()
        expect(user.page.locator("#done span")).to_have_text(
            ["2 actions, up to 20 s. Last: End a fault", "Crash w1"],
        )


def test_a_sentence_keeps_every_setting_and_rounds_only_durations() -> None:
    sentences = {
        "Scale web to 0 through m1": {"scale": "web", "replicas": 0, "via": "m1"},
        "Cut w1, w2 off from m1 for 260 ms (direction in)": {
            "for": "260.4ms", "partition": ["w1", "w2"], "peers": "m1", "direction": "in",
        },
        "Propose 1.2345s to m1": {"propose": "m1", "value": "1.2345s"},
        "Remove node w1 (force)": {"remove_node": "w1", "force": True},
        "Create db (image db:1, replicas 2)": {"create": "db", "service": {"image": "db:1", "deploy": {"replicas": 2}}},
    }  # fmt: skip
    code = "say(data.map((action) => actionSentence(action, ['partition'])).join('|'));"

    said = evaluated(code, ("model.js", "action_text.js"), list(sentences.values()))

    assert said.split("|") == list(sentences)
