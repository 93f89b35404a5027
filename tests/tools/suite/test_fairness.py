"""The regression suite is fair: it passes every component that the manual allows, and fails one that breaks a rule."""

import inspect

import pytest

import swarmsim
from swarmsim.components import Rebalancer
from swarmsim.scenario.files import shipped
from swarmsim.swarm.gossip import network_db
from tests.support import nightly
from tests.support.command import Command
from tests.tools.suite import extreme_components

ALLOWED = [
    "BackOff",
    "FirstNode",
    "LastNode",
    "EmptiestNode",
    "ShortestDelay",
    "LongestDelay",
    "AlwaysRestarts",
    "RestartsByPolicy",
    "LowestSlotFirst",
    "HighestSlotFirst",
    "ShortestPause",
    "LongestPause",
    "Canary",
    "ShortestGrace",
    "TwoPeriods",
    "SixPeriods",
    "LongestGrace",
    "Scaler",
    "Mover",
    "Quarantine",
    "PausingQuarantine",
    "FailureQuarantine",
    "SlowStarter",
]

#: For each twin, a file that it fails, and the kind of violation.
TWINS = {
    "NeverShares": ("orchestrator/excluded-node-returns-to-no-effect", "task-not-running"),
    "FixedDelay": ("orchestrator/long-restart-delay-is-kept", "restart-too-soon"),
    "CappedDelay": ("orchestrator/long-restart-delay-is-kept", "restart-too-soon"),
    "TooLongDelay": ("orchestrator/crash-loop-never-ends", "capacity-unused"),
    "UncappedBackOff": ("orchestrator/crash-loop-never-ends", "capacity-unused"),
    "GivesUp": ("orchestrator/crash-loop-never-ends", "slot-left-empty"),
    "ShortCanary": ("updater/long-delay-is-kept", "update-too-fast"),
    "CappedPause": ("updater/long-delay-is-kept", "update-too-fast"),
    "TooLongPause": ("updater/default-is-one-by-one", "update-too-slow"),
    "FixedGrace": ("dispatcher/slow-heartbeats-keep-node-ready", "healthy-node-down"),
    "TooLongGrace": ("dispatcher/slow-heartbeats-keep-node-ready", "expectation"),
    "FlappingScaler": ("orchestrator/steady-load-comes-to-rest", "never-rests"),
    "ScalerWithoutOwns": ("orchestrator/steady-load-comes-to-rest", "command-undone"),
    "EndlessMover": ("orchestrator/excluded-node-returns-to-no-effect", "never-rests"),
    "LongQuarantine": ("orchestrator/troubled-node-is-used-again", "expectation"),
    "EndlessQuarantine": ("orchestrator/troubled-node-is-used-again", "expectation"),
    "CarelessQuarantine": ("orchestrator/node-commands-last", "command-undone"),
    "EndlessStarter": ("updater/service-commands-last", "never-rests"),
    "LabelEraser": ("orchestrator/node-commands-last", "command-undone"),
    "Restorer": ("updater/service-commands-last", "command-undone"),
    "RollbackRestorer": ("updater/service-commands-last", "command-undone"),
    "StickyZones": ("scheduler/lost-zone-fills-the-other", "task-not-running"),
    "KeepsHeadroom": ("scheduler/lost-zone-fills-the-other", "task-not-running"),
    "HastyAfterSuccess": ("orchestrator/every-end-is-replaced", "restart-too-soon"),
    "LeavesSuccess": ("orchestrator/every-end-is-replaced", "expectation"),
    "LeavesRejected": ("orchestrator/every-end-is-replaced", "expectation"),
    "LeavesUnhealthy": ("orchestrator/every-end-is-replaced", "expectation"),
    "LeavesJobs": ("orchestrator/every-allowed-attempt-is-made", "slot-left-empty"),
    "LeavesMovedOnFailure": ("orchestrator/every-allowed-attempt-is-made", "slot-left-empty"),
    "IgnoresWindow": ("orchestrator/every-allowed-attempt-is-made", "expectation"),
    "HastyOnPausedNode": ("orchestrator/unavailable-node-is-left", "restart-too-soon"),
    "LeavesOnPausedNode": ("orchestrator/unavailable-node-is-left", "slot-left-empty"),
    "GivesUpLate": ("orchestrator/long-streak-of-failures-is-restarted", "slot-left-empty"),
    "CappedGrace": ("orchestrator/long-streak-of-failures-is-restarted", "healthy-node-down"),
    "GrowingQuarantine": ("orchestrator/flapping-node-is-used-again", "expectation"),
    "LeavesInPausedUpdate": ("updater/paused-update-allows-other-changes", "slot-left-empty"),
    "RevivesPausedUpdate": ("updater/paused-update-allows-other-changes", "command-undone"),
    "MovesInPausedUpdate": ("updater/joining-node-leaves-paused-update-alone", "expectation"),
    "GrowingPause": ("updater/long-rollback-keeps-its-pace", "update-too-slow"),
    "HastyRollback": ("updater/long-rollback-keeps-its-pace", "update-too-fast"),
}

