"""Properties of verdicts and measures that need no second judge: two runs are compared with each other."""

from collections.abc import Iterator
from random import Random

import pytest

import swarmsim
from swarmsim.analysis.history.metrics import METRICS
from tests.support import nightly
from .compare import case
from .judge import duration, time_of
from .sampler import observe
from .samples import Observed
from .scenarios import Keys, scenario

seeded = pytest.mark.parametrize("seeds", nightly.first(1, [range(1, 4), range(4, 24)]), ids=["quick", "more"])

#: None of these can change a container, a task or the state of a node. No constraint mentions the label.
UNRELATED = [
    {"eavesdrop": "nodes", "for": "1s"},
    {"join_token": "worker"},
    {"label": "nodes", "labels": {"owner": "me"}},
]


def run(spec: Keys) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**spec), gossip=False)


def turned_into_pass(spec: Keys, before: swarmsim.Result, after: swarmsim.Result) -> list[Keys]:
    states = zip(spec["expect"], before.verdicts, after.verdicts, strict=False)
    return [expect for expect, old, new in states if (old.state, new.state) == ("FAIL", "PASS")]


def with_unrelated_entries(spec: Keys, seen: Observed) -> Iterator[tuple[Keys, swarmsim.Result]]:
    """Generate entries that leave the samples as they are. A command can shift the latencies of later messages."""
    for keys in UNRELATED:
        # An entry just before a change is the most likely to be mistaken for its cause.
        time = Random(f"{spec['seed']} {keys}").choice(seen.times[1:]) - 1
        entry = {"at": f"{time}us", **keys, "name": "unrelated"}
        after, seen_after = observe(spec | {"timeline": [*spec["timeline"], entry]})
        if (seen.times, seen.samples) == (seen_after.times, seen_after.samples):
            yield entry, after


@pytest.mark.slow
@seeded
def test_an_unrelated_entry_never_turns_fail_into_pass(seeds: range) -> None:
    compared = 0
    for seed in seeds:
        spec = {"stop_at": "90s"} | case(seed, scenario)
        before, seen = observe(spec)
        for entry, after in with_unrelated_entries(spec, seen):
            compared += 1
            assert turned_into_pass(spec, before, after) == [], f"seed {seed} with {entry}"
    assert compared >= len(seeds)


@seeded
def test_a_run_that_ends_before_the_deadline_never_turns_fail_into_pass(seeds: range) -> None:
    """Expectations that extend to the end of the run are skipped: they mean something else in a shorter run."""
    compared = 0
    for seed in seeds:
        spec = case(seed, scenario)
        before, seen = observe(spec)
        for expect, verdict in zip(spec["expect"], before.verdicts, strict=False):
            if verdict.state != "FAIL" or not expect.keys() & {"within", "until"}:
                continue
            deadline = time_of(expect.get("until") or expect["after"], seen)
            deadline += duration(expect.get("within", "0s").rpartition("..")[2])
            ends = [time - 1 for time in (*seen.times, deadline - 1) if 1 < time < min(deadline, seen.end)]
            end = Random(f"{seed} {expect}").choice(ends[-3:] or [1])

            after = run(spec | {"expect": [expect], "stop_at": f"{end}us"})

            compared += 1
            assert after.verdicts[0].state != "PASS", f"seed {seed} with stop_at: {end}us: {verdict.name}"
    assert compared >= len(seeds)


@seeded
def test_slower_containers_never_shorten_a_recovery(seeds: range) -> None:
    """All runs get the same entry, with a fixed time and target. Timing may vary by half a second.

    A short crash is not used at times when only the fast containers have started. It kills those, and their
    replacements wait for the restart delay, while a task that had not started yet simply continues. In that case the
    slow run really does recover sooner.
    """
    outages = 0
    for seed in seeds:
        rng = Random(seed)
        action = rng.choice([{"crash": "w1"}, {"stop_engine": "w1"}, {"partition": "w1"}, {"drain": "w1"}])
        at = rng.choice(["1s", "4s", "10s", "60s"])
        action |= {} if "drain" in action else {"for": rng.choice(["3s", "100s"]) if at in ("1s", "60s") else "100s"}
        action = rng.choice([action, action, action, {"update": "web", "image": "web:2"}])
        web = scenario(seed)["services"]["web"]
        spec = {
            "seed": seed,
            "cluster": {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
            "timeline": [{"at": at, **action}],
            "duration": "300s",
        }

        times = []
        for start in ("500ms", "6s", "30s"):
            result = run(spec | {"services": {"web": web | {"x-sim": {"start": start}}}})
            times.append(METRICS["recovery"].read(result.history, ["web"]).value)

        outages += times[0] > 0
        assert times[0] - 0.5 <= times[1] <= times[2] + 0.5, f"seed {seed}: {spec['timeline']}"
    assert outages >= len(seeds) / 2
