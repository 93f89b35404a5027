"""The playground on a student's own code, through the requests that its page sends."""

import json
import subprocess
import sys
from pathlib import Path
from random import Random
from typing import Any

import pytest

from swarmsim.analysis.history import History
from swarmsim.lab import raft_rules, raft_server, reconciler_rules
from swarmsim.lab.playground import open_playground, submission
from swarmsim.lab.raft_rules import FLOOD, LINEARIZABLE
from swarmsim.lab.submission import ENDLESS, EXCEPTION
from .bugs import source

ON_REQUEST = "    def on_request(self, command):\n"
SAVE = "self.save(term=self.current_term, vote=self.voted_for, log=self.log)"
STAGE_2 = source("raft", SAVE, "pass").replace("self.reply(command, result)", "pass")
APPEND, GET = {"append": "x"}, {"get": "x"}


def on_request(*lines: str, text: str = source("raft")) -> str:
    return text.replace(ON_REQUEST, ON_REQUEST + "".join(f"        {line}\n" for line in lines))


STALE_READ = on_request(
    'if self.role == "leader" and command.op == "get":',
    '    return self.reply(command, self.values.get(command.key, ""))',
)


@pytest.fixture(autouse=True)
def in_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


class Player:
    def __init__(self, text: str, lab: str = "raft") -> None:
        self.file = Path(f"{lab}.py")
        self.file.write_text(text, encoding="utf-8")
        self.session = open_playground(lab, str(self.file))
        self.answer: dict[str, Any] = {}
        self.ask("open")
        self.wait(0.5 if lab == "raft" else 8)

    def ask(self, op: str, **request: Any) -> dict[str, Any]:
        request |= {"op": op, "since": self.answer.get("position")}
        self.answer = json.loads(self.session.handle_json(json.dumps(request)))
        return self.answer

    def wait(self, seconds: float) -> None:
        end = self.answer["now"] + round(seconds * 1e6)
        while self.answer["now"] < end and not self.answer["stopped"]:
            self.ask("advance", to=end)

    def act(self, action: dict[str, Any], seconds: float = 0.2) -> None:
        assert self.ask("act", action=action)["ok"], self.answer.get("failure") or self.answer["error"]
        self.wait(seconds)

    def rows(self, kind: str) -> list[list[Any]]:
        return [row[1:] for row in self.session.recording.rows if row[0] == kind]

    def commit_indexes(self) -> set[int]:
        assert "failure" not in self.answer, self.answer["failure"]
        return {state.commit_index for state in self.session.simulation.lab.checker.states.values()}

    def mistake(self) -> tuple[str, str]:
        """Return the broken rule and the text of its line."""
        failure = self.answer["failure"]
        return failure["lines"][0], ["", *self.file.read_text(encoding="utf-8").split("\n")][failure["line"]].strip()


@pytest.mark.parametrize("text", [STAGE_2, source("raft", "self.reply(command, result)", "pass")], ids=["2", "3"])
def test_a_leader_of_an_unfinished_file_restarts_and_gets_each_command_once(text: str) -> None:
    player = Player(text)
    player.act(APPEND, 0)
    player.act({"crash": "leader"}, 0.7)
    player.ask("end", entry=player.session.user_actions[-1].label)
    player.act(APPEND, 0.4)
    assert player.commit_indexes() == {2}
    assert any("save()" in note for _, _, note in player.rows("print")) == (text == STAGE_2)
    assert player.session.setup()["commands"] == ["append"]


def test_a_server_that_restarts_with_an_empty_log_is_still_shown_as_a_member() -> None:
    player = Player(STAGE_2)
    player.act({"crash": "m1", "for": "1ms"})
    assert History(player.session.simulation.trace).nodes.by_name["m1"].member.now


def test_a_command_that_stage_1_ignores_gets_a_note_and_is_no_mistake() -> None:
    player = Player(on_request("return", text=STAGE_2))
    player.act(APPEND, 0.5)
    assert player.commit_indexes() == {0}
    assert "has not appended" in player.rows("print")[-1][2]


def test_a_file_that_saves_too_little_fails_at_the_restart_with_its_line() -> None:
    player = Player(source("raft", ", log=self.log)", ")"))
    player.act(APPEND)
    player.act({"crash": "leader"})
    player.ask("end", entry=player.session.user_actions[-1].label)
    assert player.mistake() == (raft_rules.PERSISTENT, 'self.log = saved.get("log", [])')
    assert "start over" in player.ask("act", action=APPEND)["error"]
    assert "failure" not in player.ask("undo", index=1)


def test_prints_have_their_time_and_server_and_are_undone(capsys: pytest.CaptureFixture[str]) -> None:
    player = Player(on_request("print('got', command); breakpoint()", text=STAGE_2))
    player.act(APPEND)
    assert [row for row in player.rows("print") if row[1]] == [[500_000, f"m{i}", "got x+=a"] for i in range(1, 6)]
    player.ask("undo", index=0)
    assert not player.rows("print")
    assert not capsys.readouterr().out


