"""Finds the scenarios and stack files among the paths that `test` and `validate` are given."""

from __future__ import annotations

import os
from pathlib import Path
from typing import NamedTuple

from ..errors import ScenarioError, SwarmsimError
from .deploys import files_deployed
from .kinds import is_stack


def collect(paths: list[str]) -> tuple[list[str], list[str]]:
    """Scenario files and stack files among files and folders, in order; a path that is not there is an error."""
    files: list[str] = []
    for path in paths:
        if os.path.isdir(path):
            found = (p for p in sorted(Path(path).rglob("*")) if p.suffix in (".yaml", ".yml") and p.is_file())
            files += [str(p) for p in found if not any(part.startswith(".") for part in p.relative_to(path).parts)]
        elif os.path.exists(path):
            files.append(path)
        else:
            raise SwarmsimError(f"{path}: no such file or folder; write the path of a scenario or of a folder of them")
    scenarios: list[str] = []
    stacks: list[str] = []
    for file in dict.fromkeys(files):
        (stacks if is_stack_file(file) else scenarios).append(file)
    return scenarios, stacks


def is_stack_file(file: str) -> bool:
    """Like `is_stack`, but False for a file that cannot be read."""
    try:
        return is_stack(file)
    except ScenarioError:
        return False  # loading it reports the error


class Chosen(NamedTuple):
    """What `swarmsim test` runs of the files that it finds."""

    files: list[str]
    deployed: list[str]  # stack files that one of the scenarios deploys: they are tested there
    parts: frozenset[str]  # of `files`: found beside scenarios, where not all can be deployed by itself


def choose(paths: list[str]) -> Chosen:
    """Scenarios, and the stack files that none of them deploys."""
    scenarios, stacks = collect(paths)
    known = {path for file in scenarios for path in files_deployed(file)} if stacks else set()
    deployed = [file for file in stacks if Path(file).resolve() in known]
    alone = [file for file in stacks if file not in deployed]
    return Chosen([*scenarios, *alone], deployed, frozenset(alone).difference(paths) if scenarios else frozenset())
