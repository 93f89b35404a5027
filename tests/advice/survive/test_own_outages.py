"""A service's own outages are kept apart from those that it inherits, in the tables and against a baseline."""

import re
from contextlib import nullcontext
from typing import Any

import pytest

from swarmsim.cli.commands import progress
from tests.advice.survive import conftest
from tests.advice.survive.conftest import Survive

NODES = "--managers 1 --workers 2"
BASELINE = f"{NODES} --failure unhealthy --failure update --baseline known.json"
CHECK = {"test": "probe", "interval": "10s", "start_period": "30s"}


def shop(reaction: str = "fail", **api: Any) -> dict[str, Any]:
    own = {"ports": ["80:80"], "x-sim": {"needs": {"cache": reaction}}, "deploy": {"replicas": 2}}
    return {"api": own | {"healthcheck": CHECK} | api, "cache": {"image": "redis:7"}}


def cells(lines: list[str], first: str) -> list[str]:
    return next(re.split(r"\s{2,}", line)[1:] for line in lines if line.startswith(first))


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize("reaction", ["fail", "exit", "unhealthy"])
def test_the_entry_point_names_the_service_whose_outage_its_own_service_inherits(
    reaction: str, survive: Survive
) -> None:
    out = survive(shop(reaction), f"{NODES} --failure broken-image:cache")

    assert (cells(out.lines, "api ×2"), cells(out.lines, "cache ×1")) == (["only inherited"], ["down forever"])
    assert cells(out.lines, "port 80")[0] == "down forever (cache)"


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("check", "is_noticed"), [(CHECK, True), ({"disable": True}, False)])
def test_an_own_hang_shows_beside_an_inherited_one(check: dict[str, Any], is_noticed: bool, survive: Survive) -> None:
    impact = survive(shop(healthcheck=check), f"{NODES} --failure unhealthy").impact("unhealthy", "api")

    assert (impact["down"], impact["own"]["down"]) == (None, 0)
    assert 100 < impact["own"]["back_after"] < 150 if is_noticed else impact["own"]["back_after"] is None


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("interval", "code"), [("12s", 0), ("45s", 1)])
def test_a_baseline_compares_an_own_outage_that_an_inherited_one_hides(
    interval: str, code: int, survive: Survive
) -> None:
    survive(shop(), f"{BASELINE} --update-baseline")

    out = survive(shop(healthcheck=CHECK | {"interval": interval}), BASELINE)

    assert (out.code, [key for key, each in out.findings.items() if each["fails"]]) == (
        code,
        [("longer-outage", "api")] * code,
    )


@pytest.mark.usefixtures("without_fixes")
def test_a_check_against_a_baseline_prints_only_the_differences(survive: Survive) -> None:
    survive(shop(), f"{BASELINE} --update-baseline")

    same, everything = survive(shop(), BASELINE), survive(shop(), f"{BASELINE} --all")
    better = survive(shop() | {"cache": {"image": "redis:7", "healthcheck": CHECK}}, BASELINE)

    assert (len(list(filter(None, same.lines))), bool(everything.headlines)) == (2, True)
    assert "no-healthcheck (cache)" in better.text


def test_a_limit_per_node_is_offered_before_more_nodes(survive: Survive) -> None:
    web = {"ports": ["80:80"]} | conftest.on("node.labels.tier == front", replicas=3)

    out = survive({"web": web}, "--managers 3 --workers 0 --label m2..m3:tier=front --failure reboots")

    assert "+ max_replicas_per_node: 2" in out.text


def test_a_fix_that_adds_nodes_names_their_labels(survive: Survive) -> None:
    web = {"ports": ["80:80"]} | conftest.on("node.labels.tier == front", replicas=2)

    out = survive({"web": web}, "--managers 3 --workers 0 --label m2..m3:tier=front --failure reboots")

    assert "tier=front" in out.text.partition("manual fix:")[2].partition("Then")[0]


def test_progress_names_its_phase_and_says_when_it_starts_again(monkeypatch: pytest.MonkeyPatch) -> None:
    shown: list[str] = []
    monkeypatch.setattr(progress, "progress_line", lambda: nullcontext(shown.append))

    with progress.progress_bar() as report:
        for phase, done in (("cases", 1), ("cases", 2), ("fixes", 1), ("fixes", 1)):
            report(done, 2, phase)

    assert [text.partition(":")[0] for text in shown] == ["cases", "cases", "fixes", "fixes, round 2"]
