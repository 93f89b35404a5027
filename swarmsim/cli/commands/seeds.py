"""Defines `--seed 7` and `--seeds 1..5`. A command that takes one of these spellings also takes the other."""

from __future__ import annotations

from contextlib import suppress
from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import describe_value

MAX_SEED = 2**63 - 1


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
    except (SwarmsimError, ValueError):
        raise typer.BadParameter(f"{describe_value(text)} is not a seed; write a number from 0 to 2^63-1") from None
    if len(seeds) > 1:
        raise typer.BadParameter(f"this command takes one seed; to run several, use swarmsim test --seeds {text}")
    return seeds[0]


Seed = Annotated[int | None, seed_option("Random seed; default: the seed in the file.")]


def seeds_option(help: str) -> Any:
    """Declare the option of a command that makes a run for each seed."""
    return typer.Option("--seeds", "--seed", metavar="A..B", help=help)


def parse_seeds(text: str) -> list[int]:
    """Parse `7`, `1..5`, or a comma-separated list of these."""
    ranges = [_parse_range(part) for part in text.split(",")]
    if any(span[-1] > MAX_SEED for span in ranges) or sum(span.stop - span.start for span in ranges) > 1_000_000:
        raise SwarmsimError(f"--seeds: `{text}` is too large; write at most a million seeds, none above 2^63-1")
    return sorted({seed for span in ranges for seed in span})


def _parse_range(text: str) -> range:
    first, dots, last = text.partition("..")
    if not first.isdecimal() or (dots and not last.isdecimal()):
        raise SwarmsimError(f"--seeds: `{text}` is not a range of seeds; write 1..5, or 7")
    low = int(first)
    high = int(last) if dots else low
    if high < low:
        raise SwarmsimError(f"--seeds: `{text}` is in descending order; write {high}..{low}")
    return range(low, high + 1)
