"""What becomes of a command that a follower forwards to a leader that fails."""

from typing import Any

import pytest

import swarmsim
from swarmsim.trace.events import StepAnswered

Entry = dict[str, Any]

SLOW_COMMIT = {"at": "10s", "disk": "m1", "is": "slow", "by": "1s", "for": "5s"}
KILL = {"at": "11500ms", "crash": "m1", "how": "process"}
BROKEN = "rpc error: code = Unavailable desc = error reading from server: EOF"
COMMANDS = [
    {"scale": "web", "replicas": 2},
    {"drain": "w1"},
    {"api": "POST /secrets/create", "body": {"Name": "key"}, "secret_size": 1},
]


def last_error(command: Entry, *faults: Entry) -> str:
    timeline = [*faults, {"at": "11s", "via": "m2", **command}]
    cluster = {"managers": 3, "workers": 1, "engine_start": "4s"}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": {"image": "web:1"}}, timeline=timeline)
    *_, answer = swarmsim.run(scenario, gossip=False).trace.of(StepAnswered)
    return answer.event.error


@pytest.mark.parametrize("command", COMMANDS, ids=lambda command: next(iter(command)))
def test_a_command_fails_if_the_leader_dies_while_handling_it(command: Entry) -> None:
    assert last_error(command, SLOW_COMMIT, KILL).endswith(BROKEN)


@pytest.mark.parametrize("at", ["10500ms", "11500ms"])
def test_a_command_fails_if_it_was_sent_to_a_leader_that_reboots(at: str) -> None:
    assert last_error(COMMANDS[2], SLOW_COMMIT, {"at": at, "crash": "m1", "for": "1s"}).endswith(BROKEN)


def test_a_command_that_finds_no_connection_goes_to_the_next_leader() -> None:
    assert last_error(COMMANDS[2], {**KILL, "at": "5s"}) == ""


def test_a_command_outlasts_a_short_partition() -> None:
    assert last_error(COMMANDS[2], {"at": "10500ms", "partition": "m1", "for": "2s"}) == ""


def test_retry_repeats_a_command_whose_connection_broke() -> None:
    assert last_error({**COMMANDS[0], "retry": "1m"}, SLOW_COMMIT, KILL) == ""
