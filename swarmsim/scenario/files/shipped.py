"""Locates the scenarios, notebooks and manual pages that ship with swarmsim, as in `swarmsim run worker-crash`.

In a git clone they are next to the package. An installation has them inside it (force-include in pyproject.toml).
"""

import os
from pathlib import Path

from swarmsim.errors import Problem, ScenarioError
from swarmsim.text import closest_match

CLONE = Path(__file__).parents[3]
INSTALLED = Path(__file__).parents[2] / "shipped"
FOLDER = CLONE if (CLONE / "pyproject.toml").is_file() and (CLONE / "scenarios").is_dir() else INSTALLED
#: The regression suite. Its files are named by their paths, as in `orchestration/updater/parallelism`.
SUITE = FOLDER / "scenarios" / "orchestration"

#: The folders that `swarmsim examples` copies, and the extensions of their files.
EXAMPLES = {
    "scenarios": (".yaml", ".yml", ".txt", ".md"),
    "notebooks": (".ipynb",),
    "examples": (".py", ".sh", ".yaml", ".yml", ""),
}


def scenarios(stack: bool = False) -> dict[str, Path]:
    """Return the shipped files by name, without the extension: .yml for stack files and .yaml for scenarios.

    If a scenario and its stack file have the same name, the scenario is returned, unless `stack` is true.
    """
    root = FOLDER / "scenarios"
    paths = list(root.glob("*.y*ml"))
    for folder in root.glob("*/"):
        if folder != SUITE:
            paths += folder.rglob("*.y*ml")
    paths.sort()
    preferred = [path for path in paths if (path.suffix == ".yml") is stack]
    return {path.stem: path for path in (*paths, *preferred)}


def name_in_suite(path: str | Path) -> str:
    return Path(path).relative_to(SUITE.parent).as_posix().removesuffix(".yaml")


def example_files() -> list[Path]:
    return [
        path
        for folder, suffixes in EXAMPLES.items()
        for path in sorted((FOLDER / folder).rglob("*"))
        if path.suffix in suffixes and path.is_file() and not path.parent.name.startswith(".")
    ]


def resolve_file(file: str, stack: bool = False) -> str:
    """Return `file` if it exists, and otherwise the path of the shipped file with that name, if there is one.

    Raise `ScenarioError`, with a hint, for a missing path that resembles a shipped file.
    """
    if os.path.lexists(file):
        return file
    if Path(file).parts[:1] == (SUITE.name,) and ".." not in file:
        for path in (SUITE.parent / file, SUITE.parent / f"{file}.yaml"):
            if os.path.exists(path):
                return str(path)
    shipped = scenarios(stack)
    if file in shipped:
        return str(shipped[file])
    hint = _hint(file, shipped)
    if hint:
        raise ScenarioError([Problem(file, 0, f"no such file or folder; {hint}")])
    return file


def _hint(file: str, shipped: dict[str, Path]) -> str:
    path = Path(file)
    copy = "copy the examples here with `swarmsim examples .`"
    if path.stem in shipped and path.suffix in (".yaml", ".yml"):
        return f"for the example that comes with swarmsim, write `{path.stem}`, or {copy}"
    if path.parts[:1] == ("scenarios",) and os.path.exists(FOLDER / path):
        return f"to get the one that comes with swarmsim, {copy}"
    close = closest_match(file, shipped, cutoff=0.8) if file == path.stem else ""
    return f"did you mean the example `{close}`?" if close else ""
