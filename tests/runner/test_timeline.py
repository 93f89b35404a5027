"""The timeline: times, random choices, order within a microsecond, skipped entries (docs/scenarios.md#time)."""

from typing import Any

import pytest

from swarmsim.runner.timeline import TimelineRunner
from swarmsim.scenario.loader import Scenario
from swarmsim.trace.events import DrawMade, EntryNotFired, FaultEnded, FaultStarted, HostCrashed, StepSent
from tests.runner.fake_cluster import ANSWER, FakeCluster

SECOND = 1_000_000
CLUSTER = {"managers": 3, "workers": 3}
WEB = {"web": {"image": "nginx", "deploy": {"replicas": 3}}}


def play(*entries: dict[str, Any], seed: int = 1, until: int = 60, steady: int = 2, **settings: Any) -> FakeCluster:
    """Play a timeline on a cluster without a control plane that is steady after `steady` seconds."""
    scenario = Scenario(cluster=CLUSTER, timeline=list(entries), **settings)
    cluster = FakeCluster()
    for slot, node in enumerate(("w1", "w2", "w3"), 1):
        cluster.place(f"web.{slot}", node)
    timeline = TimelineRunner(scenario, cluster, seed)  # type: ignore[arg-type]
    timeline.start()
    cluster.env.timeout(steady * SECOND).callbacks.append(lambda event: timeline.reach_steady())
    cluster.env.run(until=until * SECOND + 1)
    timeline.close(until * SECOND)
    return cluster


def events(cluster: FakeCluster, *kinds: type) -> list[tuple[int, Any]]:
    return [(r.at, r.event) for r in cluster.trace.of(*kinds)]


def started(cluster: FakeCluster) -> list[tuple[float, str, tuple[str, ...]]]:
    return [(at / SECOND, e.entry, e.nodes) for at, e in events(cluster, FaultStarted)]


def not_fired(cluster: FakeCluster) -> dict[str, str]:
    return {e.entry: e.reason for _, e in events(cluster, EntryNotFired)}


# ---- times ----


def test_entries_can_be_anchored_to_steady_and_to_the_start_or_end_of_an_entry() -> None:
    cluster = play(
        {"at": "steady + 5s", "crash": "w1", "for": "10s"},
        {"at": "crash + 1s", "partition": "w2", "for": "1s"},
        {"at": "crash.end + 3s", "loss": "w3", "share": "10%"},
    )

    assert started(cluster) == [(7, "crash", ("w1",)), (8, "partition", ("w2",)), (20, "loss", ("w3",))]


def test_a_step_begins_when_it_is_sent_and_ends_when_it_is_answered() -> None:
    cluster = play(
        {"at": "3s", "scale": "web", "replicas": 5},
        {"at": "scale", "crash": "w1"},
        {"at": "scale.end", "crash": "w2", "name": "late"},
        services=WEB,
    )

    assert [at for at, _, _ in started(cluster)] == [3, 3 + 2 * ANSWER / SECOND]


def test_a_name_serves_as_an_anchor() -> None:
    cluster = play({"at": "1s", "crash": "w1", "name": "first"}, {"at": "first + 1s", "crash": "w2", "name": "second"})

    assert started(cluster) == [(1, "first", ("w1",)), (2, "second", ("w2",))]


def test_an_entry_at_the_duration_fires_and_one_after_it_does_not() -> None:
    cluster = play(
        {"at": "steady + 8s", "crash": "w1"},
        {"at": "steady + 9s", "crash": "w2", "name": "late"},
        duration="10s",
        until=10,
    )

    assert started(cluster) == [(10, "crash 1", ("w1",))]
    assert "after the end of the run" in not_fired(cluster)["late"]


# ---- the same microsecond --------------------------------------------------------------------------------


def test_ends_come_before_starts_and_starts_follow_file_order() -> None:
    cluster = play(
        {"at": "10s", "crash": "w2", "name": "b"},
        {"at": "5s", "crash": "w1", "name": "a", "for": "5s"},
        {"at": "10s", "crash": "w3", "name": "c"},
    )

    order = [(type(e).__name__, e.entry) for at, e in events(cluster, FaultStarted, FaultEnded) if at == 10 * SECOND]
    assert order == [("FaultEnded", "a"), ("FaultStarted", "b"), ("FaultStarted", "c")]


