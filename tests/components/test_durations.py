"""A component may write a duration as text, and is warned if it takes microseconds for seconds."""

from typing import Any

import pytest

import swarmsim
from swarmsim.components import Dispatcher, Invariant, Orchestrator, RawNode, RestartSupervisor, Updater
from swarmsim.errors import ComponentError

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


HOOKS = [
    (Updater, "delay_after"),
    (RestartSupervisor, "delay_of"),
    (Dispatcher, "grace"),
    (Dispatcher, "unknown_period"),
]


#: Every hook is called in this run.
NEW_TERM = SCENARIO.but(
    timeline=[
        {"at": "5s", "update": "web", "image": "web:2"},
        {"at": "20s", "kill": "web.1"},
        {"at": "30s", "crash": "m1", "for": "1s"},
    ],
    duration="60s",
)


def answering(base: type, method: str, answer: Any) -> type:
    return type("Mine", (base,), {method: lambda self, *arguments: answer})


def warned_about_units(result: swarmsim.Result) -> list[str]:
    return [unused.subject for unused in result.unused if unused.kind == "unit"]


@pytest.mark.parametrize(("base", "method"), HOOKS)
def test_every_hook_warns_about_a_number_that_was_meant_as_seconds(base: type, method: str) -> None:
    scenario = NEW_TERM.but(timeline=[], duration="100ms") if method == "grace" else NEW_TERM

    with pytest.warns(UserWarning, match="microseconds"):
        result = swarmsim.run(scenario.using([answering(base, method, 30)]))

    assert warned_about_units(result) == [f"Mine.{method}"]


@pytest.mark.parametrize("answer", [0, "30us", "30s", 30_000_000])
def test_a_duration_with_a_unit_or_a_plausible_size_gets_no_warning(answer: Any) -> None:
    assert not warned_about_units(swarmsim.run(SCENARIO.using([answering(Updater, "delay_after", answer)])))


def test_a_warning_about_a_unit_is_not_carried_into_the_next_run() -> None:
    component = answering(Updater, "delay_after", 30)
    with pytest.warns(UserWarning, match="microseconds"):
        swarmsim.run(SCENARIO.using([component]))

    assert not warned_about_units(swarmsim.run(SCENARIO.but(timeline=[]).using([component])))


@pytest.mark.parametrize(
    ("base", "method", "answer"),
    [
        *((base, method, answer) for base, method in HOOKS for answer in (None, "soon", [1], float("inf"))),
        (RestartSupervisor, "refusal", True),
        (RestartSupervisor, "refusal", ["no"]),
        (RestartSupervisor, "successor", None),
        (Updater, "order", 5),
        (Orchestrator, "begin", True),
        (Orchestrator, "handle", "done"),
        (Orchestrator, "handle", [1]),
        (RawNode, "quorum_committed", "all"),
    ],
)
def test_an_unusable_answer_is_an_error_at_the_line_of_the_hook(base: type, method: str, answer: Any) -> None:
    with pytest.raises(ComponentError) as raised:
        swarmsim.run(NEW_TERM.using([answering(base, method, answer)]))

    assert raised.value.problem.file.endswith("test_durations.py")
    assert raised.value.problem.line == answering.__code__.co_firstlineno + 1


@pytest.mark.parametrize("interval", [None, -1, "soon"])
def test_an_invalid_sleep_is_an_error_at_its_line(interval: Any) -> None:
    component: Any = poller(interval)
    line = component.loop.__code__.co_firstlineno + 2

    with pytest.raises(ComponentError) as raised:
        swarmsim.run(SCENARIO.using([component]))

    assert raised.value.problem.line == line
