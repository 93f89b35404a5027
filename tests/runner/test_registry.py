"""The registry: missing images, and images for some platforms only (docs/scenarios.md#cluster)."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.page import full_lines
from swarmsim.api.states import TaskState
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.trace.events import ClientSaid, ContainerStarted, EntryNotFired, ImagePulled, TagFollowed, TaskChanged

MISSING = "manifest for redis:8 not found: manifest unknown: manifest unknown"
UNREACHABLE = "the registry of redis:8 cannot be reached: timeout while waiting for connection"
DENIED = (
    "pull access denied for redis, repository does not exist or may require 'docker login': "
    "denied: requested access to the resource is denied"
)
ARM = {"platform": "linux/aarch64"}
REDIS = {"redis": {"image": "redis:7", "deploy": {"replicas": 1}}}


def run(images: dict[str, Any], **settings: Any) -> Any:
    cluster = {"managers": 1, "workers": 2, "defaults": ARM, "images": images, **settings.pop("cluster", {})}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=REDIS, duration="60s", **settings), seed=1)


def test_an_image_for_another_platform_fits_no_node() -> None:
    pending = {"service": "redis", "pending": 1, "error": "no suitable node (unsupported platform on 3 nodes)"}

    result = run({"docker.io/library/redis:7": "linux/amd64"}, expect=[pending, {"convergence": "waived"}])

    assert result.passed


def test_tasks_go_to_the_nodes_of_a_platform_that_the_image_is_made_for() -> None:
    result = run({"redis:7": ["linux/amd64"]}, cluster={"nodes": {"w2": {"platform": "linux/x86_64"}}})

    assert {container.node for container in result.cluster.containers()} == {"w2"}


def test_an_update_to_an_image_that_is_missing_is_paused() -> None:
    update = {"at": "20s", "update": "redis", "image": "redis:8"}
    expect = [{"service": "redis", "update": "paused"}, {"service": "redis", "serving": 0}, {"convergence": "waived"}]

    result = run({"redis:8": "missing"}, timeline=[update], expect=expect)

    assert result.passed
    assert any(task.last.error == MISSING for task in result.history.tasks.by_id.values())


@pytest.mark.parametrize(("state", "error"), [("", MISSING), ("unreachable", UNREACHABLE), ("unauthorized", DENIED)])
def test_a_failed_pull_has_the_registrys_error_and_still_matches_no_such_image(state: str, error: str) -> None:
    texts = {"new": error, "old": "No such image: redis:8", "other": "No such image: redis:7"}
    timeline: list[Any] = [{"at": "9s", "registry": "nodes", "is": state}] if state else []
    timeline.append({"at": "10s", "update": "redis", "image": "redis:8"})
    for name, text in texts.items():
        timeline.append({"when": {"event": "TaskChanged", "error": text}, "drain": "w1", "name": name})

    result = run({"redis:8": "missing"}, timeline=timeline)

    assert [recorded.event.entry for recorded in result.trace.of(EntryNotFired)] == ["other"]


def test_a_missing_image_must_be_one_that_the_run_uses() -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services=REDIS)

    with pytest.raises(SwarmsimError, match="no service has the image `redis:8`; the images are redis:7"):
        scenario.mark_missing(["redis:8"])


def test_invalid_platform_is_rejected() -> None:
    with pytest.raises(ScenarioError, match="`arm` is not a valid platform"):
        run({"redis:7": "arm"})


def test_without_the_registry_only_a_node_that_has_the_image_starts_it_again() -> None:
    """The image is known by its digest, so no lookup is needed. For a new tag, client and node each wait 15 s."""
    timeline = [
        {"at": "10s", "registry": "nodes", "is": "unreachable"},
        {"at": "20s", "kill": "redis.1"},
        {"at": "50s", "update": "redis", "image": "redis:8"},
    ]
    back = {"service": "redis", "running": 1, "within": "5s..7s", "after": "kill"}
    expect = [back, {"service": "redis", "update": "paused"}, {"convergence": "waived"}]
    scenario = swarmsim.Scenario(
        cluster={"managers": 1}, services=REDIS, timeline=timeline, expect=expect, duration="90s"
    )

    result = swarmsim.run(scenario, seed=1)

    assert [verdict.state for verdict in result.verdicts[:2]] == ["PASS", "PASS"]
    (rejected,) = {r.at // 1_000_000 for r in result.trace.of(TaskChanged) if r.event.error == UNREACHABLE}
    assert rejected == 50 + 15 + 15


def stack(*timeline: dict[str, Any], expect: Any = (), **settings: Any) -> swarmsim.Result:
    """Run three tasks of web:1 on three nodes, from a stack file that `deploy` entries can deploy again."""
    cluster = {"managers": 1, "workers": 2, **settings}
    scenario = {"cluster": cluster, "stack": "web.yml", "timeline": timeline, "expect": expect, "duration": "120s"}
    return swarmsim.run(swarmsim.Scenario.from_data(scenario, str(Path(__file__).parent / "stacks" / "s.yaml")))


def versions(result: swarmsim.Result) -> list[str]:
    """Return the images of the tasks whose desired state is RUNNING at the end."""
    tasks = result.cluster.store().tasks.values()
    return [task.spec.container.image for task in tasks if task.desired_state is TaskState.RUNNING]


def started(result: swarmsim.Result) -> int:
    return sum(1 for _ in result.trace.of(ContainerStarted))


def test_pushed_tag_changes_nothing_until_a_deploy_resolves_it() -> None:
    """Services are pinned to a digest, and replacement tasks use that digest too."""
    push = {"at": "10s", "push": "web:1"}

    before = stack()
    kept = stack(push, {"at": "12s", "kill": "web.1"}, {"at": "30s", "deploy": "web.yml", "resolve_image": "changed"})
    renewed = stack(push, {"at": "30s", "deploy": "web.yml"})

    (first,) = set(versions(kept))
    (second,) = set(versions(renewed))
    assert first.startswith("web:1@sha256:")
    assert second.startswith("web:1@sha256:")
    assert first != second
    assert (started(kept), started(renewed)) == (3 + 1, 3 + 3)
    assert set(versions(before)) == {"web:1"}, "a run in which no image can change has no digests"


def test_a_deploy_that_reads_no_digest_replaces_all_tasks_and_nodes_may_run_different_versions() -> None:
    """Each node then resolves the tag when a task starts there."""
    result = stack(
        {"at": "10s", "registry": "m1", "is": "unreachable", "for": "20s"},
        {"at": "11s", "deploy": "web.yml", "name": "again"},
        {"at": "60s", "push": "web:1"},
        {"at": "62s", "kill": "web.1"},
    )

    client_output = " ".join(r.event.text for r in result.trace.of(ClientSaid) if r.event.entry == "again")
    assert "image web:1 could not be accessed on a registry to record\nits digest" in client_output
    assert set(versions(result)) == {"web:1"}
    followed = {r.event.name: r.event.image for r in result.trace.of(TagFollowed)}
    assert followed["web_web.2"] == followed["web_web.3"] != followed["web_web.1"]
    page = " ".join(line.text for line in full_lines(result))
    assert "different versions of one image: web_web.2 and web_web.3 sha256:" in page


def test_an_image_that_was_missing_is_there_once_it_is_pushed() -> None:
    back = {"service": "web", "running": 3, "within": "8s", "after": "push"}

    result = stack({"at": "20s", "push": "web:1"}, images={"web:1": "missing"}, expect=[back])

    assert result.passed


def test_an_image_can_be_pushed_for_another_platform() -> None:
    """The image is pushed from a laptop with another processor, so the next deploy finds no node."""
    pending = {"service": "web", "pending": 1, "error": "unsupported platform on 3 nodes"}

    result = stack(
        {"at": "20s", "push": "web:1", "platforms": "linux/arm64/v8"},
        {"at": "30s", "deploy": "web.yml"},
        expect=[pending, {"convergence": "waived"}],
    )

    assert result.passed


def test_images_for_arm_run_on_a_raspberry_pi() -> None:
    """The node reports armv7l, so the client omits the architecture (moby/swarmkit#2294)."""
    result = run({"redis:7": ["linux/arm/v7", "linux/amd64"]}, cluster={"defaults": {"platform": "linux/armv7l"}})

    assert result.passed


def test_expecting_an_unsupported_platform_requires_the_platforms_of_the_image() -> None:
    """Otherwise the image runs on every platform, and the expectation could never hold."""
    expect = [{"service": "redis", "pending": 1, "error": "unsupported platform"}]

    with pytest.raises(ScenarioError, match=r'write cluster: {images: {"redis:7": linux/amd64}}'):
        run({}, expect=expect)


def test_only_images_that_services_have_can_be_pushed() -> None:
    with pytest.raises(ScenarioError, match="no service has the image `redis:77`; did you mean `redis:7`"):
        run({}, timeline=[{"at": "1s", "push": "redis:77"}])


def test_slow_registry_delays_pulls_until_the_fault_ends() -> None:
    timeline = [
        {"at": "10s", "registry": "m1", "is": "slow", "by": "30s", "for": "20s"},
        {"at": "11s", "update": "redis", "image": "redis:8"},
        {"at": "60s", "update": "redis", "image": "redis:9", "name": "later"},
    ]
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services=REDIS, timeline=timeline, duration="90s")

    pulled = [recorded.at / 1e6 for recorded in swarmsim.run(scenario, seed=1).trace.of(ImagePulled)][1:]

    assert pulled == pytest.approx([11 + 30 + 2, 60 + 2], abs=0.2)


def test_slow_registry_requires_a_delay() -> None:
    with pytest.raises(ScenarioError, match="`by` is missing in `registry`; write by: 50ms"):
        swarmsim.Scenario(cluster={"managers": 1}, timeline=[{"at": "1s", "registry": "m1", "is": "slow"}])


def test_report_states_its_assumption_when_an_image_has_no_platforms() -> None:
    """Tasks then start on ARM nodes as if the image were built for them."""
    hint = 'write for example cluster: {images: {"redis:7": linux/amd64}}'

    assert hint in " ".join(str(swarmsim.story(run({}))).split())
    assert hint not in " ".join(str(swarmsim.story(run({"redis:7": ["linux/amd64", "linux/arm64"]}))).split())
