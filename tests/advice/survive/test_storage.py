"""Tests which mounts count as a service's data, and that no fix separates a service from its data."""

import re
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from swarmsim.api.mounts import local_data, shared_data
from swarmsim.api.specs import ContainerSpec, Mount
from tests.advice.survive.conftest import Survive, findings_of, on

SMALL = "--managers 1 --workers 2 --node m1:availability=drain"


def written(service: str) -> dict[str, Any]:
    return dict(YAML(typ="safe").load(Path("fix.yml"))["services"].get(service, {}).get("deploy", {}))


@pytest.mark.parametrize(
    ("path", "is_data"),
    [
        *((path, False) for path in ("/", "/var/run", "/run/", "/sys", "/var/log", "/etc/localtime", "/tmp/app.sock")),
        *((path, False) for path in ("/var/lib/docker/", "/var/lib/docker/volumes", "/var/lib/docker/containers")),
        *((path, True) for path in ("/system/db", "/development", "/var/lib/mysql", "/var/lib/docker/volumes/db")),
        *((path, False) for path in ("/usr", "/usr/bin/docker", "/usr/share/zoneinfo/UTC")),
        *((path, True) for path in ("/usr/local/mysql", "/usr/share/elasticsearch/data")),
    ],
)
def test_system_folders_of_the_host_are_not_data(path: str, is_data: bool) -> None:
    assert Mount("bind", "/data", path).local_data == path * is_data


@pytest.mark.parametrize(
    ("driver", "kind", "local", "shared"),
    [("", "tmpfs", 0, 0), ("", "none", 1, 0), ("local-persist", "", 1, 0), ("", "fuse.sshfs", 0, 1), ("ebs", "", 0, 1)],
)
def test_a_volume_is_local_shared_or_in_memory(driver: str, kind: str, local: int, shared: int) -> None:
    mount = Mount("volume", "/data", "store", volume_driver=driver, options={"driver_opts": {"type": kind}})
    container = ContainerSpec("app:1", mounts=(mount,))

    assert (len(local_data(container)), len(shared_data(container))) == (local, shared)


def test_an_anonymous_volume_is_lost_by_every_update_and_gets_no_second_container(survive: Survive) -> None:
    out = survive({"db": {"volumes": ["/data"]}}, f"{SMALL} --failure update --fail-on data --all")

    finding = out.findings["empty-volume", "db"]
    assert (out.code, finding["effect"], finding["severe"]) == (1, "loses its data", True)
    assert "start-first" not in out.text


def test_a_database_image_gets_no_second_replica_in_the_override(survive: Survive) -> None:
    out = survive({"db": {"image": "bitnami/postgresql:16"}}, f"{SMALL} --failure drain --fix fix.yml")

    assert not [
        fix for finding in out.findings.values() for fix in finding["fixes"] if "replicas" in str(fix["changes"])
    ]
    assert not written("db")


def test_service_that_reads_pinned_data_is_pinned_to_the_same_node(survive: Survive) -> None:
    stack = {"app": {"volumes": ["store:/data"], **on("node.hostname == w1")}, "web": {"volumes": ["store:/www:ro"]}}

    out = survive(stack, f"{SMALL} --failure drain --fix fix.yml")

    assert out.findings["empty-volume", "web"]["effect"] == "does not see the data of app"
    assert written("web") == {"placement": {"constraints": ["node.hostname == w1"]}}
    assert ("empty-volume", "web") not in findings_of(out.data["fixed"])


def test_services_that_share_a_volume_are_pinned_with_one_label(survive: Survive) -> None:
    stack = {"app": {"volumes": ["store:/data", "/srv/www:/www"]}, "cron": {"volumes": ["store:/data"]}}

    out = survive(stack, "--failure gone --fix fix.yml")

    assert written("app")["placement"] == written("cron")["placement"]
    assert "empty-volume" not in {cause for cause, _ in findings_of(out.data["fixed"])}


def test_services_on_different_nodes_are_meant_to_have_their_own_copies(survive: Survive) -> None:
    stack = {name: {"volumes": ["/srv/db:/db"], **on(f"node.role == {name}")} for name in ("manager", "worker")}

    out = survive(stack, "--managers 1 --workers 2 --failure deploy")

    assert not out.findings


def test_earlier_probes_only_shorten_the_outage_of_a_single_writer_and_are_advice(survive: Survive) -> None:
    db = {"volumes": ["nfs:/data"], "healthcheck": {"test": "check", "interval": "1m"}}

    fix = survive({"db": db}, f"{SMALL} --failure update").findings["one-writer", "db"]["fixes"][0]

    before, after = map(float, re.findall(r"[\d.]+(?= s)", fix["assumes"]))
    assert (fix["changes"][0]["change"], fix["written"], fix["after"]) == ("start_period: 30s", False, None)
    assert before - after == pytest.approx(55, abs=1)


def test_replicas_with_local_data_get_a_warning_that_a_rollback_can_overlap(survive: Survive) -> None:
    queue = {"volumes": ["store:/data"], "deploy": {"replicas": 3, "placement": {"max_replicas_per_node": 1}}}

    out = survive({"queue": queue}, "--managers 1 --workers 2 --failure missing-image --fix fix.yml")

    assert not written("queue")
    assert "while its old container is still stopping" in out.findings["no-rollback", "queue"]["fixes"][0]["confirm"]


@pytest.mark.parametrize(("more", "is_pinned"), [([], False), (["store:/data"], True)])
def test_a_configuration_file_is_no_reason_to_pin_a_service(more: list[str], is_pinned: bool, survive: Survive) -> None:
    proxy = {"volumes": ["./proxy.conf:/etc/proxy.conf", *more]}

    out = survive({"proxy": proxy}, f"{SMALL} --failure drain --fix fix.yml")

    assert ("empty-volume", "proxy") in out.findings
    assert ("placement" in written("proxy")) == is_pinned
    assert ("Move ./proxy.conf to configs" in out.text) != is_pinned


def test_a_volume_name_of_one_letter_is_explained(survive: Survive) -> None:
    assert "as a Windows drive" in survive({"db": {"volumes": ["d:/data"]}}, f"{SMALL} --failure update").text


def test_the_outage_of_an_update_is_not_blamed_on_pinning(survive: Survive) -> None:
    out = survive({"db": {"volumes": ["store:/data"], **on("node.hostname == w1")}}, f"{SMALL} --failure update")

    assert list(out.findings) == [("one-writer", "db")]


@pytest.mark.parametrize(
    ("order", "failure"), [("start-first", "update"), ("stop-first", "update"), ("start-first", "power")]
)
def test_replicas_that_always_share_a_volume_are_not_blamed_on_a_failure(
    order: str, failure: str, survive: Survive
) -> None:
    api = {"volumes": ["store:/app/uploads"], "deploy": {"replicas": 2, "update_config": {"order": order}}}

    out = survive({"api": api}, f"--managers 1 --workers 0 --failure {failure}")

    block = out.text.partition("api has two writers all the time")[2].partition("again:")[0]
    assert "replicas: 2" in block
    assert "always share volume" in block
