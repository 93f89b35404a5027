"""Runs Python's garbage collector less often while a run is simulated or read."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

#: For `gc.set_threshold`: collect the youngest generation every 500,000 allocations, and each older generation after
#: ten collections of the next younger one.
GC_THRESHOLDS = (500_000, 10, 10)
#: `collect_finished_run` also collects the older generations after this many collections of the youngest.
FULL_COLLECTION_EVERY = 20


@contextmanager
def infrequent_gc() -> Iterator[None]:
    """Raise the garbage collector's thresholds within the block.

    A run creates many long-lived objects and few cycles. With the default thresholds, collection takes a third of a
    large run and a sixth of a small run. The garbage is still collected, about ten small runs later.
    """
    previous = gc.get_threshold()
    gc.set_threshold(*GC_THRESHOLDS)
    try:
        yield
    finally:
        gc.set_threshold(*previous)


def collect_finished_run() -> None:
    """Free a run's objects now. That takes half as long while they are still in the processor's cache."""
    if gc.get_threshold() != GC_THRESHOLDS:
        return  # a Dask worker, for example, collects often enough by itself
    _, young_collections, _ = gc.get_count()
    gc.collect(2 if young_collections >= FULL_COLLECTION_EVERY else 0)
