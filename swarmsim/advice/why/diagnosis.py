"""Defines what `why` finds out about a service: its problems, each with a cause, an outlook and the next steps."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from swarmsim.text import shell_quote


class Certainty(StrEnum):
    CERTAIN = "certain"  # it follows from the objects and SwarmKit's rules
    LIKELY = "likely"
    UNKNOWN = "unknown"  # the managers do not see it


@dataclass(frozen=True)
class Step:
    """Something to do next. A step with an `entry` is shown only if that works in the simulation."""

    command: str  # "" if no command does it
    text: str  # sentences on its purpose and its cost
    entry: Mapping[str, Any] | None = None  # the same step as a timeline entry, without `at`
    simulated: str = ""  # a sentence on the result of the simulation


@dataclass(frozen=True)
class Problem:
    code: str  # such as `pending`; listed in `report.py`
    certainty: Certainty
    cause: str  # a sentence
    outlook: str  # sentences on what happens if nothing is done
    details: tuple[str, ...] = ()
    docker_error: str = ""  # Docker's own error, without anything that could be a secret
    steps: tuple[Step, ...] = ()
    caution: str = ""  # sentences on what not to do


def docker(command: str, *arguments: str) -> str:
    """Return a `docker` command with quoted arguments."""
    return " ".join(["docker", command, *map(shell_quote, arguments)])
