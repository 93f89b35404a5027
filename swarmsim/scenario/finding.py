"""Finds the scenarios and stack files among the paths that `test` and `validate` are given."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from ..errors import ScenarioError, SwarmsimError
from ..files import is_yaml
from .deploys import files_deployed
from .kinds import is_stack, kind_of


def collect(paths: list[str]) -> tuple[list[str], list[str]]:
    """Scenario files and stack files among files and folders, in order; a path that is not there is an error."""
    files: list[str] = []
    for path in paths:
        if os.path.isdir(path):
            files += _yaml_files(Path(path), set())
        elif os.path.exists(path):
            files.append(path)
        else:
            raise SwarmsimError(f"{path}: no such file or folder; write the path of a scenario or of a folder of them")
    scenarios: list[str] = []
    stacks: list[str] = []
    for file in dict.fromkeys(files):
        (stacks if is_stack_file(file) else scenarios).append(file)
    return scenarios, stacks


def _yaml_files(folder: Path, seen: set[Path]) -> Iterator[str]:
    """As pytest does, follow links and leave out hidden folders. A hidden file counts only if it is a scenario."""
    if folder.resolve() in seen:
        return
    seen.add(folder.resolve())
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        raise SwarmsimError(f"{folder}: cannot be read ({error.strerror}); check its permissions") from None
    for path in paths:
        hidden = path.name.startswith(".")
        if path.is_dir():
            yield from () if hidden else _yaml_files(path, seen)
        elif is_yaml(path.name) and (not hidden or (path.is_file() and kind_of(str(path)) == "scenario")):
            yield str(path)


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
