"""`swarmsim survive`: which failures does a stack survive? (docs/survive.md#will-my-stack-survive)"""

from __future__ import annotations

import functools
import json
import shlex
import time
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ..errors import SwarmsimError
from .added import Added, Request
from .option_groups import with_option_groups
from .output import room_for, say, write
from .progress import progress_bar
from .seeds import parse_seeds
from .stack_options import StackOptions
from .times import parse_time
from .where import Dask, Jobs, runs_on

if TYPE_CHECKING:
    from ..explore.survive import Row
    from ..runner.run import Result
    from ..scenario.loader import Scenario


@with_option_groups
def survive(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A stack file; - reads the standard input.")],
    given: StackOptions,
    within: Annotated[
        str | None,
        typer.Option(metavar="TIME", help="How long a service may be short, such as 30s; default: any time."),
    ] = None,
    seeds: Annotated[str, typer.Option(metavar="A..B", help="Seeds that each failure is tried with.")] = "1..3",
    failure: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Try only these, such as gone:w1, or gone for every node.")
    ] = None,
    request: Request = None,
    junit: Annotated[str | None, typer.Option(metavar="FILE", help="Write a JUnit report.")] = None,
    json_: Annotated[str | None, typer.Option("--json", metavar="FILE", help="Write the results as JSON.")] = None,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Try the failures that matter on a stack file, one at a time, and report what each does to the services."""
    from ..explore import suite
    from ..explore.failures import chosen, failures
    from ..explore.survive import as_json, refusal, run_patiently, try_all
    from ..scenario.loader import is_stack
    from ..scenario.shipped import found

    started = time.perf_counter()
    called, file = file, found(file)
    wanted = parse_seeds(seeds)
    limit = parse_time("--within", within)
    if not is_stack(file):
        raise SwarmsimError(f"{file}: no stack file; `survive` tries its own failures, and `run` those of a scenario")
    more = Added([], request or [], [])
    again = [*more.options(), *given.again()]
    scenario = given.load(file, more.entries())
    room_for(junit, json_)
    tried = chosen(scenario, failure) if failure else failures(scenario)
    first = run_patiently(scenario, wanted[0])
    say("\n".join(_head(scenario, first, len(tried), wanted)))
    if first.history.entries.steady_at is None or refusal(first):
        say(f"again: swarmsim run {' '.join([shlex.quote(called), *again])} --seed {wanted[0]}")
        return 1

    def command(name: str, seed: int) -> str:
        words = [shlex.quote(called), *again, f"--failure {shlex.quote(name)}"]
        return f"swarmsim run {' '.join(words)} --seed {seed}"

    with runs_on(dask, jobs), progress_bar() as progress:
        load = functools.partial(_load, given, file, _piped(file), more.entries())
        rows = list(try_all(load, tried, wanted, command, limit, progress, jobs))
    say("\n".join(_table(rows)))
    trials = [trial for row in rows for trial in row.trials]
    code = suite.exit_code(trials)
    say(f"\n{_summary(rows, within)} · {len(trials)} runs in {time.perf_counter() - started:.1f} s · exit {code}")
    if junit is not None:
        write(junit, [suite.junit(trials)])
    if json_ is not None:
        write(json_, [json.dumps(as_json(scenario, wanted, rows), indent=2, ensure_ascii=False) + "\n"])
    return code


def _piped(file: str) -> bytes | None:
    from ..compose.reader import STANDARD_INPUT, standard_input

    return standard_input() if file == STANDARD_INPUT else None


def _load(given: StackOptions, file: str, piped: bytes | None, more: list[dict[str, Any]]) -> Scenario:
    """In a worker process, which has no standard input."""
    from ..compose.reader import take_standard_input

    if piped is not None:
        take_standard_input(piped)
    return given.load(file, more)


# ---- what is printed -------------------------------------------------------------------------------------


def _head(scenario: Scenario, first: Result, tried: int, seeds: list[int]) -> list[str]:
    """What runs where, what was assumed, and whether the stack comes up at all."""
    from ..explore.survive import refusal, why_not_back
    from ..report.columns import WIDTH, wrap
    from ..report.page import assumptions
    from ..scenario.words import count_of

    nodes = f"{count_of(len(scenario.managers), 'manager')} and {count_of(len(scenario.workers), 'worker')}"
    out = [f"{scenario.stack.name}: {count_of(len(scenario.services), 'service')} on {nodes}", *assumptions(scenario)]
    out += [line for text in scenario.warnings for line in wrap(f"warning: {text}", WIDTH, then="  ")]
    history, refused = first.history, refusal(first)
    if refused:
        return [*out, *wrap(f"FAIL: the stack cannot be deployed, so no failure was tried: {refused}", WIDTH, "", "  ")]
    if history.entries.steady_at is not None:
        said = f"all run {history.entries.steady_at / 1e6:.1f} s after the deploy; now {count_of(tried, 'failure')}"
        return [*out, f"{said}, one at a time, with {count_of(len(seeds), 'seed')} each"]
    out.append("FAIL: the stack does not come up by itself, so no failure was tried")
    for name, service in history.services.by_name.items():
        if service.serving.now < service.wanted.now:
            why = why_not_back(history, service)
            out += wrap(f"{name}: {service.serving.now} of {service.wanted.now}: {why}", WIDTH, "  ", "    ")
    short = any(service.serving.now < service.wanted.now for service in history.services.by_name.values())
    for verdict in first.verdicts if not short else ():  # a job that does not end, say
        if not verdict.passed:
            out += wrap(str(verdict), WIDTH, "  ", "    ")
    return out


def _table(rows: list[Row]) -> list[str]:
    """One line for each failure; the worst has its command below it."""
    from ..report.columns import WIDTH, wrap
    from ..report.phrases import comma
    from ..report.summary import MAX_DATA

    names = [max(len(text) for text in column) for column in zip(*(row.failure[:2] for row in rows), strict=True)]
    worst = max((row for row in rows), key=lambda row: row.worst.rank)
    out = ["", f"{'--failure':<{names[0]}}  {'':<{names[1]}}    median     worst  service hit worst"]
    for row in rows:
        trial = row.worst
        start = f"{row.failure.name:<{names[0]}}  {row.failure.said:<{names[1]}}"
        if trial.state in ("ERROR", "BUG", "UNKNOWN"):
            out += [f"{start}  {trial.state}", *(f"    {line}" for line in trial.lines)]
        elif trial.short is None:
            out.append(f"{start}  {'never ends' if trial.stuck else 'survives'}")
        else:
            times = f"{_seconds(row.median):>8}  {_seconds(trial.short if trial.back else float('inf')):>8}"
            out.append(f"{start}  {times}  {trial.service} {trial.lowest} of {trial.wanted}")
            out += wrap(f"never back: {trial.why}", WIDTH, "    ", "    ") if trial.why else []
        out += wrap(trial.stuck, WIDTH, "    ", "    ") if trial.stuck else []
        if row.left:
            out += wrap(f"data left behind: {comma(row.left, MAX_DATA)}", WIDTH, "    ", "    ")
        if row.lossy.lost:
            out.append(f"    requests lost: {row.lossy.lost} of {row.lossy.sent}")
        if row is worst and (trial.short is not None or trial.stuck):
            out.append(f"    the worst; see it happen: {trial.command}")
    return out


def _seconds(seconds: float) -> str:
    return "never" if seconds == float("inf") else f"{seconds:.1f} s"


def _summary(rows: list[Row], within: str | None) -> str:
    """`18 of 21 failures survived`."""
    bad = [row for row in rows if not row.passed]
    if not bad:
        return f"PASS: all services come back{f' within {within}' if within else ''} after each of {len(rows)} failures"
    never = sum(not row.worst.back for row in bad)
    parts = [f"after {never} a service never comes back"] if never else []
    stuck = sum(row.worst.stuck != "" for row in bad)
    parts += [f"after {stuck} an update never ends"] if stuck else []
    late = len(bad) - never - stuck
    parts += [f"after {late} it takes longer than {within}"] if late else []
    return f"FAIL: of {len(rows)} failures, {' and '.join(parts)}"


__all__ = ["survive"]
