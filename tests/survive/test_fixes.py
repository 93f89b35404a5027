"""Every fix is measured, is safe for the data, and does in Docker what it does in the simulator."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from tests.survive.conftest import Survive, hits_of, on

ROOT = Path(__file__).parents[2]
STACKS = [
    Path(__file__).with_name("ten.yml"),
    *(ROOT / "scenarios" / name for name in ("shop.yml", "voting-app.yml")),
    *(ROOT / "tests/compose/stacks" / f"{name}.yml" for name in ("blog", "monitoring", "polls", "relay", "legacy")),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "failure", "cause", "change"),
    [
        ({}, "gone", "one-replica", "replicas: 2"),
        ({}, "update", "stop-first", "update_config.order: start-first"),
        ({"deploy": {"replicas": 2}}, "missing-image", "no-rollback", "failure_action: rollback"),
        ({"deploy": {"update_config": {"failure_action": "rollback"}}}, "late-crash", "short-monitor", "monitor: 90s"),
        ({"deploy": {"restart_policy": {"max_attempts": 1}}}, "registry", "restart-policy", "max_attempts: 0"),
        ({"deploy": {"replicas": 2}, "x-sim": {"stop": "25s"}}, "update", "killed", "stop_grace_period: 30s"),
        ({"volumes": ["store:/data"]}, "gone", "empty-volume", "constraints: [node.labels.data.site_store == true]"),
    ],
)
def test_a_fix_is_written_and_removes_its_finding(
    service: dict[str, Any], failure: str, cause: str, change: str, survive: Survive
) -> None:
    found = survive({"app": service}, f"--managers 1 --workers 2 --node m1:availability=drain --failure {failure}")

    fix = found.hits[cause, "app"]["fixes"][0]
    assert (fix["changes"][0]["change"], fix["written"], fix["removes"]) == (change, True, True)


def test_a_fix_names_the_file_and_line_that_sets_the_key(survive: Survive) -> None:
    Path("base.yml").write_text("services:\n  app:\n    image: a:1\n    deploy:\n      replicas: 3\n")
    Path("prod.yml").write_text("services:\n  app:\n    deploy:\n\n      mode: replicated\n      replicas: 1\n")

    found = survive("base.yml", "-c prod.yml --workers 0 --failure reboots")

    assert "fix prod.yml:6 replicas: 2: down " in found.text


def test_a_fix_that_the_file_version_does_not_allow_is_tested_and_not_written(survive: Survive) -> None:
    found = survive({"app": {}}, "--failure update --fix fix.yml", version="3.3")

    fix = found.hits["stop-first", "app"]["fixes"][0]
    assert 'needs version: "3.4"' in fix["changes"][0]["change"]
    assert (fix["written"], fix["after"]) == (False, "unaffected")
    assert "order" not in Path("fix.yml").read_text()


def test_a_fix_that_does_harm_is_withdrawn(survive: Survive) -> None:
    """Two containers do not fit on the node, so with start-first the update would never end."""
    app = on("node.hostname == w1", resources={"reservations": {"memory": "3G"}})

    found = survive({"app": app}, "--node w1:memory=4GiB --failure update --fix fix.yml")

    assert "start-first" not in Path("fix.yml").read_text()
    assert [hit["status"] for hit in hits_of(found.data["fixed"]).values()] == ["remains"]


@pytest.mark.slow
@pytest.mark.parametrize("volume", ["store:/data", "/srv/app:/data", "nfs:/data"])
def test_a_service_that_writes_data_gets_no_second_container(volume: str, survive: Survive) -> None:
    found = survive({"db": {"volumes": [volume]}}, "--fix fix.yml --all")

    for text in (found.text, Path("fix.yml").read_text()):
        assert "replicas:" not in text
        assert "start-first" not in text


def test_the_override_keeps_a_name_that_yaml_would_read_as_a_boolean(survive: Survive) -> None:
    found = survive({"on": {}}, "--failure update --fix fix.yml")

    assert found.data["fixed"]["findings"] == []
    assert "'on':" in Path("fix.yml").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("stack", STACKS, ids=lambda path: path.stem)
def test_the_override_does_what_it_claims_and_docker_accepts_it(stack: Path, survive: Survive) -> None:
    original = stack.read_bytes()

    found = survive(stack, "--stand-in --fix fix.yml")
    again = survive(stack, "--stand-in -c fix.yml")

    after = hits_of(found.data["fixed"])
    claimed = {key for key, hit in found.hits.items() if any(f["written"] and f["removes"] for f in hit["fixes"])}
    assert claimed
    assert not claimed & set(again.hits)
    assert set(again.hits) == set(after)
    assert "new" not in {hit["status"] for hit in after.values()}
    assert stack.read_bytes() == original
    if shutil.which("docker") is None:
        pytest.skip("the docker client is not installed")
    merged = subprocess.run(
        ["docker", "stack", "config", "-c", str(stack), "-c", "fix.yml"], capture_output=True, text=True, check=False
    )
    assert merged.returncode == 0, merged.stderr
    yaml = YAML(typ="safe")
    for name, keys in yaml.load(Path("fix.yml"))["services"].items():
        deploy = yaml.load(merged.stdout)["services"][name]["deploy"]
        assert keys.get("deploy", {}).get("replicas") in (None, deploy.get("replicas"))
        assert keys.get("deploy", {}).get("update_config", {}).keys() <= deploy.get("update_config", {}).keys()


def test_a_disabled_health_check_gets_advice_because_an_override_cannot_enable_it(survive: Survive) -> None:
    found = survive({"app": {"healthcheck": {"disable": True}}}, "--failure unhealthy")

    assert "advice site.yml:5 enable the healthcheck" in found.text


@pytest.mark.slow
def test_a_stack_that_does_not_come_up_is_fixed_and_then_surveyed(survive: Survive) -> None:
    app = {"x-sim": {"needs": "db"}, "deploy": {"restart_policy": {"max_attempts": 2}}}

    found = survive({"db": {"x-sim": {"listen": "30s"}}, "app": app}, "--failure update --fix fix.yml")

    assert found.hits["restart-policy", "app"]["fixes"][0]["after"] == "it starts"
    assert "ran 1 failure case with it" in found.text


def test_one_reason_for_not_starting_does_not_hide_the_next(survive: Survive) -> None:
    app = {"deploy": {"replicas": 9}, "healthcheck": {"test": "check", "interval": "2s"}, "x-sim": {"listen": "20s"}}

    found = survive({"app": app}, networks={"default": {"ipam": {"config": [{"subnet": "10.9.0.0/28"}]}}})

    assert "/22], start_period: 30s: afterwards: it starts" in found.text
