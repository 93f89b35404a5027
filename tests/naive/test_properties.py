"""Properties of verdicts and measures that need no second judge: two runs are compared with each other."""

from __future__ import annotations

from random import Random

import pytest

import swarmsim
from swarmsim.analysis.history.metrics import METRICS
from .compare import case
from .judge import duration, moment
from .sampler import observe
from .scenarios import Words, scenario

seeded = pytest.mark.parametrize(
    "seeds", [range(1, 4), pytest.param(range(4, 24), marks=pytest.mark.slow)], ids=["quick", "more"]
)

#: None of these can change a container, a task or the state of a node. No constraint mentions the label.
UNRELATED = [
    {"eavesdrop": "nodes", "for": "1s"},
    {"join_token": "worker"},
    {"label": "nodes", "labels": {"owner": "me"}},
]


def run(words: Words) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**words), gossip=False)


def turned_into_pass(words: Words, before: swarmsim.Result, after: swarmsim.Result) -> list[Words]:
    states = zip(words["expect"], before.verdicts, after.verdicts, strict=False)
    return [expect for expect, old, new in states if (old.state, new.state) == ("FAIL", "PASS")]


@seeded
def test_an_unrelated_entry_never_turns_fail_into_pass(seeds: range) -> None:
    """A command can shift the random latencies of later messages. Such a run is another run, and is not compared."""
    compared = 0
    for seed in seeds:
        words = {"stop_at": "90s"} | case(seed, scenario)
        before, seen = observe(words)
        for entry in UNRELATED:
            # Just before something changes, an entry is most easily taken for the cause.
            time = Random(f"{seed} {entry}").choice(seen.times[1:]) - 1
            timeline = [*words["timeline"], {"at": f"{time}us", **entry, "name": "unrelated"}]

            after, seen_after = observe(words | {"timeline": timeline})

            if (seen.times, seen.samples) == (seen_after.times, seen_after.samples):
                compared += 1
                assert turned_into_pass(words, before, after) == [], f"seed {seed} with {timeline[-1]}"
    assert compared >= len(seeds)


@seeded
def test_a_run_that_ends_before_the_deadline_never_turns_fail_into_pass(seeds: range) -> None:
    """An expectation that reaches to the end of the run asks another question of a shorter run, and is left out."""
    compared = 0
    for seed in seeds:
        words = case(seed, scenario)
        before, seen = observe(words)
        for expect, verdict in zip(words["expect"], before.verdicts, strict=False):
            if verdict.state != "FAIL" or not expect.keys() & {"within", "until"}:
                continue
            deadline = moment(expect.get("until") or expect["after"], seen)
            deadline += duration(expect.get("within", "0s").rpartition("..")[2])
            ends = [time - 1 for time in (*seen.times, deadline - 1) if 1 < time < min(deadline, seen.end)]
            end = Random(f"{seed} {expect}").choice(ends[-3:] or [1])

            after = run(words | {"expect": [expect], "stop_at": f"{end}us"})

            compared += 1
            assert after.verdicts[0].state != "PASS", f"seed {seed} with stop_at: {end}us: {verdict.name}"
    assert compared >= len(seeds)


@seeded
def test_slower_containers_never_shorten_a_recovery(seeds: range) -> None:
    """One entry with a fixed time and target, so that all runs suffer the same. Timing may vary by half a second.

    A short crash is left out where only the fast containers have started. It kills those, and their successors wait
    for the restart delay, while a task that had not started yet simply goes on. There the slow run is really faster.
    """
    outages = 0
    for seed in seeds:
        dice = Random(seed)
        what = dice.choice([{"crash": "w1"}, {"stop_engine": "w1"}, {"partition": "w1"}, {"drain": "w1"}])
        at = dice.choice(["1s", "4s", "10s", "60s"])
        what |= {} if "drain" in what else {"for": dice.choice(["3s", "100s"]) if at in ("1s", "60s") else "100s"}
        what = dice.choice([what, what, what, {"update": "web", "image": "web:2"}])
        web = scenario(seed)["services"]["web"]
        words = {
            "seed": seed,
            "cluster": {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
            "timeline": [{"at": at, **what}],
            "duration": "300s",
        }

        times = []
        for start in ("500ms", "6s", "30s"):
            result = run(words | {"services": {"web": web | {"x-sim": {"start": start}}}})
            times.append(METRICS["recovery"].read(result.history, ["web"]).value)

        outages += times[0] > 0
        assert times[0] - 0.5 <= times[1] <= times[2] + 0.5, f"seed {seed}: {words['timeline']}"
    assert outages >= len(seeds) / 2
