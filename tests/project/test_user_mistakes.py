"""Mistakes in the Python API and in `x-` keys that must not go unnoticed."""

import math
import re
from pathlib import Path
from typing import Any

import pytest
import simpy

import swarmsim
from swarmsim.components import Dispatcher, Orchestrator, RestartSupervisor, Updater
from swarmsim.scenario.options.settings import Setting, with_settings

WEB = {"image": "web:1", "deploy": {"replicas": 2}}


def scenario(web: dict[str, Any] | None = None, **more: Any) -> swarmsim.Scenario:
    return swarmsim.Scenario(cluster={"managers": 1, "workers": 2}, services={"web": WEB | (web or {})}, **more)


@pytest.mark.parametrize(("delay", "waited"), [(1_500_000.4, 1_500_000), (2e6, 2_000_000), (0.2, 1), (0.0, 0)])
@pytest.mark.parametrize("timeout", [lambda env, delay: env.timeout(delay), simpy.Timeout])
def test_a_fractional_delay_of_a_process_is_rounded(delay: float, waited: int, timeout: Any) -> None:
    swarm, times = swarmsim.Cluster(managers=1, workers=1), []

    def operator() -> Any:
        before = swarm.env.now
        yield timeout(swarm.env, delay)
        times.append(swarm.env.now - before)
        yield swarm.crash("w1")
        yield timeout(swarm.env, math.inf)

    swarm.process(operator())
    swarm.run_for("5s")

    assert [(type(time), time) for time in times] == [(int, waited)]
    assert swarmsim.run(swarm.simulation.export()).digest == swarm.simulation.result().digest


def test_fractional_delays_of_components_keep_the_clock_an_integer() -> None:
    class Late(RestartSupervisor):
        def delay_of(self, task: Any) -> Any:
            return 1e6 / 3

    class Patient(Dispatcher):
        def grace(self, period: int) -> Any:
            return period * 3.3333

    class Careful(Updater):
        def delay_after(self, slot: Any) -> Any:
            return 1e6 / 7

    class Sleepy(Orchestrator):
        def handle(self, changes: Any, out: Any) -> Any:
            yield out.sleep(0.4)

    timeline = [{"at": "10s", "crash": "w1"}, {"at": "40s", "update": "web", "image": "web:2"}]
    result = swarmsim.run(scenario(timeline=timeline), components=[Late, Patient, Careful, Sleepy])

    assert result.as_if_tested().passed  # `Sleepy` only sleeps
    assert {type(recorded.at) for recorded in result.trace} == {int}


@pytest.mark.parametrize(("running", "state"), [(2, "PASS"), (3, "FAIL")])
def test_a_result_is_true_only_if_it_passed(running: int, state: str) -> None:
    result = swarmsim.run(scenario(expect=[{"service": "web", "running": running}]))

    assert (result.state, bool(result)) == (state, state == "PASS")


def test_orchestrator_from_the_manual_scales_a_service_to_its_load() -> None:
    manual = (Path(__file__).parents[2] / "docs/components.md").read_text("utf-8")
    names: dict[str, Any] = {"__name__": "manual"}
    exec(next(code for code in re.findall(r"```python\n(.*?)```", manual, re.DOTALL) if "Scaler" in code), names)
    web = {"image": "web:1", "ports": ["80:80"]}
    timeline = [{"at": "5s", "request": "web", "rate": "250/s"}]

    result = swarmsim.run(
        swarmsim.Scenario(cluster={"managers": 1}, services={"web": web}, timeline=timeline, duration="60s"),
        components=[names["Scaler"]],
    )

    assert [service.spec.mode.replicas for service in result.cluster.store().services.values()] == [5]
    assert result.passed


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("services.web.x-smi.stop=1s", "did you mean `services.web.x-sim.stop`?"),
        ("services.web.x-owner=me", "`x-owner` has no effect"),
        ("services.web.deploy.x-note=1", "`x-note` has no effect"),
        ("services.web={image: a, x-note: 1}", "`x-note` has no effect"),
        ("networks.back.x-sim.start=1s", "swarmsim reads `x-sim` in a service"),
        ("cluster.x-zone=a", "`x-zone` has no effect"),
        ("timeline.0.x-sin.start=1s", "did you mean `timeline.0.x-sim.start`?"),
    ],
)
def test_setting_an_unused_extension_key_is_refused(setting: str, message: str) -> None:
    with pytest.raises(swarmsim.SwarmsimError, match=re.escape(message)):
        with_settings({"services": {"web": WEB}}, [Setting.parse(setting)])


@pytest.mark.parametrize(
    "setting",
    [
        "services.x-ray.image=ray:2",
        "services.x-ray.x-sim.start=1s",
        "services.x-ray.deploy.labels.x-sim.start=1s",
        "services.x-ray.environment.x-token=1",
        "cluster.nodes.x-1.labels.x-zone=a",
    ],
)
def test_a_name_in_a_setting_may_begin_like_an_extension(setting: str) -> None:
    data = {"services": {"x-ray": WEB}}

    assert with_settings(data, [Setting.parse(setting)]) != data


@pytest.mark.parametrize("key", ["x-sm", "x-smi", "x-Sim", "x-sims", "x-simulation", "x-swarmsim", "x-sim.start"])
def test_a_misspelt_x_sim_in_a_file_is_refused(key: str) -> None:
    with pytest.raises(swarmsim.ScenarioError, match="did you mean `x-sim`"):
        scenario({key: "5s" if "." in key else {"start": "5s"}})


def test_x_sim_outside_a_service_is_refused() -> None:
    with pytest.raises(swarmsim.ScenarioError, match="write `x-sim` in a service"):
        scenario(networks={"back": {"x-sim": {"start": "5s"}}})


def test_extension_keys_of_other_programs_still_load() -> None:
    extensions = {"x-ssm": {"prefix": "/a"}, "x-siem": True, "x-hooks": {"start": "a.sh"}, "x-sim": {"start": "1s"}}

    assert (
        scenario(extensions, **{"x-sims": {"start": "1s"}}).services["web"].task.container.behaviour.start[0] == 10**6
    )


@pytest.mark.slow
def test_the_manuals_hypothesis_example_skips_a_fault_that_cannot_apply() -> None:
    manual = (Path(__file__).parents[2] / "docs/python.md").read_text(encoding="utf-8")
    names: dict[str, Any] = {}
    exec(next(code for code in re.findall(r"```python\n(.*?)```", manual, re.DOTALL) if "@given" in code), names)

    names["test_web_recovers"].hypothesis.inner_test(1, [(10, "crash", "m1", 30), (1, "freeze", "m1", 1)])
