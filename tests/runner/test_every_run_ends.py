"""Runs end after a bounded number of steps, whatever the size of their stack or the length of Docker's durations."""

from typing import Any

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.api import heartbeat
from swarmsim.api.values import TEN_YEARS
from swarmsim.runner.live import Simulation
from swarmsim.trace.events import ContainerExited

#: Go's longest duration is 292 years.
LONGEST = "2562047h"
UPDATE = {"at": "20s", "update": "web", "image": "web:2"}


def scenario(service: dict[str, Any], *timeline: dict[str, Any], **more: Any) -> swarmsim.Scenario:
    data = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1", **service}}}
    return swarmsim.Scenario(**data | more, timeline=list(timeline))


def run_within(steps: int, scenario: swarmsim.Scenario) -> swarmsim.Result:
    simulation = Simulation(scenario, live=False)

    def count() -> None:
        assert simulation.env.count_scheduled() < steps

    simulation.env.after_each_microsecond(count)
    return simulation.run_to_end()


@pytest.mark.slow
@settings(max_examples=12)
@given(
    st.integers(0, 2000), st.integers(1, 63), st.integers(1, 12), st.integers(0, 100), st.sampled_from(["tcp", "udp"])
)
@example(104, 15, 1, 0, "udp")
@example(141, 15, 1, 0, "udp")
@example(2000, 63, 12, 100, "tcp")
def test_a_stack_with_many_ports_networks_and_aliases_ends_and_passes(
    ports: int, length: int, networks: int, aliases: int, protocol: str
) -> None:
    name, span = "s" * length, f"10001-{10000 + ports}"
    names = [f"{n}".rjust(length, "n") + "x" * (length == 1) for n in range(networks)]
    service = {
        "image": "web:1",
        "deploy": {"replicas": 2},
        "ports": [f"{span}:{span}/{protocol}"] if ports else [],
        "networks": {network: {"aliases": [f"{n}{name}" for n in range(aliases)]} for network in names},
    }
    stack = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3},
        services={name: service},
        networks={network: {} for network in names},
        timeline=[{"at": "40s", "kill": f"{name}.1"}],
        duration="10m",
        checks="all",
    )

    assert run_within(20_000, stack).exit_code == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "service",
    [
        {"healthcheck": {"test": "true", "interval": LONGEST}},
        pytest.param({"stop_grace_period": "-1s", "x-sim": {"stop": "never"}}, marks=pytest.mark.nightly),
        pytest.param({"stop_grace_period": LONGEST, "x-sim": {"stop": "never"}}, marks=pytest.mark.nightly),
        pytest.param({"deploy": {"replicas": 2, "update_config": {"delay": LONGEST}}}, marks=pytest.mark.nightly),
    ],
)
def test_a_run_that_waits_for_centuries_ends_after_ten_years_and_does_not_pass(service: dict[str, Any]) -> None:
    result = run_within(1_000_000, scenario(service, UPDATE))

    assert result.ended_at == TEN_YEARS
    assert result.exit_code == 1


@pytest.mark.parametrize(("grace", "code"), [("-1s", 0), ("-500ms", 137), ("10s", 137)])
def test_a_grace_period_of_minus_one_second_never_kills(grace: str, code: int) -> None:
    """moby's `shutdown` passes whole seconds, and `containerStop` waits without a limit if they are negative."""
    result = swarmsim.run(scenario({"stop_grace_period": grace, "x-sim": {"stop": "30s", "stop_exit": 0}}, UPDATE))

    assert [recorded.event.code for recorded in result.trace.of(ContainerExited)] == [code]


@pytest.mark.slow
def test_few_of_the_skipped_heartbeats_are_drawn_however_short_their_period(monkeypatch: pytest.MonkeyPatch) -> None:
    draws, draw = iter(range(500_000)), heartbeat.random_period
    monkeypatch.setattr(heartbeat, "random_period", lambda *arguments: (next(draws), draw(*arguments))[1])
    cluster = {"managers": 1, "workers": 1, "swarm": {"dispatcher_heartbeat": "1ms"}}

    assert swarmsim.run(scenario({}, {"at": "50m", "crash": "w1"}, cluster=cluster)).exit_code == 0


@pytest.mark.parametrize("gossip", [True, False])
@pytest.mark.parametrize(("ports", "state"), [("1000-1050:1000-1050", "PASS"), ("1000-1150:1000-1150", "FAIL")])
def test_a_task_whose_row_fits_no_packet_is_unreachable_until_a_sync(ports: str, state: str, gossip: bool) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 3},
        services={"turn": {"image": "turn:1", "ports": [ports], "x-sim": {"starts_on": "w1"}}},
        timeline=[{"at": "120s", "kill": "turn.1"}],
        expect=[{"service": "turn", "reachable_within": "12s", "after": "kill"}],
    )

    assert swarmsim.run(scenario, gossip=gossip).state == state
