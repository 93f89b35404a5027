"""`swarmsim survive`: which failures does a stack survive? (docs/survive.md)"""

from __future__ import annotations

import functools
import json
import os
import shlex
import time
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ..errors import SwarmsimError
from ..files import is_stream
from .added import Added, Request
from .option_groups import with_option_groups
from .output import file_name, room_for, room_for_new, room_in, say, write, write_new
from .progress import progress_bar
from .seeds import parse_seeds
from .stack_options import StackOptions
from .times import parse_time
from .where import Dask, Jobs, runs_on

if TYPE_CHECKING:
    from ..compose.findings import Category
    from ..explore.failures import Failure, Placement
    from ..explore.survive.report import Report
    from ..scenario.loader import Scenario


@with_option_groups
def survive(
    file: Annotated[
        str, typer.Argument(metavar="FILE", help="A stack file or an imported swarm; - reads the standard input.")
    ],
    given: StackOptions,
    within: Annotated[
        str | None,
        typer.Option(
            metavar="TIME", help="How long a service may be down or degraded, such as 30s; default: any time."
        ),
    ] = None,
    fail_on: Annotated[
        list[str] | None,
        typer.Option(
            metavar="CATEGORIES",
            help="Exit with 1 for findings of these categories: outage, data, quorum, release, all or none. "
            "Default: only if a service does not recover, an update never ends, or --within is exceeded.",
        ),
    ] = None,
    fix: Annotated[
        str | None,
        typer.Option(metavar="FILE", help="Write the fixes as a new Compose override, and run all failures with it."),
    ] = None,
    all_: Annotated[bool, typer.Option("--all", help="Show every fix, and a table of all failures.")] = False,
    seeds: Annotated[
        str | None,
        typer.Option(metavar="A..B", help="Seeds for each failure; default: 1..3, and 1 for those that only warn."),
    ] = None,
    failure: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Try only these, such as gone:w1, or gone for every node.")
    ] = None,
    request: Request = None,
    junit: Annotated[str | None, typer.Option(metavar="FILE", help="Write a JUnit report.")] = None,
    json_: Annotated[str | None, typer.Option("--json", metavar="FILE", help="Write the results as JSON.")] = None,
    markdown: Annotated[str | None, typer.Option(metavar="FILE", help="Write a Markdown summary for CI.")] = None,
    html: Annotated[
        str | None, typer.Option(metavar="FILE", help="Write a matrix of services and failures, with the worst runs.")
    ] = None,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Try common failures on a stack file, report what each does to the services, and test fixes."""
    from ..explore import suite_reports
    from ..explore.failures import chosen
    from ..explore.survive import text
    from ..explore.survive.findings import Surveyor
    from ..explore.survive.json_report import report_as_json
    from ..explore.survive.markdown import markdown as as_markdown
    from ..explore.survive.repair import repair
    from ..explore.survive.report import Report
    from ..explore.survive.trial import Policy
    from ..scenario.loader import is_stack
    from ..scenario.shipped import found

    started = time.perf_counter()
    called, file = file, found(file, stack=True)
    wanted = parse_seeds("1..3" if seeds is None else seeds)
    policy = Policy(parse_time("--within", within), _categories(fail_on), all_kinds_decide=bool(failure))
    if fix is not None and not is_stack(file):
        raise SwarmsimError(f"--fix writes an override for a stack file, and {file} is a scenario; leave it out")
    more = Added([], request or [])
    scenario = _load(given, file, more.entries())
    chosen(scenario, failure or [])
    if fix is not None:
        room_for_new(fix, "remove it or choose another name for --fix")
    room_for(junit, json_, markdown, html, fix)
    if html is not None and not is_stream(html):
        room_in(str(_runs_folder(html)))

    def command(name: str, seed: int) -> str:
        words = [shlex.quote(called), *more.options(), *given.again(), *[f"--failure {shlex.quote(name)}"] * bool(name)]
        return f"swarmsim run {' '.join(words)} --seed {seed}"

    with progress_bar() as progress:
        all_seeds = seeds is not None or bool(failure) or bool(policy.fail_on)
        surveyor = Surveyor(wanted, policy, functools.partial(_failures, failure or []), progress, jobs, all_seeds)
        with runs_on(dask, jobs):
            survey = surveyor.survey(functools.partial(_load, given, file, more.entries()), command, scenario)
        # The override is in a temporary file, so the fixes are tested on this machine.
        repaired = repair(survey, surveyor, functools.partial(_fixed, given, file, more.entries()), fix is not None)
    report = Report(survey, wanted, policy, repaired, fix or "")
    if fix is not None:
        write_new(fix, report.override_text([called, *given.over], fix))
    say("\n".join(text.lines(report, time.perf_counter() - started, everything=all_, table=bool(failure))))
    if junit is not None:
        write(junit, [suite_reports.junit(survey.trials)])
    if json_ is not None:
        write(json_, [json.dumps(report_as_json(report), indent=2, ensure_ascii=False) + "\n"])
    if markdown is not None:
        write(markdown, [as_markdown(report)])
    if html is not None:
        _write_html(report, html)
    return report.exit_code


def _categories(texts: list[str] | None) -> frozenset[Category] | None:
    from ..compose.findings import Category

    if not texts:
        return None
    choices = {**{str(category): {category} for category in Category}, "all": set(Category), "none": set()}
    names = [name.strip() for text in texts for name in text.split(",")]
    for name in names:
        if name not in choices:
            raise SwarmsimError(f"--fail-on: `{name}` is not a category; choose from {', '.join(choices)}")
    return frozenset(category for name in names for category in choices[name])


def _failures(names: list[str], scenario: Scenario, placement: Placement) -> list[Failure]:
    from ..explore.failures import chosen, failures

    return chosen(scenario, names) if names else failures(scenario, placement)


def _load(given: StackOptions, file: str, more: list[dict[str, Any]]) -> Scenario:
    from ..explore.failures import check_starting_state
    from ..scenario.loader import is_stack, load

    if is_stack(file):
        return given.load(file, more)
    given.check_unused()
    scenario = load(file, more, given.settings())
    check_starting_state(scenario)
    return scenario


def _fixed(given: StackOptions, file: str, more: list[dict[str, Any]], path: str, labels: tuple[str, ...]) -> Scenario:
    """The stack with an override. A cluster that is assumed gets the labels which the override needs by itself."""
    from ..scenario.loader import is_stack

    if not is_stack(file):
        return _with_override(_load(given, file, more), path, labels)
    label = (*given.label, *labels) if given.nodes is not None else given.label
    return replace(given, over=(*given.over, path), label=label).load(file, more)


def _with_override(scenario: Scenario, path: str, labels: tuple[str, ...]) -> Scenario:
    """As with `-c`, the constraints of the override are added to those that the service has."""
    from ..compose.reader import read_yaml

    override = {key: value for key, value in read_yaml(path, version="1.1")[0].items() if key != "version"}
    for name, body in override["services"].items():
        placement = body.get("deploy", {}).get("placement", {})
        written = scenario.words.get("services", {}).get(name, {}).get("deploy", {}).get("placement", {})
        if "constraints" in placement:
            placement["constraints"] = [*written.get("constraints", ()), *placement["constraints"]]
    return scenario.but(cluster={"nodes": StackOptions(label=labels).node_keys()}, **override)


def _runs_folder(html: str) -> Path:
    return Path(f"{os.path.splitext(html)[0]}-runs")


def _write_html(report: Report, path: str) -> None:
    """The page, and the viewer pages of the worst runs in a folder beside it."""
    from ..explore.survive.html import html, worst_runs
    from ..explore.survive.runs import run_patiently

    scenario, pages = report.survey.scenario, {}
    entries = {row.failure.name: row.failure.entries for row in report.survey.rows}
    for trial in [] if is_stream(path) else worst_runs(report):
        result = run_patiently(scenario.then(entries.get(trial.failure, ())), trial.seed)
        words = shlex.split(trial.command)
        result.scenario.called, result.scenario.options = words[2], shlex.join(words[3:-2])
        page = _runs_folder(path) / f"{file_name(trial.failure or 'start')}-{trial.seed}.html"
        write(str(page), [result.html()])
        pages[trial.failure, trial.seed] = f"{page.parent.name}/{page.name}"
    write(path, [html(report, pages)])


__all__ = ["survive"]
