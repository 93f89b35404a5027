"""Each rule's scenario in `scenarios/ablation` shows a problem that occurs without the rule, but not with it."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.loader import Scenario, load
from swarmsim.swarm.ablation import PARTS, RULES, without
from swarmsim.swarm.manager.dispatcher import Dispatcher
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.raft import RawNode
from swarmsim.swarm.raft.ablation import RULES as RAFT_RULES

FOLDER = Path(__file__).parents[2] / "scenarios" / "ablation"
FILES = sorted(FOLDER.glob("*.yaml"))
SEEDS = (1, 2, 3)

by_file = pytest.mark.parametrize("file", FILES, ids=[file.stem for file in FILES])


def failed(scenario: Scenario, seed: int) -> list[str]:
    """Run the scenario and return the names of the failed verdicts."""
    return [verdict.name for verdict in swarmsim.run(scenario, seed).verdicts if str(verdict.state) == "FAIL"]


@pytest.mark.slow
@by_file
def test_the_problem_occurs_without_the_rule(file: Path) -> None:
    scenario = load(file)

    results = {seed: swarmsim.run(scenario, seed).state for seed in SEEDS}

    assert results == dict.fromkeys(SEEDS, "PASS")


@pytest.mark.slow
@by_file
def test_the_problem_does_not_occur_with_the_rule(file: Path) -> None:
    """Only this rule is enabled. A scenario may disable others, so that they do not mask the problem."""
    scenario = load(file)
    scenario.without = tuple(rule for rule in scenario.without if rule != file.stem)

    shown = [seed for seed in SEEDS[:2] if not failed(scenario, seed)]

    assert not shown


@by_file
def test_scenario_is_named_after_the_rule_that_it_disables(file: Path) -> None:
    assert file.stem in load(file).without


def test_every_rule_has_a_scenario() -> None:
    shown = {file.stem for file in FILES}

    assert shown == set(RULES)


@pytest.mark.parametrize("name", [name for name in RULES if name not in RAFT_RULES])
def test_override_replaces_existing_attributes_of_its_class(name: str) -> None:
    """If the overridden method were renamed, disabling the rule would have no effect."""
    override = RULES[name].override
    own = [key for key in vars(override) if not key.startswith("__")]

    assert own
    assert all(hasattr(override.__mro__[1], key) for key in own)


def test_parts_are_class_attributes_of_their_owner() -> None:
    for owner, attributes in PARTS.items():
        for attribute in attributes:
            assert isinstance(getattr(owner, attribute), type)


def test_class_without_disabled_rules_is_returned_unchanged() -> None:
    assert without(Dispatcher, ["restart-delay", "one-vote"]) is Dispatcher
    assert without(RawNode, []) is RawNode


def test_overrides_of_a_class_and_of_its_parts_are_combined() -> None:
    orchestrator = without(
        ReplicatedOrchestrator, ["restart-delay", "stop-before-start", "one-task-per-slot", "dirty-slots"]
    )

    assert issubclass(orchestrator, RULES["one-task-per-slot"].override)
    assert issubclass(orchestrator.restart_supervisor, RULES["restart-delay"].override)
    assert issubclass(orchestrator.restart_supervisor, RULES["stop-before-start"].override)
    assert orchestrator.updater is not ReplicatedOrchestrator.updater


# -- the `without` key --
def test_python_scenario_accepts_without() -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 1}, without=["orphaning"])

    assert scenario.without == ("orphaning",)


@pytest.mark.parametrize(
    ("rules", "text"),
    [
        (["orphanin"], "`without`: there is no rule `orphanin`; did you mean `orphaning`?"),
        (["xyzzy"], "`without`: there is no rule `xyzzy`; `swarmsim list rules` shows them all"),
        ([3], "`without`: there is no rule `3`"),
        ("orphaning", "`without` must be a list of rules, not `orphaning`; write without: [orphaning]"),
        (None, "`without` must be a list of rules, not nothing"),
        (["debounce", "debounce"], "`without`: `debounce` is listed twice"),
    ],
)
def test_invalid_without_values_are_reported(rules: object, text: str) -> None:
    with pytest.raises(ScenarioError) as error:
        swarmsim.Scenario(cluster={"managers": 1}, without=rules)

    assert text in str(error.value)


def test_same_seed_gives_the_same_run_with_rules_off() -> None:
    scenario = load(FOLDER / "one-task-per-slot.yaml")

    assert swarmsim.run(scenario, 5).digest == swarmsim.run(scenario, 5).digest


# -- incidents: disabling the rule that models an upstream bug has the effect of the upstream fix --
INCIDENTS = FOLDER.parent / "incidents"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "quirk"),
    [
        ("moby-53632-jobs-run-twice", "jobs-outlive-leadership"),
        ("swarmkit-1296-piled-up", "unlevelled-batches"),
    ],
)
def test_incident_does_not_happen_with_the_fix(file: str, quirk: str) -> None:
    scenario = load(INCIDENTS / f"{file}.yaml")
    scenario.without = (quirk,)

    assert all(failed(scenario, seed) for seed in SEEDS)


def test_incident_of_stale_tasks_never_ends_without_orphaning() -> None:
    scenario = load(INCIDENTS / "moby-31999-stale-running.yaml")
    scenario.without = ("orphaning",)

    assert failed(scenario, seed=1)


@pytest.mark.slow
@pytest.mark.parametrize("file", sorted(INCIDENTS.glob("*.yaml")), ids=lambda file: file.stem)
def test_incident_scenario_passes(file: Path) -> None:
    results = {seed: swarmsim.run(load(file), seed).state for seed in SEEDS}

    assert results == dict.fromkeys(SEEDS, "PASS")
