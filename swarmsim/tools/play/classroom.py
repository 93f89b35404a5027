"""Implements the session of `swarmsim learn` and the static site. It adds these operations to `Playground`:

    lesson      name, step    open a step; the number after the last step opens the challenge
    check                     advance by the challenge's `wait`; returns `goals` (a boolean for each), `passed`,
                              `seen` (why each goal is not met), `is_lost` (a goal can no longer be met) and the
                              SwarmKit `limitations` that the run ended in
    solve                     restart the challenge and play its solution; the student's run becomes a branch
    playground                also leaves the lessons

A lesson can use several scenarios, called *scenes*. They are numbered from 0, and the challenge is scene -1. The
settings that are sent to the page (`Viewer.setup`) have the current lesson and scene under the key `place`.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from swarmsim.analysis.checks import FAIL, TimelineCheck
from swarmsim.analysis.checks.outcome import Outcome
from swarmsim.analysis.web.html import Extension, embed_json
from swarmsim.api.values import Micros, format_duration
from swarmsim.errors import Problem, SwarmsimError
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.scenario.loader import Scenario
from swarmsim.text import describe_value, format_names
from . import playground, terminal
from .conditions import Evidence, Lost
from .lessons import Attempt, Challenge, Lesson, load_lesson
from .playground import Playground, static
from .session import SessionBranch
from .viewer import Answer, Request, action_of, error_text, required

CHALLENGE = -1
LOCAL_START = 'openClassroom(LESSONS, httpTransport("api"));'


def _verbs(action: Mapping[str, Any]) -> list[str]:
    """Return the verbs in an action. Inside an `update`, `deploy` is a Compose key and not a verb."""
    return [key for key in action if key in VERBS and not (key == "deploy" and "update" in action)]


class Classroom(Playground):
    """A session that plays lessons. `lessons` maps names to files, which are read when first opened."""

    guarded = (*Playground.guarded, "check")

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
            raise SwarmsimError(
                f"there is no lesson {describe_value(name)}; the lessons are {format_names(list(self.files), 20)}"
            )
        if name not in self._lessons:
            self._lessons[name] = load_lesson(self.files[name])
        return self._lessons[name]

    def open(self, name: str, step: int) -> None:
        """Open a step, continuing the current simulation if possible. A challenge always starts over."""
        lesson = self.read(name)
        if not 0 <= step < len(lesson.steps) + bool(lesson.challenge):
            raise SwarmsimError(f"the lesson {describe_value(name)} has no step {step + 1}")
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
            return super().setup() | {"place": None, "title": self.scenario.stack.name or "Playground"}
        position = {"lesson": self.lesson.name, "scene": self.scene}
        setup = super().setup()
        if self.scene == CHALLENGE:  # no setting that the solution needs is folded away
            needed = re.findall(r"(\w+):", " ".join(as_flow(action) for _, action in self.challenge.solution))
            for field in (field for form in setup["verbs"] for field in form["fields"]):
                field["rare"] &= field["name"] not in needed
        return setup | {"place": position, "title": self.lesson.keys.title, "rules": []}

    # -- what a lesson permits --
    @property
    def challenge(self) -> Challenge:
        if self.lesson is None or self.lesson.challenge is None or self.scene != CHALLENGE:
            raise SwarmsimError("This step is for watching. You can act in a lesson's challenge and in the playground.")
        return self.lesson.challenge

    def _check_allowed(self, verbs: list[str], at: Micros) -> None:
        if self.lesson is None:
            return
        keys = self.challenge.keys
        for verb in verbs:
            if verb not in keys.allow:
                raise SwarmsimError(f"this challenge does not allow `{verb}`; it allows {format_names(keys.allow, 20)}")
        if at < keys.start:
            raise SwarmsimError(f"the challenge begins at {format_duration(keys.start)}; go to a later time")

    def act(self, at: Micros, action: Mapping[str, Any]) -> None:
        self._check_allowed(_verbs(action), at)
        super().act(at, action)

    def end(self, index: int, at: Micros) -> None:
        self._check_allowed(["end"], at)
        super().end(index, at)

    def resume(self, branch: SessionBranch) -> None:
        self._check_allowed([], branch.now)
        for taken in branch.user_actions:
            verbs = _verbs(taken.data)
            self._check_allowed(verbs if taken.ended is None else [*verbs, "end"], taken.at)
        for at, _ in branch.ended_faults:
            self._check_allowed(["end"], at)
        super().resume(branch)

    def change_scenario(self, scenario: Scenario) -> None:
        if self.lesson is not None:
            raise SwarmsimError("the rules cannot be changed in a lesson; use the playground for that")
        super().change_scenario(scenario)

    def op_reset(self, request: Request) -> None:
        in_challenge = self.lesson is not None and self.scene == CHALLENGE
        self._switch(SessionBranch(self.scenario, now=self.challenge.keys.start if in_challenge else 0))

    # -- challenges --
    def attempt(self, actions: Attempt) -> None:
        """Start the challenge again and take these actions at their own times, without further waits."""
        challenge = self.challenge
        self.load(challenge.scenario)
        self.simulation.advance_to(challenge.keys.start)
        for at, action in actions:
            self.simulation.advance_to(max(at, self.simulation.now))
            if "end" in action:
                self._check_allowed(["end"], self.simulation.now)
                super().op_end({"entry": action["end"]})
            else:
                self.act(self.simulation.now, action)

    def check_goals(self) -> list[str]:
        """Advance to `wait` after the last action, then describe an unmet condition of each goal, or return ""."""
        challenge = self.challenge
        times = [*(taken.ended or taken.at for taken in self.user_actions), *(at for at, _ in self._ended_faults)]
        until = max(times, default=challenge.keys.start) + challenge.keys.wait
        self.simulation.advance_to(max(until, self.simulation.now))
        evidence = self.evidence(challenge.keys.start)
        if "propose" in challenge.keys.allow:
            proposals = (taken.data for taken in self.user_actions if "propose" in taken.data)
            evidence.proposed = [str(data.get("value", "other values")) for data in proposals]
        unmet = (filter(None, (condition(evidence) for condition in goal)) for goal in challenge.goals)
        return [max(texts, key=lambda text: isinstance(text, Lost), default="") for texts in unmet]

    def evidence(self, since: Micros) -> Evidence:
        result = self.simulation.result()
        self.recording.poll()
        if self.recording.until is not None:
            raise SwarmsimError("this run is too long to be checked; start over")
        return Evidence(result, self.recording, since)

    def _with_waits(self, operation: Callable[[Request], None], request: Request, verbs: list[str]) -> None:
        """Take a student's action between the challenge's `wait_before` and `wait_after`.

        While the clock is paused, an action would otherwise begin before the previous one has taken effect. An action
        at a past time is not delayed, because the student has chosen that time.
        """
        if self.lesson is None:
            operation(request)
            return
        keys, at = self.challenge.keys, self._time(request)
        self._check_allowed(verbs, at)
        if self.user_actions and at == self.simulation.now:
            at = max(at, self.user_actions[-1].at + sum(keys.wait_before.get(verb, 0) for verb in verbs))
            self.simulation.advance_to(at)
        operation({**request, "at": at})
        self.simulation.advance(sum(keys.wait_after.get(verb, 0) for verb in verbs))

    # -- operations --
    def op_act(self, request: Request) -> None:
        self._with_waits(super().op_act, request, _verbs(action_of(request)))

    def op_end(self, request: Request) -> None:
        self._with_waits(super().op_end, request, ["end"])

    def op_lesson(self, request: Request) -> None:
        self.open(required(request, "name", str), required(request, "step", int))

    def op_check(self, request: Request) -> Answer:
        failures = self.check_goals()
        findings = (
            self.simulation.result().judgement.findings if any(failures) and not self.scenario.cluster.only else ()
        )
        limitations = {finding.name: finding.reason for finding in findings if finding.outcome is Outcome.LIMITATION}
        goals = [not text for text in failures]
        answer = {"goals": goals, "passed": all(goals), "seen": failures, "limitations": list(limitations.items())}
        return answer | {"is_lost": any(isinstance(text, Lost) for text in failures)}

    def op_solve(self, request: Request) -> None:
        earlier = [branch for branch in (*self.branches, self._branch) if branch.listed and not branch.solution]
        self.attempt(self.challenge.solution)
        self.branches, self._solution = earlier, self._branch.changes

    def op_playground(self, request: Request) -> Answer:
        answer = super().op_playground(request)
        self.lesson = None
        return answer


def extension(lessons: Sequence[Lesson], start: str = LOCAL_START, policy: str = "connect-src 'self'") -> Extension:
    """Return the page extension for lessons.

    `start` is code that calls `openClassroom` with `LESSONS` and a transport.
    """
    texts = embed_json([lesson.for_page() | {"outputs": terminal.outputs(lesson)} for lesson in lessons])
    page = playground.extension(
        "\n".join([static("progress.js"), static("lessons.js"), f"const LESSONS = {texts};", start])
    )
    return Extension(page.code, page.style + static("lessons.css"), policy)


def verify(name: str, file: str) -> list[Problem]:
    """Play a lesson: its facts must hold, its solution must pass, and its mistakes and doing nothing must fail."""
    classroom = Classroom({name: file})
    lesson, problems = classroom.read(name), []
    terminal.outputs(lesson)  # raises if a command has no answer
    for index, step in enumerate(lesson.steps):
        classroom.open(name, index)
        classroom.simulation.advance_to(step.keys.until)
        evidence = classroom.evidence(step.start)
        false_facts = filter(None, (fact(evidence) for fact in step.facts))
        timeline = (verdict for verdict in evidence.result.verdicts if verdict.name == TimelineCheck.name)
        texts = [f"the story fails by step {step.number}: {v.seen}" for v in timeline if v.state is FAIL]
        texts += [f"a fact of step {step.number} does not hold: {text}" for text in false_facts]
        problems += [Problem(file, step.line, text) for text in texts]
    challenge = lesson.challenge
    if challenge is None:
        return problems
    classroom.open(name, len(lesson.steps))
    attempts = {"the solution": challenge.solution, "doing nothing": []}
    attempts |= {f"mistake {number}": mistake for number, mistake in enumerate(challenge.mistakes, 1)}
    for label, actions in attempts.items():
        try:
            classroom.attempt(actions)
            unmet = "; ".join(filter(None, classroom.check_goals()))
        except SwarmsimError as error:
            problems.append(Problem(file, challenge.line, f"{label} cannot be played: {error_text(error)}"))
            continue
        if actions is challenge.solution and unmet:
            problems.append(Problem(file, challenge.line, f"the solution does not pass: {unmet}"))
        elif actions is not challenge.solution and not unmet:
            problems.append(Problem(file, challenge.line, f"{label} passes the challenge"))
    return problems
