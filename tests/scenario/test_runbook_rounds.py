"""A runbook can retry a command, stops after a refusal, and can be repeated (docs/scenarios.md#runbooks)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from tests.scenario.test_repetition import scenario
from tests.scenario.test_runbooks import ACTIVATE, DRAIN, REBOOT, WEB, run, runbook
from tests.support import nightly

Keys = dict[str, Any]
ONE_MANAGER = {"managers": 1, "workers": 2}
NO_MANAGER = {"at": "5s", "crash": "m1", "for": "1m"}


def run_on(cluster: Keys, *timeline: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=WEB, timeline=list(timeline), **keys))


def began(result: swarmsim.Result) -> dict[str, int]:
    return {label: round(at / 1e6) for label, at in result.history.entries.began.items()}


@pytest.mark.parametrize(("managers", "crashed"), [(1, "m1"), (3, "m1..m2")])
@pytest.mark.parametrize(
    "step", [{"drain": "w1"}, {"update": "web", "image": "web:2"}, {"scale": "web", "replicas": 2}], ids=str
)
@pytest.mark.parametrize(("retry", "state"), [("20s", "FAIL"), ("3m", "PASS")])
def test_a_retry_must_outlast_the_outage(managers: int, crashed: str, step: Keys, retry: str, state: str) -> None:
    timeline = NO_MANAGER | {"crash": crashed}, {"at": "10s", **step, "retry": retry}

    assert run_on({"managers": managers, "workers": 2}, *timeline).state == state


def test_another_refusal_is_not_retried() -> None:
    result = run_on(ONE_MANAGER, {"at": "10s", "demote": "m1", "retry": "2m"})

    assert result.state == "FAIL"
    assert result.history.entries.ended["demote"] < 11e6


def test_a_refusal_stops_its_round_but_not_the_next() -> None:
    patch = runbook(DRAIN, REBOOT, {"activate": "each"}, repeat="5m")

    result = run_on(ONE_MANAGER, patch, NO_MANAGER | {"at": "30s"}, duration="9m")

    assert [label for label in began(result) if label.startswith("reboot")] == ["reboot", "reboot-3", "reboot-4"]
    (verdict,) = (verdict for verdict in result.verdicts if verdict.name == "timeline")
    assert verdict.state == "FAIL"
    assert "w1 stopped at `activate` (worker, ready, drain); w2 not begun" in verdict.details[0]


def test_a_refusal_also_stops_the_turns_that_overlap() -> None:
    result = run_on(ONE_MANAGER, runbook(DRAIN, REBOOT, ACTIVATE, every="4s"), NO_MANAGER | {"at": "12s"})

    assert list(began(result)) == ["drain", "crash", "drain-2"]


def test_an_expected_refusal_stops_nothing() -> None:
    result = run(runbook({"remove_node": "each", "refused": "is not down"}, REBOOT))

    assert result.passed
    assert "reboot-2" in began(result)


def test_a_round_that_has_begun_is_finished() -> None:
    result = run(runbook(DRAIN, REBOOT | {"for": "10m"}, ACTIVATE, repeat="1h"), duration="61m")

    assert result.passed
    assert began(result)["activate-4"] > 80 * 60


def test_a_round_that_waits_in_vain_does_not_keep_the_run_going() -> None:
    result = run(runbook({"when": {"node": "each", "state": "down"}, **DRAIN}, repeat="1h"), duration="61m")

    assert result.state == "UNKNOWN"


@pytest.mark.parametrize(("after", "state"), [("patch.end", "FAIL"), ("patch-1.end", "PASS"), ("patch-2.end", "FAIL")])
def test_the_end_is_judged_for_each_round(after: str, state: str) -> None:
    timeline = runbook(REBOOT, name="patch", repeat="5m"), {"at": "4m", "partition": "w2", "for": "4m"}

    result = run(*timeline, duration="10m", expect=[{"node": "w2", "state": "ready", "within": "30s", "after": after}])

    assert result.state == state


@pytest.mark.parametrize("length", [{"for": "3m"}, {}], ids=str)
def test_a_round_ends_with_the_slowest_of_its_turns(length: Keys) -> None:
    patch = runbook(ACTIVATE, at="1m", name="patch", every="5s")

    result = run({"at": "5s", "crash": "w1", **length}, patch, {"at": "patch.end + 9s", "scale": "web", "replicas": 1})

    assert began(result).get("scale") == (began(result)["activate"] + 9 if length else None)


def constrained(constraint: str) -> Keys:
    return {"update": "web", "deploy": {"placement": {"constraints": [constraint]}}}


def test_each_is_replaced_as_the_value_of_a_constraint() -> None:
    loaded = scenario(runbook(constrained("node.hostname != each"), parallel=2), services=WEB)

    constraints = loaded.timeline[0].action.patch["deploy"]["placement"]["constraints"]
    assert (constraints, loaded.warnings) == (["node.hostname != w1", "node.hostname != w2"], [])


def test_a_literal_each_gets_a_warning() -> None:
    (warning,) = scenario(runbook({"join": "new-each"}, {"update": "web", "image": "beach:1"}), services=WEB).warnings

    assert warning.startswith("`new-each` in the step `join` is taken literally")


@pytest.mark.parametrize(
    ("entry", "keys", "text"),
    [
        (runbook(DRAIN | {"retry": 0}), {}, "from 5s to 7d"),
        (runbook(DRAIN, repeat="0s"), {"duration": "1d"}, "more than zero"),
        (runbook(DRAIN, repeat="1h"), {}, "requires the scenario's `duration`"),
        (runbook(DRAIN, repeat="1us"), {"duration": "10y"}, "longer than 5000 entries"),
        (runbook(DRAIN, repeat="1h"), {"duration": "5s"}, "after the end of the run"),
        (runbook(constrained("node.hostname==each"), parallel=2), {}, "remove `parallel`"),
        ({"at": "1s", "join": "w1"}, {}, "`what: swarm`"),
        ({"crash": "w1", "mttf": "30d", "for": "1h"}, {}, "unknown key `mttf`"),
        ({"at": "1s", "reboot": "w1"}, {}, "unknown verb `reboot`"),
        ({"at": "1s", "undrain": "w1"}, {}, "did you mean `activate`?"),
        ({"at": "1s", "drian": "w1"}, {}, "did you mean `drain`?"),
        *(
            ({"at": "1s", word: "w1"}, {}, f"unknown verb `{word}`")
            for word in ("restart", "delete", "resume", "undeploy", "lock")
        ),
    ],
)
def test_a_mistake_gets_one_clear_line(entry: Keys, keys: Keys, text: str) -> None:
    with pytest.raises(ScenarioError) as raised:
        scenario(entry, services=WEB, **keys)

    (problem,) = raised.value.problems
    assert text in problem.text


@pytest.mark.parametrize("managers", [3, 5])
@pytest.mark.parametrize("seed", nightly.first(1, [92, *range(1, 30)]))  # with 92, an `activate` is out of sequence
def test_managers_can_be_patched_every_month(managers: int, seed: int) -> None:
    result = swarmsim.run(swarmsim.load("patch-night", set={"cluster.managers": managers}), seed, gossip=False)

    assert result.passed
    assert result.history.downtime["web"].total_down == 0
