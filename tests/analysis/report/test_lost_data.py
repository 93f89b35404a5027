"""The report says when a new container lacks the data of the one before it (docs/running.md#data-that-stays-behind)."""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.data.lost_data import find_missing_data
from swarmsim.analysis.report.page import full_lines

DATA = "/var/lib/mysql"
EXPORT = {"driver_opts": {"type": "nfs", "device": ":/db", "o": "addr=10.0.0.1"}}
VOLUMES = {"old": {}, "new": {}, "filled": {"external": True}, "nfs": EXPORT, "alias": EXPORT}


def stack(volumes: list[Any], **keys: Any) -> dict[str, Any]:
    return {"services": {"db": {"image": "mysql:8", "volumes": volumes, **keys}}, "volumes": VOLUMES}


def deploy(folder: Path, *stacks: dict[str, Any]) -> swarmsim.Result:
    """Deploy the stacks one after another on a single node."""
    for i, content in enumerate(stacks):
        (folder / f"{i}.yml").write_text(json.dumps(content))
    timeline = [{"at": f"{20 * i}s", "deploy": f"{i}.yml"} for i in range(1, len(stacks))]
    keys = {"cluster": {"managers": 1}, "stack": {"file": "0.yml", "name": "s"}, "timeline": timeline}
    (folder / "run.yaml").write_text(json.dumps(keys))
    return swarmsim.run(folder / "run.yaml")


def run(entry: dict[str, Any], volumes: list[Any], **keys: Any) -> swarmsim.Result:
    timeline = [{"at": "20s", **entry}]
    return swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, **stack(volumes, **keys), timeline=timeline))


def report(result: swarmsim.Result) -> str:
    return " ".join(word for line in full_lines(result) for word in line.text.split() if word != "│")


def subpath(path: str) -> dict[str, Any]:
    return {"type": "volume", "source": "old", "target": DATA, "volume": {"subpath": path}}


@pytest.mark.parametrize(
    ("before", "after", "reason", "place"),
    [
        (f"old:{DATA}", f"new:{DATA}", "it mounts an empty volume, s_new, instead of", "on m1 (volume s_old)"),
        (f"old:{DATA}", f"filled:{DATA}", "it mounts volume filled instead of", "on m1 (volume s_old)"),
        (f"/srv/a:{DATA}", f"/srv/b:{DATA}", "it mounts /srv/b instead of /srv/a", "on m1 (/srv/a)"),
        (f"/srv/a:{DATA}", f"new:{DATA}", "it mounts an empty volume, s_new, instead of", "on m1 (/srv/a)"),
        (f"old:{DATA}", None, "volume s_old is no longer mounted", "on m1 (volume s_old)"),
        (f"old:{DATA}", DATA, "it mounts an anonymous volume instead of", "on m1 (volume s_old)"),
        (f"old:{DATA}", "old:/data", "volume s_old is now mounted at /data", "on m1 (volume s_old)"),
        (f"old:{DATA}", f"nfs:{DATA}", "it mounts volume s_nfs instead of", "on m1 (volume s_old)"),
        (f"nfs:{DATA}", f"new:{DATA}", "it mounts an empty volume", "(volume s_nfs)"),
        (subpath("a"), subpath("b"), "it mounts volume s_old/b instead of", "on m1 (volume s_old/a)"),
    ],
)
def test_a_deploy_that_mounts_other_storage_leaves_the_data_behind(
    before: Any, after: Any, reason: str, place: str, tmp_path: Path
) -> None:
    text = report(deploy(tmp_path, stack([before]), stack([after] if after else [])))

    assert f"s_db.1 starts on m1 without its data: {reason}" in text
    assert f"data left behind: s_db.1 {place}" in text
    assert "data on one node only" not in text
    assert "data lost" not in text


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (stack([f"old:{DATA}"]), stack([f"old:{DATA}", "new:/backup"])),
        (stack([f"old:{DATA}"]), stack([f"old:{DATA}:ro"])),
        (stack([f"old:{DATA}"]), stack(["old:/data"], command="--datadir=/data")),
        (stack([f"/srv/a:{DATA}"]), stack([f"/srv/a/:{DATA}/"])),
        (stack([f"/srv/mysql:{DATA}"], image="app:1"), stack(["/srv:/var/lib"], image="app:1")),
        (stack([f"nfs:{DATA}"]), stack([f"alias:{DATA}"])),
        (stack([f"old:{DATA}", "./a.cnf:/my.cnf", "new:/logs"]), stack([f"old:{DATA}", "./b.cnf:/my.cnf"])),
    ],
)
def test_a_deploy_that_keeps_the_data_in_reach_is_not_reported(
    before: dict[str, Any], after: dict[str, Any], tmp_path: Path
) -> None:
    result = deploy(tmp_path, before, after)

    assert len(result.container_specs) == 2
    assert find_missing_data(result) == []


