"""Runs Python's garbage collector less often while a run is simulated or read."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager

#: Objects made before the youngest are looked through, and how often that happens before older ones are (module gc).
COLLECT_AFTER = (500_000, 10, 10)


@contextmanager
def collecting_seldom() -> Iterator[None]:
    """A run makes many objects that live to its end, and few cycles: looking for them at Python's pace takes a third
    of a large run, and a sixth of a small one. What a run leaves is found all the same, some ten small runs later.
    """
    before = gc.get_threshold()
    gc.set_threshold(*COLLECT_AFTER)
    try:
        yield
    finally:
        gc.set_threshold(*before)
