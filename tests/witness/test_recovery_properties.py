"""Properties of `restored_within` and `reached_within` that need no second judge: runs are compared with each other."""

from __future__ import annotations

from collections import Counter
from copy import deepcopy
from random import Random

import pytest

import swarmsim
from swarmsim.analysis.history.metrics import METRICS
from tests.support import nightly
from .compare import case
from .judge import duration
from .scenarios import Keys, scenario
from .variations import varied_scenario

seeded = pytest.mark.parametrize("seeds", nightly.first(1, [range(3, 4), range(4, 24)]), ids=["quick", "more"])

#: For each way to slow a swarm down: where the setting is, and a fast and a slow value.
SLOWDOWNS = {
    "start": (("services", "web", "x-sim", "start"), "500ms", "6s"),
    "pull": (("services", "web", "x-sim", "pull"), "2s", "9s"),
    "restart delay": (("services", "web", "deploy", "restart_policy", "delay"), "1s", "12s"),
    "heartbeat": (("cluster", "swarm", "dispatcher_heartbeat"), "2s", "10s"),
}
#: Another setting shifts the random latencies of messages, so a recovery may vary by this many seconds.
NOISE = 0.5


def run(spec: Keys) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**spec), gossip=False)


def states(spec: Keys) -> list[str]:
    return [str(verdict.state) for verdict in run(spec).verdicts[: len(spec["expect"])]]


def with_shorter_limit(expect: Keys, rng: Random) -> Keys | None:
    """Return the `restored_within` or `reached_within` with an earlier deadline, or None if there is none."""
    for key in sorted(expect.keys() & {"restored_within", "reached_within"}):
        earliest, dots, latest = expect[key].rpartition("..")
        low, high = duration(earliest or "0s") + 1, duration(latest) - 1
        if low <= high:
            return expect | {key: f"{earliest}{dots}{rng.choice([high, rng.randint(low, high)])}us"}
    return None


def with_setting(spec: Keys, path: tuple[str, ...], value: str) -> Keys:
    section = changed = deepcopy(spec)
    for key in path[:-1]:
        section = section.setdefault(key, {})
    section[path[-1]] = value
    return changed


@seeded
def test_a_shorter_limit_never_turns_fail_into_pass(seeds: range) -> None:
    """The limits are changed in a second run, because they decide when a run without `stop_at` ends.

    With `after`, the shorter limit may end before a later entry, whose outage then rightly no longer counts.
    """
    failures = 0
    for seed in seeds:
        spec, rng = case(seed, varied_scenario), Random(f"shorter {seed}")
        pairs = [(expect, shorter) for expect in spec["expect"] if (shorter := with_shorter_limit(expect, rng))]

        before = run(spec | {"expect": [expect for expect, _ in pairs]})
        after = states(spec | {"expect": [shorter for _, shorter in pairs]})

        for (expect, shorter), old, new in zip(pairs, before.verdicts, after, strict=False):
            failures += old.state == "FAIL"
            if (old.state, new) == ("FAIL", "PASS"):
                assert {"after", "restored_within"} <= expect.keys(), f"seed {seed}: {expect} and {shorter}"
                earlier = old.deadline - duration(expect["restored_within"]) + duration(shorter["restored_within"])
                assert any(earlier < at <= old.deadline for at in before.history.entries.began.values())
    assert failures >= len(seeds) / 2


def disturbed_service(seed: int) -> Keys:
    """Generate a scenario with one entry, which comes after even the slow swarm has started."""
    rng = Random(f"slower {seed}")
    fault = {rng.choice(["crash", "stop_engine", "partition", "freeze"]): "w1"}
    lasts = rng.choice([{}, {"for": "3s"}, {"for": "100s"}])
    others = [{"drain": "w1"}, {"kill": "web"}, {"update": "web", "image": "web:2"}]
    entry = rng.choice([*[fault | lasts] * 4, *others])
    return {
        "seed": seed,
        "cluster": {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}},
        "services": {"web": scenario(seed)["services"]["web"] | {"x-sim": {}}},
        "timeline": [{"at": "60s", **entry}],
    }


@seeded
def test_a_slower_swarm_never_turns_fail_into_pass(seeds: range) -> None:
    """The limit is just below the recovery of the fast swarm, where a FAIL turns into a PASS most easily.

    Two kinds of entry are left out, because the slower swarm really does better there, as the next test shows: a fault
    that only the shorter heartbeat notices before it ends, and a fault that finds the swarms at different stages of
    their first start.
    """
    failures = 0
    for seed in seeds:
        for name, (path, fast_value, slow_value) in SLOWDOWNS.items():
            fast, slow = (with_setting(disturbed_service(seed), path, value) for value in (fast_value, slow_value))
            recovery = METRICS["recovery"].read(run(fast).history, ["web"]).value
            if not recovery > NOISE + 0.001:
                continue
            expect = {"expect": [{"service": "web", "restored_within": f"{int((recovery - NOISE) * 1000)}ms"}]}

            verdicts = states(fast | expect) + states(slow | expect)

            failures += verdicts[0] == "FAIL"
            assert verdicts != ["FAIL", "PASS"], f"seed {seed}, longer {name}: {fast['timeline']} {expect}"
    assert failures >= len(seeds)


@pytest.mark.parametrize(
    ("slowdown", "entry", "limit"),
    [
        # The node is marked DOWN, so its task is shut down when it is back, and the successor waits for the delay.
        ("heartbeat", {"at": "60s", "partition": "w1", "for": "10s"}, "11s"),
        # A running container is lost and its successor waits for the restart delay, but a pull simply begins again.
        ("pull", {"at": "4s", "crash": "w1", "for": "1s"}, "25s"),
    ],
    ids=["a short fault goes unnoticed", "the container had not started"],
)
def test_a_slower_swarm_can_escape_a_restart(slowdown: str, entry: Keys, limit: str) -> None:
    spec = {
        "cluster": {"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        "services": {"web": {"image": "web:1", "deploy": {"restart_policy": {"delay": "30s"}}}},
        "timeline": [entry],
        "expect": [{"service": "web", "restored_within": limit}],
    }
    path, fast, slow = SLOWDOWNS[slowdown]

    assert states(with_setting(spec, path, fast)) + states(with_setting(spec, path, slow)) == ["FAIL", "PASS"]


@pytest.mark.parametrize("seeds", nightly.first(1, [range(2, 3), range(8, 20)]), ids=["quick", "more"])
def test_run_without_duration_gives_the_same_restored_within_verdict_as_a_longer_run(seeds: range) -> None:
    """Each expectation has a run of its own, so that no other expectation keeps the run going."""
    counts: Counter[str] = Counter()
    for seed in seeds:
        spec = case(seed, varied_scenario)
        spec.pop("stop_at", None)
        for expect in [expect for expect in spec["expect"] if "restored_within" in expect][:3]:
            result = run(spec | {"expect": [expect]})
            if any(verdict.name == "timeline" and verdict.state != "PASS" for verdict in result.verdicts):
                continue

            longer = run(spec | {"expect": [expect], "duration": f"{2 * result.ended_at + duration('300s')}us"})

            verdict, later = result.as_if_tested().verdicts[0], longer.as_if_tested().verdicts[0]
            counts[str(verdict.state)] += 1
            assert verdict.state == later.state, f"seed {seed}: {verdict}, but in the longer run {later}"
            assert verdict.state != "UNKNOWN" or "run ended" not in verdict.seen, f"seed {seed}: {verdict}"
    assert counts["PASS"] + counts["FAIL"] >= len(seeds)
