"""Entries with `for_each` (docs/scenarios.md#runbooks). `tests/laws` compares them with their expansions."""

from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

import swarmsim
from swarmsim.errors import ScenarioError
from swarmsim.scenario.files.writer import relocate_paths
from swarmsim.scenario.language.editor_schema import json_schema
from swarmsim.scenario.portable import without_secrets
from swarmsim.tools.explore.shrink import shrink
from swarmsim.tools.play.pasted import external_references
from tests.scenario.test_repetition import scenario, started_entries

WEB = {"web": {"image": "web:1", "deploy": {"replicas": 3}}}
DRAIN = {"drain": "each"}
REBOOT = {"wait": "10s", "stop_engine": "each", "for": "30s", "name": "reboot"}
ACTIVATE = {"when": {"node": "each", "state": "ready"}, "activate": "each"}


def runbook(*steps: dict[str, Any], **keys: Any) -> dict[str, Any]:
    return {"at": "10s", "for_each": "w1..w2", "do": list(steps), **keys}


def run(*timeline: dict[str, Any], **keys: Any) -> swarmsim.Result:
    return swarmsim.run(scenario(*timeline, **{"workers": 2, "services": WEB, **keys}))


@pytest.mark.parametrize(
    ("keys", "seconds"),
    [
        ({}, [20, 50, 60, 90]),
        ({"parallel": 2}, [20, 50]),
        ({"every": "15s"}, [20, 35, 50, 65]),
        ({"every": "15s", "when": {"leader": "any"}, "wait": "1s"}, [21, 36, 51, 66]),
        ({"every": "5s", "at": "10s..10.1s"}, [20, 25, 50, 55]),
    ],
)
def test_a_step_follows_the_one_before_it_after_its_wait(keys: dict[str, Any], seconds: list[int]) -> None:
    result = run(runbook(REBOOT, DRAIN, **keys))

    assert [second for _, second, _ in started_entries(result)] == seconds


def test_the_name_of_a_runbook_spans_all_nodes() -> None:
    after = {"at": "patch.end + 1s", "pause": "m1"}
    expect = [{"node": "workers", "state": "ready", "from": "patch.end + 10s"}]

    result = run(after, runbook(REBOOT, name="patch"), {"at": "patch + 1s", "activate": "m1"}, expect=expect)

    assert [second for _, second, _ in started_entries(result)] == [20, 21, 60, 91]
    assert result.passed
    assert not result.unused


