"""Defines a `Diagnostic`: one finding as the user sees it, with its sentence, its lines of the file and its fixes."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, NamedTuple

#: An error makes the command exit with 1. A note is shown only with `--all`.
Level = Literal["error", "warning", "note"]


class Excerpt(NamedTuple):
    """A key of a stack file. It never contains a value that could be a secret."""

    file: str
    line: int  # 0 if unknown
    text: str  # such as `constraints: [node.labels.disk == ssd]`


class Suggestion(NamedTuple):
    """A fix for a finding."""

    text: str  # an imperative sentence
    diff: tuple[str, ...] = ()  # lines of YAML, each starting with `+`, `-` or a space
    label: str = "fix"  # or `manual fix`, or `advice`


@dataclass(frozen=True)
class Diagnostic:
    level: Level
    code: str  # the name of the rule, such as `empty-volume`
    message: str  # one sentence that says what happens, without a full stop
    services: tuple[str, ...] = ()  # by their names in the file
    excerpts: tuple[Excerpt, ...] = ()
    details: tuple[str, ...] = ()  # complete sentences that give the reason
    suggestions: tuple[Suggestion, ...] = ()
    command: str = ""  # repeats the run that shows the finding
