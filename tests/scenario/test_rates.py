"""Faults with `mtbf`, and `every` with a range (docs/uptime.md)."""

from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
import yaml
from jsonschema import Draft202012Validator

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.faults.base import Fault
from swarmsim.scenario.language.editor_schema import json_schema
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.tools.explore.shrink import shrink, with_failures_written_out
from swarmsim.trace.events import ContainerExited, ContainerStarted, FaultStarted

Data = dict[str, Any]
MINUTE = 60_000_000
DAY = 1440 * MINUTE
CRASHES = {"crash": "workers", "mtbf": "8h", "mttr": "1h"}
PINNED = {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}


def scenario(*timeline: Data, workers: int = 2, **keys: Any) -> swarmsim.Scenario:
    cluster = {"managers": 1, "workers": workers, "nodes": {"m1": {"availability": "drain"}}}
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2}}, "db": PINNED}
    defaults = {"cluster": cluster, "services": services, "duration": "1d", "timeline": list(timeline)}
    return swarmsim.Scenario(**defaults | keys)


def run(*timeline: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(scenario(*timeline, **keys), gossip=False)


def faults(result: swarmsim.Result) -> list[FaultStarted]:
    return [recorded.event for recorded in result.trace.of(FaultStarted)]


def starts(result: swarmsim.Result, target: str) -> list[int]:
    own = (r for r in result.trace.of(FaultStarted) if target in (r.event.tasks or r.event.nodes))
    return [recorded.at - result.history.entries.steady_at for recorded in own]


def test_a_node_meets_the_same_failures_whatever_the_other_nodes_are() -> None:
    two, three = run(CRASHES), run({"at": "1h", "crash": "w3", "for": "1m"}, CRASHES, workers=3)

    assert starts(two, "w1") == starts(three, "w1") != starts(two, "w2")
    assert starts(two, "w1") != starts(run(CRASHES, seed=2), "w1")


def test_two_entries_on_one_node_are_independent() -> None:
    times = starts(run(CRASHES, CRASHES), "w1")

    assert len(set(times)) == len(times) > 2


def test_nodes_fail_together_for_a_time_in_the_range() -> None:
    *drawn, _ = faults(run({"crash": "workers", "together": True, "mtbf": "3h", "for": "10m..20m"}))

    assert {fault.nodes for fault in drawn} == {("w1", "w2")}
    assert len({fault.duration for fault in drawn if 10 * MINUTE <= fault.duration <= 20 * MINUTE}) == len(drawn)


def test_failures_begin_at_their_time() -> None:
    assert min(starts(run(CRASHES | {"mtbf": "1h", "at": "steady + 18h"}), "w1")) > 0.75 * DAY


def test_each_slot_is_killed_by_itself_even_if_it_is_added_later() -> None:
    result = run({"kill": "web", "mtbf": "3h"}, {"at": "12h", "scale": "web", "replicas": 3})

    assert {fault.tasks for fault in faults(result)} == {("web.1",), ("web.2",), ("web.3",)}
    assert starts(result, "web.1") == starts(run({"kill": "web.1", "mtbf": "3h"}), "web.1")


@pytest.mark.slow
@pytest.mark.parametrize(
    "verb",
    [verb for verb in VERBS if issubclass(VERBS[verb], Fault) and verb not in ("drop_message", "recover", "heal")],
)
def test_every_fault_takes_a_rate(verb: str) -> None:
    entry = yaml.safe_load(f"{{{VERBS[verb].example}}}") | {"mtbf": "10s"}
    if "for_" in VERBS[verb].model_fields:
        entry.pop("for", None)
        entry["mttr"] = "5s"
    web = {"image": "web:1", "deploy": {"replicas": 3}}

    result = run(entry, cluster={"managers": 3, "workers": 3}, services={"web": web}, stop_at="90s")

    assert {fault.kind for fault in faults(result)} == {verb}


@pytest.mark.slow
@pytest.mark.parametrize("checks", ["standard", "invariants"])
@pytest.mark.parametrize(
    "timeline",
    [
        [CRASHES, CRASHES | {"together": True}, {"stop_engine": "w1", "mtbf": "4h", "for": "2h"}],
        [CRASHES | {"crash": "w2"}],
        [CRASHES | {"mttr": "8h"}, {"kill": "db", "mtbf": "3h"}],
        [CRASHES | {"mttr": "2d"}],
        [CRASHES | {"crash": "m1", "at": "23h55m", "mtbf": "1s"}],
        [CRASHES, CRASHES | {"mtbf": "3000d"}],
    ],
    ids=["overlaps", "no task", "no container", "open repair", "no leader at the end", "no failure"],
)
def test_what_is_normal_at_a_rate_passes_a_strict_run(timeline: list[Data], checks: str) -> None:
    expect = [{"service": "db", "uptime": "0%"}, {"service": "db", "running": 1}]

    result = run(*timeline, expect=expect, strict=True, checks=checks)

    assert (result.state, result.outcome, result.unused) == ("PASS", "recovered", ())
    repaired_at = max([DAY, *(action.ended_at or 0 for action in result.history.entries.actions)])
    assert result.history.measured_until == DAY <= result.ended_at < repaired_at + 10 * MINUTE


def test_an_open_repair_does_not_hide_a_service_that_is_gone() -> None:
    db = {"image": "db:1", "deploy": {"restart_policy": {"condition": "none"}}}

    assert run(CRASHES | {"mttr": "2d"}, services={"db": db}, strict=True).state == "FAIL"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expect", "state"),
    [
        ({"service": "db", "restored_within": "3h"}, "FAIL"),
        ({"service": "db", "running": 1, "within": "3h", "after": "crash"}, "FAIL"),
        ({"service": "db", "restored_within": "30m"}, "FAIL"),
        ({"service": "db", "restored_within": "5h"}, "PASS"),
        ({"service": "db", "restored_within": "1m", "after": "crash.end"}, "PASS"),
        ({"service": "web", "restored_within": "3h"}, "PASS"),
        ({"service": "web", "running": 2, "within": "3h", "after": "crash"}, "PASS"),
    ],
    ids=str,
)
def test_a_repair_that_is_open_at_the_duration_takes_its_full_time(expect: Data, state: str) -> None:
    assert run({"at": "23h", "crash": "w1", "mtbf": "1s", "for": "4h"}, expect=[expect]).state == state


