"""The cause of a failure is found by repeating the run without each entry (docs/checks.md#the-cause-of-a-failure)."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.cause import Cause
from swarmsim.components import Placement
from swarmsim.runner import causes
from swarmsim.runner.causes import CauseSearch
from swarmsim.runner.removal import without_condition

SECOND = 1_000_000
W1_IS_READY = {"node": "w1", "state": "ready", "at": "60s"}
HARMLESS = {"at": "12s", "name": "harmless", "scale": "web", "replicas": 3}

pytestmark = pytest.mark.slow


def failed(timeline: list[Any], *expect: Any, seed: int = 1, **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2}}}
    keys = {"cluster": {"managers": 1, "workers": 2}, "services": services, **keys}
    result = swarmsim.run(swarmsim.Scenario(timeline=timeline, expect=list(expect), **keys), seed, gossip=False)
    assert result.state == "FAIL"
    return result


def cause(timeline: list[Any], *expect: Any, **keys: Any) -> Cause:
    """Return the cause of the first expectation's failure."""
    result = failed(timeline, *expect, **keys)
    return result.find_causes()[result.scenario.expect[0].text]


def test_the_only_entry_that_matters_is_named_and_not_a_later_one() -> None:
    timeline = [{"at": "10s", "partition": "w1"}, HARMLESS, {"at": "50s", "freeze": "w2", "for": "2s"}]

    found = cause(timeline, W1_IS_READY)

    assert found.passes_without == [["partition"]]
    assert (found.seeds, found.passing_seed) == ((1, 2, 3), None)


def test_either_of_two_entries_is_named_if_the_failure_needs_both() -> None:
    timeline = [{"at": "10s", "drain": "w1"}, HARMLESS, {"at": "15s", "crash": "w2"}]

    found = cause(timeline, {"service": "web", "running": "1..", "nodes": "workers", "at": "60s"})

    assert found.passes_without == [["drain"], ["crash"]]


def test_two_entries_are_named_together_if_each_is_enough() -> None:
    timeline = [{"at": "10s", "partition": "w1"}, HARMLESS, {"at": "15s", "crash": "w1"}]

    assert cause(timeline, W1_IS_READY).passes_without == [["partition", "crash"]]


@pytest.mark.parametrize("timeline", [[], [HARMLESS]])
def test_no_removal_helps_an_impossible_expectation(timeline: list[Any]) -> None:
    assert cause(timeline, {"service": "web", "running": 9}).passes_without == []


@pytest.mark.parametrize(
    "expectation",
    [
        {"node": "w1", "state": "ready", "at": "crash + 40s"},
        {"node": "crash.target", "state": "ready", "at": "60s"},
        {"service": "web", "restored_within": "2s", "after": "crash"},
    ],
)
def test_an_entry_that_the_expectation_names_stays(expectation: Any) -> None:
    found = cause([{"at": "10s", "crash": ["w1", "w2"]}, HARMLESS | {"at": "70s"}], expectation)

    assert found.passes_without == []
    assert [entry.name for entry in found.premises] == ["crash"]


def test_an_entry_keeps_the_time_that_a_removed_entry_gave_it() -> None:
    found = cause([{"at": "10s", "partition": "w1"}, HARMLESS | {"at": "partition + 4s"}], W1_IS_READY)

    assert [removal.kept_times for removal in found.removals] == [(("harmless", 14 * SECOND),)]


def test_an_entry_keeps_its_time_if_its_condition_no_longer_comes() -> None:
    timeline = [{"at": "10s", "partition": "w1"}, {"when": {"node": "w1", "state": "down"}, "drain": "w1"}]
    result = failed(timeline, W1_IS_READY)

    [removal] = result.find_causes()[result.scenario.expect[0].text].removals

    assert [entry.name for entry in removal.entries] == ["partition"]
    assert removal.kept_times == (("drain", result.history.entries.began["drain"]),)


def test_an_entry_without_its_condition_makes_the_same_random_choices() -> None:
    entry = {"when": {"node": "w1", "state": "down"}, "wait": "1s..9s", "freeze": "one of managers", "for": "1s..3s"}
    result = failed([{"at": "10s", "partition": "w1"}, entry], W1_IS_READY, cluster={"managers": 5, "workers": 1})
    entries = result.history.entries

    again = result.run_variant(without_condition(result.scenario, entries, result.scenario.timeline[1]), 1)

    assert again.history.entries.affected_nodes == entries.affected_nodes
    assert again.history.entries.ended == entries.ended