def test_entries_fire_before_other_events_of_the_same_microsecond() -> None:
    scenario = Scenario(cluster=CLUSTER, timeline=[{"at": "5s", "crash": "w1"}])
    cluster = FakeCluster()
    seen = []
    cluster.env.timeout(5 * SECOND).callbacks.append(lambda event: seen.append(cluster.hosts["w1"].up))

    TimelineRunner(scenario, cluster, 1).start()  # type: ignore[arg-type]
    cluster.env.run(until=6 * SECOND)

    assert seen == [False]


def test_entry_anchored_to_an_end_fires_immediately_after_it() -> None:
    scenario = Scenario(
        cluster=CLUSTER,
        timeline=[{"at": "1s", "crash": "w1", "for": "4s", "name": "a"}, {"at": "a.end", "crash": "w2", "name": "b"}],
    )
    cluster = FakeCluster()
    seen = []
    cluster.env.timeout(5 * SECOND).callbacks.append(lambda event: seen.append(cluster.hosts["w2"].up))

    TimelineRunner(scenario, cluster, 1).start()  # type: ignore[arg-type]
    cluster.env.run(until=6 * SECOND)

    assert seen == [False]


def test_services_are_created_at_0s_before_all_entries() -> None:
    cluster = play({"at": "0s", "crash": "w1"}, services=WEB)

    first = [(type(e).__name__, at) for at, e in events(cluster, StepSent, FaultStarted)]
    assert first[0] == ("StepSent", 0)


def test_inline_services_are_created_sequentially() -> None:
    """Each service is a separate command, which is sent when the previous one has been answered."""
    cluster = play(services={name: {"image": "nginx"} for name in "abc"}, networks={"net": {}})

    sent = [(at, e.target) for at, e in events(cluster, StepSent)]
    assert sent == [(0, "net"), (ANSWER, "a"), (2 * ANSWER, "b"), (3 * ANSWER, "c")]


def test_service_with_a_create_entry_is_not_created_earlier() -> None:
    cluster = play({"at": "4s", "create": "web"}, services=WEB)

    assert [(at / SECOND, e.entry, e.target) for at, e in events(cluster, StepSent)] == [(4, "create", "web")]


# ---- random choices ----


def test_draws_are_in_the_trace_in_the_order_at_targets_for() -> None:
    cluster = play({"at": "1s..5s", "crash": "one of workers", "for": "1s..9s"})

    draws = [e for _, e in events(cluster, DrawMade)]
    assert [d.what for d in draws] == ["at", "target", "for"]
    assert draws[1].value == started(cluster)[0][2][0]


def test_editing_one_entry_does_not_change_the_random_choices_of_another() -> None:
    other = {"at": "1s..5s", "crash": "2 of workers", "for": "1s..9s", "name": "other"}

    before = play({"at": "1s..2s", "kill": "one of web"}, other, services=WEB)
    after = play({"at": "9s..30s", "partition": "one of managers", "for": "1s"}, other)

    of_other = [[e for _, e in events(c, DrawMade) if e.entry == "other"] for c in (before, after)]
    assert of_other[0] == of_other[1]
    assert len(of_other[0]) == 3


def test_different_seeds_give_different_choices() -> None:
    entry = {"at": "1s..50s", "crash": "one of workers"}

    assert started(play(entry, seed=1)) == started(play(entry, seed=1))
    assert len({started(play(entry, seed=seed))[0][0] for seed in range(5)}) > 1


def test_fixed_values_use_no_random_numbers() -> None:
    assert events(play({"at": "1s", "crash": "w1", "for": "2s"}), DrawMade) == []


# ---- targets, when the entry fires -----------------------------------------------------------------------


#: A host that is known to the scenario but joins only after these runs have ended.
JOINS_LATER = {"at": "100s", "join": "n1"}


@pytest.mark.parametrize("seed", range(5))
def test_host_is_not_chosen_before_it_joins(seed: int) -> None:
    cluster = play({"at": "1s", "crash": "3 of workers"}, JOINS_LATER, seed=seed)

    assert started(cluster) == [(1, "crash", ("w1", "w2", "w3"))]