#: For each rule of orchestration that can be disabled, a file that fails without it.
RULES = {
    "restart-delay": "orchestrator/restart-waits-for-delay",
    "stop-before-start": "orchestrator/replacement-waits-for-old-task",
    "max-attempts": "orchestrator/max-attempts-limits-each-slot",
    "one-task-per-slot": "orchestrator/scale-up-fills-free-slots",
    "dirty-slots": "updater/service-settings-keep-tasks",
    "history-limit": "orchestrator/history-limit-applies-to-each-slot",
    "heartbeat-grace": "dispatcher/grace-is-three-periods",
    "unknown-grace": "dispatcher/unknown-node-gets-twice-the-grace",
    "orphaning": "dispatcher/tasks-are-orphaned-after-a-day",
    "debounce": "scheduler/spread-evenly",
    "fault-penalty": "scheduler/failing-node-is-avoided",
    "resync": "orchestrator/new-leader-resumes-restart-delay",
}


def test_every_extreme_component_is_either_allowed_or_a_twin() -> None:
    classes = inspect.getmembers(extreme_components, inspect.isclass)
    own = [name for name, kind in classes if kind.__module__ == extreme_components.__name__]

    assert own == sorted([*ALLOWED, *TWINS])


@pytest.mark.slow
@pytest.mark.parametrize("name", nightly.first(1, ALLOWED))
def test_a_component_that_the_manual_allows_passes_the_whole_suite(command: Command, name: str) -> None:
    ran = command(f"test orchestration --quiet --with-component {extreme_components.__name__}:{name}")

    assert ran.code == 0, ran.out


@pytest.mark.parametrize("name", TWINS)
def test_a_twin_that_breaks_one_rule_fails_a_file(name: str) -> None:
    file, kind = TWINS[name]

    result = swarmsim.run(shipped.SUITE / f"{file}.yaml", components=[getattr(extreme_components, name)], gossip=False)

    assert result.state == "FAIL"
    assert kind in {violation.kind for violation in result.violations}


def test_the_shipped_rebalancer_leaves_a_paused_update_alone() -> None:
    result = swarmsim.run(
        shipped.SUITE / "updater/joining-node-leaves-paused-update-alone.yaml", components=[Rebalancer]
    )

    assert result.state == "PASS"


def test_gossip_that_does_not_restore_kept_routes_fails_a_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network_db, "restore_node", lambda *_, **__: None)

    result = swarmsim.run(shipped.SUITE / "gossip/kept-routes-are-restored.yaml", gossip=False)

    assert [verdict.state for verdict in result.verdicts[:3]] == ["PASS", "PASS", "FAIL"]


@pytest.mark.parametrize("rule", RULES)
def test_the_suite_fails_without_a_rule_of_orchestration(command: Command, rule: str) -> None:
    ran = command(f"test orchestration/{RULES[rule]} --quiet --without {rule}")

    assert ran.out.splitlines()[-1].startswith("FAIL: 1 failed")
