"""`swarmsim list`: what the scenario language and the program offer."""

from __future__ import annotations

from enum import StrEnum
from pathlib import Path
from typing import Annotated, Any

import typer

from .output import say


class What(StrEnum):
    """What `swarmsim list` can show."""

    faults = "faults"
    steps = "steps"
    checks = "checks"
    rules = "rules"
    figures = "figures"
    scenarios = "scenarios"
    events = "events"
    experiments = "experiments"


def list_(what: Annotated[What, typer.Argument(metavar="WHAT", help=", ".join(w.value for w in What))]) -> int:
    """List all faults, steps, checks, rules, figures, scenarios, events or experiments."""
    rows = _LISTS[what]()
    width = max((len(name) for name, _ in rows), default=0)
    for name, text in rows:
        say(f"{name:<{width}}  {text}".rstrip())
    return 0


def _faults() -> list[tuple[str, str]]:
    from ..faults import FAULTS

    return [(fault.verb, first_line(fault)) for fault in FAULTS]


def _steps() -> list[tuple[str, str]]:
    from ..workload import STEPS

    return [(step.verb, first_line(step)) for step in STEPS]


def _checks() -> list[tuple[str, str]]:
    from ..checks import CHECKS

    return [(str(getattr(check, "name", check)), first_line(check)) for check in CHECKS]


def _rules() -> list[tuple[str, str]]:
    """Every rule that can be disabled, what it protects, and where to read about it."""
    from ..ablation import RULES

    return [(name, rule.said) for name, rule in RULES.items()]


def _figures() -> list[tuple[str, str]]:
    from ..plots import FIGURES

    return [(name, first_line(figure)) for name, figure in FIGURES.items()]


def _scenarios() -> list[tuple[str, str]]:
    """The user's own in ./scenarios, and those that come with the program, by names that `run` takes."""
    from ..scenario.loader import questions
    from ..scenario.shipped import FOLDER

    shipped, own = FOLDER / "scenarios", Path("scenarios")
    others = [] if own.resolve() == shipped.resolve() else questions(str(own))
    first = sorted(questions(str(shipped)), key=lambda found: Path(found[0]).parent != shipped)
    return [*others, *((Path(file).stem, question) for file, question in first)]


def _experiments() -> list[tuple[str, str]]:
    from ..explore.experiments import EXPERIMENTS

    return [(name, found.title) for name, found in EXPERIMENTS.items()]


def _events() -> list[tuple[str, str]]:
    from ..trace.recorder import describe_events

    return describe_events()


_LISTS = {
    What.faults: _faults,
    What.steps: _steps,
    What.checks: _checks,
    What.rules: _rules,
    What.figures: _figures,
    What.scenarios: _scenarios,
    What.events: _events,
    What.experiments: _experiments,
}


def first_line(thing: Any) -> str:
    """The first line of the docstring."""
    return (thing.__doc__ or "").strip().split("\n")[0]