def test_an_entry_whose_anchor_never_came_goes_with_that_anchor() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "20s", "recover": "w2"}, HARMLESS | {"at": "crash.end"}]

    assert cause(timeline, W1_IS_READY).passes_without == [["crash"]]


def test_a_repair_goes_with_its_fault() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "70s", "recover": "crash.target"}]

    [removal] = cause(timeline, W1_IS_READY).removals

    assert ([entry.name for entry in removal.entries], removal.repairs) == (["crash"], ("recover",))


def test_a_fault_stays_if_the_expectation_names_its_repair() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "70s", "recover": "w1"}]

    assert cause(timeline, {"node": "w1", "state": "ready", "at": "recover + 1s"}).passes_without == []


def test_a_removal_does_not_count_if_another_entry_then_does_not_take_place() -> None:
    timeline = [{"at": "10s", "pause": "w1"}, {"at": "20s", "crash": "pause.target"}]

    assert cause(timeline, W1_IS_READY).passes_without == [["crash"]]


@pytest.mark.parametrize(
    "entry",
    [
        {"for_each": "workers", "do": [{"drain": "each"}, {"wait": "1s", "crash": "each", "for": "2m"}]},
        {"crash": "w1", "for": "25s", "every": "30s", "times": 2},
    ],
)
def test_a_runbook_or_a_repeated_entry_counts_as_one(entry: Any) -> None:
    assert cause([{"at": "10s", "name": "work", **entry}, HARMLESS], W1_IS_READY).passes_without == [["work"]]


def test_a_verdict_that_newly_fails_is_mentioned() -> None:
    result = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY, {"node": "w1", "state": "down", "at": "50s"})
    first, second = (e.text for e in result.scenario.expect)

    assert [removal.new_failures for removal in result.find_causes()[first].removals] == [(second,)]


def test_a_seed_that_passes_is_named_with_its_other_choice() -> None:
    timeline = [{"at": "10s", "crash": "one of workers"}]
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 4}, timeline=timeline, expect=[W1_IS_READY])
    states = {seed: swarmsim.run(scenario, seed, gossip=False).state for seed in range(1, 20)}
    seed = next(seed for seed in states if (states[seed], states[seed + 1]) == ("FAIL", "PASS"))

    [found] = swarmsim.run(scenario, seed).find_causes().values()

    assert {states[each] for each in found.seeds} == {"FAIL"}
    assert states[found.passing_seed] == "PASS"
    assert len(found.other_choices) == 1


def test_a_failure_of_timing_has_no_other_choices() -> None:
    timeline, cluster = [{"at": "10s", "crash": "w1"}], {"managers": 1, "workers": 1}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=timeline, expect=[W1_IS_READY | {"at": "24s"}])
    result = next(result for seed in range(1, 20) if not (result := swarmsim.run(scenario, seed, gossip=False)))

    [found] = result.find_causes().values()

    assert found.passing_seed is not None
    assert found.other_choices == ()


def test_a_check_gets_a_cause_too() -> None:
    result = failed([{"at": "10s", "remove_node": "w1"}, HARMLESS])

    assert result.find_causes()["timeline"].passes_without == [["remove_node"]]


def test_all_failures_share_the_repetitions() -> None:
    result = failed([{"at": "10s", "crash": "w1"}, HARMLESS], W1_IS_READY, W1_IS_READY | {"at": "50s"})
    search = CauseSearch(result)

    for name in result.testable_failures:
        search.cause_of(name)

    assert search.runs == 7  # two more seeds, two entries, the culprit with those seeds, and the edited file


def test_a_cause_is_not_tested_beyond_the_limit() -> None:
    result = failed([{"at": "10s", "crash": "w1"}, HARMLESS], W1_IS_READY)
    search = CauseSearch(result, max_events=3 * result.sim_events)

    assert search.cause_of(result.testable_failures[0]).passes_without is None
    assert search.runs <= 3
    assert search.events_left > -100


def test_the_repetitions_change_nothing_and_call_no_callback() -> None:
    scenario, events = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY).scenario, []
    result, twin = swarmsim.run(scenario, on_event=events.append), swarmsim.run(scenario)
    count = len(events)

    result.find_causes()

    assert (len(events), result.digest, result.verdicts) == (count, twin.digest, twin.verdicts)
    assert twin.tested_causes == {}


def test_a_run_that_a_callback_has_ended_gets_no_cause() -> None:
    scenario = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY | {"at": "40s"}, duration="90s").scenario
    result = swarmsim.run(scenario, until=lambda recorded: recorded.at > 10 * SECOND and recorded.seq > 60)

    assert result.find_causes() == {}


