"""The class that was passed is the one that runs, even if its name now means another class."""

import multiprocessing
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from types import ModuleType
from typing import Any

import pytest

import swarmsim
from swarmsim.runner.batch import processes

KEYS = {
    "cluster": {"managers": 1, "workers": 1},
    "services": {"web": {"image": "web:1"}},
    "timeline": [{"at": "10s", "kill": "web"}],
    "expect": [{"service": "web", "restored_within": "20s"}],
}
SCENARIO = swarmsim.Scenario(**KEYS)
CELL = """
from swarmsim.components import RestartSupervisor
class Mine(RestartSupervisor):
    def delay_of(self, task):
        return "{}"
"""


@pytest.fixture
def define(monkeypatch: pytest.MonkeyPatch) -> Any:
    module = ModuleType("edited")
    monkeypatch.setitem(sys.modules, "edited", module)

    def define(delay: str) -> Any:
        exec(CELL.format(delay), vars(module))
        return module.Mine

    return define


def states(scenario: Any, axes: dict[str, Any], **options: Any) -> list[str]:
    return [row["state"] for row in swarmsim.run_grid(scenario, axes, [1], **options).runs()]


@pytest.mark.parametrize("jobs", [1, 2])
def test_two_versions_with_one_name_get_two_rows(define: Any, jobs: int) -> None:
    old, new = define("25s"), define("5s")

    grid = swarmsim.run_grid(SCENARIO, {"components": [old, new, old]}, [1], jobs=jobs)

    rows = [(row["components"], row["state"]) for row in grid.runs()]
    assert rows == [("edited:Mine", "FAIL"), ("edited:Mine (2)", "PASS")]
    assert states(SCENARIO, {"components": [[new], [old]]}, jobs=jobs) == ["PASS", "FAIL"]


def test_a_scenario_keeps_its_class_when_the_name_is_defined_again(define: Any) -> None:
    old = define("25s")
    scenario = SCENARIO.using([old])
    define("5s")

    assert scenario.but(seed=2).components == (old,)
    assert swarmsim.load("worker-crash", set={"components": old}).components == (old,)
    assert states(scenario, {}, jobs=2) == ["FAIL"]
    with ProcessPoolExecutor(1) as pool:
        assert swarmsim.sweep(scenario, [1], lambda result: result.state, pool=pool) == ["FAIL"]


def test_crash_points_run_an_earlier_version(define: Any) -> None:
    old, _ = define("1s"), define("10m")

    assert swarmsim.crash_points(SCENARIO.but(expect=None), components=[old], max_points=2, jobs=2)


def test_a_log_refuses_an_earlier_version(define: Any, tmp_path: Path) -> None:
    with pytest.raises(swarmsim.SwarmsimError, match="versions of `Mine`"):
        states(SCENARIO, {"components": [define("25s"), define("5s")]}, log=tmp_path / "log")


def notebook_class(delay: str) -> Any:
    names = {"__name__": "__main__"}
    exec(CELL.format(delay), names)
    return names["Mine"]


@pytest.mark.slow
def test_spawned_workers_run_both_versions(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "_start_context", lambda: multiprocessing.get_context("spawn"))

    assert states(SCENARIO, {"components": map(notebook_class, ["25s", "5s"])}, jobs=2) == ["FAIL", "PASS"]


@pytest.mark.slow
def test_dask_workers_run_both_versions() -> None:
    from distributed import LocalCluster

    with (
        LocalCluster(n_workers=1, threads_per_worker=1, host="127.0.0.1", dashboard_address="127.0.0.1:0") as cluster,
        processes.on_dask(cluster.scheduler_address),
    ):
        assert states(SCENARIO, {"components": map(notebook_class, ["25s", "5s"])}) == ["FAIL", "PASS"]


@pytest.mark.slow
def test_a_jupyter_kernel_runs_both_versions_with_two_jobs(tmp_path: Path) -> None:
    from nbclient import NotebookClient
    from nbformat.v4 import new_code_cell, new_notebook

    cells = [
        f"import swarmsim; scenario = swarmsim.Scenario(**{KEYS})",
        CELL.format("25s"),
        "before = Mine; swarmsim.run(scenario, components=[before])",
        CELL.format("5s"),
        "grid = swarmsim.run_grid(scenario, {'components': [before, Mine]}, '1..2', jobs=2)",
        "print(*(row['state'] for row in grid.runs()))",
    ]
    notebook = new_notebook(cells=list(map(new_code_cell, cells)))

    NotebookClient(notebook, timeout=600, coalesce_streams=True, resources={"metadata": {"path": tmp_path}}).execute()

    assert notebook.cells[-1].outputs[0].text == "FAIL FAIL PASS PASS\n"
