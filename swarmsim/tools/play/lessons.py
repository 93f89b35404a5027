"""Reads lessons. A lesson is a scenario file with the key `x-lesson` (docs/lessons.md).

Each step plays the scenario's timeline up to a given time. In the final challenge, the student controls a cluster.
`classroom` runs lessons, and `conditions` evaluates their facts and goals.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, StrictBool, StrictInt, StringConstraints

from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.scenario import loader
from swarmsim.scenario.compose.reader import line_in, parse_yaml, read_text
from swarmsim.scenario.files.shipped import FOLDER
from swarmsim.scenario.language import problems
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.scenario.loader import Scenario
from swarmsim.text import describe_value, format_names, suggest
from .conditions import Condition, read_condition, validate_message_type

KEY = "x-lesson"
SHIPPED = FOLDER / "scenarios" / "lessons"
#: The latest time allowed in a lesson. There is a limit because every heartbeat is recorded.
MAX_TIME: Micros = 3_600_000_000


def _parse_time(value: Any) -> Micros:
    """Parse a time in a lesson, which needs a unit and must not exceed `MAX_TIME`."""
    if not isinstance(value, str):
        raise ValueError(f"{describe_value(value)} is not a duration; write a number with a unit, such as 5s or 200ms")
    time = parse_duration(value)
    if time > MAX_TIME:
        raise ValueError(f"{describe_value(value)} is too late; the limit in a lesson is {format_duration(MAX_TIME)}")
    return time


Time = Annotated[int, BeforeValidator(_parse_time)]
Text = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1)]
Choice = Annotated[Text, BeforeValidator(lambda value: str(value).lower() if isinstance(value, int | float) else value)]
View = Literal["raft", "cluster", "pipeline", "gossip"]
#: The parts of the picture that a lesson can hide.
Part = Literal["lanes", "terms", "logs", "indexes", "violations", "probes", "detectors"]
YamlDict = dict[str, Any]


class _Keys(BaseModel):
    """The base of the models below. Each lists the YAML keys of one part of a lesson."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class HighlightKeys(_Keys):
    node: Text | None = Field(
        default=None, description="A node. With `index` or `message`, only that node's are highlighted."
    )
    index: Annotated[StrictInt, Field(ge=1)] | None = Field(default=None, description="An index in the Raft logs.")
    message: Text | None = Field(default=None, description="A type of message, such as `RequestVote`.")


class CommandKeys(_Keys):
    node: Text = Field(description="The host on which the command is typed.")
    run: Text = Field(description="The command. Without `entry`: `docker node ls`, `service ls` or `service ps NAME`.")
    entry: Text | None = Field(default=None, description="The name of the timeline entry that carries it out.")


class StepKeys(_Keys):
    title: Text = Field(description="The step's heading.")
    text: Text = Field(description="Shown before the step plays.")
    until: Time = Field(description="The time at which the step ends.")
    result: Text = Field(description="Shown after the step has played.")
    ask: Text | None = Field(
        default=None, description="A question that asks for a prediction. Needs `choices` and `answer`."
    )
    choices: list[Choice] = Field(default=[], description="At least two possible answers.")
    answer: StrictInt | None = Field(default=None, description="The number of the right choice, counted from 1.")
    feedback: dict[int, Text] = Field(
        default={}, description="Texts for choices by their number, such as `{1: The term counts too.}`."
    )
    intro: StrictBool = Field(
        default=False,
        description="Gives the first step the number 0, so that adding it keeps links to the others valid.",
    )
    view: View | None = Field(default=None, description="Replaces the lesson's `view`.")
    hide: list[Part] | None = Field(default=None, description="Replaces the lesson's `hide`.")
    highlight: list[HighlightKeys] = Field(default=[], description="The [things to point at](#highlights).")
    commands: list[CommandKeys] = Field(default=[], description="[Commands](#commands) to show with the result.")
    select: Text | None = Field(default=None, description="A node whose details are shown.")
    seconds: Annotated[float, Field(ge=1, le=120)] = Field(
        default=8, description="Roughly how long the step takes to watch."
    )
    scenario: YamlDict | None = Field(
        default=None,
        description="Starts a new story at `0s`. These keys are merged into the file's scenario without its timeline,"
        " and `null` removes a key.",
    )
    start: Time | None = Field(
        default=None, description="The time at which the step begins; by default, the end of the previous step."
    )
    facts: list[YamlDict] = Field(
        default=[], description="[Conditions](#conditions) that hold at `until`. Write one for each claim in `result`."
    )


