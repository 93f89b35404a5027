"""A seed in a bug report or a log must keep its meaning when the language gains a step or a setting."""

from __future__ import annotations

import json
import zlib

from swarmsim.explore.draw import draw
from swarmsim.explore.search import TIMELINES
from swarmsim.explore.sequence import InSequence


def test_the_scenario_of_a_seed_does_not_change_by_accident() -> None:
    """If this fails, mark the new fault or step as not `generated`, or add the setting to `not_drawn`."""
    kinds = [TIMELINES[seed % len(TIMELINES)] for seed in range(64)]

    scenarios = [draw(seed, None, None, kind is None, kind or InSequence) for seed, kind in enumerate(kinds)]

    assert zlib.crc32(json.dumps(scenarios, default=str).encode()) == 586761887
