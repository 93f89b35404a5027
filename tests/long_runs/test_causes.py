"""Each moment of an outage belongs to whatever kept the service down at that moment."""

from random import Random

import pytest

import swarmsim
from swarmsim.analysis.history.down_causes import causes_in, shares, time_by_cause, time_by_entry
from swarmsim.analysis.history.paths import overlaps
from swarmsim.analysis.history.uptime import Subject, down_periods
from swarmsim.analysis.report.uptimes import shares_by_entry
from tests.support import nightly
from .stacks import CALLS_DB, ON_WORKERS, PORT, Data, crash, keys_of, on, run

FREE = {"deploy": ON_WORKERS}
FIXED = [on("w1")["deploy"], on("w2")["deploy"], ON_WORKERS | {"mode": "global"}]
ITS_NODE = crash("node running web.1")
LARGE = {"deploy": ON_WORKERS | {"resources": {"reservations": {"memory": "5G"}}}}


def causes(result: swarmsim.Result) -> dict[str, float]:
    return shares(time_by_cause(causes_in(result.history, "web", down_periods(result.history, "web"))))


@pytest.mark.parametrize(
    ("services", "timeline", "cause"),
    [
        ({"web": FREE}, [ITS_NODE], "crash: single replica"),
        ({"web": FREE}, [{"at": "1h", "kill": "web.1"}], "kill: single replica"),
        ({"web": FREE}, [{"at": "1h", "kill": "web"}], "kill: all replicas at once"),
        ({"web": FREE}, [crash("nodes")], "crash: no node left"),
        ({"web": on("w1")}, [crash(length="5s")], "crash: no suitable node"),
        ({"web": on("m1")}, [crash("m1")], "crash: no suitable node"),
        ({"web": LARGE, "other": LARGE}, [ITS_NODE], "crash: no suitable node"),
        ({"web": on("w1")}, [{"at": "59m30s", "stop_engine": "w1", "for": "1m"}, crash()], "crash: no suitable node"),
        (
            {"web": on("w1")},
            [crash(length="1m"), {"at": "1h30s", "stop_engine": "m1", "for": "2h"}],
            "stop_engine: no leader",
        ),
        (
            {"web": on("w1")},
            [crash(length="1m"), {"at": "1h30s", "partition": "w1", "port": 2377, "for": "2h"}],
            "partition: no suitable node",
        ),
        ({"web": on("w1")}, [crash(length="1m"), {"at": "1h30s", "drain": "w1"}], "drain: no suitable node"),
        (
            {"web": {"x-sim": {"needs": {"db": "fail"}, "starts_on": ["w1"]}}, "db": on("w1")},
            [crash()],
            "crash: dependency down",
        ),
        (
            {"web": on("w2") | {"x-sim": {"needs": "db"}}, "db": on("w1")},
            [crash(length="5m")],
            "crash: dependency down",
        ),
    ],
)
def test_the_cause_is_what_kept_the_service_down(services: Data, timeline: list[Data], cause: str) -> None:
    result = run(services, *timeline)

    assert result.outages["web"][-1].cause == cause
    assert causes(result)[cause] > 0.98
    assert not any("single replica" in other for other in causes(result) if other != cause)


@pytest.mark.parametrize("replicas", [1, 2])
def test_more_replicas_are_no_cure_for_the_only_node(replicas: int) -> None:
    result = run({"web": {"deploy": {"replicas": replicas}}}, crash("m1"), workers=0)

    assert causes(result)["crash: one-node swarm"] > 0.99
    assert result.outages["web"][0].on_one_node_since is None


def test_the_time_without_a_leader_belongs_to_the_fault_of_the_manager() -> None:
    result = run({"web": FREE}, crash("m1", "30m", name="manager"), ITS_NODE)

    assert shares_by_entry(result.history, "web")["manager"] > 0.98


def test_nodes_that_register_with_a_new_leader_are_suitable() -> None:
    result = run({"web": {"x-sim": {"starts_on": ["m1"]}}}, crash("m1"), cluster={"managers": 3})

    assert list(causes(result)) == ["crash: single replica", "crash: no leader"]


def test_rejected_tasks_belong_to_the_fault_of_the_registry() -> None:
    cluster = {"managers": 1, "workers": 2, "private_images": "registry.example.com"}
    create = {"at": "1s", "create": "web", "with_registry_auth": True}
    timeline = (
        create,
        {"at": "30m", "registry": "nodes", "is": "unauthorized"},
        {"at": "1h", "crash": "node running web.1"},
    )

    result = run({"web": FREE | {"image": "registry.example.com/web:1"}}, *timeline, cluster=cluster, duration=None)

    assert result.outages["web"][-1].cause == "registry: rejected tasks"


def test_entries_with_one_verb_keep_their_own_shares() -> None:
    hardware = {"name": "hardware", "crash": "w1", "mtbf": "4h", "for": "10m", "at": "5h"}
    scenario = swarmsim.Scenario(**keys_of({"web": on("w1") | PORT}, crash("nodes", name="power"), hardware))

    [variant] = swarmsim.run_grid(scenario, {}, [1], jobs=1).summary()["variants"]

    for row in (variant["uptime"]["web"], variant["entry_points"]["port 80"]):
        power = 120 / (120 + 10 * (row["outages"] - 1))
        assert row["causes_by_entry"] == pytest.approx({"power": power, "hardware": 1 - power}, abs=0.01)


def random_case(rng: Random) -> tuple[Data, list[Data]]:
    """Return services, and named entries with rates. The name keeps an entry's failures when another is removed."""
    placements = [
        on("w1"),
        on("w2"),
        {},
        FREE,
        {"deploy": {"replicas": 2}},
        {"deploy": ON_WORKERS | {"mode": "global"}},
    ]
    needs = rng.choice([{}, CALLS_DB, {"x-sim": {"needs": {"db": "fail"}}}])
    services = {"web": rng.choice(placements) | PORT | needs, "db": rng.choice(placements)}
    faults: list[Data] = [{verb: nodes} for verb in ("crash", "stop_engine") for nodes in ("w1", "workers", "m1")]
    faults += [{"crash": "nodes", "together": True}, {"partition": "w2"}, {"unhealthy": "db"}, {"freeze": "w1"}]
    faults = [fault | {"mttr": rng.choice(["20s", "2m", "20m"])} for fault in faults] + [{"kill": "web"}]
    return services, [fault | {"name": f"entry{n}", "mtbf": "3h"} for n, fault in enumerate(rng.sample(faults, 3))]


@pytest.mark.parametrize("seed", nightly.first(8, range(300)))
def test_removing_the_entry_that_has_nearly_all_the_downtime_removes_most_of_it(seed: int) -> None:
    services, timeline = random_case(Random(seed))
    history = run(services, *timeline, seed=seed, duration="12h").history

    subjects: list[Subject] = ["web", "db", *history.application.entry_points]
    for subject in subjects:
        periods = down_periods(history, subject)
        times = time_by_entry(history, causes_in(history, subject, periods))
        assert times.total() == sum(period.length for period in periods)
        for blamed in (name for name, share in shares(times).items() if share >= 0.9):
            others = [entry for entry in timeline if entry["name"] != blamed]
            remaining = down_periods(run(services, *others, seed=seed, duration="12h").history, subject)
            if any(services[name].get("deploy") not in FIXED for name in services):
                # The one exception: without the entry, a task stays on its node, and meets other failures there.
                remaining = overlaps([*periods, *remaining], 2)
            assert sum(period.length for period in remaining) < times.total() / 2, (subject, times)
