"""A connection is reset long after its peer has restarted, when the managers are skipping heartbeats again."""

from pathlib import Path

import swarmsim
from swarmsim.trace.events import BecameCandidate


def test_a_follower_woken_by_a_connection_reset_gets_heartbeats_again() -> None:
    result = swarmsim.run(Path(__file__).with_name("late-reset.yaml"))

    assert not [r for r in result.trace.of(BecameCandidate) if r.at > 60_000_000]
