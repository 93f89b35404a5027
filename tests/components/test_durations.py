"""A component may write a duration as text, and is warned if it takes microseconds for seconds."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.components import Dispatcher, Invariant, Orchestrator, RestartSupervisor, Updater

SCENARIO = swarmsim.Scenario(
    cluster={"managers": 1, "workers": 1},
    services={"web": {"image": "web:1", "deploy": {"replicas": 2}}},
    timeline=[{"at": "5s", "update": "web", "image": "web:2"}, {"at": "40s", "crash": "w1"}],
    duration="80s",
)


def poller(interval: Any) -> type:
    class Poller(Orchestrator):
        def begin(self, out: Any) -> None:
            out.start(self.loop(out))

        def handle(self, changes: Any, out: Any) -> None:
            pass

        def loop(self, out: Any) -> Any:
            while out.now_seconds < 1:
                yield out.sleep(interval)

    return Poller


@pytest.mark.parametrize(("interval", "is_warned"), [(200, True), ("200ms", False)])
def test_a_loop_that_wakes_thousands_of_times_a_second_gets_a_warning(interval: Any, is_warned: bool) -> None:
    result = swarmsim.run(SCENARIO.using([poller(interval)]))

    assert any("wakes thousands of times" in unused.text for unused in result.unused) is is_warned


@pytest.mark.parametrize(
    ("base", "method"), [(Updater, "delay_after"), (RestartSupervisor, "delay_of"), (Dispatcher, "grace")]
)
def test_a_method_may_return_its_duration_as_text(base: type, method: str) -> None:
    def digest(duration: Any) -> str:
        return swarmsim.run(SCENARIO.using([type("Mine", (base,), {method: lambda self, _: duration})])).digest

    assert digest("8s") == digest(8_000_000) != digest("9s")


def test_an_invariant_can_read_the_time_in_seconds() -> None:
    class RunsAfterStart(Invariant):
        def check(self, swarm: Any) -> bool:
            return not 4 < swarm.now_seconds < 5 or len(swarm.containers()) == 2

    assert swarmsim.run(SCENARIO.using([RunsAfterStart])).passed


def test_a_failed_result_shows_its_verdict_and_its_command() -> None:
    result = swarmsim.run(swarmsim.load("worker-crash").but(expect=[{"service": "web", "restored_within": "1s"}]))

    assert "web was not restored within 1 s; it took 19.4 s" in repr(result)
    assert repr(result).endswith(f"again: {result.again})")
