"""`change_address` agrees with the recordings of real Docker."""

from pathlib import Path

import pytest

from tests.support import nightly
from .agreement import RECORDINGS, misses
from .printed import printed_agreements

FILES = sorted((RECORDINGS / "addresses").glob("*.yaml"))

#: The subjects of the known misses. In this run a worker that had joined again found the client's gossip after 19 s.
#: The client also saw the outage of web while both workers had left, when swarmsim has no node to measure from.
KNOWN_MISSES = {"only-manager": ["db: answering", "unreachable web", "unreachable db"]}


@pytest.mark.parametrize("file", nightly.sample(2, FILES), ids=lambda file: file.stem)
def test_end_states_and_printed_times_agree(file: Path) -> None:
    (result,) = printed_agreements([file])

    lines, known = list(misses(result)), KNOWN_MISSES.get(file.stem, [])

    assert len(lines) == len(known), lines
    assert all(subject in line for subject, line in zip(known, lines, strict=True)), lines