class GoalKeys(_Keys):
    text: Text = Field(description="The goal as the student reads it.")
    check: Annotated[list[YamlDict], Field(min_length=1)] = Field(
        description="[Conditions](#conditions) that must all hold."
    )


class ChallengeKeys(_Keys):
    title: Text = Field(description="The challenge's heading.")
    text: Text = Field(description="What the student is asked to do.")
    allow: Annotated[list[Text], Field(min_length=1)] = Field(
        description="The faults and steps that the student may use. `end` allows restarting nodes and healing "
        "partitions, including those of `scenario`."
    )
    goals: Annotated[list[GoalKeys], Field(min_length=1)] = Field(
        description="The [goals](#goals). The student is told what was seen for each unmet one."
    )
    wait: Time = Field(description="**Check** judges the goals once this much time has passed since the last action.")
    wait_after: dict[Text, Time] = Field(
        default={},
        description="The time that passes after an action of the student, even while the clock is paused, such as "
        "`{promote: 5s}`.",
    )
    wait_before: dict[Text, Time] = Field(
        default={},
        description="The least time from the student's previous action to this one, such as `{end: 500ms}`. An `end` "
        "does not count as a previous action. If the student is faster, the clock advances first.",
    )
    hint: Text = Field(description="A hint that the student can open.")
    explanation: Text = Field(description="Shown after the challenge is passed, and with the solution.")
    solution: Annotated[list[YamlDict], Field(min_length=1)] = Field(
        description="Timeline entries in order of time, which students can watch after a failed check. `{at: 5s, end:"
        " NAME}` ends the fault of that name."
    )
    mistakes: list[list[YamlDict]] = Field(
        default=[], description="Attempts that must fail, each in the form of `solution`."
    )
    view: View | None = Field(default=None, description="Replaces the lesson's `view`.")
    hide: list[Part] | None = Field(default=None, description="Replaces the lesson's `hide`.")
    scenario: YamlDict | None = Field(
        default=None,
        description="As in a step. A challenge always starts a new simulation, without the story's timeline.",
    )
    start: Time = Field(default=0, description="The time at which the student takes over.")


class LessonKeys(_Keys):
    title: Text = Field(description="The name of the lesson.")
    summary: Text = Field(description="One sentence for the list of lessons.")
    view: View = Field(description="The view that shows the cluster.")
    hide: list[Part] = Field(
        default=[],
        description="Parts to leave out: `lanes` (the time chart); in the Raft view `terms`, `logs`, `indexes` (match"
        " and next) and `violations`; in the Gossip view `probes` and `detectors`.",
    )
    terms: dict[Text, Text] = Field(
        default={}, description="Terms and their definitions, shown by the button **Terms**."
    )
    steps: Annotated[list[StepKeys], Field(min_length=1)] = Field(description="The [steps](#steps) of the story.")
    challenge: ChallengeKeys | None = Field(default=None, description="The final [challenge](#the-challenge).")


#: A student's actions. Each is a time with a timeline entry or `{"end": NAME}`.
Attempt = list[tuple[Micros, YamlDict]]


@dataclass(frozen=True)
class LessonStep:
    keys: StepKeys
    number: int  # shown in URLs and messages; an introduction is step 0
    scenario: Scenario
    #: The index of `scenario` among the lesson's scenarios. Steps with the same scene continue the same simulation.
    scene: int
    start: Micros
    facts: list[Condition]
    line: int


@dataclass(frozen=True)
class Challenge:
    keys: ChallengeKeys
    scenario: Scenario
    goals: list[list[Condition]]
    solution: Attempt
    mistakes: list[Attempt]
    line: int


