"""A time limit for each test that loads scenario files: a broken file must never cause a hang.

The limit is 20 s of CPU time, so that a busy machine fails no test, and five minutes of wall time for a blocked test.
"""

import signal
from collections.abc import Iterator
from types import FrameType

import pytest

FOLDERS_WITHOUT_LIMIT = ("compose", "faults", "steps")


def _too_long(signum: int, frame: FrameType | None) -> None:
    raise TimeoutError("longer than 20 s of work, or than 5 min")


@pytest.fixture(autouse=True)
def guard(request: pytest.FixtureRequest) -> Iterator[None]:
    if request.path.parent.name in FOLDERS_WITHOUT_LIMIT:
        yield
        return
    limits = ((signal.ITIMER_PROF, signal.SIGPROF, 20), (signal.ITIMER_REAL, signal.SIGALRM, 300))
    before = [signal.signal(number, _too_long) for _, number, _ in limits]
    for timer, _, seconds in limits:
        signal.setitimer(timer, seconds)
    yield
    for (timer, number, _), handler in zip(limits, before, strict=True):
        signal.setitimer(timer, 0)
        signal.signal(number, handler)
