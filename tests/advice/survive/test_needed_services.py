"""A bad release is that of one service, and a service that is down because of another one names it."""

import json
from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.run_spec import RunSpec
from tests.advice.survive.conftest import Survive, on, write_stack

NODES = "--managers 3 --workers 2"
ROLLBACK = {"order": "start-first", "failure_action": "rollback", "monitor": "90s"}


def app(needs: dict[str, str], **deploy: Any) -> dict[str, Any]:
    return {"x-sim": {"role": "stateless", "needs": needs}, "deploy": {"replicas": 3, **deploy}}


def cases(data: dict[str, Any]) -> list[str]:
    return [row["name"] for row in data["failures"]]


@pytest.mark.parametrize(
    ("kind", "reaction"), [("broken-image", "fail"), ("broken-image", "exit"), ("missing-image", "fail")]
)
def test_the_bad_release_of_a_needed_service_is_blamed_on_it(survive: Survive, kind: str, reaction: str) -> None:
    out = survive({"app": app({"db": reaction}, update_config=ROLLBACK), "db": {}}, f"{NODES} --failure {kind}")

    assert cases(out.data) == [f"{kind}:app", f"{kind}:db"]
    assert (out.code, set(out.findings)) == (0, {("no-rollback", "db"), ("dependency", "app")})
    dependency = out.findings["dependency", "app"]
    assert dependency["failures"] == [f"{kind}:db"]
    assert dependency["fixes"][0]["changes"][0]["change"] == "failure_action: rollback for db"


@pytest.mark.usefixtures("without_fixes")
def test_a_service_with_needs_is_still_blamed_for_its_own_release(survive: Survive) -> None:
    stack = {"app": app({"db": "fail"}, replicas=1), "db": {}}

    out = survive(stack, f"{NODES} --failure broken-image:app --fail-on release")

    assert (out.code, cases(out.data), set(out.findings)) == (1, ["broken-image:app"], {("no-rollback", "app")})


@pytest.mark.usefixtures("without_fixes")
def test_services_without_needs_share_one_bad_release(survive: Survive) -> None:
    assert cases(survive({"app": {}, "db": {}}, f"{NODES} --failure broken-image").data) == ["broken-image"]


@pytest.mark.usefixtures("command")
@pytest.mark.parametrize(("name", "updated"), [("broken-image", ["app", "db"]), ("broken-image:db", ["db"])])
def test_run_breaks_the_images_that_the_case_names(name: str, updated: list[str]) -> None:
    scenario = RunSpec(write_stack({"app": app({"db": "fail"}), "db": {}})).adding(failure=name).load()

    assert [entry["update"].removeprefix("site_") for entry in scenario.data["timeline"]] == updated


@pytest.mark.usefixtures("without_fixes")
def test_a_needed_service_that_cannot_be_reached_is_named(survive: Survive) -> None:
    stack = {
        "app": app({"postgres": "fail", "redis": "fail"}) | {"ports": ["80:8000"]},
        "postgres": on("node.hostname == w1"),
        "redis": on("node.hostname == w2"),
    }

    out = survive(stack, f"{NODES} --failure cut --seeds 1..3")

    assert set(out.findings) == {("dependency", "app")}
    assert not out.impact("cut", "redis")["down"] and not out.impact("cut", "postgres")["down"]
    assert "It needs redis" in out.text or "It needs postgres" in out.text


@pytest.mark.usefixtures("without_fixes")
def test_a_service_that_is_cut_off_itself_does_not_blame_its_need(survive: Survive) -> None:
    stack = {"app": app({"db": "fail"}) | on("node.hostname == w1"), "db": on("node.hostname == w2")}

    assert set(survive(stack, f"{NODES} --failure isolate:w1").findings) == {("one-node", "app")}


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("action", "code"), [("rollback", 0), ("pause", 1)])
def test_a_baseline_that_broke_all_images_at_once_fails_only_a_lost_rollback(
    survive: Survive, action: str, code: int
) -> None:
    options = f"{NODES} --failure broken-image --fail-on all --baseline known.json"
    survive({"app": app({}, update_config=ROLLBACK), "db": {}}, f"{options} --update-baseline")
    old = json.loads(Path("known.json").read_text())
    del old["fail_on"]  # as an earlier version wrote it
    Path("known.json").write_text(json.dumps(old))

    out = survive({"app": app({"db": "fail"}, update_config=ROLLBACK | {"failure_action": action}), "db": {}}, options)

    assert ("dependency", "app") in out.findings
    assert out.code == code


def test_a_rollback_is_written_although_a_needed_service_has_none(survive: Survive) -> None:
    out = survive({"app": app({"db": "fail"}), "db": {}}, f"{NODES} --failure missing-image --fix fix.yml")

    (fix,) = out.findings["no-rollback", "app"]["fixes"]
    assert (fix["changes"][0]["change"], fix["written"], fix["removes"]) == ("failure_action: rollback", True, True)


@pytest.mark.parametrize("limit", [0, 1])
def test_only_a_service_without_room_is_told_to_make_room(survive: Survive, limit: int) -> None:
    """The update of `db` takes `app` down anyway, so `start-first` does not help."""
    health = {"healthcheck": {"test": ["CMD", "true"], "interval": "5s", "start_period": "10s"}}
    keys = {"x-sim": {"needs": {"db": "fail"}}, "deploy": {"placement": {"max_replicas_per_node": limit}}}

    out = survive(
        {"app": keys | health, "db": {"image": "redis:7"} | health},
        "--managers 1 --workers 0 --failure update --seeds 2",
    )

    fixes = out.findings["stop-first", "app"]["fixes"]
    assert any("room" in change["change"] for fix in fixes for change in fix["changes"]) == bool(limit)
