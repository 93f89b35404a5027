"""With only the wheel installed, the commands of the README and the first tutorials work in an empty folder."""

import os
import re
import shlex
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from tests.support import nightly

ROOT = Path(__file__).parents[2]
#: A command at the start of a line or within a sentence.
COMMAND = re.compile(r"^(?:\$ )?(swarmsim [a-z].*)$|`(swarmsim [a-z][^`\n]* [^`\n]+)`", re.MULTILINE)
#: A file that the reader is asked to write. Its name is on the line above the code block.
NAMED_FILE = re.compile(r"^`([\w.]+)`:\n\n```\w*\n(.*?)^```$", re.DOTALL | re.MULTILINE)
#: The exit code of each command of a page, in order. A command that finds a failure exits with 1.
EXIT_CODES = {
    "docs/first-election.md": [0, 0, 1, 0],
    "README.md": [0, 0, 0, 0, 0, 1],
    "docs/first-stack.md": [0, 0, 0, 0],
    "docs/first-scheduler.md": [1, 0, 0, 0, 1],
    "docs/crash-points.md": [0, 1, 0],
}


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    """Return the environment for a Python that imports swarmsim from the unpacked wheel."""
    folder = tmp_path_factory.mktemp("wheel")
    build = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(folder)]
    subprocess.run(build, cwd=ROOT, check=True, capture_output=True)
    (wheel,) = folder.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(folder / "site")
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])  # as in an activated environment
    return os.environ | {"PYTHONPATH": str(folder / "site"), "PATH": path}


def python(arguments: list[str], folder: Path, env: dict[str, str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, *arguments], cwd=folder, env=env, capture_output=True, text=True, check=False
    )


@pytest.mark.slow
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
def test_the_wheel_has_the_manual_and_its_index(installed: dict[str, str], tmp_path: Path) -> None:
    listed = python(["-m", "swarmsim", "docs"], tmp_path, installed)
    changelog = python(["-m", "swarmsim", "docs", "changelog"], tmp_path, installed)

    assert "swarmsim docs first-stack" in listed.stdout
    assert changelog.stdout == (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("page", nightly.first(1, EXIT_CODES))
def test_commands_of_a_page_work_in_order(page: str, installed: dict[str, str], tmp_path: Path) -> None:
    """Commands that run until Ctrl-C, or need a real swarm, are skipped."""
    text = (ROOT / page).read_text(encoding="utf-8")
    for name, content in NAMED_FILE.findall(text):
        (tmp_path / name).write_text(content, encoding="utf-8")
    commands = [shlex.split(line or inline, comments=True) for line, inline in COMMAND.findall(text)]
    commands = [command for command in commands if command[1] not in ("play", "learn")]
    commands = [command for command in commands if "--from-docker" not in command]

    for command, code in zip(commands, EXIT_CODES[page], strict=True):
        done = python(["-m", *command], tmp_path, installed)

        assert done.returncode == code, f"{shlex.join(command)}\n{done.stdout}{done.stderr}"