@pytest.mark.parametrize(("after", "state"), [("reboot", "FAIL"), ("reboot-1", "UNKNOWN"), ("reboot.end", "PASS")])
def test_an_expectation_must_hold_for_each_node(after: str, state: str) -> None:
    """The first reboot is that of w1, which does not test the database on w2."""
    db = {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w2"]}}}
    expect = [{"restored_within": "20s", "after": after}]

    assert run(runbook(DRAIN, REBOOT, ACTIVATE, every="2m"), services={"db": db}, expect=expect).state == state


def test_a_recovery_cannot_be_timed_from_the_start_of_a_whole_runbook() -> None:
    with pytest.raises(ScenarioError, match="only the runbook's first step"):
        run(runbook(DRAIN, REBOOT, name="patch"), expect=[{"restored_within": "30s", "after": "patch"}])


@pytest.mark.parametrize("verb", ["stop_engine", "crash"])
@pytest.mark.parametrize("limit", [{"restored_within": "30s"}, {"running": 1, "within": "30s"}], ids=str)
def test_a_reboot_just_after_a_drain_does_not_hide_the_outage_of_the_drain(verb: str, limit: dict[str, Any]) -> None:
    db = {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
    steps = runbook(DRAIN, {verb: "each", "for": "5m"}, {"activate": "each"})

    result = run(steps, services={"db": db}, expect=[{"service": "db", "after": "drain", **limit}])

    assert result.verdicts[0].state == "FAIL"


def test_a_reboot_is_not_blamed_for_a_node_that_stays_drained() -> None:
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.role == worker"]}}}

    seen = run(runbook(DRAIN, REBOOT), services={"web": web}, expect=[{"restored_within": "3m"}]).verdicts[0].seen

    assert "due to `drain w1`" in seen


def test_the_time_without_a_quorum_is_told_apart_from_the_time_without_any_manager() -> None:
    reboots = runbook({"stop_engine": "each", "for": "3m"}, for_each="managers", every="1m")

    result = run(reboots, managers=3, expect=[{"leader": "any", "restored_within": "45s"}])

    assert "there was no quorum (for " in result.verdicts[0].seen


def test_the_target_of_another_step_is_the_same_node() -> None:
    expect = [{"node": "drain.target", "state": "down", "reached_within": "25s", "after": "reboot"}]

    result = run(runbook(DRAIN, {**REBOOT, "stop_engine": "drain.target"}), expect=expect)

    assert [nodes for _, _, nodes in started_entries(result)] == [("w1",), ("w1",), ("w2",), ("w2",)]
    assert result.passed
    assert not result.unused
    assert any("each of 2 times" in verdict.seen for verdict in result.verdicts)


@pytest.mark.parametrize(
    ("steps", "after", "state"),
    [
        ([DRAIN, REBOOT, ACTIVATE], {}, "PASS"),
        ([DRAIN, REBOOT, ACTIVATE], {"after": "reboot"}, "PASS"),
        ([DRAIN, {"wait": "10s", "activate": "each"}, REBOOT], {"after": "reboot"}, "UNKNOWN"),
    ],
)
def test_a_fault_does_not_miss_a_node_that_was_drained_for_it(
    steps: list[dict[str, Any]], after: dict[str, str], state: str
) -> None:
    result = run(runbook(*steps, every="2m"), expect=[{"restored_within": "20s", **after}], strict=True)

    assert (result.state, result.unused) == (state, ())


def test_a_step_that_never_fires_stops_the_runbook() -> None:
    result = run(runbook({"pause": "each"}, {"when": {"node": "each", "running": 0}, **REBOOT}))

    assert started_entries(result) == [("pause", 10, ("w1",))]
    assert not result.passed


@pytest.mark.parametrize(("length", "kinds"), [("2s", ["no-wait"]), ("30s", [])])
def test_waiting_for_a_node_whose_reboot_was_not_noticed_gets_a_warning(length: str, kinds: list[str]) -> None:
    result = run(runbook({"crash": "each", "for": length}, ACTIVATE), strict=True)

    assert result.passed
    assert [warning.kind for warning in result.unused] == kinds


@pytest.mark.slow
@pytest.mark.parametrize(
    "steps",
    [
        [{"leave": "each"}, {"wait": "30s", "remove_node": "each"}, {"join": "each"}],
        [{"kill": "agent.each"}, {"when": {"event": "ContainerStarted", "node": "each"}, "pause": "each"}],
        [{"promote": "each"}, {"wait": "20s", "pause": "each", "via": "each"}],
        [{"partition": "m1", "peers": ["each"], "for": "5s"}],
        [{"wait": "5s", "deploy": "s.yml", "content": {"services": WEB}}],
    ],
)
def test_steps_of_any_kind_are_repeated(steps: list[dict[str, Any]]) -> None:
    result = run(runbook(*steps), services={"agent": {"image": "agent:1", "deploy": {"mode": "global"}}})

    assert result.passed
    assert len(started_entries(result)) == 2 * len(steps)


def test_nodes_and_entries_may_be_called_each_and_do() -> None:
    timeline = [{"at": "1s", "drain": "each", "name": "do"}, {"at": "do + 1s", "pause": "do", "name": "each"}]

    result = run(*timeline, {"at": "each + 1s", "activate": "each.target"}, workers=["each", "do"])

    assert started_entries(result) == [("do", 1, ("each",)), ("each", 2, ("do",)), ("activate", 3, ("do",))]


@pytest.mark.parametrize(
    ("rest", "line", "message"),
    [
        ("do: []", 5, "at least one step"),
        ("do: []\nexpect: [{node: drain.target, state: ready}]", 5, "at least one step"),
        ("do:", 5, "at least one step"),
        ("name: a", 3, "at least one step"),
        ("drain: each", 5, "belongs in a step"),
        ("times: 2|do: [{drain: each}]", 5, "unknown key `times`"),
        ("do:|- drain", 6, "must be a mapping"),
        ("do:|- {for_each: workers, do: [{drain: each}]}", 6, "cannot be nested"),
        ("do:|- {at: 1s, drain: each}", 6, "write wait: 30s"),
        ("do:|- {drain: each}|- {wait: 1s}", 7, "needs a verb"),
        ("do:|- {drain: each}|- {crash: each}", 7, "never ends"),
        ("do:|- {drain: each}|- {pause: w9}", 7, "unknown node `w9`"),
        ("do:|- {drain: each}|- {deploy: no.yml}", 7, "no such file"),
        ("name: a|do:|- {drain: each, name: a}", 7, "two entries are called"),
        ("do:|- {drain: each}|- {pause: each, name: drain-2}", 7, "name of a repetition"),
        ("when: {leader: any}|do: [{when: {leader: any}, drain: each}]", 5, "cannot both"),
        ("when: {node: each, state: ready}|do: [{drain: each}]", 5, "only in the `do`"),
        ("parallel: 2|do:|- {when: {event: TaskPlaced, node: each}, drain: each}", 7, "takes one node"),
        ("do: [{drain: each}]\n- {at: 1s, pause: each}", 6, "only in the `do`"),
        ("do: [{drain: each}]\nexpect: [{node: each, state: ready}]", 6, "only in the `do`"),
    ],
)
def test_a_mistake_is_reported_once_with_its_line(rest: str, line: int, message: str, tmp_path: Path) -> None:
    file = tmp_path / "a.yaml"
    text = f"cluster: {{managers: 1, workers: 2}}\ntimeline:\n- at: 1s|for_each: workers|{rest}\n"
    file.write_text(text.replace("|", "\n  "))

    with pytest.raises(ScenarioError, match=message) as error:
        swarmsim.load(file)

    assert [problem.line for problem in error.value.problems] == [line]


def test_a_long_runbook_is_read_and_a_longer_one_is_refused() -> None:
    long = runbook(*[DRAIN] * 20, for_each="workers", name="patch")

    assert len(scenario({"at": "patch.end", "pause": "m1"}, long, workers=60).timeline) == 1201
    with pytest.raises(ScenarioError, match="longer than 5000 entries"):
        scenario(long, workers=300)


def test_editors_check_the_steps() -> None:
    validator = Draft202012Validator(json_schema())
    entries = [runbook(DRAIN, REBOOT, ACTIVATE), runbook(), runbook(runbook(DRAIN)), runbook({"at": "1s", **DRAIN})]

    valid = [validator.is_valid({"cluster": {"managers": 1}, "timeline": [entry]}) for entry in entries]

    assert valid == [True, False, False, False]


def test_files_and_secrets_in_steps_are_found() -> None:
    update = {"update": "web", "environment": {"KEY": "hunter2"}}
    data = {"timeline": [runbook({"deploy": "s.yml"}, update)]}

    assert list(external_references(data)) == [("timeline", 0, "do", 0, "deploy")]
    assert "hunter2" not in repr(without_secrets(data))
    assert "../s.yml" in repr(relocate_paths(data, "a.yaml", "out/a.yaml"))


def test_shrinking_removes_steps() -> None:
    expect = [{"node": "w2", "state": "ready", "from": "1s"}]

    shrunk = shrink(scenario(runbook(DRAIN, REBOOT, ACTIVATE), workers=2, expect=expect), 1)

    assert shrunk is not None
    assert shrunk.data["timeline"][0]["do"] == [REBOOT]
