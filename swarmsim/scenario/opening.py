"""Loads whatever a user may name: a scenario, a stack file, or the name of one that comes with swarmsim."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any

from ..errors import ScenarioError
from . import loader
from .finding import is_stack_file
from .shipped import found


def load(path: str | os.PathLike[str], more: Sequence[Mapping[str, Any]] = ()) -> loader.Scenario:
    """Load a scenario, a stack file, or a shipped one by its name, such as `worker-crash`. Raises `ScenarioError`.

    A stack file gets a cluster that satisfies its constraints. `more` are timeline entries to add.
    """
    name = os.fspath(path)
    file = found(name)
    try:
        scenario = loader.load(file, more)
    except ScenarioError:  # a stack file is never a valid scenario, because it has no `cluster`
        if not is_stack_file(file):
            raise
        scenario = None
    scenario = scenario or loader.load_stack_file(file, timeline=list(more))
    scenario.called = name
    return scenario


__all__ = ["load"]
