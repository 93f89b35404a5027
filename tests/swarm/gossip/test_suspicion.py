"""Suspicion timers (memberlist suspicion.go, util.go)."""

import pytest

from swarmsim.machine import MILLISECOND, SECOND
from swarmsim.swarm.gossip.config import GossipConfig
from swarmsim.swarm.gossip.suspicion import Suspicion, expected_confirmations, min_timeout


def suspicion(k: int, shortest: float, longest: float) -> Suspicion:
    return Suspicion("me", k, round(shortest * SECOND), round(longest * SECOND), now=0)


@pytest.mark.parametrize(
    ("n", "scale"),
    [(5, 1000), (10, 1000), (50, 1698), (100, 2000), (500, 2698), (1000, 3000)],
)
def test_the_shortest_timeout_grows_with_log10_of_the_cluster(n: int, scale: int) -> None:
    """The shortest timeout is multiplied by log10(n), but at least by 1."""
    assert min_timeout(3, n, SECOND) == 3 * scale * MILLISECOND


@pytest.mark.parametrize(
    ("n", "shortest"),
    [(3, 4000), (32, 6020), (128, 8428), (1000, 12_000), (10_000, 16_000)],
)
def test_lan_suspicions_run_between_the_shortest_and_six_times_that(n: int, shortest: int) -> None:
    """With the settings for a local network the longest timeout is six times the shortest."""
    pending = Suspicion.begin(GossipConfig(), n, "me", now=0)

    assert (pending.shortest, pending.longest) == (shortest * MILLISECOND, 6 * shortest * MILLISECOND)


@pytest.mark.parametrize(
    ("confirmations", "elapsed", "remaining"),
    [(0, 0, 30_000), (1, 2, 14_000), (2, 3, 4_810), (3, 4, -2_000), (4, 5, -3_000), (5, 10, -8_000)],
)
def test_each_confirmation_shortens_the_timeout(confirmations: int, elapsed: int, remaining: int) -> None:
    """The more members confirm a suspicion, the sooner it ends; a negative value means that it is over."""
    pending = suspicion(3, 2, 30)
    pending.confirmations = confirmations

    assert pending.remaining(elapsed * SECOND) == remaining * MILLISECOND


@pytest.mark.parametrize(
    ("accusers", "counted", "fires"),
    [
        ([], 0, 2.0),
        (["me"], 0, 2.0),  # the first accuser does not confirm its own suspicion
        (["foo", "foo", "foo"], 1, 1.25),  # a repetition does not count
        (["foo", "bar"], 2, 0.811),
        (["foo", "bar", "baz", "zoo"], 3, 0.5),  # three are enough
    ],
)
def test_only_new_accusers_confirm(accusers: list[str], counted: int, fires: float) -> None:
    pending = suspicion(3, 0.5, 2.0)

    for accuser in accusers:
        pending.confirm(accuser)

    assert pending.confirmations == counted
    assert pending.timeout == round(fires * SECOND)


def test_the_shortest_timeout_applies_if_no_confirmations_are_expected() -> None:
    pending = suspicion(0, 0.025, 30)

    assert not pending.confirm("foo")
    assert pending.timeout == 25 * MILLISECOND


@pytest.mark.parametrize(
    ("n", "confirmations", "dead_after"),
    [
        (2, 0, 500),
        (3, 0, 500),
        (4, 0, 500),
        (5, 0, 1000),
        (6, 0, 1000),
        (6, 1, 750),
        (6, 2, 603),
        (6, 3, 500),
        (6, 4, 500),
    ],
)
def test_death_comes_sooner_with_confirmations(n: int, confirmations: int, dead_after: int) -> None:
    """Up to three confirmations shorten the timeout. With four nodes or fewer, none is expected."""
    config = GossipConfig(probe_interval=100 * MILLISECOND, suspicion_mult=5, suspicion_max_timeout_mult=2)
    pending = Suspicion.begin(config, n, "me", now=0)

    for i in range(confirmations):
        pending.confirm(f"n{i}")

    assert abs(pending.timeout - dead_after * MILLISECOND) <= MILLISECOND


def test_confirmations_are_expected_only_if_there_are_enough_peers() -> None:
    """memberlist state.go `suspectNode`: k = 0 when n - 2 < k."""
    assert [expected_confirmations(2, n) for n in (2, 3, 4, 50)] == [0, 0, 2, 2]
