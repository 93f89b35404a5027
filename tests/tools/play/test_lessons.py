"""Lessons without a browser: their files, their conditions, and what a classroom permits."""

import json
from collections import Counter
from pathlib import Path
from typing import Any

import pytest

from swarmsim.cli import app
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.scenario.compose.reader import parse_yaml, read_text
from swarmsim.scenario.files.writer import as_flow
from swarmsim.tools.play.classroom import Classroom, verify
from swarmsim.tools.play.lessons import KEY, lesson_files, load_lesson
from swarmsim.tools.play.terminal import outputs
from swarmsim.world.cluster import NODE_IS_WORKER
from tests.support.command import Command

FILES = lesson_files()
LESSON = """\
cluster: {managers: 3, only: raft, probes: exact, network: {latency: 10ms}}
timeline:
  - {at: 100ms, partition: m3}
  - {at: 200ms, propose: m1, value: x=1}
x-lesson:
  title: A title
  summary: A summary.
  view: raft
  steps:
    - title: A step
      text: A text.
      ask: A question?
      choices: [one, two]
      answer: 2
      until: 1s
      result: A result.
      facts: [{leader: m1}]
  challenge:
    title: A challenge
    text: A task.
    start: 100ms
    allow: [propose]
    wait: 1s
    goals: [{text: A goal., check: [{entry: y=2, committed: 1..}]}]
    hint: A hint.
    explanation: An explanation.
    solution: [{at: 200ms, propose: m1, value: y=2}]
    mistakes: [[{at: 200ms, propose: m2, value: y=2}]]
"""
STUCK = """\
cluster: {managers: 1, nodes: {m1: {availability: drain}}}
services: {web: {image: "web:1", deploy: {replicas: 0}}}
x-lesson:
  title: A title
  summary: A summary.
  view: cluster
  steps: [{title: A step, text: A text., until: 1s, result: A result.}]
  challenge:
    title: A challenge
    text: A task.
    allow: [scale, activate]
    wait: 90s
    goals: [{text: A goal., check: [{image: "web:1", running: 2}]}]
    hint: A hint.
    explanation: An explanation.
    solution: [{at: 1s, activate: m1}, {at: 2s, scale: web, replicas: 2}]
"""


def write_lesson(folder: Path, old: str = "", new: str = "") -> str:
    assert old in LESSON
    path = folder / "mine.yaml"
    path.write_text(LESSON.replace(old, new), encoding="utf-8")
    return str(path)


def in_challenge(file: str) -> Classroom:
    room = Classroom({"mine": file})
    assert room.handle({"op": "lesson", "name": "mine", "step": len(room.read("mine").steps)})["ok"]
    return room


# ---- the shipped lessons ----


def test_lessons_keep_their_numbers() -> None:
    assert [int(name[:2]) for name in FILES] == list(range(1, 17))
    assert (list(FILES)[4], list(FILES)[9]) == ("05-forming-a-swarm", "10-lost-quorum")


@pytest.mark.parametrize("name", FILES)
def test_a_lesson_states_true_facts_and_only_its_solution_passes(name: str) -> None:
    lesson = load_lesson(FILES[name])

    assert verify(name, FILES[name]) == []
    assert all(step.facts for step in lesson.steps)
    assert sum(step.keys.ask is not None for step in lesson.steps) >= 3
    assert lesson.challenge and lesson.challenge.mistakes
    assert lesson.keys.terms


def test_the_second_solution_that_the_lesson_on_updates_mentions_passes() -> None:
    room = in_challenge(FILES["08-rolling-updates"])

    room.attempt([(4_000_000, {"scale": "api", "replicas": 2}), (10_000_000, {"update": "api", "image": "api:2"})])

    assert room.handle({"op": "check"})["passed"]


def test_the_position_of_a_choice_does_not_give_the_answer_away() -> None:
    steps = [step for file in FILES.values() for step in parse_yaml(read_text(file), file=file)[0][KEY]["steps"]]

    for choices in (2, 3):
        answers = Counter(step["answer"] for step in steps if len(step.get("choices", ())) == choices)
        assert max(answers.values()) <= 1.25 * answers.total() / choices


@pytest.mark.slow
def test_scaling_step_by_step_right_after_forcing_a_new_cluster_passes() -> None:
    room = in_challenge(FILES["10-lost-quorum"])
    scaled = [(33_000_000 + i * 1_000_000, {"scale": "web", "replicas": 7 + i}) for i in range(2)]
    actions = [(30_000_000, {"init_swarm": "m3", "force_new_cluster": True}), (32_000_000, {"promote": ["w1", "w2"]})]

    room.attempt([*actions, *scaled])

    assert room.handle({"op": "check"})["passed"]


