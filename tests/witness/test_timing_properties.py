"""Verdicts depend on when an entry began, and not on how that time was written or on what it coincided with."""

from random import Random

import pytest

import swarmsim
from tests.support import nightly
from .compare import answers_about, case, decidable, disagreements
from .sampler import observe
from .scenarios import Keys

seeded = pytest.mark.parametrize(
    "seeds",
    nightly.first(1, [range(6, 10), range(10, 35)]),
    ids=["quick", "more"],
)


def with_entry(spec: Keys, entry: Keys) -> Keys:
    return spec | {"timeline": [entry if old["name"] == entry["name"] else old for old in spec["timeline"]]}


@seeded
def test_replacing_a_when_by_the_time_at_which_it_fired_changes_no_verdict(seeds: range) -> None:
    """An entry whose `wait` is a range is left out, because that uses up a random number that picks its target."""
    compared = 0
    for seed in seeds:
        spec = case(seed)
        before = swarmsim.run(swarmsim.Scenario(**spec))
        for entry in spec["timeline"]:
            began = before.history.entries.began.get(entry["name"])
            if "when" not in entry or began is None or ".." in entry.get("wait", ""):
                continue
            timed = {key: value for key, value in entry.items() if key not in ("when", "wait")} | {"at": f"{began}us"}

            after = swarmsim.run(swarmsim.Scenario(**with_entry(spec, timed)))

            compared += 1
            assert [v.state for v in after.verdicts] == [v.state for v in before.verdicts], f"seed {seed}: {entry}"
    assert compared >= len(seeds) / 4


@seeded
def test_moving_a_fault_by_a_millisecond_changes_the_witness_and_swarmsim_alike(seeds: range) -> None:
    """The expectations stay as they are. Many have a deadline beside a change, so the move alters their verdicts."""
    changed = 0
    for seed in seeds:
        spec = case(seed)
        result, seen = observe(spec)
        aimed = spec["timeline"][-1]
        began = seen.entries[aimed["name"]].began
        if began is None or began < 1000:
            continue
        moved = {key: value for key, value in aimed.items() if key not in ("when", "wait")}
        spec = with_entry(spec, moved | {"at": f"{began + Random(seed).choice([-1000, 1000])}us"})

        later, seen = observe(spec)

        fewer = decidable(spec, seen)
        assert disagreements(seed, answers_about(fewer, *observe(fewer))) == []
        changed += [verdict.state for verdict in result.verdicts] != [verdict.state for verdict in later.verdicts]
    assert changed >= len(seeds) / 10
