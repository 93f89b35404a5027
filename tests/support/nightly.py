"""Sizes the long searches. CI runs a fixed part of each, and `make nightly` runs them in full."""

from __future__ import annotations

import os
from collections.abc import Collection
from typing import TypeVar

T = TypeVar("T")
IS_NIGHTLY = os.environ.get("SWARMSIM_NIGHTLY") == "1"


def size(usual: T, nightly: T) -> T:
    return nightly if IS_NIGHTLY else usual


def sample(cases: Collection[T], count: int) -> list[T]:
    """Return that many evenly spaced cases, or all of them in a nightly run."""
    kept = {position * len(cases) // count for position in range(count)}
    return [case for position, case in enumerate(cases) if IS_NIGHTLY or position in kept]
