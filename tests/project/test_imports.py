"""Heavy modules are imported only when needed, so that `import swarmsim` and `--help` start quickly."""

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
    "swarmsim.scenario.language.schema",
)


def loaded_after(code: str, heavy: tuple[str, ...] = HEAVY) -> list[str]:
    """Return the heavy modules that a new interpreter has loaded after running `code`."""
    script = f"{code}\nimport sys\nprint(*(m for m in {heavy!r} if m in sys.modules), file=sys.stderr)"
    run = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True)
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


@pytest.mark.parametrize("arguments", [["--version"], ["list", "faults"]])
def test_a_call_does_not_import_the_other_commands(arguments: list[str]) -> None:
    code = f"from swarmsim.cli.app import main; assert main({arguments}) == 0"

    assert loaded_after(code, ("swarmsim.cli.commands.run", "swarmsim.cli.commands.lab")) == []


def test_validate_does_not_import_the_simulation() -> None:
    """`validate` needs only the scenario language, and the managers' rules for specs."""
    file = Path(__file__).parents[2] / "scenarios" / "worker-crash.yaml"
    code = f"from swarmsim.cli.app import main; assert main(['validate', {str(file)!r}]) == 0"
    manager = ("swarmsim.swarm.manager.component", "swarmsim.swarm.manager.controlapi", "swarmsim.swarm.store")
    running = (*manager, "swarmsim.swarm.agent", "swarmsim.world.node", "swarmsim.swarm.raft", "swarmsim.swarm.gossip")
    # The `runner` package itself is imported, because its subpackage `batch` defines the exit codes.
    runner = [f"swarmsim.runner.{path.stem}" for path in (file.parents[1] / "swarmsim/runner").glob("*.py")]

    loaded = loaded_after(code, (*HEAVY, *running, *runner, "swarmsim.swarm.ablation", "multiprocessing"))

    assert "swarmsim.runner.run" in runner
    # `sim` defines the settings of links.
    assert set(loaded) <= {"swarmsim.scenario.language.schema", "swarmsim.world.sim"}


def test_a_quiet_run_imports_only_what_it_needs() -> None:
    """A module costs about a millisecond, so those that few runs need are imported on demand."""
    code = """
import sys
from swarmsim.cli.app import main
assert main(["run", "worker-crash", "--quiet"]) == 0
print(*sys.modules, file=sys.stderr)
"""
    libraries = ("asyncio", "matplotlib", "multiprocessing", "networkx", "numpy", "rich")
    unused = (
        "advice", "lab", "runner.batch", "cli.commands.explore", "analysis.report.timeline", "analysis.report.why",
        "analysis.history.logs", "scenario.sections.assumed_cluster", "scenario.faults.partition",
        "scenario.steps.raft_steps", "scenario.steps.request", "scenario.steps.join", "analysis.checks.explanations",
    )  # fmt: skip

    loaded = set(loaded_after(code, ()))
    own = {name.removeprefix("swarmsim.") for name in loaded if name.startswith("swarmsim.")}

    assert "scenario.faults.crash" in own
    assert {name for name in own if name.startswith("tools.")} == {"tools.judged_run"}
    assert not loaded.intersection(libraries)
    assert not own.intersection(unused)


def test_a_passing_test_imports_only_what_it_needs() -> None:
    code = """
from swarmsim.cli.app import main
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.files.shipped import resolve_file
from swarmsim.tools.suite.runs import run_one
assert main(["test", "worker-crash"]) == 0
assert run_one(RunSpec(resolve_file("worker-crash")), 1).state == "PASS"  # the work of the worker process
"""
    unused = (
        "runner.actions", "runner.batch.junit", "tools.suite.baseline", "tools.suite.mutate", "tools.suite.twice",
        "scenario.steps.api_request", "scenario.steps.push", "scenario.steps.update_swarm", "scenario.steps.volumes",
        "analysis.invariants.limitations", "analysis.invariants.monitors", "analysis.invariants.update_failures",
    )  # fmt: skip

    assert loaded_after(code, tuple(f"swarmsim.{name}" for name in unused)) == []


def test_run_does_not_import_plotting_libraries() -> None:
    code = """
import swarmsim
assert swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, duration="1s")).passed
"""

    loaded = loaded_after(code)

    assert "simpy" in loaded
    assert "matplotlib" not in loaded
    assert "networkx" not in loaded
