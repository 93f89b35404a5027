"""A timeline entry without a verb names a moment, and changes nothing (docs/scenarios.md#timeline)."""

from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

import swarmsim
from swarmsim.analysis.plots.entries import entry_windows
from swarmsim.analysis.report.timeline.wording import timeline_rows
from swarmsim.errors import ScenarioError
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.language.editor_schema import json_schema
from swarmsim.tools.explore.search import scenario_for_seed
from swarmsim.tools.explore.shrink import shrink
from swarmsim.trace.events import FaultStarted, MomentReached, NodeChanged, StepSent
from tests.support import nightly

Data = dict[str, Any]

WEB = {"image": "web:1", "deploy": {"replicas": 2, "placement": {"constraints": ["node.role==worker"]}}}
SWARM = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": WEB}}
CRASH = {"at": "10s", "crash": "w1"}
DOWN = {"name": "down", "when": {"node": "w1", "state": "down"}}
BACK = {"name": "back", "when": {"service": "web", "running": 2}}
RUNNING = {"service": "web", "running": 2}


def scenario(timeline: list[Data], *expect: Data, **keys: Any) -> swarmsim.Scenario:
    return swarmsim.Scenario(timeline=timeline, expect=list(expect), **(keys or SWARM))


def run(timeline: list[Data], *expect: Data, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(scenario(timeline, *expect, **keys))


@pytest.mark.parametrize(("limit", "state"), [("10s", "PASS"), ("1s", "FAIL")])
def test_a_deadline_counts_from_the_moment(limit: str, state: str) -> None:
    assert run([CRASH, DOWN], RUNNING | {"within": limit, "after": "down"}).state == state


def test_a_moment_is_just_after_its_condition_and_other_entries_can_wait_for_it() -> None:
    result = run([CRASH, DOWN, DOWN | {"name": "later", "wait": "2s"}, {"at": "down + 1s", "pause": "w2"}])

    down = next(r.at for r in result.trace.of(NodeChanged) if r.event.state.name == "DOWN")
    began = result.history.entries.began
    assert (began["down"], began["pause"], began["later"]) == (down + 1, down + 1_000_001, down + 2_000_000)
    assert [action.label for action in result.history.entries.actions] == ["crash", "pause"]


def test_a_run_does_not_pass_if_a_moment_never_comes() -> None:
    result = run([DOWN])

    assert (result.state, list(result.history.entries.not_fired)) == ("UNKNOWN", ["down"])


@pytest.mark.slow
def test_a_moment_has_a_row_in_the_timeline_and_a_mark_in_the_figure(tmp_path: Path) -> None:
    result = run([CRASH, DOWN | {"name": "noticed"}])

    at = result.history.entries.began["noticed"]
    assert [row.at for row in timeline_rows(result.history, [], [], False) if row.kind is MomentReached] == [at]
    assert (at, None, "moment", "noticed") in [window[:4] for window in entry_windows(result.history, result.ended_at)]
    result.plot(tmp_path / "run.svg")
    assert "noticed" in (tmp_path / "run.svg").read_text("utf-8")


@pytest.mark.parametrize(
    "timeline",
    [
        [DOWN | {"crsh": "w1"}],
        [DOWN | {"moment": True}],
        [DOWN | {"for": "5s"}],
        [DOWN | {"times": 2, "every": "5s"}],
        [DOWN | {"live": True}],
        [DOWN | {"when": None}],
        [DOWN | {"name": "steady"}],
        [{"when": DOWN["when"]}],
        [{"name": "down", "at": "5s"}],
        [DOWN, DOWN],
        [DOWN, {"at": "down.end", "crash": "w2"}],
        [DOWN, {"at": "moment", "crash": "w2"}],
        [DOWN, {"at": "down", "crash": "down.target"}],
        [{"at": "5s", "for_each": "workers", "do": [DOWN]}],
    ],
    ids=str,
)
def test_a_moment_has_a_name_a_condition_and_times_and_nothing_else(timeline: list[Data]) -> None:
    with pytest.raises(ScenarioError):
        scenario(timeline)


@pytest.mark.slow
def test_the_schema_for_editors_accepts_a_moment_but_no_misspelt_verb() -> None:
    validator = Draft202012Validator(json_schema())
    valid = [DOWN, DOWN | {"at": "crash", "wait": "1s"}, DOWN | {"crash": "w2"}]
    invalid = [DOWN | {"crsh": "w2"}, {"when": DOWN["when"]}, {"name": "down", "at": "5s"}]

    accepted = [entry for entry in valid + invalid if validator.is_valid(SWARM | {"timeline": [entry]})]

    assert accepted == valid


@pytest.mark.slow
def test_shrink_keeps_only_the_needed_moment_and_the_saved_file_repeats_the_run(tmp_path: Path) -> None:
    shrunk = shrink(scenario([CRASH, BACK, DOWN], RUNNING | {"within": "1s", "after": "down"}), 1)

    assert shrunk is not None
    assert [entry.get("name") for entry in shrunk.data["timeline"]] == [None, "down"]
    (tmp_path / "small.yaml").write_text(as_file(shrunk.data, []), "utf-8")
    again = swarmsim.run(tmp_path / "small.yaml", 1)
    assert (again.state, again.history.entries.began) == ("FAIL", shrunk.result.history.entries.began)


@pytest.mark.slow
@pytest.mark.parametrize("moment", [DOWN, DOWN | {"at": "crash"}, BACK, BACK | {"at": "crash"}], ids=str)
def test_a_moment_is_never_a_cause_and_hides_none(moment: Data) -> None:
    (cause,) = run([CRASH, moment], RUNNING | {"from": "steady"}).find_causes().values()

    assert cause.passes_without == [["crash"]]
    assert not (cause.removals or ())[0].error


@pytest.mark.slow
def test_an_expectation_after_a_moment_is_about_the_entry_from_which_that_is_awaited() -> None:
    result = run([CRASH, DOWN | {"at": "crash"}], RUNNING | {"within": "1s", "after": "down"})

    (cause,) = result.find_causes().values()
    assert (cause.passes_without, [entry.name for entry in cause.premises]) == ([], ["crash"])


@pytest.mark.parametrize("period", [{"from": "0s", "until": "back"}, {"at": "back"}], ids=str)
def test_a_period_that_ends_at_a_moment_before_the_first_fault_was_not_tested(period: Data) -> None:
    expect = {"node": "w2", "state": "ready"} | period

    early = run([CRASH, BACK], expect)

    (verdict,) = early.failures
    assert "at: crash" in verdict.seen
    assert early.state == "UNKNOWN"
    assert not run([CRASH, BACK | {"at": "crash"}], expect).untested
    assert not run([BACK], expect).untested


def state_of_order(first: Data, then: Data, *timeline: Data, since: str = "0s") -> str:
    """Return the state of a run that expects both events, and `then` only after `first`."""
    moment = {"name": "first", "at": since, "when": first}
    return run(
        [*timeline, moment], then | {"count": 0, "from": since, "until": "first"}, then | {"from": "first"}
    ).state


def test_a_node_is_suspected_before_it_is_declared_dead() -> None:
    suspected, dead = ({"event": event, "peer": "w1"} for event in ("PeerSuspected", "PeerDeclaredDead"))

    assert (state_of_order(suspected, dead, CRASH), state_of_order(dead, suspected, CRASH)) == ("PASS", "FAIL")


@pytest.mark.parametrize("states", list(pairwise(["NEW", "PENDING", "ASSIGNED", "RUNNING"])), ids=str)
def test_a_task_passes_through_its_states_in_order(states: tuple[str, str]) -> None:
    earlier, later = ({"event": "TaskChanged", "name": "web.1", "now": state} for state in states)

    assert (state_of_order(earlier, later), state_of_order(later, earlier)) == ("PASS", "FAIL")


def test_a_task_is_replaced_only_after_its_node_is_marked_down() -> None:
    down, placed = {"event": "NodeChanged", "node": "w1", "state": "DOWN"}, {"event": "TaskPlaced", "service": "web"}

    assert state_of_order(down, placed, CRASH, since="crash") == "PASS"
    assert state_of_order(placed, down, CRASH, since="crash") == "FAIL"


def test_a_majority_stores_an_entry_before_it_is_committed() -> None:
    stored, committed = {"node": "m2", "log": ["x=1"]}, {"node": "m1", "committed": ["x=1"]}
    timeline = [{"at": "0s", "crash": "m3"}, {"at": "5s", "propose": "m1", "value": "x=1"}]
    cluster = {"managers": 3, "raft": "textbook"}

    states = [
        run([*timeline, {"name": "then", "when": then}], first | {"at": "then"}, cluster=cluster).state
        for first, then in ((stored, committed), (committed, stored))
    ]

    assert states == ["PASS", "FAIL"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(4, range(200)))
def test_a_named_moment_changes_no_other_verdict(seed: int) -> None:
    data = scenario_for_seed(seed, None)
    data |= {"expect": [{"leader": "any", "from": "steady"}, {"leader_changes": "..1"}]}
    if data.get("services"):
        data["expect"] += [{"service": next(iter(data["services"])), "restored_within": "10s"}]
    plain = swarmsim.run(swarmsim.Scenario.from_data(data, "plain.yaml"), seed)
    kinds = [type(r.event).__name__ for r in plain.trace.of(FaultStarted, StepSent, NodeChanged) if r.at]
    conditions = [{"leader": "any"}, *({"event": kind} for kind in dict.fromkeys(kinds))]
    moments = [{"name": f"moment-{n}", "at": "0s", "when": when} for n, when in enumerate(conditions)]

    named = swarmsim.run(swarmsim.Scenario.from_data(data | {"timeline": moments + data["timeline"]}, "b.yaml"), seed)

    assert len(list(named.trace.of(MomentReached))) == len(moments) > 1
    assert [(v.name, v.state, v.caveat_kind) for v in named.verdicts] == [
        (v.name, v.state, v.caveat_kind) for v in plain.verdicts
    ]
    others = [(r.at, type(r.event)) for r in named.trace if type(r.event) is not MomentReached]
    assert others == [(r.at, type(r.event)) for r in plain.trace]
