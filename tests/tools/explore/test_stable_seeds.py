"""A seed in a bug report or a log must keep its meaning when the language gains a step or a setting."""

import json
import zlib

from swarmsim.scenario.faults import FAULTS
from swarmsim.scenario.steps import STEPS
from swarmsim.tools.explore.generators.entries import EXCLUDED_VALUES, TimelineGenerator, _settings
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

    assert zlib.crc32(json.dumps(scenarios, default=str).encode()) == 3348877232


def test_the_values_from_which_a_setting_is_drawn_do_not_change_by_accident() -> None:
    """The seeds above draw only some settings. If this fails, add the new value to `EXCLUDED_VALUES`."""
    choices = {
        f"{verb.verb}.{name}": [value for value in kind["enum"] if value not in EXCLUDED_VALUES]
        for verb in (*FAULTS, *STEPS)
        if verb.generated
        for name, setting in _settings(verb).items()
        for kind in setting.get("anyOf", [setting])
        if "enum" in kind and name not in TimelineGenerator.excluded_settings
    }

    assert choices["partition.port"] == [2377, 7946, "7946/tcp", "7946/udp", 4789, "4789/udp", "esp"]
    assert zlib.crc32(json.dumps(choices, sort_keys=True).encode()) == 1978329321
