"""Defines `--seed 7` and `--seeds 1..5`. A command that takes one of these spellings also takes the other."""

from contextlib import suppress
from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.seeds import MAX_SEED, parse_seeds
from swarmsim.text import describe_value


def seed_option(help: str) -> Any:
    """Declare the option of a command that makes one run."""
    return typer.Option("--seed", "--seeds", metavar="N", parser=_parse_seed, help=help)


def _parse_seed(value: str | int) -> int:
    text = str(value)
    with suppress(ValueError):
        if 0 <= int(text) <= MAX_SEED:
            return int(text)
    try:
        seeds = parse_seeds(text)
    except SwarmsimError, ValueError:
        raise typer.BadParameter(f"{describe_value(text)} is not a seed; write a number from 0 to 2^63-1") from None
    if len(seeds) > 1:
        raise typer.BadParameter(f"this command takes one seed; to run several, use swarmsim test --seeds {text}")
    return seeds[0]


Seed = Annotated[int | None, seed_option("Random seed; default: the seed in the file.")]


def seeds_option(help: str) -> Any:
    """Declare the option of a command that makes a run for each seed."""
    return typer.Option("--seeds", "--seed", metavar="A..B", help=help)
