"""Runs a user's command against a new swarm, and judges it (docs/scripts.md)."""

from __future__ import annotations

import asyncio
import sys
import tempfile
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from swarmsim.errors import ScenarioError
from swarmsim.runner.description import needs_gossip
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.steps.api_request import ApiRequest
from ..serve.initial_scenario import prepare_for_serving
from ..serve.server import Server
from .command import open_session, use_command_clock
from .command_verdict import CommandRun, FinishedCommand


def with_expected_changes(scenario: Scenario, without_faults: CommandRun) -> Scenario:
    return scenario.but(command=without_faults.intent)


def run_command(scenario: Scenario, seed: int, command: Sequence[str], capture: bool = True) -> CommandRun:
    """Run a command against a new swarm and judge it. Without `capture`, its output goes to standard error.

    If the scenario has faults but does not list the changes that the command makes, the command is first run without
    faults to find them.
    """
    notes, origin = list[str](), scenario.origin
    fault_indexes = [entry.index for entry in scenario.timeline if entry.is_fault]
    if fault_indexes and (scenario.command is None or scenario.command.changes is None):
        steps = [entry for index, entry in enumerate(scenario.data["timeline"]) if index not in fault_indexes]
        with suppress(ScenarioError):  # raised if a step's time refers to a fault
            without_faults = run_command(scenario.but(timeline=steps, expect=None), seed, command)
            scenario = with_expected_changes(scenario, without_faults)
    server = Server(prepare_for_serving(scenario), seed, warn=notes.append, listed=False, gossip=needs_gossip(scenario))
    use_command_clock(server)

    async def work() -> FinishedCommand:
        async with open_session(server, paced=False) as session:
            await session.await_services()
            return await session.run(command, output if capture else sys.__stderr__)  # type: ignore[arg-type]

    # Require a deployment only if the scenario gives the command no other purpose, such as steps to watch or a declared
    # state to confirm.
    has_steps = any(not entry.is_fault and not isinstance(entry.action, ApiRequest) for entry in scenario.timeline)
    has_goal = has_steps or scenario.data.get("expect") or (scenario.command and scenario.command.deploys)
    with tempfile.TemporaryFile() as output:
        command_run = asyncio.run(server.run(work)).judge(scenario.file, must_deploy=not has_goal)
        command_run.result.scenario.origin, command_run.result.scenario.stamp = origin, scenario.stamp
        return replace(command_run, notes=[*notes, *command_run.notes]).with_output(output)
