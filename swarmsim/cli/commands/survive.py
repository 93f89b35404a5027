"""`swarmsim survive`: find out which failures a stack survives (docs/survive.md)."""

import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.files import note_input
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import closest_match, join_and
from .option_groups import FILE_OPTIONS, with_overrides
from .output import Force, Outputs, echo, ensure_writable, is_file_name, output_option, safe_file_name
from .parallelism import Dask, Jobs, runs_on
from .parsing import reject_options
from .progress import progress_bar
from .report_options import Json, Junit, Markdown, Quiet, Sarif, UpdateBaseline, missing_baseline, parse_categories
from .seeds import seeds_option
from .times import parse_time
from .unused_options import warn_of_unused

if TYPE_CHECKING:
    from swarmsim.advice.survive.baseline import Baseline
    from swarmsim.advice.survive.findings import Surveyor
    from swarmsim.advice.survive.report import Report
    from swarmsim.scenario.loader import Scenario
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.tools.sweep.ranking import Ranking

RANKING_SEEDS = range(1, 9)


@with_overrides(*FILE_OPTIONS, "mtbf", "mttr", "request", "without", "with_", "with_component")
def survive(
    file: Annotated[
        str, typer.Argument(metavar="FILE", help="A stack file or an imported swarm; - reads the standard input.")
    ],
    overrides: Overrides,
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
            "Default: only for errors, such as lost data, a stuck update or an outage beyond --within. "
            "A pinned service or a rollback by hand is no error, even if the service stays down.",
        ),
    ] = None,
    fix: Annotated[
        str | None,
        output_option(help="Write the fixes as a new Compose override, and run all failures with it."),
    ] = None,
    role: Annotated[
        list[str] | None,
        typer.Option(
            metavar="SERVICE=ROLE", help="Say what a service is: stateless, singleton, stateful, member or job."
        ),
    ] = None,
    baseline: Annotated[
        str | None,
        output_option(help="Fail for lost protections, and for findings that are new or worse than in this file."),
    ] = None,
    update_baseline: UpdateBaseline = False,
    all_: Annotated[
        bool, typer.Option("--all", help="Show every finding and fix, the roles, and all failure cases.")
    ] = False,
    seeds: Annotated[
        str | None,
        seeds_option("Seeds for each failure; default: 1..3, and 1 for those that only warn. For --mtbf: 1..8."),
    ] = None,
    failure: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Try only these, such as gone:w1, or gone for every node.")
    ] = None,
    junit: Junit = None,
    json_: Json = None,
    markdown: Markdown = None,
    sarif: Sarif = None,
    html: Annotated[
        str | None, output_option(help="Write a matrix of services and failures, with the worst runs.")
    ] = None,
    force: Force = False,
    quiet: Quiet = False,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Try common failures on a stack file, report what each does to the services, and test fixes."""
    from swarmsim.advice.survive import text
    from swarmsim.advice.survive.baseline import accept_all, compare
    from swarmsim.advice.survive.examination import Examination, fold, select_failures
    from swarmsim.advice.survive.findings import Surveyor
    from swarmsim.advice.survive.json_report import report_as_json
    from swarmsim.advice.survive.markdown import markdown as as_markdown
    from swarmsim.advice.survive.sarif import sarif as as_sarif
    from swarmsim.advice.survive.trial import Policy
    from swarmsim.scenario.files.shipped import resolve_file
    from swarmsim.scenario.run_spec import RunSpec

    started = time.perf_counter()
    if quiet:
        reject_options({"--all": all_}, "--quiet")
    path = resolve_file(file, stack=True)
    if role:
        overrides = overrides.adding(set=_role_settings(role, RunSpec(path, overrides).load()))
    ranking = _new_ranking(file, path, overrides)
    overrides = overrides.dropping("mtbf", "mttr")
    spec = RunSpec(path, overrides)
    spec_as_typed = RunSpec(file, overrides)  # for the commands that are printed
    seed_list = parse_seeds("1..3" if seeds is None else seeds)
    policy = Policy(parse_time("--within", within), parse_categories(fail_on), all_kinds_decide=bool(failure))
    scenario = spec.load()
    _check_scenario(scenario, spec, file, failure or [], writes_fix=fix is not None)
    paths = {"junit": junit, "survive json": json_, "markdown": markdown, "survive html": html, "override": fix}
    old_baseline = _load_baseline(baseline, update_baseline)
    outputs = Outputs({**paths, "sarif": sarif, "survive baseline": baseline if update_baseline else None}, force)
    _check_runs_folder(html, failure or [], seed_list, force)

    with progress_bar() as progress:
        # Against a baseline, a seed that it has not tried could fail an unchanged stack.
        may_add_seeds = old_baseline is None or update_baseline or old_baseline.all_seeds
        all_seeds = seeds is not None or bool(failure) or (bool(policy.fail_on) and may_add_seeds)
        surveyor = Surveyor(seed_list, policy, partial(select_failures, failure or []), progress, jobs, all_seeds)
        examination = Examination(spec, spec_as_typed, surveyor, failure or [])
        with runs_on(dask, jobs):
            report = examination.survey(scenario)
            if old_baseline is not None and not update_baseline:
                compare(report, old_baseline, surveyor)
            examination.check_limit(report, has_baseline=baseline is not None)
        fold(report)
        shows_all_fixes = (
            all_ or update_baseline or any(path is not None for path in (json_, sarif, markdown, html, fix))
        )
        examination.find_remedies(report, everything=shows_all_fixes)
        if fix is not None:
            examination.write_override(report, fix)
        if baseline is not None and update_baseline:
            with runs_on(dask, jobs):
                _write_baseline(report, surveyor, old_baseline, baseline, outputs)
            accept_all(report)
        if fix is not None and report.with_override is not None:
            outputs.write("override", [report.override_text([file, *overrides.over], fix, overrides.stack)])
        elapsed = time.perf_counter() - started
        format_report = text.quiet_lines if quiet else partial(text.lines, everything=all_)
        lines = format_report(report, elapsed, table=bool(failure))
        if ranking is not None and report.survey.ready_after is not None:
            ranking_seeds = seed_list if seeds else RANKING_SEEDS
            echo("\n".join(lines[:-1]).rstrip() + "\n")
            sys.stdout.flush()
            echo(ranking.announcement(report, len(ranking_seeds), elapsed), sys.stderr)
            report.ranking = ranking.run(examination, report, ranking_seeds, jobs, partial(progress, phase="ranking"))
            lines = [*report.ranking, "", format_report(report, time.perf_counter() - started)[-1]]

    echo("\n".join(lines))
    if junit is not None:
        outputs.write_junit(report.test_cases)
    if json_ is not None:
        ranked = {"ranking": ranking.as_json()} if ranking and ranking.grid.seeds else {}
        outputs.write_json("survive json", report_as_json(report) | ranked)
    if sarif is not None:
        outputs.write_json("sarif", as_sarif(report))
    if markdown is not None:
        outputs.write("markdown", [as_markdown(report)])
    if html is not None:
        _write_html(report, outputs, examination.spec_of)
    if ranking is not None and ranking.is_interrupted:
        echo("The findings are complete, but the ranking has only the seeds that were finished.")
        raise KeyboardInterrupt
    return report.exit_code


def _new_ranking(file: str, path: str, overrides: Overrides) -> Ranking | None:
    """Check `--mtbf` and `--mttr` before anything runs. Return None without them."""
    if overrides.mtbf is None and overrides.mttr is None:
        return None
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.tools.sweep.ranking import Ranking

    spec = RunSpec(file if RunSpec(file, overrides).path == path else path, overrides.dropping("request"))
    spec.load()
    return Ranking(spec)


def _check_scenario(scenario: Scenario, spec: RunSpec, file: str, failures: list[str], writes_fix: bool) -> None:
    """Check that the options fit the scenario. `file` is its name as the user typed it."""
    from swarmsim.scenario.files.file_kinds import is_stack
    from swarmsim.scenario.survival.failure_cases import cases_by_name, check_starting_state

    if writes_fix and not is_stack(spec.file):
        raise SwarmsimError(f"--fix writes an override for a stack file, and {file} is a scenario; leave it out")
    warn_of_unused(spec.overrides, [scenario])
    if not is_stack(spec.file):
        check_starting_state(scenario)
    cases_by_name(scenario, failures)  # rejects unknown names before anything runs


def _load_baseline(path: str | None, update: bool) -> Baseline | None:
    """Check `--baseline` and `--update-baseline`, and return the baseline if there is one yet."""
    from swarmsim.advice.survive.baseline import read_baseline

    if path is None:
        if update:
            raise SwarmsimError("--update-baseline needs --baseline; for example, write --baseline baseline.json")
        return None
    if not is_file_name(path):
        raise SwarmsimError(f"--baseline is read as well as written, so it needs a file, not {path}")
    baseline = read_baseline(path)
    if not update:
        if baseline is None:
            raise missing_baseline(path)
        note_input(path)  # as an input, the baseline cannot be replaced by an output
    return baseline


def _write_baseline(report: Report, surveyor: Surveyor, old: Baseline | None, path: str, outputs: Outputs) -> None:
    from swarmsim.advice.survive.baseline import baseline_as_json

    if old is not None and report.survey.ready_after is None:
        echo(f"warning: {path} was not updated, because the stack does not come up and no failure was tried")
        return
    outputs.write_json("survive baseline", baseline_as_json(report, surveyor))
    echo(f"{path} written; from now on, a change that weakens the stack fails")
    if old is not None and (dropped := old.not_tried_in(report)):
        echo(f"warning: {path} no longer has the cases that this run did not try: {join_and(dropped, 3)}")


def _role_settings(texts: list[str], scenario: Scenario) -> Iterator[str]:
    """Yield `--role` as `--set` values, so that the commands that repeat a run include the roles."""
    from swarmsim.api.findings import read_role

    stack = scenario.stack
    names = [stack.short_name(name) for name in scenario.services if stack.part_defining(name).name == stack.name]
    for text in texts:
        name, _, role = text.partition("=")
        if not name or not role:
            raise SwarmsimError(f"--role: `{text}` is not SERVICE=ROLE; the services are {', '.join(names)}")
        if name not in names:
            match = closest_match(name, names)
            hint = f"did you mean {match}?" if match else f"the services are {', '.join(names)}"
            raise SwarmsimError(f"--role: there is no service {name}; {hint}")
        try:
            yield f"services.{name}.x-sim.role={read_role(role)}"
        except ValueError as error:
            raise SwarmsimError(f"--role: {error}") from None


def _runs_folder(html: str) -> Path:
    return Path(f"{os.path.splitext(html)[0]}-runs")


def _check_runs_folder(html: str | None, failures: list[str], seeds: list[int], force: bool) -> None:
    """Check every file that the page of a run could replace, because it is not known yet which runs get a page."""
    from swarmsim.scenario.survival.failure_cases import KINDS

    if html is None or not is_file_name(html):
        return
    folder = _runs_folder(html)
    ensure_writable(str(folder))
    prefixes = ["start", *(failures or (kind.prefix for kind in KINDS))]
    names = "|".join(re.escape(safe_file_name(prefix)) for prefix in prefixes)
    for page in sorted(folder.iterdir()):  # a page is named FAILURE-SEED.html, such as gone-w1-3.html
        if (match := re.fullmatch(rf"(?:{names})(?:-.*)?-(\d+)\.html", page.name)) and int(match[1]) in seeds:
            # The constructor raises if the file must not be replaced.
            Outputs({"html": str(page)}, force)


def _write_html(report: Report, outputs: Outputs, spec_of: Callable[[str], RunSpec]) -> None:
    """Write the HTML report, and the viewer pages of the worst runs in a folder next to it."""
    from swarmsim.advice.survive.html import html, page_of_run, worst_runs

    path = outputs.paths["survive html"]
    pages = {}
    if is_file_name(path):
        for trial in worst_runs(report):
            page = _runs_folder(path) / f"{safe_file_name(trial.failure or 'start')}-{trial.seed}.html"
            Outputs({"html": str(page)}, outputs.force).write("html", [page_of_run(spec_of(trial.failure), trial.seed)])
            pages[trial.failure, trial.seed] = f"{page.parent.name}/{page.name}"
    outputs.write("survive html", [html(report, pages)])
