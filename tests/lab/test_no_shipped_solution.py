"""A teacher can hand out the wheel and the static site: neither contains a solution of a lab."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest

from swarmsim.lab.check import StageJob, check_stage, lab_named
from . import bugs

ROOT = Path(__file__).parents[2]
CLASSES = {"raft": r"^\W*class \w+\([\w.]*RaftServer\)", "reconciler": r"^\W*class \w+\([\w.]*ServiceReconciler\)"}


def shipped_files() -> Iterator[Path]:
    """Yield the wheel's files. The site is built from an installed wheel, so it has no others."""
    wheel = tomllib.loads((ROOT / "pyproject.toml").read_text())["tool"]["hatch"]["build"]["targets"]["wheel"]
    for name in (*wheel["packages"], *wheel["force-include"]):
        paths = (ROOT / name, *(ROOT / name).rglob("*"))
        yield from (path for path in paths if path.is_file() and "__pycache__" not in path.parts)


def attempts(path: Path, lab: str) -> list[str]:
    """Return the file, or its code blocks, if they define the lab's class."""
    text = path.read_text(encoding="utf-8", errors="replace")
    blocks = re.findall(r"^```\w*\n(.*?)^```", text, re.DOTALL | re.MULTILINE) if path.suffix == ".md" else [text]
    return [block for block in blocks if re.search(CLASSES[lab], block, re.MULTILINE)]


@pytest.mark.parametrize("lab", CLASSES)
def test_no_shipped_file_passes_the_first_stage(lab, tmp_path):
    def passes(source: str) -> bool:
        (tmp_path / "attempt.py").write_text(source, encoding="utf-8")
        job = StageJob(lab, str(tmp_path / "attempt.py"), next(iter(lab_named(lab).stages)), [1, 2], False)
        return check_stage(job).state == "PASS"

    paths = [*shipped_files(), bugs.solution(lab)]

    assert [path for path in paths if any(map(passes, attempts(path, lab)))] == [bugs.solution(lab)]
