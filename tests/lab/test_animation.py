"""What the pages of recorded runs show."""

import json
import re
from pathlib import Path
from typing import Any

import pytest

from swarmsim.analysis.web.recording import RecordedServer
from swarmsim.lab.check import lab_named
from swarmsim.lab.raft_rules import LINEARIZABLE
from swarmsim.lab.submission import Submission
from .bugs import solution, source

APPEND = {"at": "500ms", "append": "x", "name": "c1"}


def record(file: Path, stage: str, *timeline: dict[str, Any], lab: str = "raft", **more: str) -> Any:
    scenario = {"cluster": {"managers": 3}, "timeline": list(timeline), **more}
    page = lab_named(lab).run(Submission(str(file)), stage, scenario, 1, True, {LINEARIZABLE}).page
    return json.loads(re.findall(r'id="data">(.*?)</script>', page)[0])


def rows(data: Any, kind: str) -> list[list[Any]]:
    return [row[2:] for row in data["picture"]["recording"]["rows"] if row[0] == kind]


def test_a_wrong_answer_is_marked_with_the_operation_that_it_contradicts(tmp_path: Path) -> None:
    file = tmp_path / "raft.py"
    file.write_text(source("raft", "reply(command, result)", "reply(command, command.value)"), encoding="utf-8")
    data = record(file, "key-value", APPEND, {"at": "900ms", "get": "x", "name": "c2"})
    shown: dict[str, dict[str, str]] = {}
    for id, fields in rows(data, "operation"):
        shown.setdefault(id, {}).update(fields)
    boxes = [(box["client"], box["request"], box["answer"], box["mark"]) for box in shown.values() if box["server"]]
    assert boxes == [("c1", "x+=a", "'a'", "conflict"), ("c2", "get x", "''", "wrong")]
    assert re.search(r"c2's get x \(sent at 0.900 s, .* c1's x\+=a \(sent at 0.500 s, ", data["picture"]["mistake"])


@pytest.mark.parametrize(("lab", "stage"), [("raft", "replication"), ("raft", "key-value"), ("reconciler", "replicas")])
def test_a_page_uses_the_words_of_the_handout(lab: str, stage: str) -> None:
    assert not re.search("operator|submit", json.dumps(record(solution(lab), stage, lab=lab)))


def test_an_append_is_not_shown_as_replacing_the_log() -> None:
    data = record(solution("raft"), "key-value", APPEND)
    assert [first for name, first, _ in rows(data, "log") if name == "m1"] == [1, 2]


def test_the_votes_that_a_schedule_loses_are_drawn_as_lost() -> None:
    data = record(solution("raft"), "elections", {"at": "0ms", "elect": "m1", "for": "3s"}, schedule="m1 wins")
    votes = {
        (dst == "m1", arrives)
        for _, dst, _, kind, _, arrives, _ in rows(data, "message")
        if kind == "RequestVoteResponse"
    }
    assert votes == {(True, 1), (False, 0)}


@pytest.mark.parametrize("seed", [1, 2, 3])
def test_snapshots_are_drawn_and_lose_no_entry(seed: int) -> None:
    lab = lab_named("raft")
    outcome = lab.run(
        Submission(str(solution("raft_snapshot"))), "snapshots", lab.scenario("snapshots", seed), seed, True, ()
    )
    data = json.loads(re.findall(r'id="data">(.*?)</script>', outcome.page)[0])
    servers = [RecordedServer(*values) for _, values in rows(data, "server") if values]

    assert max(server.first for server in servers) > 1
    assert all(server.first == server.snapshot[0] + 1 for server in servers if server.first > 1)
    assert data["marks"] == []


def causes(folder: Path, right: str, wrong: str, *timeline: dict[str, Any]) -> list[str]:
    """Return the events under "Why?", earliest first, without the names of servers."""
    (folder / "raft.py").write_text(source("raft", right, wrong), encoding="utf-8")
    data = record(folder / "raft.py", "key-value", *timeline)
    return [re.sub(r"^m\d ", "", text) for _, text in reversed(data["picture"]["causes"])]


def test_the_causes_of_a_double_execution_are_the_request_its_retry_and_both_executions(tmp_path: Path) -> None:
    mute = {"at": "501ms", "mute": "leader", "for": "110ms"}
    texts = causes(tmp_path, "command.number > number", "True", APPEND, mute)

    expected = ["c1 sends x+=a", "c1 retries x+=a (attempt 2)"]
    expected += ["applies x+=a at index 1", "applies x+=a again at index 2"]
    assert [text for text in texts if text in expected] == expected


def test_the_causes_of_a_stale_read_include_the_append_that_it_misses(tmp_path: Path) -> None:
    get = {"at": "900ms", "get": "x", "name": "c2"}
    texts = causes(tmp_path, "reply(command, result)", "reply(command, command.value)", APPEND, get)

    expected = ["c1 sends x+=a", "answers x+=a with 'a'", "c2 sends get x", "answers get x with ''"]
    assert [text for text in texts if text in expected] == expected
