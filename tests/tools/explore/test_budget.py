"""A scenario's `budget:` limits the faults and steps that `explore` generates."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.scenario.language.schema import BudgetConfig
from swarmsim.tools.explore.budget import Budget, duration_ms
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.explore.generators.outage import OutageGenerator
from swarmsim.tools.explore.generators.returning_node import ReturningNodeGenerator
from swarmsim.tools.explore.generators.rollouts import RolloutGenerator
from swarmsim.tools.explore.generators.rush import RushGenerator

MANAGERS, WORKERS = ["m1", "m2", "m3"], ["w1", "w2"]


def swarm(**budget: object) -> swarmsim.Scenario:
    return swarmsim.Scenario(cluster={"managers": 3, "workers": 2}, budget=budget)


def test_faults_that_overlap_count_together() -> None:
    budget = Budget(BudgetConfig.model_validate({"managers": "minority"}), MANAGERS, WORKERS)
    budget.spend({"at": "10000ms", "crash": "m1", "for": "5000ms"}, 10_000)

    assert not budget.allows({"at": "12000ms", "partition": "m2", "for": "1000ms"}, 12_000)
    assert not budget.allows({"at": "12000ms", "crash": "leader", "for": "1000ms"}, 12_000)
    assert budget.allows({"at": "12000ms", "crash": "w1", "for": "1000ms"}, 12_000)
    assert budget.allows({"at": "12000ms", "slow": "m1", "by": "1ms", "for": "1000ms"}, 12_000)
    assert budget.allows({"at": "15001ms", "partition": "m2", "for": "1000ms"}, 15_001)


def test_forced_steps_use_the_budget_permanently() -> None:
    budget = Budget(BudgetConfig.model_validate({"managers": 1}), MANAGERS, WORKERS)
    budget.spend({"at": "1ms", "leave": "m1", "force": True}, 1)

    assert not budget.allows({"at": "900000ms", "crash": "m2", "for": "1ms"}, 900_000)
    assert not Budget(BudgetConfig(managers=1), MANAGERS, WORKERS).allows(
        {"at": "1ms", "init_swarm": "m1", "force_new_cluster": True}, 1
    )


@pytest.mark.parametrize("group", [False, True])
def test_generated_entries_stay_within_the_budget(group: bool) -> None:
    base = swarm(only=["crash", "kill", "partition"], **{"for": "2s"})
    entries = [entry for seed in range(12) for entry in generate_scenario(seed, base, raft_only=group)["timeline"][:-1]]

    assert {key for entry in entries for key in entry if key in ("crash", "kill", "partition")} >= {
        "crash",
        "partition",
    }
    assert all({"crash", "kill", "partition"} & {*entry} for entry in entries)
    assert max(int(str(entry.get("for", "0ms"))[:-2]) for entry in entries) <= 2000


def test_budget_that_allows_nothing_to_be_generated_is_an_error() -> None:
    with pytest.raises(
        SwarmsimError, match="`budget`: none of the verbs in `only` can be generated for this cluster; write only"
    ):
        generate_scenario(1, swarm(only=["wipe"]))


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("managers: minorty", "`managers`: `minorty` is not valid; write minority, majority, 30% or a number"),
        ("worker: 1", "unknown key `worker` in `budget`; did you mean `workers`?"),
        ("for: 30", "`for`: `30` has no unit; write 30s"),
        ("only: [crsh]", "`only`: unknown verb `crsh`; did you mean `crash`?"),
    ],
)
def test_invalid_budget_is_reported_with_its_line(line: str, message: str, tmp_path: Path) -> None:
    file = tmp_path / "mine.yaml"
    file.write_text(f"cluster: {{managers: 3, workers: 2}}\nbudget:\n  {line}\n")

    with pytest.raises(ScenarioError) as error:
        swarmsim.load(str(file))

    assert f"mine.yaml:3: {message}" in str(error.value)


@pytest.mark.parametrize("timeline", [OutageGenerator, RushGenerator])
def test_outages_and_rushes_keep_to_the_budget(timeline: type[OutageGenerator]) -> None:
    base = swarm(**{"only": ["crash", "scale"], "for": "5s", "managers": 0})

    entries = [
        entry
        for seed in range(12)
        for entry in generate_scenario(seed, base, swarm_generator=timeline)["timeline"][:-1]
    ]

    crashes = [entry for entry in entries if "scale" not in entry]
    assert crashes
    assert all(entry["crash"].startswith("w") and duration_ms(entry) <= 5_000 for entry in crashes)


@pytest.mark.parametrize("timeline", [RolloutGenerator, ReturningNodeGenerator])
def test_rollouts_and_returning_nodes_keep_to_the_budget(timeline: type[OutageGenerator]) -> None:
    base = swarm(only=["crash", "promote"], managers=0, **{"for": "45s"})
    entries = [
        entry
        for seed in range(20)
        for entry in generate_scenario(seed, base, swarm_generator=timeline)["timeline"][:-1]
    ]

    assert all("crash" in entry or "promote" in entry for entry in entries)
    assert {*WORKERS} <= {entry["crash"] for entry in entries if "crash" in entry} <= {*WORKERS, "one of workers"}
    assert max(map(duration_ms, entries)) <= 45_000