def test_a_volume_that_was_used_before_is_not_called_empty(tmp_path: Path) -> None:
    result = deploy(tmp_path, *(stack([f"{name}:{DATA}"]) for name in ("old", "new", "old")))

    assert ["empty" in data.reason for data in find_missing_data(result)] == [True, False]


@pytest.mark.parametrize("volumes", [[f"new:{DATA}"], []])
def test_an_update_of_the_mounts_leaves_the_data_behind(volumes: list[str]) -> None:
    text = report(run({"update": "db", "volumes": volumes}, [f"old:{DATA}"]))

    assert "data left behind: db.1 on m1 (volume old)" in text


RESTART = {"update": "db", "deploy": {"restart_policy": {"condition": "on-failure"}}}


@pytest.mark.parametrize(
    ("entry", "volumes", "place"),
    [
        (RESTART, [], "no volume"),
        (RESTART, ["./my.cnf:/etc/mysql/my.cnf"], "no volume"),
        (RESTART, ["/srv:/var/lib"], "no volume"),
        (RESTART, [DATA], f"anonymous volume at {DATA}"),
        ({"kill": "db.1"}, [], "no volume"),
        ({"update": "db", "volumes": [f"new:{DATA}"]}, [], "no volume"),
    ],
)
def test_a_database_without_a_named_volume_loses_its_data_with_its_container(
    entry: dict[str, Any], volumes: list[str], place: str
) -> None:
    text = report(run(entry, volumes))

    assert "db.1 starts on m1 without its data: " in text
    assert f"data lost: db.1 on m1 ({place})" in text


@pytest.mark.parametrize(
    ("entry", "volumes", "image"),
    [
        (RESTART, [f"old:{DATA}"], "mysql:8"),
        (RESTART, [f"nfs:{DATA}"], "mysql:8"),
        (RESTART, [{"type": "tmpfs", "target": DATA}], "mysql:8"),
        (RESTART, [], "redis:7"),
        (RESTART, ["/var/cache/nginx"], "nginx:1"),
        ({"scale": "db", "replicas": 2}, [], "mysql:8"),
    ],
)
def test_no_data_is_lost_if_it_is_on_a_volume_or_disposable_or_the_container_stays(
    entry: dict[str, Any], volumes: list[Any], image: str
) -> None:
    assert find_missing_data(run(entry, volumes, image=image)) == []


def test_a_database_that_a_later_deploy_creates_loses_its_data_too(tmp_path: Path) -> None:
    first = {"services": {"web": {"image": "web:1"}}}

    text = report(deploy(tmp_path, first, stack([]), stack([], image="mysql:9")))

    assert "data lost: s_db.1 on m1 (no volume)" in text


def test_a_service_that_loses_its_data_without_an_outage_is_not_unaffected() -> None:
    result = run(RESTART, [], deploy={"update_config": {"order": "start-first"}})

    assert "no outage" not in report(result)
    assert "without its data" in str(result.html())


@pytest.mark.parametrize(("folder", "is_in_volume"), [(DATA, True), ("/var/lib/other/data", False)])
def test_a_volume_is_named_as_the_place_of_the_data_only_if_it_has_the_data(folder: str, is_in_volume: bool) -> None:
    text = report(swarmsim.run(swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, **stack([f"old:{folder}"]))))

    assert ("data on one node only" in text) == is_in_volume
    assert (f"data at risk: db.1 (no volume is mounted at its data folder {DATA})" in text) != is_in_volume
