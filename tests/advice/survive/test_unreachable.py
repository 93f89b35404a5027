"""`survive` shows the time in which clients had no route to a running service, but never judges it."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.impact.entry_points import path_unreachable
from swarmsim.advice.impact.services import Impact
from swarmsim.advice.survive import runs
from swarmsim.advice.survive.findings import Surveyor
from swarmsim.advice.survive.json_report import report_as_json
from swarmsim.advice.survive.report import Report
from swarmsim.advice.survive.trial import Policy
from swarmsim.advice.survive.unreachable import HEADING
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import FailureCase
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.trace.application import PathStep
from .conftest import Survive, on, write_stack

M1, W1 = on("node.hostname == m1"), on("node.hostname == w1")
MESH_PORT = {"ports": ["80:80"]}
HOST_PORT = {"ports": [{"target": 80, "published": 80, "mode": "host"}]}
CALLS_API = {"environment": {"API_HOST": "api"}}
CLUSTER = "--managers 1 --workers 2"
RESTART = f"{CLUSTER} --failure off:m1 --seeds 1..3"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize("others", ["", "--failure gone:w1"], ids=["from the start", "forked"])
@pytest.mark.usefixtures("forking")
def test_the_time_unreachable_is_that_of_run(survive: Survive, run: Callable[..., str], others: str) -> None:
    web = survive({"web": MESH_PORT | M1}, f"{others} {RESTART}").impact("off:m1", "web")

    text = run("site.yml", f"{CLUSTER} --failure off:m1 --seed {web['unreachable_seed']} --json run.json")

    repeated = json.loads(Path("run.json").read_text())["downtime"]["web"]
    assert web["longest_unreachable"] == pytest.approx(repeated["longest_unreachable"], abs=0.001)
    assert web["total_unreachable"] >= web["longest_unreachable"] > web["down"] + 1
    assert web["why_unreachable"] in text


def test_every_format_gives_the_time_and_the_reason(survive: Survive) -> None:
    out = survive({"web": MESH_PORT | M1}, f"{RESTART} --markdown out.md --html out.html")

    time = out.impact("off:m1", "web")["longest_unreachable"]
    for text in (out.text, Path("out.md").read_text(), Path("out.html").read_text()):
        assert f"web is unreachable for {time:.1f} s" in text and f"unreachable {time:.1f} s" in text
        assert "had not yet exchanged their routes" in text
        assert "From other nodes, the service is unreachable for" in text


@pytest.mark.parametrize("web", [M1, HOST_PORT | M1, MESH_PORT | W1], ids=["not called", "host mode", "elsewhere"])
def test_the_summary_omits_a_service_whose_clients_lose_no_route(survive: Survive, web: dict[str, Any]) -> None:
    out = survive({"web": web}, f"{RESTART} --markdown out.md")

    assert HEADING not in out.text and "unreachable" not in Path("out.md").read_text()
    assert all(entry["longest_unreachable"] == entry["down"] for entry in out.data["entry_points"])


@pytest.mark.parametrize(("api", "needs_routes"), [(M1, False), (W1, True), ({}, True)])
def test_a_host_port_needs_routes_only_to_services_on_other_nodes(api: dict[str, Any], needs_routes: bool) -> None:
    paths = RequestPaths(RunSpec(write_stack({"web": HOST_PORT | M1 | CALLS_API, "api": api})).load())

    assert paths.entry_points[0].needs_routes is needs_routes
    assert bool(paths.routed) is needs_routes


@pytest.mark.usefixtures("without_fixes")
def test_an_unreachable_guessed_dependency_counts_for_its_callers(survive: Survive) -> None:
    out = survive({"web": MESH_PORT | W1 | CALLS_API, "api": M1}, RESTART)

    entry, time = out.data["entry_points"][0], out.impact("off:m1", "api")["longest_unreachable"]
    assert entry["longest_unreachable"]["off:m1"] == time > entry["down"]["off:m1"]
    assert f"port 80 unreachable {time:.1f} s (api*)" in out.text


@pytest.mark.usefixtures("without_fixes")
def test_a_declared_dependency_counts_only_while_its_caller_has_no_route(survive: Survive) -> None:
    """w2 is the last to get its route to `api`, but `web` runs on w1."""
    out = survive({"web": MESH_PORT | W1 | {"x-sim": {"needs": "api"}}, "api": M1}, RESTART)

    entry, api = out.data["entry_points"][0], out.impact("off:m1", "api")
    time = entry["down"]["off:m1"]
    assert entry["longest_unreachable"]["off:m1"] == time < api["longest_unreachable"]
    assert f"port 80 down {time:.1f} s (api)" in out.text


@pytest.mark.parametrize(("seconds", "cell"), [(20, "unreachable 20.0 s (vxlan)"), (1, "ok")])
def test_a_blocked_overlay_port_is_in_the_summary_unless_it_is_brief(seconds: int, cell: str) -> None:
    entry = {"at": "steady + 5s", "partition": "w1", "port": 4789, "for": f"{seconds}s"}
    surveyor = Surveyor([1], Policy(), lambda *_: [FailureCase("vxlan", "port 4789 blocked", (entry,))], jobs=1)

    report = Report(surveyor.survey(RunSpec(write_stack({"web": MESH_PORT | W1})).load), [1])

    web = report_as_json(report)["failures"][0]["services"]["web"]
    assert (web["down"], web["longest_unreachable"]) == (0, seconds)
    assert report.service_table()[1] == ["web ×1", cell]


def test_the_time_without_quorum_and_the_time_without_a_route_add_up() -> None:
    no_quorum = Impact(down=20_000_000, down_periods=((0, 20_000_000),))
    no_route = Impact(down=20_000_000, down_periods=((10_000_000, 30_000_000),), no_route="blocked")

    assert str(path_unreachable([PathStep(("a",))], {"a": no_quorum}, {"a": no_route})) == "unreachable 30.0 s"
    assert not path_unreachable([PathStep(("a", "b"))], {}, {"a": no_route})


@pytest.mark.parametrize(("node", "warns"), [("m1", True), ("w1", False)])
def test_a_shorter_restart_delay_does_not_promise_an_earlier_route(survive: Survive, node: str, warns: bool) -> None:
    web = MESH_PORT | on(f"node.hostname == {node}", restart_policy={"delay": "2m"})

    out = survive({"web": web}, f"{CLUSTER} --failure off:{node} --seeds 1..3")

    assert ("web can still be unreachable for" in out.text) is warns


def test_the_time_unreachable_decides_nothing(survive: Survive, monkeypatch: pytest.MonkeyPatch) -> None:
    stack, options = {"web": MESH_PORT | M1}, f"{RESTART} --fail-on all --baseline known.json --fix fixes.yml"
    with monkeypatch.context() as patch:
        patch.setattr(runs, "unreachable_impacts", lambda *_: {})
        survive(stack, f"{options} --update-baseline")
    fixes = Path("fixes.yml").rename("earlier.yml").read_text()

    out, limited = survive(stack, f"{options} --all"), survive(stack, f"{RESTART} --within 55s")

    assert out.code == 0 and HEADING in out.text and Path("fixes.yml").read_text() == fixes
    assert limited.code == 0 and "--within does not judge this time" in limited.text
