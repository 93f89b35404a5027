"""Test helpers that turn a YAML fragment into a stack with one service `a`, and return its spec or problems."""

import textwrap
from collections.abc import Mapping
from pathlib import Path

from swarmsim.api.specs import ServiceSpec
from swarmsim.errors import Problem, ScenarioError
from swarmsim.scenario.compose import Stack, load_stack


def text_of(fragment: str, top: str = "", version: str = "") -> str:
    """Return a stack file in which `fragment` is part of the service `a`, and `top` is at the top level."""
    head = f'version: "{version}"\n' if version else ""
    image = "" if fragment.startswith("image:") else "    image: busybox\n"
    return f"{head}services:\n  a:\n{image}{textwrap.indent(fragment, '    ')}\n{top}\n"


def load(
    folder: Path, text: str, *more: str, env: Mapping[str, str] | None = None, stand_in: bool = False, name: str = "st"
) -> Stack:
    """Write each text to a file, and load the files as one stack."""
    files = [folder / f"{i}.yml" for i in range(1 + len(more))]
    for file, content in zip(files, (text, *more), strict=True):
        file.write_text(content)
    return load_stack([str(file) for file in files], name=name, env=env or {}, stand_in=stand_in)


def one(
    folder: Path, fragment: str, top: str = "", version: str = "", env: Mapping[str, str] | None = None
) -> ServiceSpec:
    """Return the spec of service `a`."""
    return load(folder, text_of(fragment, top, version), env=env).services[0]


def problems(folder: Path, text: str, *more: str, env: Mapping[str, str] | None = None) -> list[Problem]:
    """Return the problems found in these files, if any."""
    try:
        load(folder, text, *more, env=env)
    except ScenarioError as error:
        return error.problems
    return []


def error_text(
    folder: Path, fragment: str, top: str = "", version: str = "", env: Mapping[str, str] | None = None
) -> str:
    """Return the messages of all problems of service `a`, one per line."""
    return "\n".join(p.text for p in problems(folder, text_of(fragment, top, version), env=env))