@pytest.mark.parametrize(
    ("line", "rule"),
    [
        ("1 / 0", EXCEPTION),
        ("raise SystemExit", EXCEPTION),
        ("while True: pass", ENDLESS),
        ("while 1: print(10**99)", ENDLESS),
    ],
)
def test_a_call_that_does_not_return_is_shown_with_its_line(
    line: str, rule: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(submission, "MAX_STEPS", 5000)
    player = Player(on_request(line))
    player.act(APPEND)
    assert player.mistake() == (rule, line)
    assert len(str(player.rows("print"))) < 2 * submission.MAX_PRINTED
    assert Player(f"{line}\n{STAGE_2}").mistake() == (rule, line)


def test_starting_over_reads_the_file_again_and_the_old_actions_can_be_restored() -> None:
    player = Player(on_request("1 / 0"))
    player.act(APPEND)
    player.file.write_text("def (", encoding="utf-8")
    assert "SyntaxError at raft.py:1" in player.ask("reset")["error"]
    player.file.write_text(source("raft"), encoding="utf-8")
    assert player.ask("reset")["now"] == 0
    player.ask("restore", index=0)
    player.wait(0.2)
    assert player.commit_indexes() == {1}


@pytest.mark.slow
def test_a_long_session_exceeds_no_limit_of_the_check(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(raft_server, "RUN_BUDGET", 500)
    player = Player(source("raft"))
    for _ in range(60):
        player.act(APPEND, 0.15)
    assert player.commit_indexes() == {60}
    flooding = Player(source("raft", '"heartbeat", 50', '"heartbeat", 1'))
    assert flooding.mistake()[0] == FLOOD


def test_clients_reach_a_leader_that_is_cut_off_and_notice_its_stale_answer() -> None:
    player = Player(STALE_READ)
    player.act({"partition": "leader"}, 0.7)
    player.act(APPEND)
    player.act({"crash": "leader"}, 0)
    player.act(GET)
    assert player.mistake()[0] == LINEARIZABLE
    marks = {id: fields["mark"] for _, id, fields in player.rows("operation") if fields.get("mark")}
    assert marks == {"c1 #1": "conflict", "c2 #1": "wrong"}
    assert "c2's get x (sent at 1.400 s, answered at 1.4" in player.answer["failure"]["lines"][1]
    assert "c1's x+=a (sent at 1.200 s, answered at 1.2" in player.answer["failure"]["lines"][1]


@pytest.mark.parametrize("action", [{"campaign": "m1"}, {"append": 1}, {"drop_message": "m9", "peers": "m1"}, {}])
def test_an_impossible_action_is_refused(action: dict[str, Any]) -> None:
    player = Player(STAGE_2)
    assert not player.ask("act", action=action)["ok"]
    assert not player.session.user_actions


@pytest.mark.slow
@pytest.mark.parametrize("name", ["raft", "raft_second", "reconciler", "reconciler_second"])
def test_no_offered_action_blames_a_correct_solution_and_a_replay_is_the_same(name: str) -> None:
    lab, random = name.split("_", maxsplit=1)[0], Random(1)
    player = Player(source(name), lab)
    setup, unit = player.session.setup(), 0.1 if lab == "raft" else 2
    forms = [*setup["verbs"], *({"verb": op, "target": "key", "fields": []} for op in setup["commands"])]
    accepted = set()
    for form in random.sample(forms * 4, len(forms) * 4):
        targets = {"key": "x", "service": "web", "tasks": "1 of web"}
        texts = {form["verb"]: targets.get(form["target"], random.choice(player.session.simulation.cluster.names))}
        values = {"for": f"{random.randint(1, 12) * unit:.1f}s", "peers": "", "replicas": str(random.randint(1, 8))}
        texts |= {field["name"]: values.get(field["name"], field["example"]) for field in form["fields"]}
        if player.ask("act", verb=form["verb"], texts=texts)["ok"]:
            accepted.add(form["verb"])
        player.wait(random.randint(0, 3) * unit)
    player.wait(20 * unit)
    assert "failure" not in player.ask("details"), player.answer["failure"]
    assert accepted == {form["verb"] for form in forms}
    messages = player.rows("message")
    player.ask("reset")
    player.ask("restore", index=0)
    assert player.rows("message") == messages


@pytest.mark.slow
def test_a_reconciler_stops_at_its_mistake_with_its_line() -> None:
    player = Player(source("reconciler", "or spare > 0:", "or not print('replacing'):"), "reconciler")
    Path("other.py").write_text(source("reconciler"), encoding="utf-8")
    open_playground("reconciler", "other.py")  # must not take over the first one's swarm
    player.act({"update": "web", "image": "web:2"}, 2)
    assert player.mistake() == (reconciler_rules.AVAILABLE, "self.stop_task(task)")
    assert any(node == "m1" and "replacing" in text for _, node, text in player.rows("print"))


@pytest.mark.slow
def test_a_call_that_blocks_ends_the_command_with_its_line() -> None:
    Path("raft.py").write_text(f"import time; time.sleep(1000)\n{STAGE_2}", encoding="utf-8")
    code = "from swarmsim.cli.commands import lab_play; lab_play.BLOCKED_LIMIT = 2; lab_play.play(browser=False)"
    ended = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=300, check=False)
    assert ended.returncode == 1
    assert '"<raft.py>", line 1' in ended.stderr
