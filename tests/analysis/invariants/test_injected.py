"""Each bug of `injected.yaml` violates an invariant in a scenario that passes without it."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

import swarmsim
from swarmsim.swarm.manager.allocator import ports
from swarmsim.swarm.manager.allocator.allocator import Allocator
from swarmsim.swarm.manager.orchestrator.replicated import ReplicatedOrchestrator
from swarmsim.swarm.manager.orchestrator.restart import RestartSupervisor
from swarmsim.tools.explore.search import run_with_invariants
from tests.slips import Slip
from tests.tools.explore.upstream_bugs import RESERVE, UPSTREAM

CASES = yaml.safe_load(Path(__file__).with_name("injected.yaml").read_text(encoding="utf-8"))
BUGS = (
    UPSTREAM
    | RESERVE
    | {
        "failure-goes-unnoticed": (
            Slip(ReplicatedOrchestrator, "_note_task", "self._check_task(task, change.cause)", ""),
        ),
        "drain-goes-unnoticed": (Slip(ReplicatedOrchestrator, "_note_node", "not is_invalid_node(node)", "True"),),
        "ended-task-keeps-its-address": (
            Slip(Allocator, "_forget_task", 'self.networks.release(("task", task.id))', "0"),
        ),
        "new-leader-forgets-addresses": (
            Slip(Allocator, "_restore", '("task", task.id), task.networks', '("", ""), ()'),
        ),
        "new-network-moves-a-port": (Slip(ports, "reconcile_ports", "allocated.match(port) or port", "port"),),
        "scaling-refills-a-slot": (Slip(RestartSupervisor, "updatable", "self.refusal(newest, service)", "False"),),
        "restart-window-ignored": (Slip(RestartSupervisor, "refusal", "policy.window or 0", "0"),),
    }
)


def _violated(case: dict[str, Any]) -> set[str]:
    timeline = case.get("timeline", [])
    names = [name for name in ("web", "db") if name in case] + ["probe"]
    lasts_a_day = any(entry.get("for") == "25h" for entry in timeline)
    scenario = swarmsim.Scenario(
        cluster=case.get("cluster", {"managers": 1, "workers": 2}),
        networks=case.get("networks", {}),
        services={name: {"image": f"{name}:1", **case.get(name, {})} for name in names},
        timeline=[*timeline, {"at": "26h" if lasts_a_day else "240s", "create": "probe"}],
    )
    return {problem.kind for problem in run_with_invariants(scenario, 1).judgement.violations}


def test_every_bug_has_a_scenario() -> None:
    assert sorted(CASES) == sorted(BUGS)


@pytest.mark.parametrize("name", CASES)
@pytest.mark.mostly_slow(keep_every=3)
def test_a_bug_violates_an_invariant_that_holds_without_it(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    assert not _violated(CASES[name])

    for slip in BUGS[name]:
        slip.plant(monkeypatch)

    assert CASES[name]["kind"] in _violated(CASES[name])
