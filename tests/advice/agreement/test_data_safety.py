"""`plan`, `survive` and `sweep --target` agree on whether a design is safe for its data."""

import json
from pathlib import Path
from typing import Any

import pytest

from tests.advice.survive.conftest import Survive, on, write_stack
from tests.support.command import Command

NODES = "--managers 1 --workers 1"
WEB = {"ports": ["80:80"], "environment": {"DB_HOST": "db"}}
DB = {"image": "postgres:16", "volumes": ["store:/var/lib/postgresql/data"]}
TWICE = {"deploy": {"replicas": 2, "placement": {"max_replicas_per_node": 1}}}
ON_M1 = "node.hostname == m1"
START_FIRST = {"order": "start-first"}


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(
    ("keys", "verdict", "reason"),
    [
        (on(ON_M1), "meets", ""),
        (TWICE, "misses", "db splits its data"),
        (on(mode="global"), "misses", "db splits its data"),
        (on(mode="global") | {"x-sim": {"accept": "split-data"}}, "meets", ""),
        (TWICE | {"command": "run-standby"}, "undecided", "db possibly splits its data"),
        (TWICE | {"volumes": ["nfs:/var/lib/postgresql/data"]}, "misses", "db has two writers"),
        (on(ON_M1, replicas=2), "misses", "db can have two writers"),
        (on(ON_M1, update_config=START_FIRST), "misses", "db can have two writers"),
        ({}, "misses", "db can lose data"),
    ],
)
def test_a_design_misses_a_target_if_survive_has_an_error_about_its_data(
    survive: Survive, command: Command, keys: Any, verdict: str, reason: str
) -> None:
    surveyed = survive({"web": WEB, "db": DB | keys}, f"{NODES} --failure update")
    failures = "--set 'timeline=[{kill: web, mtbf: 1d}]' --set duration=2d"

    command(f"sweep site.yml {NODES} {failures} --target 90% --seeds 1..2 -j 1 -o '' --json sweep.json")

    target = json.loads(Path("sweep.json").read_text())["variants"][0]["target"]
    assert (target["verdict"], target["reason"]) == (verdict, reason)
    assert surveyed.code == (verdict == "misses")


def test_the_replicas_of_a_plain_database_are_advised_to_become_one(survive: Survive, command: Command) -> None:
    Path(write_stack({"web": WEB})).rename("old.yml")
    surveyed = survive({"web": WEB, "db": DB | on(replicas=2)}, "--managers 1 --workers 2 --failure update --all")
    planned = command(f"plan site.yml --from old.yml --stack site {NODES}")

    for text in (surveyed.text, planned.text):
        assert "error[split-data]" in text
        assert "run one replica that is pinned" in text
        assert "mode: global" not in text


@pytest.mark.parametrize("replicas", [1, 2])
def test_the_order_is_not_blamed_for_replicas_that_must_share_a_node(command: Command, replicas: int) -> None:
    app = {"volumes": ["store:/data"]}
    Path(write_stack({"app": app | on(ON_M1, update_config=START_FIRST)})).rename("old.yml")
    write_stack({"app": app | {"image": "app:2"} | on(ON_M1, replicas=replicas, update_config=START_FIRST)})

    text = command(f"plan site.yml --from old.yml --stack site {NODES}").text

    assert ("Two replicas run on m1" in text, "With start-first" in text) == (replicas == 2, replicas == 1)


def test_a_log_folder_is_not_named_as_the_data_of_two_writers(survive: Survive) -> None:
    app = {"volumes": ["/srv/files:/app/uploads", "/srv/logs:/app/logs"], **on(update_config=START_FIRST)}

    out = survive({"app": app}, "--managers 1 --workers 0 --failure update")

    finding = str(out.findings["two-writers", "app"])
    assert "/srv/files" in finding and "/srv/logs" not in finding


@pytest.mark.parametrize(
    ("step", "reason"),
    [
        ("scale: web, replicas: 2", ""),
        ("scale: db, replicas: 1", ""),
        ("scale: db, replicas: 2", "db can have two writers"),
        ("update: db, deploy: {replicas: 2}", "db can have two writers"),
        ("deploy: next.yml", "db can have two writers"),
    ],
)
def test_a_second_writer_from_the_timeline_misses_a_target(command: Command, step: str, reason: str) -> None:
    Path(write_stack({"web": WEB, "db": DB | on(ON_M1, replicas=2)})).rename("next.yml")
    write_stack({"web": WEB, "db": DB | on(ON_M1)})
    timeline = f"--set 'timeline=[{{kill: web, mtbf: 1d}}, {{at: 1d, {step}}}]' --set duration=2d"

    out = command(f"sweep site.yml {NODES} {timeline} --target 90% --seeds 1..2 -j 1 -o ''")

    assert out.code == bool(reason)
    assert (f"Whatever the uptime, {reason}." in out.text) == bool(reason)
    assert (f"Data at risk: {reason}" in out.text) == bool(reason)


@pytest.mark.usefixtures("without_fixes")
@pytest.mark.parametrize(("volume", "per_node", "code"), [("store", 1, 0), ("store", 2, 1), ("nfs", 1, 1)])
def test_accepting_split_data_covers_a_second_replica_only_if_it_has_its_own_files(
    survive: Survive, command: Command, volume: str, per_node: int, code: int
) -> None:
    db = DB | {"volumes": [f"{volume}:/var/lib/postgresql/data"], "x-sim": {"accept": "split-data"}}
    deploy = {"placement": {"max_replicas_per_node": per_node}}
    Path(write_stack({"db": db | {"deploy": deploy}})).rename("old.yml")

    surveyed = survive({"db": db | {"deploy": deploy | {"replicas": 2}}}, NODES)
    planned = command(f"plan site.yml --from old.yml --stack site {NODES}")

    assert (planned.code, surveyed.code) == (code, code)