@pytest.mark.parametrize("phase", ["start", "listen"])
@pytest.mark.parametrize(("limit", "state"), [("4h10m", "FAIL"), ("5h", "PASS")])
def test_a_slow_start_comes_on_top_of_the_full_repair(phase: str, limit: str, state: str) -> None:
    crash = {"at": "23h", "crash": "w1", "mtbf": "1s", "for": "4h"}
    services = {"db": PINNED | {"x-sim": {phase: "30m"}}}

    for keys in ({"restored_within": limit}, {"serving": 1, "within": limit, "after": "crash"}):
        assert run(crash, services=services, expect=[{"service": "db", **keys}]).state == state


@pytest.mark.parametrize(("repair", "state"), [("10m", "PASS"), ("3h", "FAIL")])
def test_a_certificate_can_expire_during_a_repair_that_is_open_at_the_duration(repair: str, state: str) -> None:
    cluster = {"managers": 1, "workers": 2, "swarm": {"cert_expiry": "2h"}}

    assert run({"at": "55m", "crash": "w2", "mtbf": "1s", "for": repair}, cluster=cluster, duration="1h").state == state


def test_the_time_after_the_duration_does_not_count_as_up() -> None:
    expect = [{"service": "db", "uptime": "1%", "from": "crash", "until": "crash.end + 1m"}]

    assert run({"at": "23h", "crash": "w1", "mtbf": "1s", "for": "4h"}, expect=expect).state == "UNKNOWN"


def test_a_rate_that_never_finds_its_target_tests_nothing() -> None:
    assert [verdict.name for verdict in run({"kill": "web.9", "mtbf": "1h"}).untested] == ["timeline"]
    result = run({"kill": "db", "mtbf": "12h"}, {"at": "10s", "crash": "w1"})
    assert (result.unused, result.untested) == ((), [])


def test_a_rate_that_never_begins_does_not_pass() -> None:
    assert run(CRASHES | {"when": {"service": "web", "running": 9}}).state == "UNKNOWN"


@pytest.mark.parametrize(("limit", "state"), [("1m", "PASS"), ("1s", "FAIL")])
def test_an_expectation_with_after_covers_every_failure(limit: str, state: str) -> None:
    result = run(CRASHES, expect=[{"node": "crash.target", "state": "ready", "within": limit, "after": "crash.end"}])

    assert result.state == state
    assert f"of {len(faults(result))} " in result.verdicts[0].seen


def test_the_scenario_of_a_result_draws_again_with_another_seed() -> None:
    assert swarmsim.run(run(CRASHES).scenario, 2, gossip=False).digest == run(CRASHES, seed=2).digest


