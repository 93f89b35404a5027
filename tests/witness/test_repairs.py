"""Both judges agree on partitions into groups, and on faults that `recover` and `heal` end."""

from random import Random

import pytest

from tests.support import nightly
from .compare import answers, answers_about, disagreements
from .repairs import HOST_VERBS
from .sampler import observe
from .scenarios import Keys, scenario


def repaired_scenario(seed: int) -> Keys:
    rng, spec = Random(f"repairs {seed}"), scenario(seed)
    nodes = [f"{role[0]}{n + 1}" for role in ("managers", "workers") for n in range(spec["cluster"][role])]
    hosts, split = rng.sample(nodes, 2), rng.sample(nodes, max(2, len(nodes) - rng.choice([0, 0, 1])))
    count = min(len(split), rng.choice([2, 3]))
    timeline = [
        {"at": "5s..40s", rng.choice(HOST_VERBS): hosts},
        {"at": "5s..40s", "partition": [split[n::count] for n in range(count)]},
        {"at": "e1 + 1s..30s", "recover": hosts[0]},
        {"at": "e2 + 1s..30s", "heal": rng.choice(["all", *nodes])},
        {"at": "e1 + 1s..60s", **rng.choice([{"recover": hosts[1]}, {"recover": "nodes"}, {"heal": "all"}])},
    ]
    return spec | {"timeline": [entry | {"name": f"e{n}"} for n, entry in enumerate(timeline, 1)]}


@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(4, range(1, 101)))
def test_both_judges_agree_on_groups_and_repairs(seed: int) -> None:
    assert disagreements(seed, answers(seed, repaired_scenario)) == []


def test_a_later_partition_does_not_excuse_a_route_that_an_earlier_freeze_deleted() -> None:
    spec = repaired_scenario(68) | {"expect": [{"service": "web", "reachable_within": "5s", "after": "e5"}]}

    verdict, *_ = answers_about(spec, *observe(spec))

    assert (verdict.product, verdict.naive) == ("FAIL", "FAIL")
