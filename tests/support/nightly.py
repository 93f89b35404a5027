"""Divides bulk between CI and `make nightly`: long lists of seeds, generated cases, recordings and scenarios.

`first` and `sample` mark the cases that CI leaves out. `size` is for a search that is a single test, such as one of
Hypothesis, and so has no cases to mark.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Container, Iterable, Sequence
from typing import TypeVar

import pytest

T = TypeVar("T")


def first(count: int, cases: Iterable[object]) -> list[object]:
    """Return all cases as test parameters. Those after the first `count` are marked `nightly`."""
    return _marked_except(range(count), cases)


def sample(count: int, cases: Collection[object]) -> list[object]:
    """Return all cases as test parameters. They are marked `nightly`, except for `count` evenly spaced ones."""
    return _marked_except(evenly_spaced(count, range(len(cases))), cases)


def evenly_spaced(count: int, cases: Sequence[T]) -> list[T]:
    """Return only the sample, for a test that judges its cases together."""
    return [cases[step * len(cases) // count] for step in range(count)]


def size(usual: T, nightly: T) -> T:
    """Return the size of a search, which is larger in `make nightly`."""
    return nightly if os.environ.get("SWARMSIM_NIGHTLY") == "1" else usual


def _marked_except(positions: Container[int], cases: Iterable[object]) -> list[object]:
    return [
        case if position in positions else pytest.param(case, marks=pytest.mark.nightly)
        for position, case in enumerate(cases)
    ]
