"""Each change of a service's mounts has a kind of risk, and a basis that says whether it is certain."""

import pytest

from swarmsim.scenario.workload.data_risks import data_risks
from swarmsim.scenario.workload.unchecked import not_checked, unchecked, unchecked_upgrades
from tests.scenario.workload.stacks import NAME, Keys, layout, service, site

PG, OWN = "/var/lib/postgresql/data", "example/index:1"
POSTGRES = service("postgres:16", f"rows:{PG}")
INDEX = {"data": "/index"}


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        (POSTGRES, []),
        (service("postgres:16"), ["no-volume catalogue"]),
        (service("postgres:16", PG), ["anonymous docker"]),
        (service("postgres:16", "rows:/pg"), ["no-volume catalogue"]),
        (service("postgres:16", "rows:/pg", environment={"PGDATA": "/pg"}), []),
        (service("postgres:16", "rows:/pg", "/srv/pg.conf:/etc/pg.conf:ro"), ["no-volume not-known"]),
        (service("postgres:16", "rows:/pg", sim={"data": "/pg"}), []),
        (service("postgres:16", command="pg_dump -h db"), []),
        (service("postgres:16", sim={"role": "stateless"}), []),
        (service("rabbitmq:4", "rows:/var/lib/rabbitmq"), ["hostname catalogue"]),
        (service("redis:7"), []),
        (service("redis:7", command="redis-server --appendonly yes"), ["no-volume catalogue"]),
        (service("redis:7", sim={"data": "/data"}), ["no-volume catalogue"]),
        (service("cockroachdb/cockroach:v24.1.0"), ["no-volume docker"]),
        (service("grafana/loki:3.4.2"), ["no-volume not-known"]),
        (service("grafana/grafana-enterprise:11.0.0", "rows:/data"), ["no-volume not-known"]),
        (service("grafana/grafana-enterprise:11.0.0", "rows:/var/lib/grafana"), []),
        (service(OWN), []),
        (service(OWN, "rows:/indx", sim=INDEX), ["no-volume catalogue"]),
        (service(OWN, "rows:/index", sim=INDEX), []),
        (service(OWN, "rows:/index", sim={"data": ["/index", "/wal"]}), ["no-volume catalogue"]),
        (service(OWN, "rows:/pg", sim={"like": "postgres"}), ["no-volume catalogue"]),
        (service(OWN, "rows:/pg", labels={"x-sim.like": "postgres"}), ["no-volume catalogue"]),
        (service(OWN, f"rows:{PG}", sim={"like": "postgres"}), []),
        (service("mongo:7", "rows:/data/db", sim={"like": "postgres"}), []),
    ],
)
def test_the_risks_of_a_restart(keys: Keys, expected: list[str]) -> None:
    own = layout(keys)

    assert [f"{risk.kind} {risk.basis}" for risk in data_risks(own, own)] == expected


