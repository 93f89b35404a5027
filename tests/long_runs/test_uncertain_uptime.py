"""An uptime that the run cannot measure is UNKNOWN, and a baseline notices one that has fallen."""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app

CLUSTER = {"managers": 1, "workers": 2}
ON_A_WORKER = {"placement": {"constraints": ["node.role == worker"]}}


def state(services: dict[str, Any], timeline: list[Any], limit: str, **keys: Any) -> str:
    scenario = swarmsim.Scenario(
        cluster=CLUSTER, services=services, timeline=timeline, expect=[{"uptime": limit}], **keys
    )
    return str(swarmsim.run(scenario, gossip=False).verdicts[0].state)


@pytest.mark.parametrize(
    ("end", "expected"),
    [({"duration": "1m"}, "FAIL"), ({"stop_at": "1m"}, "UNKNOWN"), ({"stop_at": "12s"}, "UNKNOWN")],
)
def test_stop_at_does_not_set_the_period(end: dict[str, str], expected: str) -> None:
    assert state({"web": {"image": "web:1"}}, [{"at": "10s", "kill": "web"}], "99%", **end) == expected


@pytest.mark.parametrize(
    ("mode", "accept", "expected"), [("ingress", [], "PASS"), ("host", [], "FAIL"), ("host", ["port-moves"], "PASS")]
)
def test_a_port_in_host_mode_that_has_moved_is_down(mode: str, accept: list[str], expected: str) -> None:
    web = {"image": "web:1", "ports": [{"target": 80, "published": 80, "mode": mode}], "deploy": ON_A_WORKER}
    web["x-sim"] = {"accept": accept}

    assert state({"web": web}, [{"at": "10s", "crash": "node running web.1"}], "90%", duration="10m") == expected


@pytest.mark.parametrize(
    ("first", "second", "expected"), [(True, True, "FAIL"), (False, False, "PASS"), (False, True, "UNKNOWN")]
)
def test_a_dependency_of_only_one_stack_file_decides_nothing(
    first: bool, second: bool, expected: str, tmp_path: Path
) -> None:
    for name, needs_api in (("first", first), ("second", second)):
        web = {"image": "web:1", "ports": ["80:80"], "x-sim": {"needs": {"api": "fail"} if needs_api else {}}}
        (tmp_path / f"{name}.yml").write_text(json.dumps({"services": {"web": web, "api": {"image": "api:1"}}}))
    timeline = [{"at": "20s", "kill": "api"}, {"at": "1m", "deploy": "second.yml"}]
    keys = {"stack": "first.yml", "timeline": timeline, "duration": "3m", "expect": [{"uptime": "99%"}]}
    (tmp_path / "test.yaml").write_text(json.dumps({"cluster": CLUSTER, **keys}))

    assert swarmsim.run(tmp_path / "test.yaml", gossip=False).verdicts[0].state == expected


def test_a_baseline_fails_if_outages_become_more_frequent(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)

    def exit_code(times: int, *options: str) -> int:
        timeline = [{"at": "1m", "kill": "web", "every": "1h", "times": times}]
        keys = {"services": {"web": {"image": "web:1", "x-sim": {"start": "1s"}}}, "timeline": timeline}
        Path("days.yaml").write_text(json.dumps({"cluster": CLUSTER, "duration": "2d", **keys}))
        return app.main(["test", "days.yaml", "--baseline", "times.json", *options])

    assert exit_code(2, "--update-baseline") == 0
    assert [exit_code(2), exit_code(4)] == [0, 1]
