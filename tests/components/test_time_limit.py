"""A component's command starts the time limit for convergence again, unless the component never stops."""

from typing import Any

import pytest

from swarmsim.analysis.checks.convergence.activity import MAX_ACTIVE_TIME, MAX_COMMANDS
from swarmsim.components import Orchestrator, Service
from swarmsim.runner.result import Result
from .test_commands import SECOND, acting, commands, drain, run, scale, update

SLOW_WEB = {"web": {"image": "web:1", "deploy": {"replicas": 4, "update_config": {"delay": "20s"}}}}


def convergence(result: Result) -> Any:
    return next(verdict for verdict in result.standard_verdicts if verdict.always)


def bound_of(result: Result) -> str:
    return str(convergence(result).seen.rpartition("bound ")[2])


def stamping(period: float, rounds: int = 10**9) -> type[Orchestrator]:
    """Return an orchestrator that changes a label of w1 every `period` seconds."""

    def stamp(self: Orchestrator, web: Service, out: Any) -> Any:
        for i in range(rounds):
            yield from self.api.set_labels(self.store.nodes["w1"], {"round": str(i)}, out)
            yield out.sleep(int(period * SECOND))

    return acting(stamp, at=4)


@pytest.mark.parametrize("checks", [None, "invariants"])
@pytest.mark.parametrize(
    ("action", "step"),
    [(scale, {"scale": "web", "replicas": 3}), (update, {"update": "web", "image": "web:2"}), (drain, {"drain": "w1"})],
)
def test_a_late_command_gets_the_same_bound_as_the_operators(action: Any, step: Any, checks: str | None) -> None:
    keys = {"services": SLOW_WEB, "duration": "5m", "checks": checks}

    result = run(acting(action, at=120), **keys)

    assert convergence(result).passed
    by_operator = run(timeline=[{"at": "120s", **step}], **keys)
    added = float(bound_of(result).removesuffix(" s")) - float(bound_of(by_operator).removesuffix(" s"))
    assert added == pytest.approx(360 if "drain" in step else 0)  # a component may take six minutes to activate a node
    assert not result.judgement.violations


def test_a_run_lasts_until_a_components_update_has_ended() -> None:
    result = run(acting(update, at=4), services=SLOW_WEB, duration=None)

    assert result.passed
    assert result.ended_at > 3 * 20 * SECOND


def test_a_command_that_cannot_be_carried_out_fails() -> None:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}}}

    assert convergence(run(acting(scale), services=services)).state == "FAIL"


def test_writes_that_change_nothing_do_not_prolong_the_run() -> None:
    def rewrite(self: Orchestrator, web: Service, out: Any) -> Any:
        while True:
            web = yield from self.api.scale(self.store.services[web.id], 2, out)
            yield out.sleep(SECOND // 2)

    assert run(acting(rewrite, at=1), duration=None).ended_at < 10 * SECOND


@pytest.mark.parametrize(("bound", "state"), [("10s", "PASS"), ("100ms", "FAIL")])
def test_the_scenarios_own_bound_counts_from_the_components_command(bound: str, state: str) -> None:
    result = run(acting(scale, at=30), expect=[{"convergence": bound}])

    assert convergence(result).state == state


def test_a_component_that_never_stops_is_reported() -> None:
    result = run(stamping(60), duration="20m")

    assert [problem.kind for problem in convergence(result).violations] == ["never-rests"]
    assert "Actor never stops: 16 commands in 900" in convergence(result).seen


@pytest.mark.slow
def test_a_run_without_a_duration_ends_although_the_component_never_stops() -> None:
    result = run(stamping(0.2), duration=None)

    assert convergence(result).state == "FAIL"
    assert len(commands(result)) < MAX_COMMANDS + 10
    assert result.ended_at < MAX_ACTIVE_TIME


def test_a_component_may_stop_in_time_or_pause_for_long() -> None:
    assert run(stamping(60, rounds=14), duration="20m").passed
    assert run(stamping(600), duration="45m").passed


def test_a_change_of_load_gives_a_component_more_time() -> None:
    assert run(
        stamping(60), duration="20m30s", timeline=[{"at": "1s", "request": "web", "rate": "1/s", "for": "10m"}]
    ).passed


def test_a_component_may_declare_that_it_never_rests() -> None:
    component = stamping(60)
    component.waives = ["never-rests"]  # type: ignore[attr-defined]

    assert run(component, duration="20m30s").passed


def test_scaling_down_may_take_longer() -> None:
    def shrink(self: Orchestrator, web: Service, out: Any) -> Any:
        for replicas in range(5, 0, -1):
            yield from self.api.scale(self.store.services[web.id], replicas, out)
            yield out.sleep(300 * SECOND)

    assert run(acting(shrink), services={"web": {"image": "web:1", "deploy": {"replicas": 6}}}, duration="25m").passed
