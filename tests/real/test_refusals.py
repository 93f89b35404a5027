"""Unsupported parts of a scenario are refused by name before the lab starts."""

from pathlib import Path
from typing import Any

import pytest

from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import load
from . import __main__ as command
from .engine import LabError
from .hangs import freezer_root
from .lab import cgroup_root, check_runc
from .refusals import VERBS, refusals

Keys = dict[str, Any]
SCENARIOS = sorted(Path(__file__).with_name("scenarios").glob("*.yaml"))


def scenario(entry: Keys | None = None, web: Keys | None = None, cluster: Keys | None = None, **keys: Any) -> Scenario:
    return Scenario(
        cluster={"managers": 1, "workers": 2, **(cluster or {})},
        services={"web": {"image": "web:1", **(web or {})}},
        timeline=[{"at": "5s", **entry}] if entry else [],
        **keys,
    )


@pytest.mark.parametrize(
    ("keys", "name"),
    [
        ({"entry": {"freeze": "w1"}}, "freeze"),
        ({"entry": {"crash": "w1", "how": "process"}}, "crash with how: process"),
        ({"entry": {"crash": "m1", "torn": False}}, "crash with torn"),
        ({"entry": {"partition": "w1", "port": "esp"}}, "partition with port: esp"),
        (
            {"entry": {"partition": "w1", "port": 7946, "direction": "in"}},
            "partition with port: 7946 and direction: in",
        ),
        ({"entry": {"disk": "m1", "is": "full"}}, "disk"),
        ({"entry": {"join": "w3", "token": "old"}}, "join with token"),
        ({"entry": {"drain": "w1", "when": {"service": "web", "running": 1}}}, "drain with when"),
        ({"entry": {"update": "web", "networks": ["a"]}, "networks": {"a": {}}}, "update with networks"),
        ({"networks": {"a": {}, "b": {}}}, "more than one network"),
        ({"networks": {"a": {"driver_opts": {"encrypted": "true"}}}}, "networks.a.driver_opts"),
        ({"networks": {"a": {}}, "web": {"networks": {"a": {"aliases": ["b"]}}}}, "services.web.networks.a.aliases"),
        ({"entry": {"update": "web", "volumes": ["/etc:/etc"]}}, "update with volumes"),
        ({"entry": {"update": "web", "x-sim": {"stop": "9s"}}}, "update of x-sim without a change of the container"),
        ({"web": {"ports": ["80:80"]}}, "services.web.ports"),
        ({"web": {"volumes": ["/:/host"]}}, "services.web.volumes"),
        ({"web": {"deploy": {"resources": {"limits": {"cpus": "1"}}}}}, "services.web.deploy.resources"),
        ({"web": {"deploy": {"mode": "global-job"}}}, "services.web.deploy.mode of a job"),
        ({"web": {"x-sim": {"fail": "pull"}}}, "services.web.x-sim.fail: pull"),
        ({"web": {"labels": {"x-sim.memory": "1G"}}}, "services.web.x-sim.memory"),
        ({"cluster": {"network": "wan"}}, "cluster.network"),
        ({"cluster": {"swarm": "none"}}, "cluster.swarm: none"),
        ({"cluster": {"swarm": {"autolock": True}}}, "cluster.swarm.autolock"),
        ({"cluster": {"nodes": {"w1": {"cpus": 2}}}}, "cluster.nodes.w1.cpus"),
        ({"cluster": {"workers": 20}}, "more than 20 nodes"),
        ({"cluster": {"workers": ["lab-client"]}}, "a node named lab-client"),
        ({"stop_at": "9s"}, "stop_at"),
        ({"duration": "2h"}, "a duration of more than 1h"),
    ],
)
def test_unsupported_feature_is_refused_by_name(keys: Keys, name: str) -> None:
    assert refusals(scenario(**keys)) == [name]


def test_the_example_scenarios_are_accepted_and_use_every_supported_verb() -> None:
    loaded = [load(path) for path in SCENARIOS]

    assert [text for example in loaded for text in refusals(example)] == []
    assert {entry.verb for example in loaded for entry in example.timeline} == set(VERBS)


def test_all_refusals_are_printed_before_a_lab_starts(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(command, "check_machine")
    file = tmp_path / "a.yaml"
    file.write_text("cluster: {managers: 1, network: wan}\ntimeline:\n  - {at: 1s, freeze: m1}\n")

    assert command.main([str(file)]) == 2
    assert capsys.readouterr().err.endswith("does not support:\n  cluster.network\n  freeze (line 3)\n")


def test_an_existing_recording_is_not_overwritten(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr(command, "check_machine")
    file = tmp_path / "old.json"
    file.write_text("old")

    assert command.main([str(SCENARIOS[0]), "--record", str(file)]) == 2
    assert "already exists" in capsys.readouterr().err
    assert file.read_text() == "old"


def test_a_scenario_without_a_duration_gets_one_that_outlasts_its_entries() -> None:
    duration = command.runnable(scenario({"scale": "web", "replicas": 2})).duration

    assert duration is not None
    assert duration > (5 + command.MARGIN) * 1_000_000


V1 = "cgroup /sys/fs/cgroup/cpu cgroup rw,cpu 0 0\n"
V2 = "cgroup2 /sys/fs/cgroup/unified cgroup2 rw,relatime 0 0\n"


@pytest.mark.parametrize(
    ("mounts", "user", "missing"), [(V2, 1000, "root"), (V1, 0, "cgroup v2"), (V2.replace("rw", "ro"), 0, "cgroup v2")]
)
def test_a_machine_without_root_or_cgroup_v2_is_refused(mounts: str, user: int, missing: str) -> None:
    with pytest.raises(LabError, match=f"the lab needs {missing}"):
        cgroup_root(mounts, user)


def test_cgroup_v2_is_found_when_v1_is_also_mounted() -> None:
    assert cgroup_root(V1 + V2, 0) == Path("/sys/fs/cgroup/unified")


def test_unkillable_containers_need_the_freezer_of_cgroup_v1() -> None:
    assert freezer_root(V1 + V1.replace("cpu", "freezer") + V2) == Path("/sys/fs/cgroup/freezer")
    with pytest.raises(LabError, match="needs the freezer of cgroup v1"):
        freezer_root(V1 + V2)


def test_a_new_engine_with_an_old_runc_is_refused_before_the_lab_starts(tmp_path: Path) -> None:
    check_runc("Docker version 29.4.1, build x", '{"namespaces": ["pid"]}', tmp_path)
    check_runc("Docker version 29.7.2, build x", '{"namespaces": ["pid", "time"]}', tmp_path)
    with pytest.raises(LabError, match=r"put runc 1\.2 or newer into"):
        check_runc("Docker version 29.7.2, build x", '{"namespaces": ["pid"]}', tmp_path)
