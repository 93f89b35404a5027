"""The example components, called directly and compared with the built-in behavior in full runs."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

import swarmsim
from swarmsim.api.states import NodeState, TaskState
from swarmsim.components import BinPack, Rebalancer
from swarmsim.machine import RecordingOutbox, Sleep
from swarmsim.swarm.store import MemoryStore, Transaction
from swarmsim.swarm.store.actions import CREATE, Action, Change
from tests.swarm.manager.orchestrator.world import node, service, task

FOLDER = Path(__file__).parents[2] / "scenarios" / "components"


# -- direct calls --
def test_bin_packing_takes_the_fullest_node() -> None:
    nodes: Any = [SimpleNamespace(memory_bytes=free, nano_cpus=0, active=0) for free in (3, 1, 2)]

    assert BinPack().choose(task(service("web")), nodes) is nodes[1]


def web(**task_counts: int) -> tuple[MemoryStore, Change]:
    """Return a store with the given number of tasks on each node, and the change that makes w3 ready."""
    store, web_service = MemoryStore(), service("web")
    names = [name for name, count in task_counts.items() for _ in range(count)]
    tasks = [task(web_service, slot, TaskState.RUNNING, node=name) for slot, name in enumerate(names, 1)]
    store.apply([Action(CREATE, obj, 0) for obj in (web_service, node("w3"), *map(node, task_counts), *tasks)], 1)
    return store, Change(CREATE, node("w3", NodeState.DOWN), node("w3"), 0)


def test_the_rebalancer_moves_a_task_from_the_busiest_node() -> None:
    store, joined = web(w1=2, w2=3)
    out = RecordingOutbox()
    work = Rebalancer("m1", store).handle((joined,), out)

    effect = next(work)
    written = Transaction(store, 0)
    effect.change(written)
    store.apply(written.actions, 2)

    new, old = (action.new for action in written.actions)
    assert (old.node_id, old.desired_state) == ("w2", TaskState.SHUTDOWN)
    assert (new.node_id, new.slot, new.desired_state) == ("", old.slot, TaskState.READY)
    assert isinstance(work.send(None), Sleep)  # until the successor runs
    assert out.events[-1].reason == "moved by Rebalancer"


def test_rebalancer_does_not_move_tasks_of_a_balanced_service() -> None:
    store, joined = web(w1=1, w2=1)

    assert list(Rebalancer("m1", store).handle((joined,), RecordingOutbox())) == []


# -- in a run --
@pytest.mark.parametrize("file", sorted(FOLDER.glob("*.yaml")), ids=lambda file: file.stem)
def test_example_scenario_passes_with_its_component_and_fails_without_it(file: Path) -> None:
    """This holds for every seed; the components' docstrings compare a hundred seeds."""
    scenario = swarmsim.load(file)
    original = scenario.but(components=None)

    assert [swarmsim.run(scenario, seed).state for seed in range(1, 9)] == ["PASS"] * 8
    assert [swarmsim.run(original, seed).state for seed in range(1, 9)] == ["FAIL"] * 8
