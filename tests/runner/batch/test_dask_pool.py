"""`--dask` gives the same results as a local run, even if a worker dies. The tests start a local cluster."""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path
from xml.etree import ElementTree

import dask
import pytest
from distributed import Client, LocalCluster

from swarmsim.cli import app
from swarmsim.components.modules import unload_user_modules
from swarmsim.errors import SwarmsimError
from swarmsim.runner.batch.processes import available_processors, on_dask, worker_pool
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.tools.explore.search import search

LOOPBACK = {"host": "127.0.0.1", "scheduler_port": 0, "dashboard_address": "127.0.0.1:0"}
#: By default, every process of a cluster measures itself 50 to 100 times a second, even while it is idle.
WITHOUT_MONITORING = {"distributed.worker.profile.enabled": False, "distributed.admin.tick.interval": "1s"}
SCENARIO = """\
cluster: {managers: 1, workers: 2}
services: {web: {image: "nginx:1.27", deploy: {replicas: 4}}}
components: [deadly:Deadly]
timeline: [{at: steady + 1s, crash: one of workers, for: 20s}]
expect: [{service: web, running: 4, within: 16s, after: crash}]
"""
#: A component that kills the first process to reach its fourth run.
DEADLY = """\
import os, signal
from swarmsim.components import BinPack

class Deadly(BinPack):
    runs = 0

    def __new__(cls, *given, **named):
        Deadly.runs += 1
        if Deadly.runs == 4:
            try:
                open("died", "x").close()
            except FileExistsError:
                pass
            else:
                os.kill(os.getpid(), signal.SIGKILL)
        return super().__new__(cls)
"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[LocalCluster]:
    """Start a scheduler with two workers on free loopback ports."""
    with (
        dask.config.set({"distributed.scheduler.allowed-failures": 1, **WITHOUT_MONITORING}),
        LocalCluster(n_workers=2, threads_per_worker=1, **LOOPBACK) as started,
    ):
        yield started


@pytest.fixture
def address(cluster: LocalCluster) -> str:
    """Return the scheduler's address once it has both workers. The previous test may have killed one."""
    with Client(cluster, set_as_default=False) as client:
        client.wait_for_workers(2, timeout=120)
    return str(cluster.scheduler_address)


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "crash.yaml").write_text(SCENARIO)
    (tmp_path / "deadly.py").write_text(DEADLY)
    (tmp_path / "shop.yml").write_text("services: {web: {image: nginx, deploy: {replicas: 2}}}")
    return tmp_path


def printed(capsys: pytest.CaptureFixture[str]) -> str:
    """Return the printed output without the elapsed time."""
    return re.sub(r"in \d+\.\d s", "", capsys.readouterr().out)