@pytest.mark.parametrize(
    "entry",
    [
        {"crash": "n1"},
        {"crash": ["w1", "n1"]},
        {"partition": "w1", "peers": "n1"},
        {"drain": "n1"},
        {"drain": "w1", "via": "n1"},
    ],
)
def test_an_entry_that_names_a_host_which_joins_later_does_not_fire(entry: dict[str, Any]) -> None:
    cluster = play({"at": "1s", "name": "early", **entry}, {**JOINS_LATER, "as": "manager"})

    assert not_fired(cluster)["early"] == "n1 has not joined yet at 1s"
    assert events(cluster, FaultStarted, StepSent) == []


def test_group_contains_only_hosts_that_have_joined() -> None:
    cluster = play({"at": "1s", "drain": "workers"}, JOINS_LATER)

    assert [e.target for _, e in events(cluster, StepSent)] == ["w1, w2, w3"]


def test_the_leader_is_found_when_the_entry_fires() -> None:
    cluster = play({"at": "1s", "crash": "leader"})

    assert started(cluster) == [(1, "crash", ("m1",))]


def test_random_targets_are_chosen_among_hosts_that_are_up() -> None:
    cluster = play({"at": "1s", "crash": "w1..w2"}, {"at": "2s", "crash": "one of workers", "name": "next"})

    assert started(cluster)[1] == (2, "next", ("w3",))


def test_entry_does_not_fire_if_too_few_hosts_are_up() -> None:
    cluster = play({"at": "1s", "crash": "w1..w2"}, {"at": "2s", "crash": "2 of workers", "name": "next"})

    assert not_fired(cluster) == {"next": "2 of workers wanted, 1 of them on at 2s"}


def test_group_without_a_count_includes_hosts_that_are_down() -> None:
    cluster = play({"at": "1s", "crash": "w1", "name": "a"}, {"at": "2s", "crash": "workers", "name": "b"})

    assert started(cluster)[1][2] == ("w1", "w2", "w3")


def test_selector_finds_the_node_that_runs_a_task() -> None:
    cluster = play({"at": "1s", "crash": "node running web.2"}, services=WEB)

    assert started(cluster)[0][2] == ("w2",)


def test_selector_finds_the_target_of_another_entry() -> None:
    cluster = play(
        {"at": "1s", "kill": "one of web"},
        {"at": "2s", "drain": "kill.target"},
        services=WEB,
    )

    (_, killed), (_, drained) = events(cluster, FaultStarted)[0], events(cluster, StepSent)[-1]
    assert killed.tasks[0].startswith("web.")
    assert killed.nodes == drained.nodes
    assert drained.target == f"w{killed.nodes[0][-1]}"


def test_missing_target_is_not_replaced_by_another() -> None:
    cluster = play({"at": "1s", "crash": "w2"}, {"at": "2s", "kill": "web.2"}, services=WEB)

    assert "web.2 wanted" in not_fired(cluster)["kill"]


def test_fault_on_the_leader_does_not_fire_without_a_leader() -> None:
    cluster = play({"at": "1s", "crash": "leader", "name": "a"}, {"at": "2s", "crash": "leader", "name": "b"})

    assert not_fired(cluster) == {"b": "no leader at 2s"}


def test_entry_does_not_fire_if_its_anchor_did_not_fire() -> None:
    cluster = play(
        {"at": "1s", "crash": "m1"},
        {"at": "2s", "partition": "leader", "for": "1s"},
        {"at": "partition.end + 1s", "drain": "w1"},
    )

    assert not_fired(cluster) == {"partition": "no leader at 2s", "drain": "`partition` did not fire"}


def test_entry_does_not_fire_if_steady_is_never_reached() -> None:
    cluster = play({"at": "steady", "crash": "w1"}, steady=70)

    assert not_fired(cluster) == {"crash": "`steady` never came"}


def test_peers_default_to_all_other_nodes() -> None:
    cluster = play(
        {"at": "1s", "partition": "m1", "name": "a"},
        {"at": "1s", "partition": "m2", "peers": "managers", "name": "b"},
    )

    peers = [e.peers for _, e in events(cluster, FaultStarted)]
    assert peers == [("m2", "m3", "w1", "w2", "w3"), ("m1", "m3")]


def test_overlapping_crashes_keep_a_node_down_until_the_last_one_ends() -> None:
    cluster = play(
        {"at": "1s", "crash": "w1", "for": "10s", "name": "a"},
        {"at": "5s", "crash": "w1", "for": "10s", "name": "b"},
        until=12,
    )

    assert len(events(cluster, HostCrashed)) == 1
    assert not cluster.hosts["w1"].up
