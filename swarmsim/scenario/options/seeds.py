"""Reads seeds, for the command line, pytest and the Python functions."""

from collections.abc import Iterable
from typing import SupportsIndex

from swarmsim.api.values import is_integer, plain_value
from swarmsim.errors import SwarmsimError
from .arguments import wrong_argument

MAX_SEED = 2**63 - 1
#: Integers, or text such as `1..100`.
Seeds = Iterable[SupportsIndex] | str


def read_seed(value: object, argument: str = "seed") -> int:
    """Read one seed. A row of a DataFrame may have it as a float, and an environment variable has it as text."""
    seed = plain_value(value)
    if is_integer(seed) or (isinstance(seed, float) and seed.is_integer()):
        return int(seed)
    if isinstance(seed, str) and seed.isdecimal():
        return int(seed)
    raise wrong_argument(argument, value, "an integer")


def read_seeds(value: object) -> list[int]:
    """Read `Seeds`. A single number is refused, because it may mean either a seed or a number of seeds."""
    if isinstance(value, str):
        return parse_seeds(value, "seeds")
    if not isinstance(value, Iterable) or isinstance(value, bytes):
        raise wrong_argument("seeds", value, 'a list such as [7], or a range such as "1..100"')
    return [read_seed(seed, "seeds") for seed in value]


def parse_seeds(text: str, argument: str = "--seeds") -> list[int]:
    """Parse `7`, `1..5`, or a comma-separated list of these."""
    ranges = [_parse_range(part, argument) for part in text.split(",")]
    if any(span[-1] > MAX_SEED for span in ranges) or sum(span.stop - span.start for span in ranges) > 1_000_000:
        raise SwarmsimError(f"{argument}: `{text}` is too large; write at most a million seeds, none above 2^63-1")
    return sorted({seed for span in ranges for seed in span})


def _parse_range(text: str, argument: str) -> range:
    first, dots, last = text.partition("..")
    if not first.isdecimal() or (dots and not last.isdecimal()):
        raise SwarmsimError(f"{argument}: `{text}` is not a range of seeds; write 1..5, or 7")
    low = int(first)
    high = int(last) if dots else low
    if high < low:
        raise SwarmsimError(f"{argument}: `{text}` is in descending order; write {high}..{low}")
    return range(low, high + 1)