def test_failed_check_names_the_observed_state_and_the_limitation(tmp_path: Path) -> None:
    path = tmp_path / "stuck.yaml"
    path.write_text(STUCK, encoding="utf-8")
    room = in_challenge(str(path))
    room.attempt([(1_000_000, {"scale": "web", "replicas": 1}), (2_000_000, {"scale": "web", "replicas": 2})])
    room.handle({"op": "advance", "to": 3_000_000})
    room.handle({"op": "act", "action": {"activate": "m1"}})

    answer = room.handle({"op": "check"})

    assert answer["seen"] == ["expected 2 running containers of web:1, but there was 1"]
    assert [name for name, _ in answer["limitations"]] == ["pending-task-not-retried"]


def test_a_lesson_needs_no_challenge(tmp_path: Path) -> None:
    file = write_lesson(tmp_path, LESSON[LESSON.index("  challenge:") :])

    assert verify("mine", file) == []
    assert load_lesson(file).for_page()["challenge"] is None
    assert not Classroom({"mine": file}).handle({"op": "lesson", "name": "mine", "step": 1})["ok"]


def test_an_introduction_does_not_shift_the_numbers_of_the_steps(tmp_path: Path) -> None:
    intro = "  steps:\n    - {title: First, intro: true, text: Hello., until: 50ms, result: Done.}\n"

    steps = load_lesson(write_lesson(tmp_path, "  steps:\n", intro)).steps

    assert [(step.number, step.keys.title) for step in steps] == [(0, "First"), (1, "A step")]


@pytest.mark.parametrize(
    ("name", "title"),
    [
        ("05-forming-a-swarm", "Are two managers safer than one?"),
        ("06-five-stages", "Stage 5: the dispatcher"),
        ("07-reconciliation", "Changing the desired state"),
    ],
)
def test_released_steps_keep_the_numbers_that_links_and_progress_use(name: str, title: str) -> None:
    assert {step.number: step.keys.title for step in load_lesson(FILES[name]).steps}[5] == title


@pytest.mark.parametrize(("image", "code"), [("web:1", 0), ("web:2", 1)])
def test_a_fact_can_state_the_image_of_a_service(command: Command, image: str, code: int) -> None:
    step = {"title": "T", "text": "T", "until": "15s", "result": "R", "facts": [{"service": "web", "image": image}]}
    lesson = {"title": "T", "summary": "S", "view": "cluster", "steps": [step]}
    scenario = {"cluster": {"managers": 1}, "services": {"web": {"image": "web:1"}}, "x-lesson": lesson}
    Path("mine.yaml").write_text(json.dumps(scenario), encoding="utf-8")

    assert command("learn mine.yaml --check").code == code


# ---- commands ----


def lesson_with_command(folder: Path, command: str) -> str:
    path = folder / "mine.yaml"
    text = f"""\
cluster: {{managers: 1, workers: 2}}
services: {{web: {{image: "web:1"}}}}
timeline:
  - {{at: 1s, drain: w2}}
  - {{at: 2s, crash: w2}}
  - {{at: 3s, promote: w1, via: w1, refused: not a swarm manager}}
  - {{at: 20s, scale: web, replicas: 2}}
x-lesson: {{title: T, summary: S, view: cluster, steps: [{{title: T, text: T, until: 15s, result: R,
  commands: [{{{command}}}]}}]}}
"""
    path.write_text(text, encoding="utf-8")
    return str(path)


@pytest.mark.parametrize(
    ("command", "answer"),
    [
        ("node: m1, run: docker service ls", "1/1"),
        ("node: m1, run: docker service ps web", "Running"),
        ("node: m1, run: docker node ls", "Leader"),
        ("node: w1, run: docker node ls", NODE_IS_WORKER),
        ("node: w2, run: docker node ls", "Cannot connect"),
        ("node: m1, run: docker node update --availability drain w2, entry: drain", "(succeeded)"),
        ("node: w1, run: docker node promote w1, entry: promote", NODE_IS_WORKER),
    ],
)
def test_the_simulator_answers_a_command(command: str, answer: str, tmp_path: Path) -> None:
    (output,) = outputs(load_lesson(lesson_with_command(tmp_path, command)))[1]

    assert answer in output


@pytest.mark.parametrize(
    ("command", "message"),
    [
        ("node: m9, run: docker node ls", "unknown node `m9`"),
        ("node: m1, run: docker swarm leave", "needs an `entry`"),
        ("node: m1, run: docker service ps db", "needs an `entry`"),
        ("node: m1, run: docker service scale web=2, entry: scale", "answered by the end of this step"),
    ],
)
def test_a_command_without_an_answer_is_an_error(command: str, message: str, tmp_path: Path) -> None:
    with pytest.raises(SwarmsimError, match=message):
        verify("mine", lesson_with_command(tmp_path, command))


