"""`--seed 7`, `--seeds 1..5`."""

from __future__ import annotations

from typing import Annotated

import typer

from ..errors import SwarmsimError

MAX_SEED = 2**63 - 1

Seed = Annotated[int | None, typer.Option(min=0, max=MAX_SEED, help="Random seed; default: the seed in the file.")]


def parse_seeds(text: str) -> list[int]:
    """`7`, `1..5`, or several of these with commas between them."""
    ranges = [_parse_range(part) for part in text.split(",")]
    if any(one[-1] > MAX_SEED for one in ranges) or sum(one.stop - one.start for one in ranges) > 1_000_000:
        raise SwarmsimError(f"--seeds: `{text}` is too large; write at most a million seeds, none above 2^63-1")
    return sorted({seed for one in ranges for seed in one})


def _parse_range(text: str) -> range:
    first, dots, last = text.partition("..")
    if not first.isdecimal() or (dots and not last.isdecimal()):
        raise SwarmsimError(f"--seeds: `{text}` is not a range of seeds; write 1..5, or 7")
    low, high = int(first), int(last or first)
    if high < low:
        raise SwarmsimError(f"--seeds: `{text}` is in descending order; write {high}..{low}")
    return range(low, high + 1)
