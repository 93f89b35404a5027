"""`swarmsim plan`: predict what `docker stack deploy` will do to a running stack (docs/plan.md)."""

import re
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import shell_path, shell_quote
from .option_groups import with_overrides
from .output import Force, Outputs, echo
from .parallelism import Dask, Jobs, runs_on
from .parsing import reject_options
from .progress import progress_line
from .report_options import Json, Junit, Markdown, Quiet, Sarif, parse_categories
from .seeds import seeds_option
from .times import parse_time
from .unused_options import warn_of_unused

if TYPE_CHECKING:
    from swarmsim.advice.plan.report import Report
    from swarmsim.runner.batch.record import RunRecord

_STACK_OPTIONS = ("over", "stack", "prune", "env", "env_file", "stand_in", "stand_in_env", "with_stack")


@with_overrides(
    *_STACK_OPTIONS, "managers", "workers", "label", "node", "nodes", "with_registry_auth", "set", "request"
)
def plan(
    overrides: Overrides,
    file: Annotated[
        str | None, typer.Argument(metavar="FILE", help="The stack file to deploy; default: the first -c file.")
    ] = None,
    from_docker: Annotated[
        bool, typer.Option("--from-docker", help="Start from the swarm that your `docker` CLI reads (read-only).")
    ] = False,
    from_: Annotated[
        list[str] | None,
        typer.Option(
            "--from", metavar="PATH", help="Start from an older stack file, or from saved `docker inspect` output."
        ),
    ] = None,
    from_git: Annotated[
        str | None, typer.Option(metavar="REV", help="Start from the same files in a git revision, such as main.")
    ] = None,
    from_env: Annotated[
        list[str] | None, typer.Option(metavar="NAME=VALUE", help="A variable of the last deploy, such as TAG=41.")
    ] = None,
    from_env_file: Annotated[
        list[str] | None, typer.Option(metavar="PATH", help="A file with the variables of the last deploy.")
    ] = None,
    fail_update: Annotated[
        list[str] | None,
        typer.Option(metavar="SERVICE", help="Show what happens if the new version of this service fails."),
    ] = None,
    resolve_image: Annotated[
        str, typer.Option(metavar="WHEN", help="As in docker stack deploy: always (default), changed or never.")
    ] = "always",
    max_downtime: Annotated[
        str | None, typer.Option(metavar="TIME", help="Fail if a service or entry point is down for longer.")
    ] = None,
    fail_on: Annotated[
        list[str] | None,
        typer.Option(
            metavar="CATEGORIES",
            help="Exit with 1 for the errors of these categories: outage, data, quorum, release, all or none. "
            "With outage or all, each lost protection and entry point is an error too. Default: every error.",
        ),
    ] = None,
    all_: Annotated[bool, typer.Option("--all", help="Show every service, key and finding.")] = False,
    seeds: Annotated[str | None, seeds_option("Seeds with which the deploy is simulated; default: 1..3.")] = None,
    json_: Json = None,
    junit: Junit = None,
    markdown: Markdown = None,
    sarif: Sarif = None,
    force: Force = False,
    quiet: Quiet = False,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Predict what deploying a stack file does: which services restart, for how long, and what goes wrong.

    As in docker stack deploy, variables also come from the shell.
    """
    from swarmsim.advice.findings import excerpts
    from swarmsim.advice.findings.sarif import log as sarif_log
    from swarmsim.advice.plan.comparison import Options
    from swarmsim.advice.plan.inputs import Inputs
    from swarmsim.advice.plan.json_report import as_json
    from swarmsim.advice.plan.planner import Plan
    from swarmsim.advice.plan.report import Report, as_markdown, lines, quiet_lines
    from swarmsim.scenario.steps.deploy import RESOLVE_MODES
    from .docker_cli import inspect_files, inspect_swarm

    if quiet and markdown is None:
        reject_options({"--all": all_}, "--quiet")
    if file is None and not overrides.over:
        raise SwarmsimError("name the stack file to deploy; for example, write swarmsim plan stack.yml --from-docker")
    if file is None:
        file, overrides = overrides.over[0], replace(overrides, over=overrides.over[1:])
    if from_docker + bool(from_) + (from_git is not None) != 1:
        raise SwarmsimError("give one starting point: --from-docker, --from PATH or --from-git REV")
    if resolve_image not in RESOLVE_MODES:
        raise SwarmsimError(f"--resolve-image: `{resolve_image}` is not valid; write {', '.join(RESOLVE_MODES)}")
    limit, seed_list = parse_time("--max-downtime", max_downtime), parse_seeds("1..3" if seeds is None else seeds)
    categories = parse_categories(fail_on)
    if not all(re.match(r"[A-Za-z_]\w*=", text, re.ASCII) for text in from_env or ()):
        raise SwarmsimError("--from-env: write NAME=VALUE, such as TAG=41")
    inputs = Inputs(file, overrides, Overrides(env=tuple(from_env or ()), env_file=tuple(from_env_file or ())))
    if from_git is not None:
        running, scenario = inputs.from_git(from_git)
    elif from_:
        running, scenario = inputs.from_paths(from_)
    else:
        documents = (document for read in (inspect_swarm, inspect_files) for document in read())
        running, scenario = inputs.from_swarm(documents, "the running swarm", is_live=True)
    starting_points = [scenario.copy_with(stack=running.files)] if running.files else []
    warn_of_unused(overrides, [scenario, *starting_points])
    outputs = Outputs({"plan json": json_, "junit": junit, "plan markdown": markdown, "plan sarif": sarif}, force)

    values = {"--from-git": from_git, "--max-downtime": max_downtime, "--seeds": seeds}
    values["--fail-on"] = ",".join(fail_on) if fail_on else None
    values |= {"--resolve-image": resolve_image} if resolve_image != "always" else {}
    arguments = ["--from-docker"] if from_docker else [f"--from {shell_path(path)}" for path in from_ or ()]
    arguments += [f"{flag} {shell_quote(value)}" for flag, value in values.items() if value is not None]
    # No value of a variable is printed, so the shell must provide it.
    names = (text.partition("=")[0] for text in from_env or ())
    arguments += [f'--from-env "{name}=${{OLD_{name}?}}"' for name in names]
    arguments += [f"--from-env-file {shell_path(path)}" for path in from_env_file or ()]
    arguments += [f"--fail-update {shell_quote(name)}" for name in fail_update or ()]
    command = " ".join(["swarmsim plan", shell_path(file), *arguments, *overrides.arguments()])

    options = Options(
        prune=overrides.prune,
        resolve_image=resolve_image,
        max_downtime=limit,
        seeds=seed_list,
        jobs=jobs,
        requests=overrides.request,
        failing=fail_update or (),
        fail_on=categories,
    )
    with runs_on(dask, jobs), progress_line():
        report = Report.of(Plan(running, scenario, options), command, inputs.guess_shape(running, scenario))
        text = quiet_lines(report) if quiet else lines(report, all_)
    echo("\n".join(text))
    if junit is not None:
        outputs.write_junit(_test_cases(file, report))
    if json_ is not None:
        outputs.write_json("plan json", as_json(report))
    if markdown is not None:
        outputs.write("plan markdown", [as_markdown(report, all_)])
    if sarif is not None:
        top = excerpts.excerpt(scenario.stack, ("services",))
        findings = report.tested(report.findings)
        caveat = " ".join([*report.why_unknown, report.caveat]).strip()
        outputs.write_json("plan sarif", sarif_log("swarmsim plan", findings, top, caveat=caveat))
    return report.exit_code


def _test_cases(file: str, report: Report) -> list[RunRecord]:
    """Return a JUnit case for each service, and one for the errors that concern no service. Warnings do not fail."""
    from swarmsim.runner.batch.record import NamedRecord
    from swarmsim.scenario.run_spec import RunSpec

    reasons: dict[str, list[str]] = {"stack": []}
    reasons |= {f"service {report.plan.short_name(name)}": [] for name in report.plan.changes}
    for finding in report.findings:
        if not finding.fails:
            continue
        locations = dict.fromkeys(excerpt.location for excerpt in finding.excerpts)
        for label in [f"service {name}" for name in finding.services] or ["stack"]:
            reasons.setdefault(label, []).extend(
                [f"{finding.code}: {finding.message}", *locations, *finding.details, *report.why_unknown]
            )
    return [
        NamedRecord(RunSpec(file), -1, report.state if lines else "PASS", lines, label=label, again=report.command)
        for label, lines in reasons.items()
    ]
