"""`plan` predicts what real deploys did, and the lab judges a deploy correctly. No daemon is started."""

import gzip
import json
from pathlib import Path
from typing import Any

import pytest

from .deploy_outcome import STACK, Inspection, is_settled, outcomes
from .prediction import differences, predict, starting_points

#: The text files of each recording by name, with `@FOLDER@` in place of its folder. The dumps leave out the
#: containers and peers of networks.
DEPLOYS: dict[str, dict[str, str]] = json.loads(
    gzip.decompress(Path(__file__).with_name("deploys.json.gz").read_bytes())
)
#: These starting points lack the reason for the refusal.
UNKNOWABLE = {
    ("secret-content", "live.json"),  # Docker never shows a secret's content
    ("prune-then-refusal", "live.json"),
    ("external-network-missing", "old.yml"),  # a file does not say what else exists
    ("external-secret-missing", "old.yml"),
}
CASES = [
    (name, start)
    for name, files in DEPLOYS.items()
    for start in starting_points(json.loads(files["real.json"]))
    if (name, start) not in UNKNOWABLE
]


@pytest.mark.slow
@pytest.mark.parametrize(("name", "start"), CASES)
def test_plan_predicts_the_actions_refusals_and_hangs_of_a_real_deploy(name: str, start: str, tmp_path: Path) -> None:
    for file, text in DEPLOYS[name].items():
        (tmp_path / file).write_text(text.replace("@FOLDER@", tmp_path.as_posix()))
    real = json.loads(DEPLOYS[name]["real.json"])
    assert differences(real, predict(tmp_path, real, start)) == []


def task(id: str, slot: int, state: str = "running", desired: str = "running", **status: str) -> Any:
    return {"ID": id, "ServiceID": "1", "Slot": slot, "DesiredState": desired, "Status": {"State": state, **status}}


def swarm(*tasks: Any, version: int = 1, update: str | None = None) -> Inspection:
    spec = {"Name": f"{STACK}_web", "Labels": {"com.docker.stack.namespace": STACK, "version": version}}
    return {"service": [{"ID": "1", "Spec": spec, "UpdateStatus": {"State": update}}], "task": list(tasks)}


@pytest.mark.parametrize(
    ("after", "in_file", "action"),
    [
        (swarm(task("a", 1)), ["web"], "unchanged"),
        (swarm(task("a", 1), task("b", 2), version=2), ["web"], "updated"),
        (swarm(task("a", 1), task("b", 1, "pending"), version=2), ["web"], "replaced"),
        (swarm(task("a", 1)), [], "orphaned"),
        ({"service": [], "task": []}, [], "removed"),
    ],
)
def test_only_a_new_task_in_an_old_slot_is_a_replacement(after: Inspection, in_file: list[str], action: str) -> None:
    assert outcomes(swarm(task("a", 1)), after, in_file)["web"]["action"] == action


@pytest.mark.parametrize(
    ("state", "settled"),
    [
        (swarm(task("a", 1), update="completed"), True),
        (swarm(task("a", 1), update="updating"), False),
        (swarm(task("a", 1, "pending"), update="updating"), False),
        (swarm(task("a", 1, "pending", Err="no suitable node"), update="updating"), True),
        (swarm(task("a", 1, desired="shutdown"), task("b", 1, "pending", Err="port"), update="updating"), False),
    ],
)
def test_an_unfinished_update_has_settled_only_if_it_waits_for_a_node(state: Inspection, settled: bool) -> None:
    assert is_settled(state) == settled


@pytest.mark.parametrize(
    ("error", "errors", "refused", "different"),
    [
        ("", [], [], ["web"]),
        ("", ["no suitable node"], ["no"], ["refusal", "db", "web"]),
        ("failed to update config lab_a: no", [], ["no"], ["web"]),
        ("service db: secret not found: a", [], ["no"], ["web"]),
        ("failed to update service lab_db: no", [], ["no"], []),
        ("failed to update service lab_web: no", [], [], ["refusal", "web"]),
    ],
)
def test_only_services_that_the_client_may_have_skipped_are_not_compared(
    error: str, errors: list[str], refused: list[str], different: list[str]
) -> None:
    services = {"web": {"action": "unchanged", "errors": []}, "db": {"action": "unchanged", "errors": errors}}
    real = {"stack": "lab", "exit": int(bool(error)), "error": error, "services": services}
    predicted = {"web": {"action": "replaced", "hangs": False}, "db": {"action": "unchanged", "hangs": False}}
    lines = differences(real, {"refused": refused, "services": predicted})
    assert [line.partition(":")[0] for line in lines] == different
