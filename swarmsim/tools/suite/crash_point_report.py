"""Collects the results of `test --crash-points` for one file and seed, in groups of points with the same effect."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from swarmsim.analysis.checks.outcome import Judgement
from swarmsim.api.values import Micros
from swarmsim.blocks import block_lines, join_sections, paragraph
from swarmsim.runner.batch.interruptions import Interruption
from swarmsim.runner.batch.record import EXIT_CODES
from swarmsim.scenario.files.writer import as_file, relocate_paths
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec, script_suffix
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.text import count_of, join_and, shell_path

#: The first word of `Effect.summary`, and its form for several points.
_PLURALS = {"ends": "end", "fails": "fail", "is": "are"}


class Effect(NamedTuple):
    """What one interruption did."""

    state: str
    key: tuple[str, ...] = ()  # equal for runs with the same effect; empty if there is nothing to report
    summary: str = ""  # completes "1 of 24 crash points"
    sentences: tuple[str, ...] = ()
    judgement: Judgement | None = None


_PROCESS_DIED = Effect("BUG", ("died",), "ends its process", ("That is a bug in swarmsim, unless a component exits.",))


@dataclass
class PointGroup:
    """The crash points that have the same effect."""

    state: str  # FAIL or UNKNOWN, or PASS for a difference that fails only a strict run
    effect: Effect  # this and `keys` are those of the first point
    file: str
    keys: dict[str, Any]
    points: dict[Micros, list[str]] = field(default_factory=dict)  # the commit's time -> each `Interruption.verb`
    saved_as: str = ""

    @property
    def scenario(self) -> Scenario:
        """An ordinary scenario that repeats the first of these runs, and fails."""
        return RunSpec(self.file, keys=self.keys).load()

    @property
    def again(self) -> str:
        if not self.saved_as:
            return ""
        command = (self.keys.get("command") or {}).get("run")
        if command:  # `test` uses a copy of the folder, as the search did
            return f"swarmsim test {shell_path(self.saved_as)}{script_suffix(command)}"
        return f"swarmsim run {shell_path(self.saved_as)}"

    def as_file(self, path: str) -> str:
        """Return the text of that scenario, for a file at this path."""
        question = "Question: does the run end as it does without the interruption?"
        first, *others = self.effect.sentences
        comments = [question, f"Found:    {first}", *(f"          {sentence}" for sentence in others)]
        return as_file(relocate_paths(without_variables(self.keys, self.file), self.file, path), comments)

    def headline(self, tried: int) -> str:
        verb, _, rest = self.effect.summary.partition(" ")
        verb = verb if len(self.points) == 1 else _PLURALS[verb]
        return f"{len(self.points)} of {count_of(tried, 'crash point')} {verb} {rest}".rstrip()

    def to_json(self) -> dict[str, Any]:
        judgement = self.effect.judgement
        return {
            "state": self.state,
            "outcome": None if judgement is None else judgement.outcome.value,
            "sentences": list(self.effect.sentences),
            "points": [{"time": at / 1e6, "interruptions": verbs} for at, verbs in sorted(self.points.items())],
            "scenario": self.saved_as or None,
            "again": self.again or None,
        }


class CrashPoints:
    """The result of interrupting the leader or a program at the crash points of one run."""

    total: int
    not_judged: list[str]

    def __init__(self, file: str, seed: int, strict: bool) -> None:
        self.file, self.seed, self.strict = file, seed, strict
        self.keys: dict[str, Any] = {}  # of the scenario to which each interruption is added
        self.total = 0
        self.not_judged = []
        self.untried: list[str] = []  # notes on the writes of the user's logic that are not among the points
        self.job_notes: list[str] = []  # on the jobs that were stopped before their end
        self.runs = 0
        self.is_complete = False  # False until all points within the limit have been tried
        self._tried: set[Micros] = set()
        self._groups: dict[tuple[str, ...], PointGroup] = {}
        self._given_up: tuple[str, str] | None = None

    def give_up(self, state: str, reason: str) -> None:
        self._given_up = state, reason

    def add(self, at: Micros, interruption: Interruption, effect: Effect | None) -> None:
        """Count one run. `effect` is None if its process died."""
        effect = effect or _PROCESS_DIED
        self._tried.add(at)
        self.runs += 1
        if not effect.key:
            return
        if effect.key not in self._groups:
            needs_strict = effect.state == "PASS"
            keys = interruption.added_to(self.keys) | ({"strict": True} if needs_strict else {})
            state = "FAIL" if needs_strict and self.strict else effect.state
            self._groups[effect.key] = PointGroup(state, effect, self.file, keys)
        self._groups[effect.key].points.setdefault(at, []).append(interruption.verb)

    @property
    def tried(self) -> int:
        """The number of points that were tried, each in several ways."""
        return len(self._tried)

    @property
    def groups(self) -> list[PointGroup]:
        """The groups of points that have the same effect, worst first."""
        order = list(EXIT_CODES)
        return sorted(self._groups.values(), key=lambda group: (order.index(group.state), group.effect.state == "PASS"))

    @property
    def state(self) -> str:
        """PASS, FAIL or UNKNOWN."""
        if self._given_up:
            return self._given_up[0]
        return next((group.state for group in self.groups), "PASS")

    @property
    def passed(self) -> bool:
        """Whether the state is PASS. This is also the truth value of the result."""
        return self.state == "PASS"

    def __bool__(self) -> bool:
        return self.passed

    @property
    def headline(self) -> str:
        if self._given_up:
            return self._given_up[1]
        return f"{count_of(self.tried, 'crash point')} tried" if self.passed else self.groups[0].headline(self.tried)

    def notes(self) -> list[str]:
        """Return the lines that say what the runs leave out."""
        notes = []
        if self.is_complete and self.tried < self.total:
            left_out = f"{self.total - self.tried} of {self.total} crash points were left out"
            notes.append(f"{left_out}; to try them all, set --max-points {self.total}")
        notes += self.untried + self.job_notes
        if self.not_judged and self.runs:
            texts = join_and([f"`{text}`" for text in self.not_judged], 4)
            notes.append(f"not judged at crash points, because an interruption takes time and changes the run: {texts}")
        return [line for note in notes for line in paragraph(note)]

    def lines(self) -> list[str]:
        """Return a block for each group, with the main one last, because a terminal shows the end of a report."""
        if self._given_up:
            return block_lines(f"{self.state}: {self.headline}", (), ())
        blocks = []
        for group in reversed(self.groups):
            label = "warning" if group.state == "PASS" else group.state
            block = block_lines(f"{label}: {group.headline(self.tried)}", (), group.effect.sentences)
            blocks.append([*block, f"again: {group.again}"] if group.again else block)
        return join_sections(blocks)

    def to_json(self) -> dict[str, Any]:
        counts = {"total": self.total, "tried": self.tried, "left_out": self.total - self.tried}
        groups, notes = [group.to_json() for group in self.groups], self.untried + self.job_notes
        return {"state": self.state, **counts, "not_judged": self.not_judged, "notes": notes, "groups": groups}

    def __str__(self) -> str:
        return "\n".join([*self.notes(), *self.lines(), *([f"PASS: {self.headline}"] if self.passed else [])])

    def __repr__(self) -> str:
        """Explain the main failure, because pytest shows this for `assert`."""
        sentences = self.groups[0].effect.sentences if self.groups and not self.passed else ()
        return f"CrashPoints({' '.join([f'{self.state}: {self.headline}.', *sentences])})"
