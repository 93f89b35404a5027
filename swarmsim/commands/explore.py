"""`swarmsim explore`: which situation does a swarm not recover from? (docs/fuzzing.md#explore)"""

from __future__ import annotations

import shlex
import time
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from ..errors import SwarmsimError
from .added import Component, Without, using
from .option_groups import with_option_groups
from .output import room_for, room_in, say, write_numbered
from .progress import progress_bar
from .run_options import RunOptions
from .seeds import parse_seeds
from .stack_options import StackOptions
from .times import parse_time
from .where import Dask, Jobs, runs_on

if TYPE_CHECKING:
    from ..explore.log import Log
    from ..explore.matrix import Cell
    from ..explore.search import Find
    from ..scenario.loader import Scenario


@with_option_groups
def explore(
    given: StackOptions,
    file: Annotated[
        str | None,
        typer.Argument(metavar="[FILE]", help="Whose cluster, services and rules to use; default: drawn, too."),
    ] = None,
    seeds: Annotated[str, typer.Option(metavar="A..B", help="Seeds, one for each situation.")] = "1..200",
    for_: Annotated[
        str | None, typer.Option("--for", metavar="TIME", help="Begin no more after so long, such as 10m.")
    ] = None,
    first: Annotated[bool, typer.Option("--first", help="Stop at the first find.")] = False,
    without: Without = None,
    with_component: Component = None,
    compare: Annotated[
        bool | None,
        typer.Option(help="Also find what ends otherwise than with SwarmKit as it is; default: if a quirk is off."),
    ] = None,
    out: Annotated[str, typer.Option(metavar="DIR", help="Folder for a scenario of each cause.")] = "out",
    matrix: Annotated[
        bool, typer.Option("--matrix", help="Crash a node of each role at each step of a service's creation instead.")
    ] = False,
    log: Annotated[
        str | None, typer.Option(metavar="FILE", help="Keep what is done in this file, and go on from there.")
    ] = None,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Draw situations at random, and report those that a swarm does not recover from."""
    from ..explore.search import comparing, open_log, search

    started = time.perf_counter()
    wanted = parse_seeds(seeds)
    limit = parse_time("--for", for_)
    base = _base(file, given, without or [], with_component)
    room_for(log)
    room_in(out)
    if matrix:
        with runs_on(dask, jobs):
            return _matrix(base or _example(), wanted, jobs, out, started)
    base = comparing(base, compare)
    saved = None if log is None else open_log(log, base)
    if saved is not None and saved.outdated:
        _report_outdated(saved)
    causes: dict[str, list[Find]] = {}
    done = 0
    with runs_on(dask, jobs), progress_bar() as progress:
        for find in search(base, wanted, jobs, saved, None if limit is None else limit / 1e6):
            done += 1
            progress(done, len(wanted))
            if find.wrong:
                causes.setdefault(find.kind, []).append(find)
                if first:
                    break
    for finds in sorted(causes.values(), key=len, reverse=True):
        _tell(finds, base, out)
    bad = sum(map(len, causes.values()))
    said = f"FAIL: {bad} of {done} situations did not end well" if bad else f"PASS: all {done} situations ended well"
    if saved is not None and saved.reused:
        said += f" · {saved.reused} taken from {log}"
        done -= saved.reused
    return _end(said, bool(bad), done, started)


def _report_outdated(log: Log[Find]) -> None:
    """What another version found is shown, but not counted."""
    from ..explore.suite import seeds_said
    from ..scenario.words import count_of

    failed = list(dict.fromkeys(line["seed"] for line in log.outdated if line.get("wrong") and "seed" in line))
    results = f"{count_of(len(log.outdated), 'result')} from another version of swarmsim"
    failures = f"failed: {seeds_said(failed)}" if failed else "none failed"
    say(f"{log.path}: {results} ({failures}); they stay in the file but are not used")


def _matrix(base: Scenario, seeds: list[int], jobs: int | None, out: str, started: float) -> int:
    """A row for each step; below it the cells in which not all recovered."""
    from ..explore.matrix import matrix as cells
    from ..scenario.words import count_of
    from ..scenario.writer import as_file, moved

    rows: dict[str, dict[str, Cell]] = {}
    for cell in cells(base, seeds, jobs):
        rows.setdefault(cell.step, {})[cell.role] = cell
    roles = list(dict.fromkeys(role for row in rows.values() for role in row))
    say((f"{'crash after':<20}" + "".join(f"{role:<12}" for role in roles)).rstrip())
    bad = []
    for step, row in rows.items():
        shown = ["" if role not in row else _outcome(row[role]) for role in roles]
        say((f"{step:<20}" + "".join(f"{text:<12}" for text in shown)).rstrip())
        bad += [cell for cell in row.values() if cell.outcome]
    bad.sort(key=lambda cell: -(cell.outcome or 0))
    for cell in bad[:SHOWN]:
        path = str(Path(out) / f"explore-{cell.step.replace(' ', '-')}-{cell.role.replace(' ', '-')}.yaml")
        question = f"Question: does the swarm recover when {cell.role} crashes right after: {cell.step}?"
        path = write_numbered(path, as_file(moved({**cell.words, "seed": cell.seed}, base.file, path), [question]))
        say(f"{_outcome(cell)}: swarmsim run {shlex.quote(path)}")
    crashes = sum(map(len, rows.values()))
    said = f"FAIL: {len(bad)} of {count_of(crashes, 'situation')} did not end well" if bad else "PASS: all recovered"
    return _end(said, bool(bad), crashes * len(seeds), started)


def _end(said: str, is_bad: bool, runs: int, started: float) -> int:
    """The last line, and the exit code."""
    from ..explore.suite import FAILED
    from ..scenario.words import count_of

    code = FAILED if is_bad else 0
    say(f"{said} · {count_of(runs, 'run')} in {time.perf_counter() - started:.1f} s · exit {code}")
    return code


def _outcome(cell: Cell) -> str:
    return "-" if cell.outcome is None else cell.outcome.name.lower()


def _base(file: str | None, given: StackOptions, without: list[str], components: list[str] | None) -> Scenario | None:
    """None: cluster and services are drawn, too."""
    if file is None and given != StackOptions():
        raise SwarmsimError(f"{' '.join(given.again())}: these options need a stack file, but no file is named")
    if given.deploy:
        raise SwarmsimError("--deploy cannot be used here, because `explore` generates its own timeline")
    if file is None and not without and not components:
        return None
    base = _example() if file is None else RunOptions().load(file, given)
    base.switch(without, [])
    return using(base, components)


def _example() -> Scenario:
    from ..scenario.loader import Scenario

    return Scenario.of_words({"cluster": {"managers": 3, "workers": 3}, "services": SERVICES}, "drawn")


#: So many crashes of the matrix get their command.
SHOWN = 3
#: For the matrix, and for rules and components, where no file is named.
SERVICES = {
    "web": {"image": "nginx:1.27", "deploy": {"replicas": 4}},
    "db": {"image": "postgres:16", "deploy": {"replicas": 1}},
}


def _tell(finds: list[Find], base: Scenario | None, out: str) -> None:
    """One cause: how often, in what words, and the smallest scenario that shows it."""
    from ..explore.smallest import smallest
    from ..scenario.words import count_of
    from ..scenario.writer import as_file, moved

    find, found = smallest(base, finds)
    say(f"{count_of(len(finds), 'time')}: {find.wrong[0]}")
    path = str(Path(out) / f"explore-{find.seed}.yaml")
    comments = [
        f"Question: {COMPARED if base is not None and base.compares else QUESTION}",
        f"Found:    {find.wrong[0]}",
    ]
    path = write_numbered(path, as_file(found if base is None else moved(found, base.file, path), comments))
    say(f"  swarmsim run {shlex.quote(path)}")


QUESTION = "does the swarm recover from this?"
COMPARED = "does this end well, and as it does with SwarmKit?"

__all__ = ["explore"]