@dataclass(frozen=True)
class Lesson:
    name: str
    file: str
    keys: LessonKeys
    steps: list[LessonStep]
    challenge: Challenge | None

    def for_page(self) -> YamlDict:
        """Return the texts and times that the browser needs."""
        lesson = self.keys

        def picture(keys: StepKeys | ChallengeKeys) -> YamlDict:
            return {"view": keys.view or lesson.view, "hide": lesson.hide if keys.hide is None else keys.hide}

        steps = [
            step.keys.model_dump(exclude={"scenario", "facts", "intro"})
            | {"number": step.number, "start": step.start, "scene": step.scene, **picture(step.keys)}
            for step in self.steps
        ]
        challenge_data = None
        if challenge := lesson.challenge:
            challenge_data = challenge.model_dump(include={"title", "text", "allow", "hint", "explanation", "start"})
            challenge_data |= {"goals": [goal.text for goal in challenge.goals], **picture(challenge)}
        head = {"name": self.name, "title": lesson.title, "summary": lesson.summary}
        return head | {"terms": list(lesson.terms.items()), "steps": steps, "challenge": challenge_data}


def lesson_files(paths: Sequence[str] = ()) -> dict[str, str]:
    """Map lesson names to files, searching these files and folders. The default is the shipped lessons."""
    by_name: dict[str, str] = {}
    for path in paths or [str(SHIPPED)]:
        files = [Path(path)]
        if os.path.isdir(path):
            files = [file for file in sorted(Path(path).glob("*.y*ml")) if KEY in read_text(str(file))]
            if not files:
                raise SwarmsimError(f"{path}: this folder has no YAML file with the key `{KEY}`")
        for file in files:
            if by_name.setdefault(file.stem, str(file)) != str(file):
                raise SwarmsimError(f"{file} and {by_name[file.stem]} have the same name; rename one of them")
    return by_name


def load_lesson(file: str) -> Lesson:
    """Load a lesson file. Raise `ScenarioError` with the file and line of each problem."""
    scenario = loader.load(file)
    errors = problems.ProblemCollector(file, line_in(parse_yaml(read_text(file), file=file, version="1.2")[1]))
    if KEY not in scenario.data:
        errors.add((), f"this scenario has no `{KEY}`; `swarmsim docs lessons` explains how to write one")
        errors.raise_if_any()
    keys = errors.validate(LessonKeys, scenario.data[KEY], (KEY,), f"`{KEY}`")
    errors.raise_if_any(scenario.data)
    reader = _LessonReader(scenario, errors)
    steps = reader.steps(keys.steps)
    lesson = Lesson(Path(file).stem, file, keys, steps, keys.challenge and reader.challenge(keys.challenge))
    errors.raise_if_any(scenario.data)
    return lesson


