"""A scenario and a seed always give the same trace, regardless of the process, PYTHONHASHSEED and verbosity."""

import hashlib
import os
import subprocess
import sys
from pathlib import Path

import pytest

import swarmsim

ROOT = Path(__file__).parents[2]
SCENARIOS = sorted((ROOT / "scenarios").glob("*.yaml"))

_DIGESTS = """
import sys
from tests.project.test_determinism import digest_of_all
for path in sys.argv[1:]:
    print(digest_of_all(path))
"""


def digest_of_all(path: str) -> str:
    """Return a hash of the whole trace, including the gossip events that a run's digest omits."""
    return hashlib.sha256("\n".join(swarmsim.run(path, seed=7).trace.lines()).encode()).hexdigest()


def digests_in_subprocess(hashseed: str, paths: list[str]) -> list[str]:
    """Return the digests of runs in a separate process."""
    env = {**os.environ, "PYTHONHASHSEED": hashseed}
    command = [sys.executable, "-c", _DIGESTS, *paths]
    run = subprocess.run(command, cwd=ROOT, env=env, capture_output=True, text=True, check=True)
    return run.stdout.split()


@pytest.mark.slow
def test_three_hash_seeds_in_three_processes_give_the_same_digests() -> None:
    """The third hash seed is this process's own, which Python chose at random."""
    paths = [str(path) for path in SCENARIOS]

    here = [digest_of_all(path) for path in paths]

    assert here == digests_in_subprocess("0", paths) == digests_in_subprocess("4242", paths)


def test_another_seed_gives_another_digest() -> None:
    path = str(ROOT / "scenarios" / "worker-crash.yaml")

    assert swarmsim.run(path, seed=1).digest != swarmsim.run(path, seed=2).digest


def test_verbose_tracing_does_not_change_the_digest() -> None:
    """Lost datagrams are always counted, but are recorded only in a verbose run."""
    lossy = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 3, "network": {"loss": "5%"}},
        services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 3}}},
        duration="30s",
    )

    quiet, verbose = swarmsim.run(lossy, seed=3), swarmsim.run(lossy, seed=3, verbose=True)

    assert quiet.digest == verbose.digest
    assert len(list(verbose.trace.lines())) > len(list(quiet.trace.lines()))


@pytest.mark.slow
def test_a_run_does_not_depend_on_the_working_folder_or_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = str(ROOT / "scenarios" / "voting-app.yaml")
    here = swarmsim.run(path, seed=1).digest

    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("TAG", "from-the-shell")

    assert swarmsim.run(path, seed=1).digest == here
