"""The session behind `swarmsim learn` and the static site. It adds these operations to `session.Session`:

    lesson      name, step    open a step; the number after the last step is the challenge
    check                     let the challenge's `wait` pass; returns `goals`, a boolean for each, `passed`,
                              what was `seen` for each goal that is not met, and the `limitations` that the run ended in
    solve                     start the challenge again and take the actions of its solution
    playground  text          leave the lessons and play this scenario file, which may contain data only;
                              `example: raft` or `swarm` instead of `text` plays a default, and returns its `text`

`setup` has `place`: the `lesson` and its `scene` (-1 for the challenge), or None in the playground.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from importlib.resources import files
from typing import Any

from ..api.values import Micros, format_duration
from ..checks import FAIL, Timeline
from ..checks.outcome import Outcome
from ..errors import Problem, SwarmsimError, said
from ..scenario.words import VERBS, listed
from ..scenario.writer import as_file
from ..web.html import Extension, embedded
from .conditions import Evidence
from .lessons import Attempt, Challenge, Lesson, load_lesson
from .pasted import scenario_of_text
from .session import EXAMPLE, RAFT, Branch, Session, with_heartbeats
from .viewer import Answer, Request, error_text, required

CHALLENGE = -1
MODULES = ("typed.js", "progress.js", "playground.js", "lessons.js")
LOCAL_START = 'openClassroom(LESSONS, httpTransport("api"));'


def _verbs(words: Mapping[str, Any]) -> list[str]:
    """In an `update`, `deploy` is a key of Compose."""
    return [key for key in words if key in VERBS and not (key == "deploy" and "update" in words)]


class Classroom(Session):
    """`lessons` has the file of each lesson by name. A file is read when its lesson is first opened."""

    guarded = (*Session.guarded, "check")

    def __init__(self, lessons: Mapping[str, str], first: str | None = None) -> None:
        self.files = lessons
        self._lessons: dict[str, Lesson] = {}
        lesson = self.read(first or next(iter(lessons)))
        self.lesson: Lesson | None = lesson
        self.scene = lesson.steps[0].scene
        super().__init__(lesson.steps[0].scenario)
        self.simulation.advance_to(lesson.steps[0].start)

    def read(self, name: str) -> Lesson:
        if name not in self.files:
            raise SwarmsimError(f"there is no lesson {said(name)}; the lessons are {listed(list(self.files), 20)}")
        if name not in self._lessons:
            self._lessons[name] = load_lesson(self.files[name])
        return self._lessons[name]

    def open(self, name: str, step: int) -> None:
        """A step continues the current simulation if it can. A challenge always starts over."""
        lesson = self.read(name)
        if not 0 <= step < len(lesson.steps) + bool(lesson.challenge):
            raise SwarmsimError(f"the lesson {said(name)} has no step {step + 1}")
        if lesson.challenge and step == len(lesson.steps):
            scenario, scene, start = lesson.challenge.scenario, CHALLENGE, lesson.challenge.keys.start
        else:
            scenario, scene, start = lesson.steps[step].scenario, lesson.steps[step].scene, lesson.steps[step].start
        if scene == CHALLENGE or lesson is not self.lesson or scene != self.scene:
            self.load(scenario)
            self.lesson, self.scene = lesson, scene
        self.simulation.advance_to(max(start, self.simulation.now))

    def setup(self) -> Answer:
        if self.lesson is None:
            return super().setup() | {"place": None, "title": "Playground"}
        place = {"lesson": self.lesson.name, "scene": self.scene}
        return super().setup() | {"place": place, "title": self.lesson.keys.title, "rules": []}

    # -- what a lesson permits --
    @property
    def challenge(self) -> Challenge:
        if self.lesson is None or self.lesson.challenge is None or self.scene != CHALLENGE:
            raise SwarmsimError("This step is for watching. You can act in a lesson's challenge and in the playground.")
        return self.lesson.challenge

    def _permit(self, verbs: list[str], at: Micros) -> None:
        if self.lesson is None:
            return
        keys = self.challenge.keys
        for verb in verbs:
            if verb not in keys.allow:
                raise SwarmsimError(f"this challenge does not allow `{verb}`; it allows {listed(keys.allow, 20)}")
        if at < keys.start:
            raise SwarmsimError(f"the challenge begins at {format_duration(keys.start)}; go to a later time")

    def act(self, at: Micros, words: Mapping[str, Any]) -> None:
        self._permit(_verbs(words), at)
        super().act(at, words)

    def end(self, index: int, at: Micros) -> None:
        self._permit(["end"], at)
        super().end(index, at)

    def op_end(self, request: Request) -> None:
        self._permit(["end"], self._time(request))
        super().op_end(request)

    def resume(self, branch: Branch) -> None:
        self._permit([], branch.now)
        for one in branch.done:
            self._permit(_verbs(one.words) + ["end"] * (one.ended is not None), one.at)
        for at, _ in branch.lifted:
            self._permit(["end"], at)
        super().resume(branch)

    def op_configure(self, request: Request) -> None:
        if self.lesson is not None:
            raise SwarmsimError("the rules cannot be changed in a lesson; use the playground for that")
        super().op_configure(request)

    def op_reset(self, request: Request) -> None:
        in_challenge = self.lesson is not None and self.scene == CHALLENGE
        self._switch(Branch(self.scenario, now=self.challenge.keys.start if in_challenge else 0))

    # -- challenges --
    def attempt(self, actions: Attempt) -> None:
        """Start the challenge again and take these actions, as a student would."""
        challenge = self.challenge
        self.load(challenge.scenario)
        self.simulation.advance_to(challenge.keys.start)
        for at, words in actions:
            self.simulation.advance_to(max(at, self.simulation.now))
            if "end" in words:
                self.op_end({"entry": words["end"]})
            else:
                self.act(self.simulation.now, words)

    def unmet(self) -> list[str]:
        """For each goal, "" if it is met and otherwise what was seen. Lets `wait` pass after the last action."""
        challenge = self.challenge
        times = [*(one.ended or one.at for one in self.done), *(at for at, _ in self._lifted)]
        until = max(times, default=challenge.keys.start) + challenge.keys.wait
        self.simulation.advance_to(max(until, self.simulation.now))
        seen = self.evidence(challenge.keys.start)
        return ["; ".join(filter(None, (condition(seen) for condition in goal))) for goal in challenge.goals]

    def evidence(self, since: Micros) -> Evidence:
        result = self.simulation.result()
        self.recording.look()
        if self.recording.until is not None:
            raise SwarmsimError("this run is too long to be checked; start over")
        return Evidence(result, self.recording, since)

    # -- operations --
    def op_lesson(self, request: Request) -> None:
        self.open(required(request, "name", str), required(request, "step", int))

    def op_check(self, request: Request) -> Answer:
        seen = self.unmet()
        findings = self.simulation.result().judgement.findings if any(seen) else ()
        limitations = {one.name: one.reason for one in findings if one.outcome is Outcome.LIMITATION}
        goals = [not text for text in seen]
        return {"goals": goals, "passed": all(goals), "seen": seen, "limitations": list(limitations.items())}

    def op_solve(self, request: Request) -> None:
        self.attempt(self.challenge.solution)

    def op_playground(self, request: Request) -> Answer:
        if "example" in request:
            text = as_file(RAFT if request["example"] == "raft" else EXAMPLE, [])
        else:
            text = required(request, "text", str)
        self.load(with_heartbeats(scenario_of_text(text)))
        self.lesson = None
        return {"text": text}


def static(name: str) -> str:
    return files(__package__).joinpath("static", name).read_text(encoding="utf-8")


def extension(lessons: Sequence[Lesson], start: str = LOCAL_START, policy: str = "connect-src 'self'") -> Extension:
    """The lessons' part of the page. `start` is code that calls `openClassroom` with `LESSONS` and a transport."""
    texts = embedded([lesson.for_page() for lesson in lessons])
    code = "\n".join([*map(static, MODULES), f"const LESSONS = {texts};", start])
    return Extension(code, static("lessons.css"), policy)


