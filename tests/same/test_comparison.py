"""The comparison finds a changed exit code, text or file, and ignores a changed version."""

import json
from pathlib import Path

import pytest

from .__main__ import print_differences, start_recording
from .record import ARGUMENTS

PROGRAM = """
import sys, time
from pathlib import Path
from swarmsim import __version__

def main(arguments):
    print("PASS", __version__, time.perf_counter(), Path.cwd(), __file__)
    print("a warning", file=sys.stderr)
    if arguments == ["write"]:
        Path("result.json").write_text("digest")
    return 0
"""


def recorded(folder: Path, version: str, program: str) -> Path:
    """Record one case with a stand-in for swarmsim, and return the folder of its outputs."""
    files = {
        "swarmsim/__init__.py": f"__version__ = {version!r}",
        "swarmsim/cli/app.py": program,
        "swarmsim/cli/commands/progress.py": "",
        f"cases/only/{ARGUMENTS}": json.dumps(["write"]),
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    assert start_recording(folder, folder / "cases", folder / "outputs").wait() == 0
    return folder / "outputs"


@pytest.mark.parametrize(
    ("old", "new", "different"),
    [("", "", 0), ("return 0", "return 1", 1), ("PASS", "FAIL", 1), ("a warning", "", 1), ("digest", "other", 1)],
)
def test_only_a_change_of_behaviour_is_a_difference(old: str, new: str, different: int, tmp_path: Path) -> None:
    before = recorded(tmp_path / "before", "0.1.0", PROGRAM)
    after = recorded(tmp_path / "after", "0.2.0", PROGRAM.replace(old, new))

    assert print_differences(before, after) == different
