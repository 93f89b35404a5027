"""The summary of services does not call a service unaffected, or name a cause, that the timeline contradicts."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import outage_phases
from swarmsim.analysis.report.page import footer_lines
from swarmsim.analysis.report.summary import service_lines
from swarmsim.tools.sweep.grid import run_grid

WORKERS = {"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}, "w2": {"labels": {"disk": "ssd"}}}}


def scenario(service: dict[str, Any], *timeline: dict[str, Any]) -> swarmsim.Scenario:
    return swarmsim.Scenario(
        cluster=WORKERS, services={"app": {"image": "app:1", **service}}, timeline=list(timeline), duration="3m"
    )


def summary(source: Any) -> str:
    return " ".join(" ".join(line.text for line in service_lines(swarmsim.run(source).history)).split())


@pytest.mark.parametrize(
    ("away", "back"),
    [
        ({"label": "w2", "labels": {"disk": "hdd"}}, {"label": "w2", "labels": {"disk": "ssd"}}),
        ({"drain": "w2"}, {"activate": "w2"}),
    ],
)
def test_waiting_for_a_suitable_node_is_not_called_detection(away: dict[str, Any], back: dict[str, Any]) -> None:
    service = {"deploy": {"placement": {"constraints": ["node.labels.disk == ssd"]}}}

    text = summary(scenario(service, {"at": "10s", "name": "away", **away}, {"at": "70s", "name": "back", **back}))

    assert "waiting for a suitable node" in text
    assert "registration" not in text


def test_a_service_that_ends_with_two_versions_is_not_unaffected() -> None:
    service = {
        "healthcheck": {"test": "probe", "interval": "8s"},
        "deploy": {"update_config": {"order": "start-first"}},
    }

    text = summary(scenario(service, {"at": "20s", "update": "app", "image": "app:2"}, {"at": "25s", "kill": "app.1"}))

    assert text == "app at the end: more tasks run than desired (2/1); it runs app:1 and app:2; its update is paused"


@pytest.mark.parametrize(
    ("missing", "is_mixed"), [("{'a:2': missing}", True), ("{'a:2': missing, 'b:2': missing}", False)]
)
def test_a_stack_that_was_partly_rolled_back_runs_two_releases(missing: str, is_mixed: bool, tmp_path: Path) -> None:
    service = "  NAME: {image: 'NAME:${V}', deploy: {update_config: {failure_action: rollback}}}\n"
    (tmp_path / "s.yml").write_text("services:\n" + "".join(service.replace("NAME", name) for name in "ab"))
    (tmp_path / "run.yaml").write_text(
        f"cluster: {{managers: 1, images: {missing}}}\nstack: s.yml\nenv: {{V: '1'}}\n"
        "timeline: [{at: 15s, deploy: s.yml, env: {V: '2'}}]\n"
    )

    text = summary(tmp_path / "run.yaml")

    assert "s_a at the end: it was rolled back" in text
    assert ("while the same command updated s_b, so the stack runs two releases" in text) is is_mixed


def test_a_fault_that_did_not_fire_is_not_measured_as_zero() -> None:
    killed = scenario({"x-sim": {"start": "1s"}}, {"at": "10s", "kill": "app.1"})

    grid = run_grid(killed, {"services.app.x-sim.start": ["1s", "20s"]}, seeds=[1, 2], measures=["recovery"], jobs=1)

    assert [run["recovery"] is None for run in grid.runs()] == [False, False, True, True]
    assert [(row.not_measured, row.difference) for row in grid.rows["recovery"]] == [(0, None), (2, None)]
    assert grid.summary()["variants"][1]["measures"]["recovery"]["median"]["value"] is None
    assert "2 not\nmeasured" in [text.get_text() for text in grid.plot().axes[0].texts]
    slow = scenario({"x-sim": {"start": "20s"}}, {"at": "10s", "kill": "app.1"})
    assert summary(slow) == "outages not measured for app: `kill` did not fire"


def test_a_service_that_could_not_be_created_is_not_measured() -> None:
    late = scenario({}, {"at": "0s", "crash": "m1"})

    assert summary(late).startswith("outages not measured")


def test_waiting_for_a_leader_is_not_called_registration() -> None:
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.hostname == m2"]}}}
    timeline = [{"at": "10s", "crash": ["m1", "m2"], "for": "30s"}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 2}, services={"web": web}, timeline=timeline))

    phases = outage_phases(result.history, "web", result.history.downtime["web"].outages[0])

    waited = {phase.name: phase.length for phase in phases}
    assert waited["no leader"] >= 9_000_000 > waited.get("detection", 0)


FROM_APP = {"request": "back", "from": "app"}


@pytest.mark.parametrize(
    ("fault", "client", "loses"),
    [
        ({"partition": "w2", "port": 4789}, FROM_APP, True),
        ({"crash": "w1"}, {"request": "back"}, True),  # clients keep sending to the published port of a dead node
        ({"update": "back", "force": True}, {"request": "back", "takes": "20s"}, True),  # the stop cuts long requests
        ({"partition": "w2", "port": 7946}, FROM_APP, True),
        ({"delay": "w2", "by": "1ms"}, FROM_APP, False),
    ],
)
def test_a_service_that_loses_requests_is_not_unaffected(
    fault: dict[str, Any], client: dict[str, Any], loses: bool
) -> None:
    def on(node: str) -> dict[str, Any]:
        deploy = {"placement": {"constraints": [f"node.hostname == {node}"]}, "update_config": {"order": "start-first"}}
        return {"image": "app:1", "networks": ["net"], "deploy": deploy}

    result = swarmsim.run(
        swarmsim.Scenario(
            cluster={"managers": 1, "workers": 2},
            networks={"net": {"driver": "overlay"}},
            services={"app": on("m1"), "back": {**on("w2"), "ports": ["80:80"]}},
            timeline=[{"at": "10s", **client, "rate": "2/s", "for": "30s"}, {"at": "20s", **fault}],
        )
    )

    text = " ".join(line.text for line in service_lines(result.history))
    assert not result.history.downtime["back"].outages
    assert ("back was unreachable for" in text) is ("port" in fault)
    assert ("requests lost without an outage: back (" in text) is (loses and "port" not in fault)
    assert text.endswith("app had no outage" if loses else "app and back had no outage")
    assert (" of 60 requests" in footer_lines(result, None)[-1].text) is loses
