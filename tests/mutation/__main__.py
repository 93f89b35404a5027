"""Prints each planted mistake that the quick tests do not find, and a count for each file."""

import argparse
import gc
import importlib
import sys
import tempfile
from pathlib import Path
from types import FunctionType

import pytest

import swarmsim
from .mistakes import SourceFile
from .plugin import MistakeSearch

#: The folders of `make test` that run the core, without those that compare output, counts or the source's text.
FOLDERS = "swarm world trace scenario runner everyday analysis/checks analysis/history analysis/judging"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.mutation", description=__doc__)
    parser.add_argument("files", nargs="+", type=Path, help="source files, relative to the current folder")
    parser.add_argument("--tests", nargs="+", default=[f"tests/{name}" for name in FOLDERS.split()])
    parser.add_argument("--marks", default="not slow and not heavy and not nightly", help="as for `pytest -m`")
    parser.add_argument("--only", type=Path, help="try only the mistakes that are listed in this earlier output")
    parser.add_argument("--seconds", type=float, default=3, help="the CPU time after which a mistake has survived")
    options = parser.parse_args()

    # What is loaded now need not be loaded again for each mistake.
    assert swarmsim.run(swarmsim.load("worker-crash")).passed
    for path in options.files:
        importlib.import_module(".".join(path.with_suffix("").parts).removesuffix(".__init__"))
    functions = [item for item in gc.get_objects() if type(item) is FunctionType]
    files = [SourceFile(path, functions) for path in options.files]
    if options.only:
        listed = options.only.read_text(encoding="utf-8")
        for file in files:
            file.mistakes = [mistake for mistake in file.mistakes if f"\t{mistake.name}\t" in listed]

    search = MistakeSearch([file for file in files if file.mistakes], options.seconds)
    with tempfile.TemporaryDirectory() as folder:
        settings = ["-q", "--capture=sys", "--tb=no", f"--basetemp={folder}", "-m", options.marks]
        return pytest.main([*settings, *options.tests], plugins=[search])


if __name__ == "__main__":
    sys.exit(main())
