"""The time that a service is down or degraded, and periods in which two containers write to one volume."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import swarmsim
from swarmsim.analysis.history import Downtime, History
from swarmsim.analysis.history.writers import two_writers
from swarmsim.analysis.report.page import full_lines
from swarmsim.trace.events import RunEnded
from tests.analysis.history.levels import service_with

S = 1_000_000
ONLY_W1 = {"placement": {"constraints": ["node.hostname == w1"]}}
NFS = {"driver_opts": {"type": "nfs", "device": ":/db", "o": "addr=10.0.0.1"}}


def run(service: dict[str, Any], *timeline: dict[str, Any], **more: Any) -> swarmsim.Result:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 2, "nodes": {"m1": {"availability": "drain"}}},
        services={"app": {"image": "app:1", **service}},
        volumes={"data": {}, "nfs": NFS},
        timeline=list(timeline),
        **more,
    )
    return swarmsim.run(scenario, seed=1)


def downtime_of(levels: tuple[tuple[float, int, int], ...], end: int) -> Downtime:
    trace = service_with(levels)
    trace.record(RunEnded("duration"), end * S, 0)
    return History(trace).downtime["web"]


def test_an_outage_is_divided_into_down_and_degraded() -> None:
    downtime = downtime_of(((1, 2, 2), (10, 1, 2), (12, 0, 2), (20, 1, 2), (25, 2, 2)), 60)

    assert (downtime.down, downtime.degraded, downtime.total_degraded, downtime.longest) == (
        8 * S,
        5 * S,
        7 * S,
        15 * S,
    )
    assert downtime.recovered


def test_container_that_runs_for_less_than_a_second_does_not_end_an_outage() -> None:
    downtime = downtime_of(((1, 1, 1), (10, 0, 1), (15, 1, 1), (15.2, 0, 1)), 60)

    assert (downtime.down, downtime.degraded, downtime.ends_down) == (50 * S, 0, True)


@settings(derandomize=True, max_examples=50, deadline=None)
@given(st.lists(st.integers(0, 3), min_size=1, max_size=12))
def test_the_totals_equal_a_count_of_the_seconds(counts: list[int]) -> None:
    downtime = downtime_of(((1, 3, 3), *((2 + 2 * i, count, 3) for i, count in enumerate(counts))), 2 + 2 * len(counts))

    assert downtime.total_down == 2 * S * counts.count(0)
    assert downtime.total_degraded == 2 * S * (counts.count(1) + counts.count(2))
    assert (downtime.recovered, downtime.ends_down) == (counts[-1] == 3, counts[-1] == 0)


@pytest.mark.parametrize(
    "check", [{}, {"healthcheck": {"test": "probe", "start_period": "1m", "start_interval": "1s"}}]
)
def test_a_container_does_not_serve_before_it_listens(check: dict[str, Any]) -> None:
    result = run({"x-sim": {"listen": "40s"}, **check}, {"at": "60s", "kill": "app.1"}, duration="3m")

    assert result.history.downtime["app"].down / S == pytest.approx(46.5, abs=1.5)


def test_a_global_service_is_down_when_its_last_node_is_gone() -> None:
    result = run({"deploy": {"mode": "global", **ONLY_W1}}, {"at": "10s", "crash": "w1"})

    assert result.history.downtime["app"].ends_down
    assert "at the end: 1 on a node that is off" in " ".join(line.text.strip() for line in full_lines(result))


def test_a_task_on_a_partitioned_node_is_not_available() -> None:
    downtime = run({"deploy": ONLY_W1}, {"at": "10s", "partition": "w1", "for": "5s"}).history.downtime["app"]

    assert (downtime.down, downtime.recovered) == (5 * S, True)


def test_downtime_is_the_same_whichever_side_of_a_partition_is_named() -> None:
    others = [name for name in run({"deploy": ONLY_W1}).scenario.nodes if name != "w1"]

    downtime = run({"deploy": ONLY_W1}, {"at": "10s", "partition": others, "for": "5s"}).history.downtime["app"]

    assert len(others) > 1
    assert downtime.down == 5 * S


@pytest.mark.parametrize(("share", "down"), [("100%", 5 * S), ("10%", 0)])
def test_only_a_loss_of_all_packets_counts_as_a_partition(share: str, down: int) -> None:
    result = run({"deploy": ONLY_W1}, {"at": "10s", "loss": "w1", "share": share, "for": "5s"})

    assert result.history.downtime["app"].down == down


def test_a_closed_management_port_leaves_a_task_available() -> None:
    result = run({"deploy": ONLY_W1}, {"at": "10s", "partition": "w1", "port": 2377, "for": "5s"})

    assert result.history.downtime["app"] == Downtime()


@pytest.mark.parametrize(("code", "is_down"), [(0, False), (1, True)])
def test_the_pause_after_a_successful_run_is_not_an_outage(code: int, is_down: bool) -> None:
    service = {"deploy": {"restart_policy": {"delay": "1m"}}, "x-sim": {"run": "5s", "exit": code}}

    assert bool(run(service, duration="3m").history.downtime["app"].down) is is_down


def test_a_service_that_is_restarted_after_every_exit_must_come_back_like_any_other() -> None:
    result = run({"deploy": ONLY_W1, "x-sim": {"run": "1h"}}, {"at": "10s", "crash": "w1"})

    assert (result.state, result.history.downtime["app"].ends_down) == ("FAIL", True)


@pytest.mark.parametrize(("order", "overlaps"), [("start-first", 1), ("stop-first", 0)])
def test_start_first_puts_two_writers_on_a_local_volume(order: str, overlaps: int) -> None:
    service = {"volumes": ["data:/data"], "deploy": {"update_config": {"order": order}, **ONLY_W1}}

    result = run(service, {"at": "10s", "update": "app", "image": "app:2"})

    assert len(two_writers(result.history, result.container_specs)) == overlaps
    assert (
        sum("two writers on one volume: the old and the new app.1" in line.text for line in full_lines(result))
        == overlaps
    )


@pytest.mark.parametrize(("volume", "overlaps"), [("nfs:/data", 1), ("data:/data", 0), ("nfs:/data:ro", 0)])
def test_a_partition_puts_two_writers_on_a_shared_volume(volume: str, overlaps: int) -> None:
    result = run({"volumes": [volume]}, {"at": "10s", "partition": "node running app.1", "for": "1m"})

    assert len(two_writers(result.history, result.container_specs)) == overlaps


# ---- faults and commands during a start ----------------------------------------------------------------------

INTERRUPTIONS = [
    {"crash": "w1", "for": "100s"},
    {"crash": "w1", "for": "2s"},
    {"stop_engine": "w1", "for": "30s"},
    {"freeze": "w1", "for": "60s"},
    {"partition": "w1", "for": "4s"},
    {"partition": "w1", "for": "60s"},
    {"drain": "w1"},
    {"update": "app", "image": "app:2"},
]


def recovery(start: int, *timeline: dict[str, Any], replicas: int = 2) -> float:
    service = {"deploy": {"replicas": replicas}, "x-sim": {"start": f"{start}s"}}
    downtime = run(service, *timeline, duration="4m").history.downtime["app"]
    assert downtime.recovered
    return downtime.longest / S


@pytest.mark.slow
@pytest.mark.parametrize("entry", INTERRUPTIONS, ids=lambda entry: " ".join(map(str, entry.items())))
def test_slower_containers_do_not_shorten_a_recovery_during_the_first_start(entry: dict[str, Any]) -> None:
    fast, slow = (recovery(start, {"at": "10s", **entry}) for start in (1, 20))

    assert slow >= fast
    assert slow > 0


def test_a_crash_during_the_first_start_counts_from_the_crash() -> None:
    service = {"deploy": {"replicas": 2}, "x-sim": {"start": "20s"}}

    result = run(service, {"at": "10s", "crash": "w1", "for": "100s"})

    (outage,) = result.history.downtime["app"].outages
    assert (outage.since, outage.until) == (10 * S, result.history.services.by_name["app"].started[1])
    assert result.history.downtime["app"].down / S == pytest.approx(12, abs=0.5)  # the pull takes 2 s
    assert "no outage" not in "\n".join(line.text for line in full_lines(result))


@pytest.mark.parametrize("crash_at", ["65s", "79s"])
def test_new_replicas_do_not_hide_a_loss_while_a_service_is_scaled_up(crash_at: str) -> None:
    timeline = {"at": "60s", "scale": "app", "replicas": 6}, {"at": crash_at, "crash": "w1"}

    assert recovery(20, *timeline) > recovery(1, *timeline) > 15


def test_a_start_that_waits_for_a_manager_or_a_node_is_an_outage() -> None:
    no_manager = {"at": "20ms", "crash": "m1", "for": "30s"}
    no_node = [{"at": "1s", "drain": "workers"}, {"at": "5s", "scale": "app", "replicas": 2}]

    assert recovery(1, no_manager) > 28
    assert recovery(1, *no_node, {"at": "40s", "activate": "w1"}, replicas=0) == pytest.approx(36, abs=1)


@pytest.mark.parametrize(
    "entry",
    [
        {"pause": "w1"},
        {"scale": "app", "replicas": 4},
        {"scale": "app", "replicas": 1},
        {"delay": "w1", "by": "5ms", "for": "5s"},
        {"crash": "m1", "for": "5s"},
    ],
    ids=lambda entry: next(iter(entry)),
)
def test_entry_that_delays_no_replica_does_not_make_a_start_an_outage(entry: dict[str, Any]) -> None:
    assert recovery(20, {"at": "10s", **entry}) == 0