def test_a_live_simulation_can_be_exported() -> None:
    simulation = Simulation(scenario(CRASHES | {"mttr": "8h"}), gossip=False)
    simulation.advance(DAY // 2)
    result = simulation.result()

    assert faults(result)
    assert swarmsim.run(swarmsim.Scenario(**result.scenario.data), gossip=False).digest == result.digest


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_a_rate_means_the_entries_that_it_draws(seed: int) -> None:
    drawn = run(CRASHES, {"kill": "web", "mtbf": "8h"}, seed=seed)

    written = swarmsim.run(swarmsim.Scenario(**with_failures_written_out(drawn)), gossip=False)

    assert list(written.trace.of(ContainerExited))[:3] == list(drawn.trace.of(ContainerExited))[:3]
    assert [r.at for r in written.trace.of(ContainerStarted)] == [r.at for r in drawn.trace.of(ContainerStarted)]


@pytest.mark.slow
def test_shrinking_keeps_only_the_failure_that_matters() -> None:
    shrunk = shrink(scenario(CRASHES, expect=[{"service": "db", "uptime": "99.9%"}]), 1)

    assert shrunk is not None
    assert [(entry["crash"], sorted(entry)) for entry in shrunk.data["timeline"]] == [("w1", ["at", "crash", "for"])]


@pytest.mark.parametrize(
    "entry",
    [
        {"crash": "w1", "for": "1m", "times": 4},
        {"crash": "workers", "for": "1m", "parallel": 1},
        {"for_each": "workers", "do": [{"wait": "2h", "crash": "each", "for": "1m"}]},
    ],
    ids=["times", "parallel", "for_each"],
)
def test_each_interval_of_every_is_drawn_from_its_range(entry: Data) -> None:
    result = run({"at": "1m", "every": "1h..2h", **entry}, workers=4)

    gaps = {b.at - a.at for a, b in pairwise(result.trace.of(FaultStarted))}
    assert len(gaps) == 3
    assert all(60 * MINUTE <= gap <= 120 * MINUTE for gap in gaps)
    assert not result.unused


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("crash: w1, mtbf: 0, mttr: 1h", "more than zero"),
        ("crash: w1, mtbf: 1d, mttr: 0s", "more than zero"),
        ("crash: w1, mtbf: 1d, for: 0s", "more than zero"),
        ("crash: w1, mtbf: 30, mttr: 1h", "has no unit"),
        ("crash: w1, mtbf: 1d, mttr: 1h..2h", "is a range"),
        ("crash: w1, mtbf: 1d, mttr: 1h, for: 1h", "keep one of them"),
        ("crash: w1, mtbf: 1d", "requires a time to repair"),
        ("crash: w1, mttr: 1h", "requires `mtbf`"),
        ("crash: w1, mtbf: 1d, mttr: 1h, together: 2", "true or false"),
        ("crash: w1, mtbf: 1d, mttr: 1h, times: 2", "cannot be used in the same entry"),
        ("crash: nodes, mtbf: 1s, mttr: 1s", "the limit is 20,000"),
        ("kill: web, mtbf: 1h", "the limit is 20,000"),
        ("kill: web, mtbf: 1d, mttr: 1h", "needs no repair"),
        ("crash: followers, mtbf: 1d, mttr: 1h", "known only during the run"),
        ("drain: w1, mtbf: 1d", "only to faults"),
        ("at: 1s, for_each: w1, do: [{crash: each, mtbf: 1d, mttr: 1h}]", "an entry of its own"),
        ("kill: web, mtbf: 1d}, {at: 1s, drain: w1, name: kill-7", "name of a repetition"),
        ("kill: web, mtbf: 1d, name: a}, {at: kill, drain: w1", "write `a`"),
    ],
)
def test_a_mistake_gets_one_line(entry: str, message: str, tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    swarm = "cluster: {managers: 3, workers: 1}\nservices: {web: {image: web, deploy: {replicas: 3}}}"
    file.write_text(f"{swarm}\nduration: 365d\ntimeline: [{{{entry}}}]")

    with pytest.raises(ScenarioError, match=message) as error:
        swarmsim.load(file)

    assert [problem.line for problem in error.value.problems] == [4]


@pytest.mark.parametrize(
    ("verb", "network", "is_slow"),
    [("crash", "lan", False), ("crash", "wan", True), ("partition", "lan", True), ("freeze", "lan", True)],
)
def test_a_year_whose_heartbeats_cannot_be_skipped_gets_a_warning(verb: str, network: str, is_slow: bool) -> None:
    year = scenario({verb: "nodes", "mtbf": "30d", "mttr": "4h"}, duration="365d").but(cluster={"network": network})

    assert any("every heartbeat is simulated" in warning for warning in year.warnings) == is_slow


def test_a_rate_requires_a_duration() -> None:
    with pytest.raises(ScenarioError, match="requires the scenario's `duration`"):
        scenario(CRASHES).but(duration=None)


def test_editors_accept_a_rate_without_at() -> None:
    data = scenario(CRASHES, expect=[{"service": "db", "uptime": "99.9%"}]).data

    assert Draft202012Validator(json_schema()).is_valid(data)