class _LessonReader:
    def __init__(self, scenario: Scenario, errors: problems.ProblemCollector) -> None:
        self.scenario, self.problems = scenario, errors

    def _scenario(self, overrides: YamlDict | None, path: problems.Path) -> Scenario:
        """Return the lesson's scenario without its timeline and expectations, and with `overrides` merged in."""
        try:
            return self.scenario.but(timeline=None, expect=None, duration=None, stop_at=None).but(**overrides or {})
        except ScenarioError as error:
            for problem in error.problems:
                self.problems.add((*path, "scenario"), f"in `scenario`: {problem.text}")
            self.problems.raise_if_any()
            raise

    def _conditions(self, items: list[YamlDict], scenario: Scenario, path: problems.Path) -> list[Condition]:
        conditions = [read_condition(item, scenario, (*path, i), self.problems) for i, item in enumerate(items)]
        return [condition for condition in conditions if condition is not None]

    def steps(self, items: list[StepKeys]) -> list[LessonStep]:
        steps = []
        scenario, scene, now = self.scenario, 0, 0
        for index, keys in enumerate(items):
            path = (KEY, "steps", index)
            if keys.scenario is not None:
                scenario, scene, now = self._scenario(keys.scenario, path), scene + 1, 0
            start = now if keys.start is None else keys.start
            if start < now:
                self.problems.add((*path, "start"), f"`start` must not be before {format_duration(now)}")
            if keys.until <= start:
                text = f"`until` must be after {format_duration(start)}, where this step begins"
                self.problems.add((*path, "until"), text)
            if keys.intro and index:
                self.problems.add((*path, "intro"), "only the first step can be the `intro`")
            self._check_node(keys.select, scenario, (*path, "select"))
            for i, highlight in enumerate(keys.highlight):
                self._check_highlight(highlight, scenario, (*path, "highlight", i))
            for i, command in enumerate(keys.commands):
                self._check_node(command.node, scenario, (*path, "commands", i))
            self._check_question(keys, path)
            facts = self._conditions(keys.facts, scenario, (*path, "facts"))
            number = index if items[0].intro else index + 1
            steps.append(
                LessonStep(
                    keys=keys,
                    number=number,
                    scenario=scenario,
                    scene=scene,
                    start=start,
                    facts=facts,
                    line=self.problems.line(path),
                )
            )
            now = keys.until
        return steps

    def _check_node(self, name: str | None, scenario: Scenario, path: problems.Path) -> None:
        if name is not None and name not in scenario.nodes:
            nodes = format_names(scenario.nodes)
            self.problems.add(path, f"unknown node {describe_value(name)}; the cluster has {nodes}")

    def _check_highlight(self, keys: HighlightKeys, scenario: Scenario, path: problems.Path) -> None:
        self._check_node(keys.node, scenario, path)
        if keys.message is not None:
            validate_message_type(keys.message, path, self.problems)
        is_empty = not (keys.node or keys.index or keys.message)
        if is_empty or (keys.index and keys.message):
            self.problems.add(path, "a highlight names a `node`, a log `index` or a `message`, such as {index: 4}")

    def _check_question(self, keys: StepKeys, path: problems.Path) -> None:
        for number in keys.feedback:
            if not 1 <= number <= len(keys.choices):
                self.problems.add((*path, "feedback"), f"`feedback` is for choice {number}, which does not exist")
        if keys.ask is None and not keys.choices and keys.answer is None:
            return
        if keys.ask is None or len(keys.choices) < 2 or keys.answer is None:
            self.problems.add(path, "a prediction needs `ask`, at least two `choices`, and `answer`")
        elif not 1 <= keys.answer <= len(keys.choices):
            text = f"`answer` must be the number of the right choice, from 1 to {len(keys.choices)}"
            self.problems.add((*path, "answer"), text)

    def challenge(self, keys: ChallengeKeys) -> Challenge:
        path = (KEY, "challenge")
        scenario, verbs = self._scenario(keys.scenario, path), [*VERBS, "end"]
        for verb in keys.allow:
            if verb not in verbs:
                advice = suggest(verb, verbs, "see `swarmsim list faults` and `swarmsim list steps`")
                self.problems.add((*path, "allow"), f"unknown action {describe_value(verb)}; {advice}")
        for key, waits in {"wait_before": keys.wait_before, "wait_after": keys.wait_after}.items():
            for verb in sorted(waits.keys() - keys.allow):
                self.problems.add((*path, key), f"{describe_value(verb)} is not listed in `allow`")
        goals = [
            self._conditions(goal.check, scenario, (*path, "goals", i, "check")) for i, goal in enumerate(keys.goals)
        ]
        start = keys.start
        solution = self._attempt(keys.solution, start, (*path, "solution"))
        mistakes = [self._attempt(actions, start, (*path, "mistakes", i)) for i, actions in enumerate(keys.mistakes)]
        return Challenge(keys, scenario, goals, solution, mistakes, self.problems.line(path))

    def _attempt(self, entries: Sequence[Mapping[str, Any]], now: Micros, path: problems.Path) -> Attempt:
        attempt = []
        for index, entry in enumerate(entries):
            try:
                at = _parse_time(entry.get("at"))
                if at < now:
                    raise ValueError(f"must not be before {format_duration(now)}; list the actions in order of time")
            except ValueError as error:
                self.problems.add((*path, index), f"`at`: {error}")
                continue
            attempt.append((at, {key: value for key, value in entry.items() if key != "at"}))
            now = at
        return attempt
