"""`explore` finds each bug in `trial` within 150 runs, and does not blame its correct components."""

from typing import Any

import pytest

import swarmsim
from swarmsim.cli.commands.explore import DEFAULT_SERVICES
from swarmsim.components import Availability, Node, Orchestrator, Outbox
from swarmsim.tools.explore.search import GeneratedRun, explore_seed
from tests.support import nightly

#: Each bug, a seed that shows it, and the kind of violation.
BUGS = [
    ("StickySlots", 18, "capacity-unused"),
    ("LeakyQuota", 42, "task-not-running"),
    ("StaleCursor", 7, "component-error"),
    ("SparesManagers", 8, "task-not-running"),
    ("UncappedBackoff", 20, "task-not-running"),
    ("SymmetricJitter", 3, "restart-too-soon"),
    ("SharedAttempts", 19, "slot-left-empty"),
    ("RejectionIsFinal", 11, "slot-left-empty"),
    ("RestlessRebalancer", 1, "never-rests"),
    ("DuplicateRemover", 1, "too-many-stopped"),
    ("PendingCleaner", 1, "wrong-replica-count"),
    ("DelaySplitAcrossBatch", 2, "update-too-fast"),
    ("RollbackAtUpdatePace", 10, "update-too-fast"),
    ("HardCodedGrace", 14, "healthy-node-down"),
    ("LongestLogWins", 25, "raft-safety"),
]
CORRECT = ["RendezvousHashing", "CappedBackoff", "PeriodicRebalancer", "BrokenFirstSlowStart", "AdaptiveGrace"]


def explored(name: str, seed: int, module: str = "tests.components.trial") -> GeneratedRun:
    data = {"cluster": {"managers": 3, "workers": 3}, "services": DEFAULT_SERVICES}
    base = swarmsim.Scenario.from_data(data, "generated").using([f"{module}:{name}"])
    return explore_seed(base.data, base.file, seed)


@pytest.mark.slow
@pytest.mark.parametrize(("name", "seed", "kind"), BUGS)
def test_a_bug_is_found_and_its_component_is_named(name: str, seed: int, kind: str) -> None:
    run = explored(name, seed)

    assert seed <= 150
    assert run.judgement.name == kind
    assert name in run.reasons[0]


@pytest.mark.slow
@pytest.mark.parametrize("name", CORRECT)
def test_a_correct_component_is_not_blamed(name: str) -> None:
    """Seeds 76 and 148 have a heartbeat period of one second, and the grace period grows."""
    seeds = nightly.size((76,), (2, 3, 14, 30, 76, 148))

    assert [explored(name, seed).reasons for seed in seeds] == [[]] * len(seeds)


class HastyEvacuator(Orchestrator):
    """Moves the tasks off paused nodes. Bug: it does not wait for one move before it starts the next."""

    def handle(self, changes: Any, out: Outbox) -> None:
        nodes = [change.new for change in changes if type(change.new) is Node]
        for node in (node for node in nodes if node.spec.availability is Availability.PAUSE):
            for task in self.store.tasks_on_node(node.id):
                out.start(self.move(task, out))


@pytest.mark.slow
def test_generated_pauses_find_a_component_that_evacuates_too_fast() -> None:
    assert explored("HastyEvacuator", 18, __name__).judgement.name == "too-many-stopped"