@pytest.mark.slow
def test_runs_of_a_dead_worker_are_neither_lost_nor_counted_twice(
    folder: Path, address: str, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["test", "crash.yaml", "--seeds", "1..24", "--junit", "junit.xml"]

    code = app.main([*arguments, "--dask", address])

    remote_output = printed(capsys)
    assert (folder / "died").exists()
    names = [case.get("name") for case in ElementTree.parse(folder / "junit.xml").iter("testcase")]
    assert names == [f"seed {seed}" for seed in range(1, 25)]
    assert app.main([*arguments, "--jobs", "1"]) == code
    assert printed(capsys) == remote_output
    assert "24 runs" in remote_output


@pytest.mark.parametrize(
    "line",
    [
        "survive shop.yml --failure gone --seeds 1",
        "plan shop.yml --from shop.yml --set services.web.image=web:9",
        "test drain --crash-points --max-points 3",
    ],
)
@pytest.mark.slow
def test_a_report_matches_a_local_run(
    folder: Path, address: str, capsys: pytest.CaptureFixture[str], line: str
) -> None:
    arguments = line.split()

    assert app.main([*arguments, "--dask", address]) == 0
    remote_output = printed(capsys)

    assert app.main([*arguments, "--jobs", "1"]) == 0
    assert printed(capsys) == remote_output


@pytest.mark.slow
def test_search_gives_the_same_results_on_a_cluster(folder: Path, address: str) -> None:
    with on_dask(address):
        assert available_processors() == 2
        remote_output = list(search(None, range(1, 6)))

    assert remote_output == list(search(None, range(1, 6), jobs=1))


@pytest.mark.slow
def test_run_that_kills_every_worker_fails_and_other_runs_continue(folder: Path, address: str) -> None:
    with on_dask(address), worker_pool(2) as pool:
        deadly, good = pool.submit(_die), pool.submit(abs, -3)

        assert good.result() == 3
        with pytest.raises(BrokenProcessPool):
            deadly.result()


@pytest.mark.slow
def test_the_command_stops_when_the_last_worker_is_gone(
    folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The only worker dies in its fourth run, and no nanny restarts it."""
    monkeypatch.setattr("swarmsim.runner.batch.dask_pool.WAIT_TIMEOUT", 3)
    with LocalCluster(n_workers=0, **LOOPBACK) as empty, Client(empty, set_as_default=False) as client:
        address = empty.scheduler_address
        options = ["--no-nanny", "--no-dashboard", "--nthreads", "1", "--host", "127.0.0.1"]
        command = [sys.executable, "-m", "distributed.cli.dask_worker", address, *options]
        with subprocess.Popen(command, stderr=subprocess.DEVNULL) as worker:
            try:
                client.wait_for_workers(1, timeout=120)
                code = app.main(["test", "crash.yaml", "--seeds", "1..2000", "--dask", address])
            finally:
                worker.kill()

    errors = capsys.readouterr().err
    assert (code, (folder / "died").exists()) == (2, True)
    assert errors.count("--dask: no worker is left; waiting 3 s for another") == 1
    assert f"--dask: {address} has had no workers for 3 s; start some: dask worker {address}" in errors


def _die() -> None:
    os.kill(os.getpid(), signal.SIGKILL)


@pytest.mark.slow
def test_folder_missing_on_a_worker_is_reported(folder: Path, address: str) -> None:
    with on_dask(address), worker_pool(1) as pool:
        folder.rename(folder.with_name("moved"))

        message = f"cannot use the folder {folder}: No such file or directory; make it available to the worker"
        with pytest.raises(SwarmsimError, match=message):
            pool.submit(abs, -1).result()


@pytest.mark.slow
def test_unreachable_scheduler_is_reported(
    folder: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr("swarmsim.runner.batch.dask_pool.WAIT_TIMEOUT", 0.5)
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        address = f"tcp://127.0.0.1:{silent.getsockname()[1]}"

        assert app.main(["test", "shop.yml", "--dask", address]) == 2

    assert f"--dask: no scheduler at {address}: " in capsys.readouterr().err


def test_jobs_option_is_rejected_with_dask(folder: Path, address: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["test", "shop.yml", "--dask", address, "--jobs", "2"]) == 2

    assert "--jobs cannot be used" in capsys.readouterr().err


@pytest.mark.slow
def test_endless_run_hits_the_time_limit_in_a_worker_thread(monkeypatch: pytest.MonkeyPatch) -> None:
    """Dask workers execute runs in threads."""
    monkeypatch.setattr("swarmsim.runner.batch.time_limit.CPU_TIME_LIMIT", 0.1)
    with ThreadPoolExecutor(1) as thread, pytest.raises(TimeoutError, match=r"not done after 0\.1 s"):
        thread.submit(_never_done).result()


def _never_done() -> None:
    with limit_cpu_time():
        while True:
            pass


@pytest.mark.slow
def test_worker_with_a_different_version_is_reported(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("swarmsim.runner.batch.dask_pool.source_version", lambda: "another")

    with (
        on_dask(address),
        worker_pool(1) as pool,
        pytest.raises(SwarmsimError, match="has a different version of swarmsim"),
    ):
        pool.submit(abs, -1).result()


@pytest.mark.slow
def test_worker_reloads_a_changed_component(folder: Path, address: str) -> None:
    arguments = ["test", "crash.yaml", "--seeds", "1..4", "--dask", address]
    (folder / "deadly.py").write_text("from swarmsim.components import BinPack as Deadly")
    assert app.main(arguments) != 2

    (folder / "deadly.py").write_text("from swarmsim.components import BinPack as Renamed")

    assert app.main(arguments) == 2


PLACED = """\
from swarmsim.components import Placement
from elsewhere_index import INDEX

class Placed(Placement):
    def choose(self, task, nodes):
        return nodes[INDEX]
"""
ELSEWHERE = ["test", "shop.yml", "--with-component", "elsewhere:Placed", "--seeds", "1..4"]


@pytest.fixture
def library(folder: Path, address: str, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """Create a component outside the project folder, on the Python path of the client only."""
    library = folder.with_name(f"{folder.name}-library")
    library.mkdir()
    (library / "elsewhere.py").write_text(PLACED)
    (library / "elsewhere_index.py").write_text("INDEX = 0\n")
    monkeypatch.syspath_prepend(library)
    yield library
    _forget_library()
    _on_workers(address, _forget_library)


def _forget_library(path: Path | None = None) -> None:
    """Reset the imports as in a new process that has `path` on its Python path."""
    sys.path[:] = [*(entry for entry in sys.path if "-library" not in entry), *([str(path)] if path else [])]
    for name in ("elsewhere", "elsewhere_index"):
        sys.modules.pop(name, None)


def _on_workers(address: str, function: Callable[..., None], *args: object) -> None:
    with Client(address, set_as_default=False) as client:
        client.wait_for_workers(2)
        client.run(function, *args)


@pytest.mark.slow
def test_a_worker_imports_a_changed_module_again_wherever_it_is(library: Path, address: str) -> None:
    _on_workers(address, _forget_library, library)
    assert app.main([*ELSEWHERE, "--dask", address]) == 0

    (library / "elsewhere_index.py").write_text("INDEX = 99\n")
    _forget_library(library)

    assert app.main([*ELSEWHERE, "--dask", address]) == 2


@pytest.mark.slow
def test_a_worker_with_another_copy_of_a_module_is_refused(
    library: Path, address: str, capsys: pytest.CaptureFixture[str]
) -> None:
    _on_workers(address, _forget_library, shutil.copytree(library, f"{library}-copy"))
    (library / "elsewhere_index.py").write_text("INDEX = 99\n")

    assert app.main([*ELSEWHERE, "--dask", address]) == 2
    assert "has a different version of the module `elsewhere_index`" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["test", "explore"])
@pytest.mark.slow
def test_a_worker_that_lacks_a_module_is_named(
    command: str, library: Path, address: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main([command, *ELSEWHERE[1:], "--dask", address]) == 2

    error = capsys.readouterr().err
    assert re.search(r"the worker tcp://127\.0\.0\.1:\d+ on \S+ cannot load .*there is no module `elsewhere`", error)


@pytest.mark.slow
def test_sweep_on_a_cluster_matches_a_local_sweep_after_the_measure_changes(folder: Path, address: str) -> None:
    arguments = ["sweep", "shop.yml", "--set", "cluster.workers=1,2", "--seeds", "1..2", "-o", ""]
    arguments += ["--measure", "starts,own_measure:value", "--csv"]
    for value in ("1", "result.seed"):
        (folder / "own_measure.py").write_text(f"def value(result): return {value}")
        unload_user_modules()
        assert app.main([*arguments, "cluster.csv", "--dask", address]) == 0

    assert app.main([*arguments, "here.csv", "--jobs", "1"]) == 0
    assert (folder / "cluster.csv").read_text() == (folder / "here.csv").read_text()


@pytest.mark.slow
def test_faults_at_a_rate_give_the_same_rows_with_any_jobs_and_on_a_cluster(folder: Path, address: str) -> None:
    (folder / "rates.yaml").write_text(
        "cluster: {managers: 1, nodes: {m1: {availability: drain}}}\nservices: {web: {image: web}}\n"
        "duration: 20m\ntimeline: [{crash: workers, mtbf: 5m, mttr: 1m}]\n"
    )
    arguments = ["sweep", "rates.yaml", "--set", "cluster.workers=1,2", "--seeds", "1..3", "-o", ""]
    reports = set()
    for where in (["--jobs", "1"], ["--jobs", "3"], ["--dask", address]):
        assert app.main([*arguments, "--json", "rates.json", *where]) == 0
        reports.add((folder / "rates.json").read_text())

    (report,) = reports
    assert "crash: single replica" in report
