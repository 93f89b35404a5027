"""Times each command, passing and failing, on an input of usual size and on one ten times as large."""

import shlex
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path
from statistics import median
from typing import NamedTuple

from tests.benchmarks.command_inputs import write_inputs
from tests.benchmarks.measuring import Table, process_seconds, table

SIZES = (3, 30)
NODES = "--managers 3 --workers 3"
PLAN = f"--from stack.yml --stack stack {NODES} -j1"
COMMIT = f"{PLAN} --fail-on all"
SITUATIONS = "stack.yml --seeds 1..1 -j1"
SURVIVE = f"{NODES} --failure gone:w1 --seed 1 -j1"
POINT = "stack.yml -j1 --crash-points --max-points 1"
UPDATE = "docker service update --quiet --image s0:2 stack_s0"
PYTHON = "import sys, swarmsim; sys.exit(not swarmsim.run(sys.argv[1]).passed)"


class Case(NamedTuple):
    """The arguments with which a command exits with 0, and those with which it fails. `{size}` is filled in."""

    command: str
    grows: str = ""  # what the size counts, if the command has an input
    passing: str | None = ""
    failing: str = ""
    failing_code: int = 1
    variant: str = ""  # added to the name, if a command has two cases


CASES = (
    Case("plan", "services", f"good-update.yml {PLAN}", f"bad-update.yml {PLAN}"),
    Case("plan", "services", f"good-update.yml {COMMIT}", f"bad-checks.yml {COMMIT}", variant=" --fail-on all"),
    Case("survive", "services", f"stack.yml {SURVIVE}", f"bad-volumes.yml {SURVIVE}"),
    Case("run", "services", "good.yaml", "bad.yaml"),
    Case("run", "services", "good.yaml --tasks s0", "bad.yaml --tasks s0", variant=" --tasks"),
    Case("run", "services", "good-calls.yaml -q", "bad-calls.yaml -q", variant=" -q` with `needs"),
    Case("swarmsim.run", "services", "good.yaml", "bad.yaml"),
    Case("test", "services", "good.yaml --seeds 1..2 -j1", "bad.yaml --seeds 1..2 -j1"),
    Case("test", "services", f"{POINT} -- {UPDATE}", f"{POINT} --missing s0:2 -- sh bad.sh", variant=" --crash-points"),
    Case("validate", "services", "stack.yml", "bad-keys.yml", failing_code=2),
    Case("import", "services", "good-dump.json"),
    Case("times", "services", "good-dump.json"),
    Case("why", "services", "good-dump.json", "bad-dump.json", failing_code=0),
    Case("diff", "services", "good.yaml good.yaml", "good.yaml --seed 1 --seed 2"),
    Case("sweep", "services", "good.yaml --set cluster.workers=3,4 --seeds 1..2 -j1"),
    Case("replay", "services", "trace.jsonl"),
    Case("serve", "services", f"stack.yml {NODES} -- docker service ls"),
    Case("explore", "seeds", "--seeds 1..{size} -j1", "--seeds 1..{size} -j1 --without max-attempts"),
    Case("explore", "services", None, f"{SITUATIONS} -- {UPDATE}", variant=" -- PROGRAM"),
    Case("shrink", "services", "bad.yaml"),
    Case("learn", "steps", "good-lesson.yaml --check", "bad-lesson.yaml --check"),
    Case("experiment", "runs", None, "V1 --runs {size} -j1"),  # it needs minutes to pass
    Case("lab check", "seeds", "good.py --stage 1 --seeds 1..{size} -j1", "bad.py --stage 1 --seeds 1..{size} -j1"),
    Case("lab grade", "submissions", "raft good-class --stage 1 --seed 1 -j1", "raft bad-class --stage 1 --seed 1 -j1"),
    Case("lab start", passing="raft mine"),
    Case("new"),
    Case("docs", passing="why"),
    Case("list", passing="faults"),
    Case("examples", passing="copies"),
    Case("schema"),
)
#: These run until they are stopped, need a swarm that does, or download packages.
LEFT_OUT = ("play", "lab play", "env", "inject", "site")


def cost(case: Case, arguments: str, code: int, inputs: Path, size: int) -> float:
    """Return the CPU seconds of one call. It runs in a copy of the inputs, so it finds no file of an earlier call."""
    program = ["-c", PYTHON] if case.command == "swarmsim.run" else ["-m", "swarmsim", *case.command.split()]
    with tempfile.TemporaryDirectory() as folder:
        shutil.copytree(inputs, folder, dirs_exist_ok=True)
        return process_seconds([*program, *shlex.split(arguments.format(size=size))], [code], Path(folder))


def case_rows(case: Case, inputs: dict[int, Path], repeats: int) -> Iterator[list[str]]:
    def costs(arguments: str, code: int) -> list[float]:
        sizes = SIZES if case.grows else SIZES[:1]
        return [median(cost(case, arguments, code, inputs[size], size) for _ in range(repeats)) for size in sizes]

    def row(verdict: str, seconds: list[float], ratios: str = "") -> list[str]:
        large = [f"{seconds[1]:.2f}", f"{seconds[1] / seconds[0]:.1f}"] if case.grows else ["", ""]
        return [f"`{case.command}{case.variant}`", verdict, case.grows, f"{seconds[0]:.2f}", *large, ratios]

    passing = [] if case.passing is None else costs(case.passing, 0)
    if passing:
        yield row("passing" if case.failing else "", passing)
    if case.failing:
        failing = costs(case.failing, case.failing_code)
        yield row(
            "failing", failing, ", ".join(f"{bad / good:.1f}" for bad, good in zip(failing, passing, strict=False))
        )


def rows(repeats: int) -> Table:
    with tempfile.TemporaryDirectory() as folder:
        inputs = {size: Path(folder, str(size)) for size in SIZES}
        for size, path in inputs.items():
            path.mkdir()
            write_inputs(path, size)
        cells = [row for case in CASES for row in case_rows(case, inputs, repeats // 3)]
    head = ("command", "input", "size in", "usual", "ten times", "growth", "failing / passing")
    note = (
        f"CPU seconds of the whole command, including its startup and child processes. The sizes are {SIZES[0]} and "
        f"{SIZES[1]}. `tests/benchmarks/command_bench.py` has the arguments."
    )
    return table(head, cells, note)
