"""swarmsim works on a Python that lacks the Linux-only and POSIX-only names, and spawns workers instead of forking."""

import ntpath
import os
import re
import subprocess
import sys
import threading
from pathlib import Path

import pytest

import swarmsim
from swarmsim.advice.survive.deployment import CachedDeployment
from swarmsim.errors import relative_path

POSIX_ONLY = {
    "signal": "SIGVTALRM SIGALRM SIGPROF SIGKILL SIGPIPE SIGHUP SIGUSR1 ITIMER_VIRTUAL setitimer alarm pthread_kill",
    "time": "pthread_getcpuclockid clock_gettime",
    "os": "fork sched_getaffinity getuid setsid killpg fchmod O_NOFOLLOW O_DIRECTORY O_NONBLOCK",
}
#: Python imports this first, in worker processes too.
SITE = f"""\
import multiprocessing, os, signal, sys, time
multiprocessing.set_start_method("spawn")
for module, names in {POSIX_ONLY}.items():
    for name in names.split():
        vars(sys.modules[module]).pop(name, None)
sys.modules.update(dict.fromkeys(["fcntl", "resource", "termios"]))
"""
STACK = "services: {web: {image: nginx, deploy: {replicas: 2}}}"
FIRST = """\
from swarmsim.components import Placement

class First(Placement):
    def choose(self, task, nodes):
        return nodes[0]

def number(result):
    return result.seed
"""


@pytest.mark.slow
def test_the_package_uses_no_posix_only_name_without_a_fallback() -> None:
    names = "|".join(rf"{module}\.({names.replace(' ', '|')})" for module, names in POSIX_ONLY.items())
    pattern = re.compile(rf"\b({names}|import (fcntl|resource|termios|pwd))\b")

    # `serve` and the scripts that run against it need Unix sockets, and report an error on a system without them.
    package = Path(swarmsim.__file__).parent
    skipped = (package / "tools/serve", package / "tools/scripts", package / "cli/commands/serve.py")
    files = [file for file in package.rglob("*.py") if not any(file.is_relative_to(path) for path in skipped)]
    uses = {(file.name, match[0]) for file in files for match in pattern.finditer(file.read_text(encoding="utf-8"))}

    # Each is used only after a check that it exists.
    assert uses == {
        ("processes.py", "os.sched_getaffinity"),
        ("deployment.py", "os.fork"),
        *(("process.py", name) for name in ("os.setsid", "os.killpg", "signal.SIGKILL", "import resource")),
        *(("audit.py", name) for name in ("os.fork", "os.killpg")),  # only as the names of audit events
    }


def test_survive_does_not_branch_without_fork(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(os, "fork", raising=False)
    monkeypatch.setattr(threading, "active_count", lambda: 1)
    stack = swarmsim.Scenario(cluster={"managers": 1, "workers": 1})

    assert CachedDeployment(stack).run_forked(stack, 1, lambda result: result.seed) is None


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "explore shop.yml --seeds 1..2 --with-component first:First --log log",
        "explore - --seeds 1..2",
        "test shop.yml --seeds 1..2 --twice --with-component first:First",
        "survive - --failure gone:w1 --seeds 1",
        "sweep shop.yml --seeds 1..2 --set components=none,first:First --measure first:number --log log --csv runs.csv",
        "diff shop.yml --set cluster.workers=3,3 --seed 1 --seed 1",
        "run shop.yml --html shop.html --trace shop.jsonl",
    ],
)
def test_commands_work_without_posix_only_names(command: str, tmp_path: Path) -> None:
    for name, text in {"sitecustomize.py": SITE, "shop.yml": STACK, "first.py": FIRST}.items():
        (tmp_path / name).write_text(text)
    path = os.pathsep.join([str(tmp_path), str(Path(swarmsim.__file__).parents[1])])
    environment = {**os.environ, "PYTHONPATH": path, "PYTHONIOENCODING": "cp1252"}  # as a redirected output on Windows

    done = subprocess.run(
        [sys.executable, "-m", "swarmsim", *command.split()],
        input=STACK.encode(),
        capture_output=True,
        cwd=tmp_path,
        env=environment,
        check=False,
    )

    assert (done.returncode, done.stderr) == (0, b""), done.stdout


def test_windows_paths_are_saved_with_slashes_even_across_drives(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as patch:
        patch.setattr(os, "path", ntpath)
        patch.setattr(os, "sep", "\\")
        paths = [relative_path(r"C:\app\stacks\shop.yml", folder) for folder in (r"C:\app\out", r"D:\out")]

    assert paths == ["../stacks/shop.yml", "C:/app/stacks/shop.yml"]
