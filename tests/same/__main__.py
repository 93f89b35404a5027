"""Prints how the outputs of the working tree differ from those of a commit. The exit code is 1 if any do."""

import argparse
import difflib
import hashlib
import shutil
import subprocess
import sys
import tarfile
from io import BytesIO
from itertools import islice
from pathlib import Path

from . import record
from .cases import ROOT, write_cases

FOLDER = ROOT / "build" / "same"
MAX_LINES_PER_CASE = 20


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.same", description=__doc__)
    parser.add_argument("base", help="the commit to compare with")
    commit = _git("rev-parse", "--short", f"{parser.parse_args().base}^{{commit}}").decode().strip()

    source, cases, new = FOLDER / commit / "source", FOLDER / "cases", FOLDER / "now"
    for folder in (source, cases, new):
        shutil.rmtree(folder, ignore_errors=True)
    with tarfile.open(fileobj=BytesIO(_git("archive", commit))) as archive:
        archive.extractall(source)
    write_cases(cases)
    old = FOLDER / commit / _checksum(cases, ROOT / "scenarios", Path(record.__file__).parent)

    recorders = [start_recording(source, cases, old), start_recording(ROOT, cases, new)]
    if any([recorder.wait() for recorder in recorders]):  # noqa: C419 (wait for both)
        return 2
    different = print_differences(old, new)
    total = len(list(new.iterdir()))
    print(f"{different} of {total} cases differ from {commit}; the outputs are in {old} and {new}")
    return 1 if different else 0


def start_recording(source: Path, cases: Path, outputs: Path) -> subprocess.Popen[bytes]:
    return subprocess.Popen([sys.executable, "-P", record.__file__, source, cases, outputs])


def print_differences(old: Path, new: Path) -> int:
    """Print the start of each difference, and return the number of cases that differ."""
    different = 0
    for path in sorted(new.iterdir()):
        before, after = ((folder / path.name).read_text(encoding="utf-8").splitlines() for folder in (old, new))
        if before != after:
            different += 1
            lines = difflib.unified_diff(before, after, f"base/{path.name}", f"now/{path.name}", n=0, lineterm="")
            print(*islice(lines, MAX_LINES_PER_CASE), sep="\n")
    return different


def _git(*arguments: str) -> bytes:
    done = subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, check=False)
    if done.returncode:
        sys.exit(2)  # git has said why
    return done.stdout


def _checksum(*folders: Path) -> str:
    checksum = hashlib.sha256()
    for path in sorted(path for folder in folders for path in folder.rglob("*")):
        if path.is_file() and "__pycache__" not in path.parts:
            checksum.update(bytes(path) + path.read_bytes())
    return checksum.hexdigest()[:12]


if __name__ == "__main__":
    sys.exit(main())
