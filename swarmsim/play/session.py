"""What was done by hand so far, and the run that comes of it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ..api.values import Micros, format_duration, parse_duration
from ..errors import SwarmsimError
from ..runner.run import run
from ..scenario.loader import Scenario
from ..scenario.writer import as_file

MINUTE: Micros = 60_000_000
#: A run that ends by itself goes on for as long as this, so that there is time to act.
AT_LEAST: Micros = 2 * MINUTE

#: What is played where no file is named.
EXAMPLE = {
    "cluster": {"managers": 3, "workers": 3},
    "services": {"web": {"image": "nginx:1.27", "deploy": {"replicas": 6}}},
}


class Done(NamedTuple):
    """Something that was done by hand: an entry of the timeline."""

    at: Micros
    words: Mapping[str, Any]

    @property
    def entry(self) -> dict[str, Any]:
        return {"at": format_duration(self.at), **self.words}


class Session:
    """A scenario that grows while it is played. `result` is always the whole run."""

    def __init__(self, scenario: Scenario, seed: int | None = None) -> None:
        self.scenario = scenario
        self.seed = scenario.seed if seed is None else seed
        self.done: list[Done] = []
        self._run([], scenario.duration or max(AT_LEAST, run(scenario, self.seed).ended_at))

    def words(self) -> dict[str, Any]:
        """The scenario as it is played now."""
        return self._words(self.done, self.until)

    def _words(self, done: list[Done], until: Micros) -> dict[str, Any]:
        before = dict(self.scenario.words)
        timeline = [*(before.pop("timeline", None) or []), *(one.entry for one in done)]
        expect = before.pop("expect", None)
        more = {"expect": expect} if expect else {}
        return {**before, "timeline": timeline, **more, "duration": format_duration(until), "seed": self.seed}

    def _run(self, done: list[Done], until: Micros) -> None:
        """Only what can be run is kept. Raises `SwarmsimError` where the words are wrong."""
        made = Scenario.of_words(self._words(done, until), self.scenario.file)
        made.question = self.scenario.question
        self.result = run(made, self.seed)
        self.done, self.until = done, until

    def act(self, at: Micros, words: Mapping[str, Any]) -> None:
        """Do it at that moment. What was done by hand after it belongs to another course, and is dropped."""
        kept = [one for one in self.done if one.at <= at]
        self._run([*kept, Done(at, words)], max(self.until, at + MINUTE))

    def end(self, index: int, at: Micros) -> None:
        """A fault that was begun by hand is over at that moment."""
        one = self._one(index)
        if at <= one.at:
            raise SwarmsimError("a fault cannot end before it begins; go to a later moment")
        self._run(self._with(index, Done(one.at, {**one.words, "for": format_duration(at - one.at)})), self.until)

    def undo(self, index: int) -> None:
        """It was never done."""
        self._one(index)
        self._run([*self.done[:index], *self.done[index + 1 :]], self.until)

    def go_on(self, by: str = "1m") -> None:
        """The run lasts longer."""
        self._run(self.done, self.until + parse_duration(by))

    def _one(self, index: int) -> Done:
        if not 0 <= index < len(self.done):
            raise SwarmsimError("that was undone already")
        return self.done[index]

    def _with(self, index: int, changed: Done) -> list[Done]:
        return [changed if i == index else one for i, one in enumerate(self.done)]

    def as_file(self) -> str:
        """A scenario file: `swarmsim run` repeats what was played."""
        return as_file(self.words(), [f"Question: {self.scenario.question or 'what happens?'}", "Played by hand."])
