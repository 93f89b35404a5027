"""Divides bulk between CI, `make nightly` and `make search`: long lists of seeds, generated cases and scenarios.

`first` and `sample` mark the cases that CI leaves out. `size` is for a test that loops over its own cases, such as one
of Hypothesis, and so has none to mark.

CI's sample never changes. The other cases depend on SWARMSIM_FIRST_CASE:

- A list with at most `MAX_SHORT` other cases stays whole.
- A longer `range` holds generated seeds. SWARMSIM_FIRST_CASE is added to them, and the first tenth runs.
- Any other long list is fixed. SWARMSIM_FIRST_CASE selects a tenth, so searches on ten days in a row cover the list.

`make nightly` sets that number to 0, so its cases are always the same. `make search` derives it from the date, and runs
only the cases that depend on it, which are marked `search`.

With SWARMSIM_FULL_LISTS=1, the seeds move but no list is cut. Without SWARMSIM_FIRST_CASE, all lists are as written.
"""

import math
import os
import shlex
from collections.abc import Collection, Container, Sequence

import pytest

MAX_SHORT = 20
#: The number of nights that cover a fixed list.
NIGHTS = 10
#: SWARMSIM_FIRST_CASE grows by this much each day (see the Makefile).
SEEDS_PER_NIGHT = 1000
VARIABLES = ("SWARMSIM_NIGHTLY", "SWARMSIM_FIRST_CASE", "SWARMSIM_FULL_LISTS")

#: Whether pytest would deselect the nightly cases. Creating them would take a third of the time of its collection.
is_deselected = False


def first(count: int, cases: Collection[object]) -> list[object]:
    """Return the cases as test parameters. Those after the first `count` are marked `nightly`."""
    return _marked_except(range(count), cases)


def sample(count: int, cases: Collection[object], *, keep_whole: bool = False) -> list[object]:
    """Return the cases as test parameters. They are marked `nightly`, except for `count` evenly spaced ones."""
    return _marked_except(evenly_spaced(count, range(len(cases))), cases, keep_whole)


def evenly_spaced[T](count: int, cases: Sequence[T]) -> list[T]:
    """Return only the sample, for a test that judges its cases together."""
    return [cases[step * len(cases) // count] for step in range(count)]


def size[T](usual: T, nightly: T) -> T:
    """Return the number of examples, or the like, which is larger in `make nightly` and `make search`."""
    return nightly if os.environ.get("SWARMSIM_NIGHTLY") == "1" else usual


def first_case() -> int | None:
    """Return the number that selects the cases of long lists, or None if the lists are to run as they are written."""
    text = os.environ.get("SWARMSIM_FIRST_CASE")
    return int(text) if text else None


def moved(seeds: range) -> range:
    """Return as many seeds, but those of this search."""
    offset = first_case() or 0
    return range(seeds.start + offset, seeds.stop + offset, seeds.step)


def drawn(case: object) -> object:
    """Return a nightly case that uses `moved`, so that `make search` runs it too."""
    return pytest.param(case, marks=[pytest.mark.nightly, pytest.mark.search])


def repeat_command(test: str) -> str:
    """Return the command that runs a test again, with the same cases."""
    variables = [f"{name}={shlex.quote(os.environ[name])}" for name in VARIABLES if os.environ.get(name)]
    return " ".join([*variables, ".venv/bin/pytest", shlex.quote(test)])


def _marked_except(in_ci: Container[int], cases: Collection[object], keep_whole: bool = False) -> list[object]:
    # These come first, so that their IDs, by which they may be `heavy`, do not depend on the other cases.
    in_sample = [case for position, case in enumerate(cases) if position in in_ci]
    if is_deselected and len(cases) > MAX_SHORT:  # a short list may have a list of IDs beside it
        return in_sample
    others = {position: case for position, case in enumerate(cases) if position not in in_ci}
    offset, marks = first_case(), [pytest.mark.nightly]
    if offset is not None and len(others) > MAX_SHORT:
        marks.append(pytest.mark.search)
        positions = list(others)
        if isinstance(cases, range):
            others = {position: moved(cases)[position] for position in positions}
            # Keep consecutive seeds, because some generators choose the kind of a case by the seed's remainder.
            tenth = positions[: math.ceil(len(positions) / NIGHTS)]
        else:
            tenth = positions[offset // SEEDS_PER_NIGHT % NIGHTS :: NIGHTS]
        if not keep_whole and os.environ.get("SWARMSIM_FULL_LISTS") != "1":
            others = {position: others[position] for position in tenth}
    return [*in_sample, *(pytest.param(case, marks=marks) for case in others.values())]
