"""What was done by hand so far, and the run that comes of it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ..api.values import Micros, format_duration, parse_duration
from ..errors import SwarmsimError
from ..runner.description import USE_DIGESTS
from ..runner.live import Simulation
from ..runner.run import run
from ..scenario.loader import Scenario
from ..scenario.writer import as_file

MINUTE: Micros = 60_000_000
#: A run that ends by itself goes on for as long as this, so that there is time to act.
AT_LEAST: Micros = 2 * MINUTE

#: The name of the download.
SAVED_AS = "scenario.yaml"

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
    """A live simulation that has always been advanced to `until`, so that the page can show all of it.

    To act at an earlier time, it is simulated again from the start. `result` is the whole run.
    """

    def __init__(self, scenario: Scenario, seed: int | None = None) -> None:
        self.scenario = scenario
        self.seed = scenario.seed if seed is None else seed
        self.done: list[Done] = []
        self._run([], scenario.duration or max(AT_LEAST, run(scenario, self.seed).ended_at))

    def words(self) -> dict[str, Any]:
        """The scenario as it is played now."""
        return self.result.scenario.words

    def _run(self, done: list[Done], until: Micros) -> None:
        """Only what can be run is kept. Raises `SwarmsimError` if an action is invalid or has no target."""
        scenario = self.scenario
        if any(verb in one.words for one in done for verb in USE_DIGESTS):
            scenario = scenario.but(cluster={"digests": True})
            scenario.question = self.scenario.question
        simulation = Simulation(scenario, self.seed)
        for one in done:
            simulation.advance_to(one.at)
            simulation.act(one.words)
        self._show(simulation, until)
        self.done = done

    def _show(self, simulation: Simulation, until: Micros) -> None:
        simulation.advance_to(until)
        self.result = simulation.result(self.scenario.file)
        self.result.scenario.called = SAVED_AS
        self._simulation, self.until = simulation, until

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
        self._show(self._simulation, self.until + parse_duration(by))

    def _one(self, index: int) -> Done:
        if not 0 <= index < len(self.done):
            raise SwarmsimError("that was undone already")
        return self.done[index]

    def _with(self, index: int, changed: Done) -> list[Done]:
        return [changed if i == index else one for i, one in enumerate(self.done)]

    def as_file(self) -> str:
        """A scenario file: `swarmsim run` repeats what was played."""
        return as_file(self.words(), [f"Question: {self.scenario.question or 'what happens?'}", "Played by hand."])
