"""Finds the scenarios and stack files among the paths that `test` and `validate` are given."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from swarmsim.errors import InputError, ScenarioError
from swarmsim.files import is_yaml
from ..compose.reader import STANDARD_INPUT
from ..deployment.deploys import files_deployed
from .file_kinds import is_stack, kind_of


def collect_files(paths: list[str]) -> tuple[list[str], list[str]]:
    """Return the scenario files and the stack files under these paths. Raise if a path does not exist."""
    files: list[str] = []
    for path in paths:
        if os.path.isdir(path):
            files += _yaml_files(Path(path), set())
        elif path == STANDARD_INPUT or os.path.exists(path):
            files.append(path)
        else:
            raise InputError(f"{path}: no such file or folder; write the path of a scenario or of a folder of them")
    files = list(dict.fromkeys(files))
    stacks = [file for file in files if is_stack_file(file)]
    return [file for file in files if file not in stacks], stacks


def _yaml_files(folder: Path, seen: set[Path]) -> Iterator[str]:
    """Yield YAML files recursively. Like pytest, follow links and skip hidden folders.

    A hidden file is included only if it is a scenario.
    """
    if folder.resolve() in seen:
        return
    seen.add(folder.resolve())
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        raise InputError(f"{folder}: cannot be read ({error.strerror}); check its permissions") from None
    for path in paths:
        if path.name.startswith("."):
            if is_yaml(path.name) and path.is_file() and kind_of(str(path)) == "scenario":
                yield str(path)
        elif path.is_dir():
            yield from _yaml_files(path, seen)
        elif is_yaml(path.name):
            yield str(path)


def is_stack_file(file: str) -> bool:
    """Return the same as `is_stack`, but False for a file that cannot be read."""
    try:
        return is_stack(file)
    except ScenarioError:
        return False  # loading it reports the error


class FileSelection(NamedTuple):
    """The files that `swarmsim test` runs, and those that it skips."""

    files: list[str]
    deployed: list[str]  # stack files that are skipped because a scenario deploys, and thus tests, them
    parts: frozenset[str]  # stack files in `files` that were found next to scenarios, and may be incomplete stacks


def select_files(paths: list[str]) -> FileSelection:
    """Select all scenarios, and the stack files that no scenario deploys."""
    scenarios, stacks = collect_files(paths)
    deployed_paths = {path for file in scenarios for path in files_deployed(file)} if stacks else set()
    deployed = [file for file in stacks if Path(file).resolve() in deployed_paths]
    standalone = [file for file in stacks if file not in deployed]
    parts = frozenset(standalone).difference(paths) if scenarios else frozenset()
    return FileSelection([*scenarios, *standalone], deployed, parts)
