"""Runs each case with one source tree, and writes all its output to a text file: `record.py SOURCE CASES OUTPUTS`.

The tree may be that of any commit, so this uses only swarmsim's entry point, and nothing else of the tests.
"""

import json
import multiprocessing
import os
import re
import shutil
import sys
import tempfile
import time
from contextlib import chdir, redirect_stdout
from io import StringIO
from pathlib import Path

ARGUMENTS = "arguments.json"


def record_all(source: Path, cases: Path, outputs: Path) -> None:
    sys.path.insert(0, str(source))
    time.perf_counter = lambda: 0.0
    from swarmsim.cli import app
    from swarmsim.cli.commands import progress

    assert Path(app.__file__).is_relative_to(source), f"{app.__file__} is not in {source}"
    progress.LOG_INTERVAL = 3600.0  # the output must not depend on the machine's speed
    with redirect_stdout(StringIO()):
        app.main(["run", "worker-crash", "--out", ""])  # what is loaded now need not be loaded for each case

    outputs.mkdir(parents=True, exist_ok=True)
    for case in sorted(cases.iterdir()):
        output = outputs / f"{case.name}.txt"
        if not output.exists():
            # In a process of its own, a case cannot be influenced by the modules that an earlier one has loaded.
            child = multiprocessing.get_context("fork").Process(target=_record, args=(source, case, output))
            child.start()
            child.join()
            assert child.exitcode == 0, f"{case.name} was not recorded"


def _record(source: Path, case: Path, output: Path) -> None:
    from swarmsim import __version__
    from swarmsim.cli import app

    with tempfile.TemporaryDirectory() as temporary, chdir(shutil.copytree(case, Path(temporary, "case"))):
        inputs = _files()
        for descriptor, name in ((1, "standard output"), (2, "standard error")):
            os.dup2(os.open(Path(temporary, name), os.O_WRONLY | os.O_CREAT), descriptor)
        parts = {"command": inputs[ARGUMENTS], "exit code": str(app.main(json.loads(inputs[ARGUMENTS])))}
        sys.stderr.flush()
        for name in ("standard output", "standard error"):
            parts[name] = Path(temporary, name).read_text(encoding="utf-8")
        parts |= {name: text for name, text in _files().items() if text != inputs.get(name)}

    text = "".join(f"==> {title} <==\n{content}\n" for title, content in parts.items())
    text = re.sub(rf"{re.escape(__version__)}(\+[0-9a-f]+)?", "VERSION", text)
    output.write_text(text.replace(temporary, "").replace(str(source / "swarmsim"), "swarmsim"), encoding="utf-8")


def _files() -> dict[str, str]:
    paths = sorted(path for path in Path().rglob("*") if path.is_file() and "__pycache__" not in path.parts)
    return {str(path): path.read_text(encoding="utf-8", errors="backslashreplace") for path in paths}


if __name__ == "__main__":
    record_all(*(Path(argument).resolve() for argument in sys.argv[1:]))
