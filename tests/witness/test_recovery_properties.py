"""Properties of `restored_within` and `reached_within` that need no second judge: runs are compared with each other."""

from copy import deepcopy
from functools import cache
from random import Random

import pytest

import swarmsim
from swarmsim.analysis.checks import Verdict
from swarmsim.analysis.history.metrics import METRICS
from tests.laws.runbooks import agree
from tests.support import exceptions, nightly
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


@cache
def shortened_failures(seed: int) -> list[tuple[Keys, str, bool]]:
    """Shorten each limit that fails. Return it with its new state, and whether an entry began in the part cut off.

    The limits are changed in a second run, because they decide when a run without `stop_at` ends.
    """
    spec, rng = case(seed, varied_scenario), Random(f"shorter {seed}")
    pairs = [(expect, shorter) for expect in spec["expect"] if (shorter := with_shorter_limit(expect, rng))]
    before = run(spec | {"expect": [expect for expect, _ in pairs]})
    after = states(spec | {"expect": [shorter for _, shorter in pairs]})
    failures = []
    for (expect, shorter), old, new in zip(pairs, before.verdicts, after, strict=False):
        if old.state == "FAIL":
            skips_an_entry = False
            if new == "PASS" and {"after", "restored_within"} <= expect.keys():
                earlier = old.deadline - duration(expect["restored_within"]) + duration(shorter["restored_within"])
                skips_an_entry = any(earlier < at <= old.deadline for at in before.history.entries.began.values())
            failures.append((shorter, new, skips_an_entry))
    return failures


@pytest.mark.parametrize("seed", nightly.first(1, range(3, 24)))
def test_a_shorter_limit_never_turns_fail_into_pass(seed: int) -> None:
    for shorter, state, skips_an_entry in shortened_failures(seed):
        if state == "PASS":
            assert skips_an_entry, shorter
            exceptions.count("outside-limit")


@seeded
def test_some_of_the_shortened_limits_had_failed(seeds: range) -> None:
    assert sum(len(shortened_failures(seed)) for seed in seeds) >= len(seeds) / 2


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


@cache
def with_longer_runs(seed: int) -> list[tuple[Verdict, Verdict, bool]]:
    """Return verdicts of runs without `duration` and of longer runs, and whether an entry had not fired.

    Each expectation has a run of its own, so that no other expectation keeps the run going.
    """
    spec = case(seed, varied_scenario)
    spec.pop("stop_at", None)
    verdicts = []
    for expect in [expect for expect in spec["expect"] if "restored_within" in expect][:3]:
        result = run(spec | {"expect": [expect]})
        longer = run(spec | {"expect": [expect], "duration": f"{2 * result.ended_at + duration('300s')}us"})
        verdicts.append((result.verdicts[0], longer.verdicts[0], bool(result.history.entries.not_fired)))
    return verdicts


@pytest.mark.parametrize("seed", nightly.first(1, [2, *range(8, 28)]))
def test_run_without_duration_gives_the_same_restored_within_verdict_as_a_longer_run(seed: int) -> None:
    for verdict, later, has_idle_entry in with_longer_runs(seed):
        is_cut_short = verdict.state == "UNKNOWN" and "run ended" in verdict.seen
        if is_cut_short or not agree(verdict, later):
            assert has_idle_entry, f"{verdict}, but in the longer run {later}"
            exceptions.count("not-fired")


@pytest.mark.parametrize("seeds", nightly.first(1, [range(2, 3), range(8, 20)]), ids=["quick", "more"])
def test_most_runs_without_duration_decide_their_restored_within(seeds: range) -> None:
    verdicts = [verdict for seed in seeds for verdict, *_ in with_longer_runs(seed)]

    assert sum(verdict.state != "UNKNOWN" for verdict in verdicts) >= len(seeds)
