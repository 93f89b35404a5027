"""What is not needed is not imported: the façade and the command line's help are quick to start."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

HEAVY = (
    "matplotlib",
    "networkx",
    "simpy",
    "pandas",
    "numpy",
    "swarmsim.world.sim",
    "swarmsim.world.cluster",
    "swarmsim.scenario.schema",
)


def loaded_after(code: str, heavy: tuple[str, ...] = HEAVY) -> list[str]:
    """Which of the heavy modules a fresh interpreter has after running `code`."""
    look = f"{code}\nimport sys\nprint(*(m for m in {heavy!r} if m in sys.modules), file=sys.stderr)"
    run = subprocess.run([sys.executable, "-c", look], capture_output=True, text=True, check=True)
    return run.stderr.split()


@pytest.mark.parametrize(
    "code",
    [
        "import swarmsim",
        "import swarmsim; dir(swarmsim); swarmsim.__version__",
        "from swarmsim.cli.app import main; assert main(['--help']) == 0",
        "from swarmsim.cli.app import main; assert main(['run', '--help']) == 0",
    ],
)
def test_neither_figures_nor_the_simulation_are_imported_before_they_are_needed(code: str) -> None:
    assert loaded_after(code) == []


def test_a_file_is_checked_without_the_simulation() -> None:
    """`validate` reads the language of scenarios; nothing that runs them is needed for it."""
    file = Path(__file__).parents[1] / "scenarios" / "worker-crash.yaml"
    code = f"from swarmsim.cli.app import main; assert main(['validate', {str(file)!r}]) == 0"
    manager = (
        "swarmsim.swarm.manager.component",
        "swarmsim.swarm.manager.controlapi",
        "swarmsim.swarm.store",
    )  # but its rules for specs
    running = (*manager, "swarmsim.swarm.agent", "swarmsim.world.node", "swarmsim.swarm.raft", "swarmsim.swarm.gossip")

    loaded = loaded_after(code, (*HEAVY, *running, "swarmsim.runner", "swarmsim.swarm.ablation", "multiprocessing"))

    assert set(loaded) <= {"swarmsim.scenario.schema", "swarmsim.world.sim"}  # of `sim` the words for links


def test_a_run_imports_no_figures() -> None:
    code = """
import swarmsim
assert swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, duration="1s")).passed
"""

    loaded = loaded_after(code)

    assert "simpy" in loaded
    assert "matplotlib" not in loaded
    assert "networkx" not in loaded