def test_a_cause_is_not_tested_if_a_repetition_raises(monkeypatch: pytest.MonkeyPatch) -> None:
    result = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY)
    monkeypatch.setattr(causes, "without", lambda *_: 1 / 0)

    [found] = result.find_causes().values()

    assert (found.passes_without, found.error) == (None, "division by zero")


def test_the_repetitions_skip_the_blame_of_components() -> None:
    class First(Placement):
        def choose(self, task: Any, nodes: Any) -> Any:
            return nodes[0]

    result = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY, components=[First])
    runner, seeds = result.runner, []
    result.runner = lambda scenario, seed, **options: seeds.append(seed) or runner(scenario, seed, **options)

    result.find_causes()

    assert seeds == [2, 3, 1, 2, 3, 1]


CRASHING = {"at": "10s", "name": "release", "update": "web", "image": "web:2", "x-sim": {"run": "30s", "exit": 1}}
HALF_AN_HOUR = {"duration": "30m"}


def searched(result: swarmsim.Result) -> tuple[list[Cause], int]:
    """Return the causes of all failures, and the number of events that finding them took."""
    search = CauseSearch(result, causes.MAX_EVENTS_OF_WHY)
    return [search.cause_of(name) for name in result.testable_failures], causes.MAX_EVENTS_OF_WHY - search.events_left


def test_an_early_failure_of_a_long_run_gets_the_same_cause_with_less_work(monkeypatch: pytest.MonkeyPatch) -> None:
    result = failed([CRASHING, HARMLESS | {"at": "25s"}], **HALF_AN_HOUR)

    found, events = searched(result)
    monkeypatch.setattr(causes, "MARGIN", result.ended_at)
    found_by_whole_runs, events_of_whole_runs = searched(result)

    assert found == found_by_whole_runs and found[0].passes_without == [["release"]]
    assert events < events_of_whole_runs / 3


def test_a_failure_that_a_removal_only_postpones_is_still_seen() -> None:
    slow = CRASHING | {"name": "first", "x-sim": {"run": "15m", "exit": 1}}
    timeline = [slow, CRASHING | {"at": "40s", "image": "web:3"}]

    (found,), _ = searched(failed(timeline, **HALF_AN_HOUR))

    assert found.passes_without == [["first", "release"]]


def test_a_failure_that_only_the_end_decides_is_not_judged_by_a_short_run() -> None:
    timeline = [{"at": "10s", "name": "for-good", "crash": "w1"}, {"at": "5s", "partition": "w1", "for": "20m"}]

    found = cause(timeline, {"node": "w1", "state": "ready"}, **HALF_AN_HOUR)

    assert found.passes_without == [["for-good"]]


def test_the_searches_for_two_seeds_share_their_repetitions() -> None:
    first = failed([{"at": "10s", "crash": "w1"}, HARMLESS], W1_IS_READY)
    second = swarmsim.run(first.scenario, 2, gossip=False)
    known: causes.KnownTrials = {}
    CauseSearch(first).causes_of(first.testable_failures, known)
    search = CauseSearch(second)

    found = search.causes_of(second.testable_failures, known)

    assert found == second.find_causes()
    assert search.runs == 4  # seed 4 with and without the culprit, seed 2 without the other entry, and the edited file
    assert {seed for seed, *_ in known} == {2, 3, 4}


@pytest.mark.parametrize("runs", [1, 2, 4, 5, 8])
def test_sharing_does_not_move_the_limit(runs: int) -> None:
    result = failed([{"at": "10s", "crash": "w1"}, HARMLESS], W1_IS_READY)
    known: causes.KnownTrials = {}
    CauseSearch(result).causes_of(result.testable_failures, known)
    alone, sharing = (CauseSearch(result, runs * result.sim_events) for _ in range(2))

    assert sharing.causes_of(result.testable_failures, known) == alone.causes_of(result.testable_failures, {})
    assert sharing.events_left == alone.events_left


def test_further_failures_share_a_smaller_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(causes, "MAX_FURTHER_EVENTS", 0)
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "12s", "name": "cut", "partition": "w2"}]
    result = failed(timeline, W1_IS_READY, W1_IS_READY | {"at": "61s"}, W1_IS_READY | {"node": "w2"})

    answers = [each.passes_without for each in result.find_causes().values()]

    assert answers == [[["crash"]], [["crash"]], None]


def test_a_search_that_cannot_finish_repeats_nothing() -> None:
    result = failed([{"at": "10s", "crash": "w1"}], W1_IS_READY)
    search = CauseSearch(result, max_events=result.sim_events)

    assert search.cause_of(result.testable_failures[0]).passes_without is None
    assert search.events_left == result.sim_events
