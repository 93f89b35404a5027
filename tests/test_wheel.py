"""With only the wheel installed, every command in the README works as written in an empty folder."""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
#: A command at the start of a line or within a sentence.
COMMAND = re.compile(r"^(?:\$ )?(swarmsim [a-z].*)$|`(swarmsim [a-z][^`\n]* [^`\n]+)`", re.MULTILINE)
#: These find failures, which is what they are there for.
FINDS = ("survive", "explore")


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """The environment of a Python that imports swarmsim from the unpacked wheel."""
    folder = tmp_path_factory.mktemp("wheel")
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(folder)]
    subprocess.run(build, cwd=ROOT, check=True, capture_output=True)
    (wheel,) = folder.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(folder / "site")
    return os.environ | {"PYTHONPATH": str(folder / "site")}


def python(arguments: list[str], folder: Path, env: dict[str, str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=env, capture_output=True, text=True, check=False
    )


def test_the_wheel_has_the_examples(installed: dict[str, str], tmp_path: Path) -> None:
    where = python(["-c", "import swarmsim; print(swarmsim.__file__)"], tmp_path, installed)
    copied = python(["-m", "swarmsim", "examples", "."], tmp_path, installed)

    assert where.stdout.startswith(installed["PYTHONPATH"])
    assert copied.returncode == 0, copied.stderr
    for pattern in ("scenarios/**/*.*", "notebooks/*.ipynb", "examples/*.py"):
        assert {p.relative_to(tmp_path) for p in tmp_path.glob(pattern)} == {
            p.relative_to(ROOT) for p in ROOT.glob(pattern)
        }


@pytest.mark.slow
def test_the_commands_of_the_readme_work_one_after_the_other(installed: dict[str, str], tmp_path: Path) -> None:
    """Except for those that run until Ctrl-C; and `test` gets one file of its folder, to save time."""
    found = COMMAND.findall((ROOT / "README.md").read_text(encoding="utf-8"))
    commands = [shlex.split(line or inline, comments=True) for line, inline in found]
    assert {"survive", "run", "test", "explore", "shrink", "examples"} <= {command[1] for command in commands}

    for command in commands:
        if command[1] in ("play", "learn"):
            continue
        if command[1] == "test":
            command[2] += "/worker-crash.yaml"
        done = python(["-m", *command], tmp_path, installed)

        may_fail = command[1] in FINDS or command[2].startswith("out/")
        assert done.returncode in ((0, 1) if may_fail else (0,)), f"{shlex.join(command)}\n{done.stdout}{done.stderr}"
