"""`swarmsim list`: list the faults, steps, checks and other things that swarmsim offers."""

from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import suggest
from .docs import reference_sections
from .output import echo
from .parsing import commands_of


class ListTopic(StrEnum):
    """A topic that `swarmsim list` can show."""

    faults = "faults"
    steps = "steps"
    checks = "checks"
    limitations = "limitations"
    rules = "rules"
    figures = "figures"
    scenarios = "scenarios"
    events = "events"
    experiments = "experiments"
    commands = "commands"
    findings = "findings"
    invariants = "invariants"
    labs = "labs"
    lessons = "lessons"


def list_(
    ctx: typer.Context,
    topic: Annotated[ListTopic, typer.Argument(metavar="WHAT", help=", ".join(w.value for w in ListTopic))],
    name: Annotated[str, typer.Argument(metavar="[NAME]", help="Describe this entry in full.")] = "",
) -> int:
    """List the faults, steps, checks or other things that swarmsim has, or describe one of them."""
    rows = _commands(ctx) if topic is ListTopic.commands else _LISTS[topic]()
    if name:
        names = [label for label, _ in rows]
        if name not in names:
            hint = suggest(name, names, f"`swarmsim list {topic}` shows them all")
            raise SwarmsimError(f"there is no {topic.removesuffix('s')} `{name}`; {hint}")
        if topic in _PAGES:
            echo(reference_sections(_PAGES[topic])[name])
            return 0
        rows = _limitation(name) if topic is ListTopic.limitations else [row for row in rows if row[0] == name]
    width = max((len(label) for label, _ in rows), default=0)
    for label, text in rows:
        echo(f"{label:<{width}}  {text}".rstrip())
    return 0


def _faults() -> list[tuple[str, str]]:
    from swarmsim.scenario.faults import FAULTS

    return [(fault.verb, first_line(fault)) for fault in FAULTS]


def _steps() -> list[tuple[str, str]]:
    from swarmsim.scenario.steps import STEPS

    return [(step.verb, first_line(step)) for step in STEPS]


def _checks() -> list[tuple[str, str]]:
    from swarmsim.analysis.judging.catalog import describe_checks

    return describe_checks()


def _invariants() -> list[tuple[str, str]]:
    from swarmsim.analysis.judging.catalog import describe_invariants

    return describe_invariants()


def _commands(ctx: typer.Context) -> list[tuple[str, str]]:
    """List the first paragraph of each command's help."""
    commands = commands_of(ctx.find_root().command)
    return [(name, " ".join(command.help.partition("\n\n")[0].split())) for name, command in commands.items()]


def _findings() -> list[tuple[str, str]]:
    from swarmsim.advice.findings.kinds import KINDS, OF_PLAN
    from swarmsim.api.findings import Cause

    of_plan = [(name, f"plan: {KINDS[name].title}") for name in OF_PLAN]
    return of_plan + [(str(cause), f"survive: {cause.summary}") for cause in Cause]


def _labs() -> list[tuple[str, str]]:
    from swarmsim.lab.check import lab_named
    from .lab_files import LabChoice

    return [(name, f"stages: {', '.join(lab_named(name).all_stages)}") for name in LabChoice]


def _lessons() -> list[tuple[str, str]]:
    from swarmsim.tools.play.lessons import lesson_files, load_lesson

    return [(name, load_lesson(file).keys.summary) for name, file in lesson_files([]).items()]


def _limitations() -> list[tuple[str, str]]:
    from swarmsim.analysis.invariants.limitations import LIMITATIONS

    return [(limitation.name, limitation.summary) for limitation in LIMITATIONS]


def _limitation(name: str) -> list[tuple[str, str]]:
    from swarmsim.analysis.invariants.limitations import LIMITATIONS

    limitation = next(limitation for limitation in LIMITATIONS if limitation.name == name)
    return [
        (name, limitation.summary),
        ("condition", limitation.condition),
        ("what to do", limitation.advice),
        ("evidence", f"{limitation.observed} {limitation.evidence}"),
        ("see it", f"swarmsim run {name}"),
    ]


def _rules() -> list[tuple[str, str]]:
    """List every rule that can be disabled, with its purpose and where to read about it."""
    from swarmsim.swarm.ablation import RULES

    return [(name, rule.description) for name, rule in RULES.items()]


def _figures() -> list[tuple[str, str]]:
    from swarmsim.analysis.plots import FIGURES

    return [(name, first_line(figure)) for name, figure in FIGURES.items()]


def _scenarios() -> list[tuple[str, str]]:
    """List the user's scenarios in ./scenarios and then the shipped ones, by the names that `run` accepts."""
    from swarmsim.scenario.files.header import question_of, questions
    from swarmsim.scenario.files.shipped import FOLDER, SUITE, name_in_suite
    from swarmsim.text import count_of

    shipped, own = FOLDER / "scenarios", Path("scenarios")
    own_rows = [] if own.resolve() == shipped.resolve() else questions(str(own))
    # Shipped stack files end in .yml, so nothing has to be parsed. Subfolders come last.
    ordered = sorted(shipped.rglob("*.yaml"), key=lambda path: (path.parent != shipped, path))
    rows = [(path.stem, question_of(str(path))) for path in ordered if not path.is_relative_to(SUITE)]
    for part in sorted(filter(Path.is_dir, SUITE.glob("*"))):
        rules = count_of(len(list(part.glob("*.yaml"))), "rule")
        rows.append((name_in_suite(part), f"{rules} of the part `{part.name}`, for `swarmsim test`"))
    return [*own_rows, *rows]


def _experiments() -> list[tuple[str, str]]:
    from swarmsim.tools.experiments import EXPERIMENTS

    return [(name, experiment.title) for name, experiment in EXPERIMENTS.items()]


def _events() -> list[tuple[str, str]]:
    from swarmsim.scenario.language.event_list import event_rows

    return event_rows()


_LISTS = {
    ListTopic.faults: _faults,
    ListTopic.steps: _steps,
    ListTopic.checks: _checks,
    ListTopic.limitations: _limitations,
    ListTopic.rules: _rules,
    ListTopic.figures: _figures,
    ListTopic.scenarios: _scenarios,
    ListTopic.events: _events,
    ListTopic.experiments: _experiments,
    ListTopic.findings: _findings,
    ListTopic.invariants: _invariants,
    ListTopic.labs: _labs,
    ListTopic.lessons: _lessons,
}
#: The page of the reference that describes each entry of a topic in full.
_PAGES = {"faults": "faults", "steps": "steps", "checks": "checks", "invariants": "checks", "findings": "findings"}


def first_line(thing: Any) -> str:
    """Return the first line of an object's docstring."""
    return (thing.__doc__ or "").strip().split("\n")[0]
