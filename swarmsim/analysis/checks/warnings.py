"""Defines the warnings of a run (docs/checks.md#warnings). `Result.unused` lists them all, for every output.

Most are about input that had no effect; `runner/unused*.py` and `judging/missed.py` find it. `judging/untested.py`
turns some of that into verdicts.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

FAULT, X_SIM, SETTING, METHOD, EXPECTATION = "fault", "x-sim", "set", "method", "expectation"
CONDITION, COMPONENT, LOOP, NAME, COMMAND = "when", "component", "loop", "name", "command"
FILE, REPEATED, NO_WAIT, ROLLOUT, UNIT = "file", "repeated", "no-wait", "rollout", "unit"
ONLY_FIRST = "only-first"
#: The subject of these is the whole warning: about the file, the nodes' memory, and the run of the user's program.
SCENARIO, MEMORY, PROGRAM = "scenario", "memory", "program"
#: The kinds that matter even if only one seed has them.
_WITH_ANY_SEED = (MEMORY, PROGRAM, UNIT)
#: The kinds that are no warnings in a run's report, because they make a verdict UNKNOWN.
UNTESTED = (EXPECTATION, CONDITION, COMPONENT, ONLY_FIRST)
_MESSAGE_BY_KIND = {
    FAULT: "hit nothing",
    X_SIM: "was not used",
    FILE: "was not read",
    NAME: "had no effect",
    COMMAND: "ended with an error",
    SETTING: "had no effect",
    METHOD: "was never called",
    EXPECTATION: "was not tested",
    CONDITION: "began too early",
    NO_WAIT: "did not wait",
    REPEATED: "means only the first repetition",
    ROLLOUT: "was repeated without effect",
    COMPONENT: "was not tested",
    UNIT: "returned a number without a unit",
    LOOP: "wakes thousands of times a second",
}


class Unused(NamedTuple):
    """A warning, usually about a fault, setting, component, method or expectation that had no effect."""

    kind: str
    #: An entry's label, the path of a key, `Class`, `Class.method` or an expectation. It is the same in every run.
    subject: str
    reason: str
    line: int = 0

    @property
    def text(self) -> str:
        if self.kind in (SCENARIO, MEMORY, PROGRAM):
            return self.subject
        where = f"line {self.line}: " if self.line else ""
        reason = f": {self.reason}" if self.reason else ""
        option = "--set " if self.kind == SETTING else ""
        return f"{where}{option}`{self.subject}` {_MESSAGE_BY_KIND[self.kind]}{reason}"

    @property
    def warning(self) -> str:
        return f"warning: {self.text}"

    def to_json(self) -> dict[str, object]:
        return {**self._asdict(), "text": self.text}


def unread(files: Sequence[str]) -> list[Unused]:
    """Return the warnings about the `unread_files` of a scenario."""
    reason = "it differs from the scenario's own copy, which is used instead; to test the file, remove `content`"
    return [Unused(FILE, file, reason) for file in files]


def is_idle_component(item: Unused, components: Iterable[str | type]) -> bool:
    """Return whether the warning says that one of these components, or one of its methods, never acted."""
    names = (each.__name__ if isinstance(each, type) else each.rpartition(":")[2] for each in components)
    return item.kind in (COMPONENT, METHOD) and item.subject.rpartition(":")[2].partition(".")[0] in names


def unused_in_all(runs: Iterable[Sequence[Unused] | None]) -> tuple[Unused, ...]:
    """Return the warnings that all runs have, with the first run's reason. Unfinished runs are None, and are ignored.

    For each kind in `_WITH_ANY_SEED`, return the warnings of the first run that has any.
    """
    common: Sequence[Unused] | None = None
    for run in (warnings for warnings in runs if warnings is not None):
        if common is None:
            common = run
            continue
        subjects, kinds = {item.subject for item in run}, {item.kind for item in common}
        kept = [item for item in common if item.subject in subjects or item.kind in _WITH_ANY_SEED]
        common = [*kept, *(item for item in run if item.kind in _WITH_ANY_SEED and item.kind not in kinds)]
    return tuple(common or ())
