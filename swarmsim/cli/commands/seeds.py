"""Defines the option `--seed 7`, and parses ranges such as `--seeds 1..5`."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError

MAX_SEED = 2**63 - 1

Seed = Annotated[int | None, typer.Option(min=0, max=MAX_SEED, help="Random seed; default: the seed in the file.")]


def seeds_option(help: str) -> Any:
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
