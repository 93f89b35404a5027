"""The faults `storage` and `exit`."""

from typing import Any

import pytest

from swarmsim.analysis.checks.related import Disturbance, to_service
from swarmsim.errors import ScenarioError
from swarmsim.trace.events import ContainerStarted
from .world import on, page, run, service, serving, times, verdict

CHECK = {"healthcheck": {"test": ["CMD", "probe"], "interval": "2s", "timeout": "1s", "retries": 2}}
ON_NAS = {"volumes": ["/mnt/nas/files:/data"]}
STORAGE_OUTAGE = {"at": "10s", "storage": "nodes", "for": "40s"}
VOLUMES = {"nfs": {"driver_opts": {"type": "nfs", "o": "addr=nas", "device": ":/export/media"}}, "local": {}}


@pytest.mark.parametrize(
    ("path", "down"),
    [
        ({}, ["bind", "nfs"]),
        ({"path": "/mnt/nas"}, ["bind"]),
        ({"path": "/export"}, ["nfs"]),
        ({"path": "local"}, ["local"]),
        ({"path": "/mnt/na"}, []),
    ],
)
def test_containers_that_mount_the_storage_hang_until_it_is_back(path: dict[str, Any], down: list[str]) -> None:
    services = {
        "bind": service(more=ON_NAS, shared="/mnt/nas"),
        "nfs": service(more={"volumes": ["nfs:/data:ro"]}),
        "local": service(more={"volumes": ["local:/data"]}),
    }

    result = run(services, STORAGE_OUTAGE | path, volumes=VOLUMES)

    assert [name for name in services if not serving(result, name, 30)] == down
    assert [serving(result, name) for name in services] == [1, 1, 1]
    assert len(times(result, ContainerStarted)) == 3
    assert ("no task on these nodes mounted /mnt/na" in page(result)) == (not down)


@pytest.mark.parametrize(("attempts", "state"), [(0, "PASS"), (2, "FAIL")])
def test_rejected_tasks_use_up_restart_attempts_during_a_storage_outage(attempts: int, state: str) -> None:
    files = service({"restart_policy": {"max_attempts": attempts}}, ON_NAS | CHECK, shared="/mnt/nas")

    result = run({"files": files}, STORAGE_OUTAGE)

    assert "bind source path does not exist: /mnt/nas/files" in page(result)
    assert (serving(result, "files", 45), serving(result, "files")) == (0, int(not attempts))
    assert result.state == state


def test_a_task_that_cannot_mount_its_storage_violates_no_invariant() -> None:
    services = {"files": service(more=ON_NAS | CHECK, shared="/mnt/nas")}

    assert run(services, {"at": "10s", "storage": "nodes"}, checks="invariants").passed


def test_storage_that_never_returns_fails_the_run() -> None:
    result = run({"files": service(more=ON_NAS, shared="/mnt/nas")}, {"at": "10s", "storage": "nodes"})

    assert verdict(result).state == "FAIL"


def test_a_container_that_was_created_before_the_outage_cannot_start_during_it() -> None:
    files = service(on("w1"), ON_NAS, shared="/mnt/nas")

    result = run({"files": files}, {"at": "8s", "kill": "files.1"}, STORAGE_OUTAGE | {"storage": "w1"})

    assert [at for at in times(result, ContainerStarted) if 10 < at < 50] == []
    assert serving(result, "files") == 1


def test_error_names_the_unknown_verb_and_not_another_key_of_the_entry() -> None:
    with pytest.raises(ScenarioError, match="unknown verb `unplug`"):
        run({"files": service()}, {"at": "10s", "path": "/mnt/nas", "unplug": "w1"})


@pytest.mark.parametrize(("condition", "left"), [("any", 2), ("on-failure", 1)])
def test_a_clean_exit_is_not_replaced_under_on_failure(condition: str, left: int) -> None:
    web = service({"replicas": 2, "restart_policy": {"condition": condition}})

    result = run({"web": web}, {"at": "10s", "exit": "web.1"})

    assert (serving(result, "web", 11), serving(result, "web")) == (1, left)
    assert result.history.downtime["web"].recovered == (left == 2)


@pytest.mark.parametrize(("name", "is_related"), [("files", True), ("mock", False)])
def test_a_storage_fault_is_related_only_to_the_services_that_it_keeps_from_mounting(
    name: str, is_related: bool
) -> None:
    """The error of a task that cannot pull `mountebank` contains the word "mount" too."""
    files = service(on("w1", replicas=0), ON_NAS, shared="/mnt/nas")
    mock = service(on("w1"), {"image": "mountebank:2"}, fail="pull")
    overlapping = STORAGE_OUTAGE | {"at": "11s", "name": "second"}
    scale = {"at": "12s", "scale": "files", "replicas": 1}
    history = run({"files": files, "mock": mock}, STORAGE_OUTAGE, overlapping, scale, duration="30s").history

    faults = [Disturbance(action.at, action) for action in history.entries.actions[:2]]

    assert any("mount" in task.last.error for task in history.tasks.by_id.values() if task.last.service == name)
    assert [to_service(name, history, fault, history.end) for fault in faults] == [is_related, is_related]