@pytest.mark.parametrize(
    ("old", "mounts", "expected"),
    [
        (POSTGRES, [f"more:{PG}"], ["other-storage docker"]),
        (service(OWN, "./a/users:/users"), ["./b/users:/users"], ["other-storage not-known"]),
        (service(OWN, "./a/uploads:/uploads"), ["./b/uploads:/uploads"], ["other-storage docker"]),
        (POSTGRES, [], ["other-storage docker"]),
        (POSTGRES, ["rows:/pg"], ["other-storage catalogue"]),
        (POSTGRES, [f"rows:{PG}", "more:/backups"], []),
        (POSTGRES, [f"rows:{PG}", f"more:{PG}/base"], ["other-storage catalogue"]),
        (service("postgres:16", "rows:/pg"), [f"rows:{PG}"], ["no-volume catalogue"]),
        (service(OWN, "rows:/data"), ["more:/data"], ["other-storage docker"]),
        (service(OWN, "rows:/indx"), ["rows:/index"], ["other-storage not-known"]),
        (service(OWN, "rows:/app/data"), ["rows:/app"], ["other-storage not-known"]),
        (service(OWN, "rows:/data"), ["rows:/data/db"], ["other-storage not-known"]),
        (service(OWN, "/srv/a:/uplods"), ["/srv/a:/uploads"], ["other-storage not-known"]),
        (service(OWN, "rows:/index", sim=INDEX), ["rows:/indx"], ["other-storage catalogue"]),
        (service(OWN, "rows:/indx", sim=INDEX), ["rows:/index"], ["no-volume catalogue"]),
    ],
)
def test_the_risks_of_other_mounts(old: Keys, mounts: list[str], expected: list[str]) -> None:
    risks = data_risks(layout(old), layout(old | {"volumes": mounts}))

    assert [f"{risk.kind} {risk.basis}" for risk in risks] == expected


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ({}, {}, ["any-node docker"]),
        ({"w1"}, {"w1"}, []),
        ({"w1"}, {"w2"}, ["other-node docker"]),
        ({"w1"}, {}, ["any-node docker"]),
    ],
)
def test_the_risks_of_other_nodes(old: set[str], new: set[str], expected: list[str]) -> None:
    placements = ({"constraints": [f"node.hostname == {node}" for node in nodes]} for nodes in (old, new))

    risks = data_risks(*(layout(POSTGRES | {"deploy": {"placement": each}}, workers=2) for each in placements))

    assert [f"{risk.kind} {risk.basis}" for risk in risks] == expected


def test_a_doubt_about_the_data_folder_names_the_key_that_settles_it() -> None:
    new = layout(service("postgres:16", "rows:/pg", "/srv/pg.conf:/etc/pg.conf:ro"))
    settled = layout(service("postgres:16", "rows:/pg", "/srv/pg.conf:/etc/pg.conf:ro") | {"x-sim": {"data": "/pg"}})

    (risk,) = data_risks(layout(POSTGRES), new)

    assert "x-sim: {data: PATH}" in risk.doubt
    assert data_risks(layout(POSTGRES), settled) == []


@pytest.mark.parametrize(
    ("old", "new", "is_listed"),
    [
        (service(OWN, "rows:/data"), "example/index:2", True),
        (service("example/index:1.4.1", "rows:/things"), "example/index:1.4.2", True),
        (service("example/index:4f0b45e", "rows:/data"), "example/index:9a11c8f", True),
        (service("grafana/loki:3.4.2", "rows:/loki"), "grafana/loki:3.4.3", True),
        (service(OWN, "rows:/data"), OWN, False),
        (service(OWN), "example/index:2", False),
        (service(OWN, "rows:/cache"), "example/index:2", False),
        (service(OWN, "rows:/data", sim={"role": "stateless"}), "example/index:2", False),
        (service("example/own:16.1", f"rows:{PG}", sim={"like": "postgres"}), "example/own:16.2", False),
        (service("postgres:16.1", f"rows:{PG}"), "postgres:16.2", False),
    ],
)
def test_a_new_tag_of_an_unknown_image_with_data_is_not_checked(old: Keys, new: str, is_listed: bool) -> None:
    assert len(unchecked_upgrades(site(old), site(old | {"image": new}), [NAME])) == is_listed


@pytest.mark.parametrize(
    ("keys", "is_listed"),
    [
        (service("grafana/loki:3.4.2", "rows:/lokii"), True),
        (service("grafana/loki:3.4.2", "/srv/log_data:/lokii"), True),
        (service("n8nio/n8n:1.80.0", "rows:/data"), True),
        (service("grafana/loki:3.4.2", "rows:/loki", sim={"data": "/loki"}), False),
        (service("grafana/grafana:11.0.0", "rows:/var/lib/grafana"), False),
    ],
)
def test_the_folder_of_a_program_that_is_only_guessed_is_not_checked(keys: Keys, is_listed: bool) -> None:
    assert len(unchecked(site(keys), [NAME])) == is_listed


def test_only_a_phrase_about_data_brings_the_advice_to_back_up() -> None:
    about_data = unchecked(site(service("grafana/loki:3.4.2", "rows:/loki")), [NAME])

    assert "Back up" in not_checked([*about_data, "the times"])
    assert "Back up" not in not_checked(["the times"])