# ---- conditions ----


@pytest.mark.parametrize(
    ("true", "false"),
    [
        ({"entry": "x=1", "stored": 2}, {"entry": "x=1", "stored": 3}),
        ({"entry": "x = 1", "committed": 2}, {"entry": "x=1", "committed": 0}),
        ({"entry": "x=2", "ever_stored": 0}, {"entry": "x=1", "ever_stored": 0}),
        ({"event": "FaultStarted", "kind": "partition"}, {"event": "FaultStarted", "kind": "crash"}),
        ({"event": "HostCrashed", "count": 0}, {"event": "FaultStarted", "count": 0}),
        ({"message": "AppendEntries"}, {"message": "RequestVote"}),
        ({"members": 3}, {"members": 2}),
        ({"members": 3, "of": 3}, {"members": 3, "of": 4}),
        ({"leader": "m1"}, {"violates": "raft safety"}),
    ],
)
def test_a_condition_is_decided_from_the_run(true: dict[str, Any], false: dict[str, Any], tmp_path: Path) -> None:
    holds = verify("mine", write_lesson(tmp_path, "{leader: m1}", as_flow(true)))
    (fails,) = verify("mine", write_lesson(tmp_path, "{leader: m1}", as_flow(false)))

    assert holds == []
    assert (fails.line, fails.text.partition(":")[0]) == (10, "a fact of step 1 does not hold")


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        (
            "propose: m1, value: y=2",
            "propose: m1, value: y=3",
            "the solution does not pass: y=2 was not proposed, only y=3",
        ),
        ("propose: m2", "propose: m1", "mistake 1 passes the challenge"),
        ("committed: 1..", "committed: 0..", "doing nothing passes the challenge"),
        (
            "allow: [propose]",
            "allow: [crash]",
            "the solution cannot be played: this challenge does not allow `propose`",
        ),
        ("propose: m1, value: x=1", "propose: m2", "the story fails by step 1"),
    ],
)
def test_check_finds_a_lesson_that_does_not_work(
    old: str, new: str, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert app.main(["learn", write_lesson(tmp_path, old, new), "--check"]) == 1
    assert message in capsys.readouterr().out


# ---- broken files ----


@pytest.mark.parametrize(
    ("old", "new", "line", "message"),
    [
        ("x-lesson:", "x-other:", 0, "this scenario has no `x-lesson`"),
        ("  summary:", "  sumary:", 7, "did you mean `summary`?"),
        ("until: 1s", "until: 1", 15, "is not a duration"),
        ("until: 1s", "until: 2d", 15, "too late"),
        ("until: 1s", "until: 0s", 15, "`until` must be after 0s"),
        ("answer: 2", "answer: 3", 14, "from 1 to 2"),
        ("      choices: [one, two]\n", "", 10, "a prediction needs"),
        ("answer: 2", "answer: 2\n      select: m9", 15, "unknown node `m9`"),
        ("answer: 2", "answer: 2\n      scenario: {cluster: {managers: 0}}", 15, "in `scenario`"),
        ("answer: 2", "answer: 2\n      feedback: {3: No.}", 15, "choice 3, which does not exist"),
        ("answer: 2", "answer: 2\n      highlight: [{node: m9}]", 15, "unknown node `m9`"),
        ("answer: 2", "answer: 2\n      highlight: [{message: Hello}]", 15, "unknown message `Hello`"),
        ("answer: 2", "answer: 2\n      highlight: [{}]", 15, "a highlight names"),
        ("answer: 2", "answer: 2\n      hide: [log]", 15, "logs"),
        ("{leader: m1}", "{leader: m9}", 17, "m9"),
        ("{leader: m1}", "{event: BecameLeder}", 17, "did you mean `BecameLeader`?"),
        ("{leader: m1}", "{event: BecameLeader, count: many}", 17, "`count`"),
        ("{leader: m1}", "{message: Hello, count: 0}", 17, "unknown message `Hello`"),
        ("{leader: m1}", "{message: Suspect, count: 0}", 17, "unknown message `Suspect`"),
        ("{leader: m1}", "{entry: x=1}", 17, "say how many servers"),
        ("{leader: m1}", "{entry: x=1, comitted: 1}", 17, "did you mean `committed`?"),
        ("{leader: m1}", "{convergence: waived}", 17, "cannot be a condition"),
        ("wait: 1s", "wait: 1s\n    wait_after: {crash: 1s}", 24, "`crash` is not listed in `allow`"),
        ("allow: [propose]", "allow: [propse]", 22, "did you mean `propose`?"),
        ("[{at: 200ms, propose: m1, value: y", "[{at: 50ms, propose: m1, value: y", 27, "must not be before 100ms"),
    ],
)
def test_a_broken_lesson_is_reported_with_its_line(old: str, new: str, line: int, message: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as raised:
        load_lesson(write_lesson(tmp_path, old, new))

    assert [problem.line for problem in raised.value.problems if message in problem.text] in ([line], [line or 1])


def test_an_unknown_lesson_is_refused_with_the_names(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["learn", "99"]) == 2
    assert "01-elections, 02-log-replication" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["1", "01", "elections", "01-elections"])
def test_a_lesson_is_found_by_number_or_name(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["learn", name, "--check"]) == 0
    assert capsys.readouterr().out == "PASS  01-elections\nPASS: 1 of 1 lesson passed · exit 0\n"


# ---- what a classroom permits ----


def test_actions_are_refused_during_the_story(tmp_path: Path) -> None:
    room = Classroom({"mine": write_lesson(tmp_path)})
    room.handle({"op": "advance", "to": 500_000})

    requests = [{"op": "act", "action": {"propose": "m1"}}, {"op": "end", "entry": "partition"}, {"op": "check"}]

    assert [room.handle(request)["ok"] for request in requests] == [False] * 3


@pytest.mark.parametrize(
    "request_",
    [
        {"op": "act", "action": {"crash": "m1"}},
        {"op": "act", "at": 0, "action": {"propose": "m1"}},
        {"op": "configure", "without": ["one-vote"]},
        {"op": "resume", "done": [[200_000, {"crash": "m1"}, None]], "lifted": [], "now": 300_000},
        {"op": "resume", "done": [[200_000]], "lifted": [], "now": 300_000},
    ],
)
def test_a_challenge_refuses_what_it_does_not_allow(request_: dict[str, Any], tmp_path: Path) -> None:
    room = in_challenge(write_lesson(tmp_path))

    assert not room.handle(request_)["ok"]
    assert not room.user_actions


def test_starting_over_forgets_a_solution(tmp_path: Path) -> None:
    room = in_challenge(write_lesson(tmp_path))
    room.handle({"op": "solve"})
    assert room.handle({"op": "check"})["passed"]

    assert room.handle({"op": "reset"})["now"] == 100_000
    assert room.handle({"op": "check"})["goals"] == [False]


# ---- links ----


@pytest.mark.parametrize(
    "line",
    [
        "components: [this:Anything]",
        "stack: shop.yml",
        "stacks: [shop.yml]",
        "secrets: {key: {file: key.txt}}",
        "configs: {key: {file: key.txt}}",
        "services: {web: {image: web, env_file: a.env}}",
        "services: {web: {<<: {env_file: a.env}, image: web}}",
        "timeline: [{at: 1s, deploy: shop.yml}]",
        "timeline: [{at: 1s, create: db, service: {image: db, env_file: a.env}, live: true}]",
    ],
)
def test_a_link_cannot_load_code_or_read_files(line: str, tmp_path: Path) -> None:
    room = Classroom({"mine": write_lesson(tmp_path)})

    answer = room.handle({"op": "playground", "text": f"cluster: {{managers: 1}}\n{line}\n"})

    assert answer["error"].startswith("line 2: ")
    assert "not possible here" in answer["error"]
    assert room.lesson is not None


@pytest.mark.parametrize("text", ["", "[", "- 1", "cluster: {managers: 1, workers: 500}", "#" * 100_001])
def test_a_broken_link_gets_a_message(text: str, tmp_path: Path) -> None:
    assert Classroom({"mine": write_lesson(tmp_path)}).handle({"op": "playground", "text": text})["error"]


def test_a_shared_run_has_the_digest_of_the_original(tmp_path: Path) -> None:
    sender, receiver = (Classroom({"mine": write_lesson(tmp_path)}) for _ in range(2))
    sender.handle({"op": "playground", "example": "swarm"})
    sender.handle({"op": "advance", "to": 3_000_000})
    sender.handle({"op": "act", "action": {"update": "web", "deploy": {"replicas": 2}}})
    sender.handle({"op": "advance", "to": 5_000_000})
    saved = sender.handle({"op": "save"})

    assert receiver.handle({"op": "playground", "text": saved["file"]})["ok"]
    receiver.simulation.advance_to(sender.simulation.now)

    assert receiver.handle({"op": "save"})["digest"] == saved["digest"]