def verify(name: str, file: str) -> list[Problem]:
    """Play a lesson: its facts must hold, its solution must pass, and its mistakes and doing nothing must fail."""
    room = Classroom({name: file})
    lesson, found = room.read(name), []
    for index, step in enumerate(lesson.steps):
        room.open(name, index)
        room.simulation.advance_to(step.keys.until)
        seen = room.evidence(step.start)
        wrong = filter(None, (fact(seen) for fact in step.facts))
        failed = [one.seen for one in seen.result.verdicts if one.name == Timeline.name and one.state is FAIL]
        found += [Problem(file, step.line, f"the story fails by step {step.number}: {text}") for text in failed]
        found += [Problem(file, step.line, f"a fact of step {step.number} does not hold: {text}") for text in wrong]
    challenge = lesson.challenge
    if challenge is None:
        return found
    room.open(name, len(lesson.steps))
    attempts = {"the solution": challenge.solution, "doing nothing": []}
    attempts |= {f"mistake {number}": one for number, one in enumerate(challenge.mistakes, 1)}
    for label, actions in attempts.items():
        try:
            room.attempt(actions)
            unmet = "; ".join(filter(None, room.unmet()))
        except SwarmsimError as error:
            found.append(Problem(file, challenge.line, f"{label} cannot be played: {error_text(error)}"))
            continue
        if actions is challenge.solution and unmet:
            found.append(Problem(file, challenge.line, f"the solution does not pass: {unmet}"))
        elif actions is not challenge.solution and not unmet:
            found.append(Problem(file, challenge.line, f"{label} passes the challenge"))
    return found
