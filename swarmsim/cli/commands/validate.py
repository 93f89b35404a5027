"""`swarmsim validate`: check files without running them.

The report of `--json` lists the `files`. Each has its name (`file`), its `state` (PASS or ERROR), its `errors` and its
`warnings`. For editors, it also has `fixes`, with the corrections that are certain.

A fix replaces the lines from `line` to `end_line` (both from 1, inclusive) with `text`, which keeps their comments and
ends with a newline. Fixes do not overlap. Apply them all, from the last to the first, because one can rename a verb
that another refers to. There are none if they would remove a YAML anchor that is in use, or if an option such as
`--set` has changed the same section.
"""

import sys
from collections.abc import Callable
from functools import partial
from itertools import product
from typing import TYPE_CHECKING, Annotated, Any

import typer

from swarmsim.errors import ApiError, InputError, LineFix, ScenarioError, SwarmsimError
from swarmsim.files import note_input
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import count_of, last_line, verdict_word
from .option_groups import with_overrides
from .output import Force, Outputs, echo
from .report_options import Json, Junit, Quiet
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario


@with_overrides()
def validate(
    files: Annotated[
        list[str], typer.Argument(metavar="FILES", help="Scenarios, stack files, or folders that contain them.")
    ],
    overrides: Overrides,
    json_: Json = None,
    junit: Junit = None,
    force: Force = False,
    quiet: Quiet = False,
) -> int:
    """Check files without running them, and report up to ten errors in each."""
    from swarmsim import __version__
    from swarmsim.analysis.checks.warnings import unread
    from swarmsim.runner.batch.record import NamedRecord, exit_code
    from swarmsim.scenario.files.discovery import collect_files
    from swarmsim.scenario.run_spec import RunSpec, names_by_path
    from swarmsim.trace.saved import KIND_KEY, VERSION_KEY

    names = names_by_path(files, overrides)
    scenarios, stacks = ([names.get(file, file) for file in paths] for paths in collect_files(list(names)))
    if not scenarios and not stacks:
        from swarmsim.scenario.docker_import.inspect_output import reject_dump

        reject_dump(files)
        raise InputError(f"nothing to check: no file in {', '.join(files)}")
    if not stacks:
        overrides.check_no_stack_options()
    for path in overrides.files():  # an invalid file may fail before these are read
        note_input(path)

    records, valid, stack_scenarios = [], {}, []
    fixes: dict[str, list[LineFix]] = {}
    for file in [*scenarios, *stacks]:
        spec = RunSpec.for_one_of_many_files(file, overrides)
        record = NamedRecord(spec, -1, label="validate", again=spec.command(name="validate"))
        records.append(record)
        try:
            scenario = spec.load()
            _check_deployment(scenario)
            warnings = [item.text for item in unread(scenario.unread_files)]
            valid[file] = _summarize(scenario), warnings + scenario.warnings
            if file in stacks:
                stack_scenarios.append(scenario)
        except SwarmsimError as error:
            problems = error.problems if isinstance(error, ScenarioError) else []
            record.state, record.reasons = "ERROR", list(map(str, problems)) or str(error).splitlines()
            fixes[file] = sorted({fix for problem in problems for fix in problem.fixes})
    if len(valid) == len(records):
        warn_of_unused(overrides, stack_scenarios)

    outputs = Outputs({"validate json": json_, "junit": junit}, force)
    items = []
    for record in records:
        file = record.file
        summary, warnings = valid.get(file, ("", []))
        item = {"file": file, "state": record.state, "errors": record.reasons, "warnings": warnings}
        items.append({**item, "fixes": [fix._asdict() for fix in fixes.get(file, ())]})
        if record.error:
            echo(record.error, file=sys.stderr)
        elif not quiet:
            _print_valid(file, summary, warnings, is_stack=file in stacks)
    if not quiet:
        echo_assumed_cluster(*stack_scenarios)
    code = exit_code(records)
    echo(last_line(f"{verdict_word(code)}: {len(valid)} of {count_of(len(records), 'file')} OK", code=code))
    if json_ is not None:
        outputs.write_json("validate json", {"files": items, KIND_KEY: "validate report", VERSION_KEY: __version__})
    if junit is not None:
        outputs.write_junit(records)
    return code


def _print_valid(file: str, summary: str, warnings: list[str], is_stack: bool) -> None:
    for warning in warnings:
        echo(f"{file}: warning: {warning}")
    if is_stack:
        summary += " (a stack file)"
    echo(f"{file}: OK, {summary}")


def _check_deployment(scenario: Scenario) -> None:
    """Raise `ScenarioError` for specs that a manager would reject at the first deployment, in any state."""
    from swarmsim.swarm.manager.validation import CONFIGS, SECRETS, check_file_spec, check_name, check_service_spec

    def check_service(spec: Any) -> None:
        check_service_spec(spec.with_container(secrets=(), configs=()))  # these get their IDs only at deployment

    checks: dict[str, Callable[[Any], None]] = {
        "network": lambda spec: check_name(spec.name),
        "secret": partial(check_file_spec, SECRETS),
        "config": partial(check_file_spec, CONFIGS),
        "service": check_service,
    }
    problems = []
    for stack, kind in product(scenario.stack.parts, checks):
        for spec in getattr(stack, f"{kind}s"):
            try:
                if spec.name not in stack.external.get(kind, ()):
                    checks[kind](spec)
            except ApiError as error:
                path = (f"{kind}s", spec.name.removeprefix(f"{stack.name}_"))
                problems.append(stack.problem_at(path, f"Docker refuses to create {kind} {spec.name}: {error.text}"))
    if problems:
        raise ScenarioError(problems)


def _summarize(scenario: Scenario) -> str:
    nodes = f"{count_of(len(scenario.managers), 'manager')}, {count_of(len(scenario.workers), 'worker')}"
    count = len(scenario.timeline)
    entries = f"{count} entr{'y' if count == 1 else 'ies'}, {count_of(len(scenario.expect), 'expectation')}"
    return f"{nodes}, {count_of(len(scenario.services), 'service')}, {entries}"
