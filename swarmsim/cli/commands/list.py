"""`swarmsim list`: list the faults, steps, checks and other things that swarmsim offers."""

from __future__ import annotations

from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import closest_name
from .output import echo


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


def list_(
    topic: Annotated[ListTopic, typer.Argument(metavar="WHAT", help=", ".join(w.value for w in ListTopic))],
    name: Annotated[str, typer.Argument(metavar="[NAME]", help="Describe this limitation in full.")] = "",
) -> int:
    """List all faults, steps, checks, limitations, rules, figures, scenarios, events or experiments."""
    if name and topic is not ListTopic.limitations:
        raise SwarmsimError(f"only `swarmsim list limitations` takes a name; run `swarmsim list {topic}`")
    rows = _limitation(name) if name else _LISTS[topic]()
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
    from swarmsim.analysis.checks import CHECKS

    return [(str(getattr(check, "name", check)), first_line(check)) for check in CHECKS]


def _limitations() -> list[tuple[str, str]]:
    from swarmsim.analysis.invariants.limitations import LIMITATIONS

    return [(limitation.name, limitation.summary) for limitation in LIMITATIONS]


def _limitation(name: str) -> list[tuple[str, str]]:
    from swarmsim.analysis.invariants.limitations import LIMITATIONS

    known = {limitation.name: limitation for limitation in LIMITATIONS}
    if name not in known:
        suggestion = closest_name(name, known)
        hint = f"did you mean `{suggestion}`?" if suggestion else "`swarmsim list limitations` shows them all"
        raise SwarmsimError(f"there is no limitation `{name}`; {hint}")
    limitation = known[name]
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
    from swarmsim.scenario.header import questions
    from swarmsim.scenario.shipped import FOLDER

    shipped, own = FOLDER / "scenarios", Path("scenarios")
    own_rows = [] if own.resolve() == shipped.resolve() else questions(str(own))
    ordered = sorted(questions(str(shipped)), key=lambda pair: Path(pair[0]).parent != shipped)  # subfolders last
    return [*own_rows, *((Path(file).stem, question) for file, question in ordered)]


def _experiments() -> list[tuple[str, str]]:
    from swarmsim.tools.experiments import EXPERIMENTS

    return [(name, experiment.title) for name, experiment in EXPERIMENTS.items()]


def _events() -> list[tuple[str, str]]:
    from swarmsim.trace.recorder import describe_events

    return describe_events()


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
}


def first_line(thing: Any) -> str:
    """Return the first line of an object's docstring."""
    return (thing.__doc__ or "").strip().split("\n")[0]
