"""A seed in a bug report or a log must keep its meaning when the language gains a step or a setting."""

from __future__ import annotations

import json
import zlib

from swarmsim.tools.explore.generators.features import FeatureGenerator
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.explore.generators.sequence import SequenceGenerator
from swarmsim.tools.explore.search import ROTATION


def test_the_scenario_of_a_seed_does_not_change_by_accident() -> None:
    """If this fails, mark the new fault or step as not `generated`, or add the setting to `excluded_settings`."""
    kinds = [ROTATION[seed % len(ROTATION)].swarm for seed in range(64)] + [FeatureGenerator] * 3

    scenarios = [
        generate_scenario(seed, None, None, kind is None, kind or SequenceGenerator) for seed, kind in enumerate(kinds)
    ]

    assert zlib.crc32(json.dumps(scenarios, default=str).encode()) == 1321550703
