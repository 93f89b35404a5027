"""`x-sim: {needs: ...}`: outages cascade from a service to those that need it."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.causes import explain_causes
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import ContainerExited, ContainerFailing, ContainerHealthChanged, ContainerStarted
from swarmsim.world.sim.dependencies import Dependencies
from .world import SECOND, on, page, run, service, serving, times, verdict

THREE_ATTEMPTS = {"restart_policy": {"condition": "on-failure", "max_attempts": 3}}
CHECK = {"healthcheck": {"test": ["CMD", "probe"], "interval": "2s", "retries": 3}}
DB_OFF = {"at": "10s", "crash": "w1", "for": "20s"}


def test_a_service_uses_up_its_attempts_before_its_database_listens() -> None:
    result = run({"db": service(listen="40s"), "app": service(THREE_ATTEMPTS, needs="db")})

    assert len(times(result, ContainerExited, service="app", code=1)) == 4
    assert result.state == "FAIL"
    assert [violation.kind for violation in verdict(result).violations] == ["not-restarted"]


def test_without_a_limit_of_attempts_the_run_waits_until_the_service_is_up() -> None:
    result = run({"db": service(listen="40s"), "app": service(needs="db")})

    assert result.passed
    assert result.history.entries.steady_at > 42 * SECOND
    assert (serving(result, "app", 41), serving(result, "app")) == (0, 1)


def test_a_service_that_retries_long_enough_does_not_exit() -> None:
    result = run({"db": service(listen="40s"), "app": service(THREE_ATTEMPTS, needs="db", needs_timeout="1m")})

    assert not times(result, ContainerExited)
    assert (serving(result, "app", 41), serving(result, "app", 43)) == (0, 1)


def test_an_outage_cascades_and_why_follows_the_chain_to_the_fault() -> None:
    services = {
        "db": service(on("w1")),
        "api": service(on("w2"), needs={"db": "fail"}),
        "web": service(on("w2"), needs="api"),
    }
    result = run(services, DB_OFF)

    assert [serving(result, name, 10) for name in services] == [0, 0, 0]
    assert [serving(result, name) for name in services] == [1, 1, 1]
    assert not times(result, ContainerExited, service="api")
    exited = next(r for r in result.trace.of(ContainerExited) if r.event.service == "web")
    chain = [type(r.event).__name__ for r in result.trace.chain(exited.seq)]
    assert chain == [
        "ContainerExited",
        "ContainerFailing",
        "ContainerFailing",
        "ContainerExited",
        "HostCrashed",
        "FaultStarted",
    ]
    assert "crash w1" in " ".join(explain_causes(result.history, result.verdicts, "api", 12 * SECOND))
    assert "api.1 fails its requests: no answer from db" in page(result)


@pytest.mark.slow
def test_an_old_container_behind_a_partition_does_not_fail_the_run() -> None:
    workers = {"placement": {"constraints": ["node.role == worker"]}}
    services = {"db": service(on("m1")), "app": service(workers, needs={"db": "fail"})}
    result = run(services, {"at": "10s", "partition": "node running app.1"})

    assert len(result.cluster.containers("app")) == 2
    assert result.passed
    assert "recovers" not in page(result), "db and app started in the same microsecond"


def test_one_serving_replica_satisfies_a_dependency() -> None:
    result = run({"db": service({"replicas": 2}), "app": service(needs="db")}, {"at": "10s", "kill": "db.1"})

    assert all(at < 5 for at in times(result, ContainerFailing))


@pytest.mark.parametrize(("port", "lost"), [({}, True), ({"port": 4789}, True), ({"port": 2377}, False)])
def test_a_partition_hides_a_service_only_if_it_blocks_data(port: dict[str, Any], lost: bool) -> None:
    partition = {"at": "10s", "partition": "w1", "peers": "w2", "for": "5s", **port}
    result = run({"db": service(on("w1")), "app": service(on("w2"), needs={"db": "fail"})}, partition)

    assert [serving(result, "app", at) for at in (9, 12, 16)] == [1, not lost, 1]


def test_dependency_is_satisfied_by_any_reachable_replica() -> None:
    db = service({"mode": "global", "placement": {"constraints": ["node.role == worker"]}})
    result = run(
        {"db": db, "app": service(on("m1"), needs={"db": "fail"})},
        {"at": "10s", "partition": "w1", "peers": "m1", "port": 4789, "for": "50s"},
        {"at": "20s", "partition": "m1", "peers": "w2", "port": 4789, "for": "10s"},
        {"at": "40s", "crash": "w2"},
    )

    assert [serving(result, "app", at) for at in (15, 25, 35, 45, 65)] == [1, 0, 1, 0, 1]


def test_replicas_that_restart_behind_a_partition_do_not_each_cause_a_check(monkeypatch: pytest.MonkeyPatch) -> None:
    checks, check = [], Dependencies._check
    monkeypatch.setattr(Dependencies, "_check", lambda *arguments: checks.append(1) or check(*arguments))
    services = {
        "db": service(on("w1", replicas=20), start="100ms..5s"),
        "app": service(on("w2", replicas=20), needs={"db": "fail"}),
    }

    run(
        services,
        {"at": "10s", "partition": "w1", "peers": "w2", "port": 4789, "for": "30s"},
        {"at": "15s", "kill": "db"},
    )

    assert 20 <= len(checks) <= 6 * 20


@pytest.mark.parametrize(("share", "lost"), [("100%", True), ("10%", False)])
def test_a_loss_of_all_packets_hides_a_service_as_a_partition_does(share: str, lost: bool) -> None:
    loss = {"at": "10s", "loss": "w1", "peers": "w2", "share": share, "for": "5s"}
    result = run({"db": service(on("w1")), "app": service(on("w2"), needs={"db": "fail"})}, loss)

    assert [serving(result, "app", at) for at in (9, 12, 16)] == [1, not lost, 1]


def test_a_loss_of_all_packets_costs_the_same_requests_as_a_partition() -> None:
    services = {"app": service(on("w1"), {"ports": ["80:80"]})}
    client = {"at": "5s", "request": "app", "rate": "10/s", "to": "w2"}
    between = {"at": "10s", "peers": "w2", "for": "2s"}

    lossy, parted = (
        run(services, client, between | fault, duration="20s").history.clients[0]
        for fault in ({"loss": "w1", "share": "100%"}, {"partition": "w1"})
    )

    assert lossy.counts == parted.counts
    assert lossy.counts["served"] < lossy.sent


@pytest.mark.parametrize(("outage", "replaced"), [("1s", False), ("20s", True)])
def test_a_service_turns_unhealthy_only_if_enough_probes_fail(outage: str, replaced: bool) -> None:
    services = {"db": service(on("w1")), "app": service(on("w2"), CHECK, needs={"db": "unhealthy"})}
    result = run(services, {"at": "10s", "partition": "w1", "peers": "w2", "for": outage})

    assert bool(times(result, ContainerHealthChanged, health="unhealthy")) is replaced
    assert result.passed


def test_a_container_that_was_created_before_its_node_crashed_is_probed_afterwards() -> None:
    services = {"db": service(on("m1")), "app": service(on("w1"), CHECK, needs="db")}
    result = run(services, {"at": "10s", "kill": "app"}, {"at": "12s", "crash": "w1", "for": "2s"})

    assert result.passed


def test_a_container_that_outlives_its_engine_still_notices_a_missing_service() -> None:
    check = {"healthcheck": {"test": ["CMD", "probe"], "start_period": "1m"}}
    services = {"db": service(on("m1")), "app": service(on("w1"), check, needs="db")}
    # The kill comes before gossip declares w1 failed, which would remove the route too.
    result = run(services, {"at": "4s", "crash": "w1", "how": "process", "for": "1m"}, {"at": "6s", "kill": "db"})

    assert times(result, ContainerExited, service="app", why="exited") == [7]


def test_requests_fail_while_a_dependency_is_unavailable() -> None:
    services = {"db": service(on("w1")), "app": service(on("w2"), {"ports": ["80:80"]}, needs={"db": "fail"})}
    client = {"at": "5s", "request": "app", "rate": "10/s", "to": "w2"}
    result = run(services, client, {"at": "10s", "partition": "w1", "peers": "w2", "for": "5s"})

    assert result.history.clients[0].counts["failed"] == 50


def test_job_satisfies_a_dependency_once_it_has_completed() -> None:
    job = service({"mode": "replicated-job"}, run="20s")
    result = run({"migrate": job, "app": service(needs={"migrate": "fail"})})

    assert (serving(result, "app", 20), serving(result, "app")) == (0, 1)


def test_gossip_makes_no_difference() -> None:
    services = {"db": service(more={"networks": ["net"]}), "app": service(needs="db")}
    update = {"at": "10s", "update": "db", "force": True}
    scenario = swarmsim.Scenario(cluster={"managers": 2}, networks={"net": {}}, services=services, timeline=[update])

    full = swarmsim.run(scenario)

    assert len(times(full, ContainerStarted, service="app")) > 1
    assert swarmsim.run(scenario, gossip=False).digest == full.digest


def test_depends_on_is_ignored_with_a_warning_unless_it_is_treated_as_needs() -> None:
    services = {"db": service(listen="40s"), "app": service(THREE_ATTEMPTS, {"depends_on": ["db"]})}

    ignored, followed = run(services), run(services, depends_on="needs")

    assert ignored.passed and "swarm ignores depends_on (app on db)" in page(ignored)
    assert not followed.passed and not followed.scenario.warnings


@pytest.mark.parametrize(
    ("needs", "error"),
    [
        ("bd", "stack.yml:4: app needs `bd`, but there is no such service"),
        ("app", "stack.yml:4: app needs app: circular dependency, and its only replica has no peer"),
        ("{db: crash}", "stack.yml:4: `x-sim`: `needs`: `crash` is not valid for db"),
        ("[[db]]", "is not a service"),
    ],
)
def test_invalid_dependency_is_rejected_with_its_line(needs: str, error: str, tmp_path: Path) -> None:
    (tmp_path / "stack.yml").write_text(
        f"services:\n  db: {{image: db}}\n  app:\n    x-sim: {{needs: {needs}}}\n    image: app\n"
    )

    with pytest.raises(ScenarioError) as raised:
        swarmsim.Scenario(cluster={"managers": 1}, stack=str(tmp_path / "stack.yml"))

    assert error in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "reaction", "starts"),
    [({}, "exit", True), (CHECK, "fail", True), (CHECK, "unhealthy", False), (CHECK, "exit", False)],
)
def test_peers_start_unless_their_health_checks_need_each_other(
    more: dict[str, Any], reaction: str, starts: bool
) -> None:
    """moby#35451: a name resolves only once its task is healthy."""
    pair = {"a": service(more=more, needs={"b": reaction}), "b": service(more=more, needs={"a": reaction})}
    ring = {"ring": service({"replicas": 2}, more, needs={"ring": reaction})}

    for services in (pair, ring):
        result = run(services)

        assert sum(serving(result, name) for name in services) == 2 * starts
        assert result.passed == starts
        assert ("so they never start" in page(result)) != starts
        assert "start_period" not in page(result)


@pytest.mark.parametrize(
    "fault", [DB_OFF, {"at": "10s", "unhealthy": "c.1", "for": "20s"}, {"at": "10s", "partition": "w1", "for": "9s"}]
)
def test_outage_spreads_around_a_dependency_cycle_and_ends_with_its_cause(fault: dict[str, Any]) -> None:
    services = {
        "a": service(on("w2"), needs={"b": "fail"}),
        "b": service(on("w2"), needs={"c": "fail"}),
        "c": service(on("w1"), needs={"a": "fail"}),
        "user": service(on("m1"), needs={"a": "fail"}),
    }

    result = run(services, fault)

    assert [[serving(result, name, at) for name in services] for at in (9, 15, None)] == [[1] * 4, [0] * 4, [1] * 4]


def test_peers_recover_when_a_service_outside_their_cycle_does() -> None:
    services = {
        "a": service(on("w2"), needs={"b": "fail", "db": "fail"}),
        "b": service(on("w2"), needs={"a": "fail"}),
        "db": service(on("w1")),
    }

    result = run(services, DB_OFF)

    assert [[serving(result, name, at) for name in "ab"] for at in (9, 15, None)] == [[1, 1], [0, 0], [1, 1]]
