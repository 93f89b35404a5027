"""Runs one scenario many times in parallel, each time with one interruption of a node or of the user's program.

`explore --matrix` and `test --crash-points` differ only in the entries that they try, and in how they judge a run.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from ..gc_tuning import collect_finished_run
from .parallel_map import ParallelMap

Keys = Mapping[str, Any]

#: The ways to interrupt the leader. A crashed node is back before it is marked DOWN. A frozen one stays away for long
#: enough that another manager takes over.
INTERRUPTIONS: tuple[dict[str, Any], ...] = (
    {"crash": "leader", "for": "10s", "torn": False},  # a torn write could keep the next commit, and hide its loss
    {"freeze": "leader", "for": "30s"},
)
#: Holds the scenario that this worker process has loaded.
_loaded: list[Scenario] = []


class Interruption(NamedTuple):
    entry: Keys  # for the timeline; or for `command.crash_point`, if it has an `effect`
    seed: int
    after_write: str = ""  # only a saved entry needs this, because the search knows the write's time
    expect: tuple[Keys, ...] = ()  # further expectations, for a program

    @property
    def verb(self) -> str:
        if "away_until" in self.entry:
            return "away"
        return str(self.entry.get("effect", "crash" if "crash" in self.entry else "freeze"))

    def added_to(self, keys: Keys) -> dict[str, Any]:
        """Return the keys of the ordinary scenario that repeats the run."""
        entry = {**self.entry, "after_write": self.after_write} if self.after_write else self.entry
        if "effect" in entry:
            command, expect = {**keys["command"], "crash_point": entry}, [*keys["expect"], *self.expect]
            return {**keys, "command": command, "expect": expect, "seed": self.seed}
        return {**keys, "timeline": [*(keys.get("timeline") or ()), entry], "seed": self.seed}


def run_interrupted[T](
    base: RunSpec, interruptions: Iterable[Interruption], judge: Callable[[Scenario, int], T], jobs: int | None
) -> Iterator[T | None]:
    """Yield `judge(scenario, seed)` for each interruption in order, or None if it keeps killing its process."""
    work = partial(_run_one, base, judge)
    yield from ParallelMap(work, interruptions, lambda _: None, jobs, prepare=_forget_loaded, loaders=[base.load])


def _run_one[T](base: RunSpec, judge: Callable[[Scenario, int], T], interruption: Interruption) -> T | None:
    collect_finished_run()
    if not _loaded or (_loaded[0].file, _loaded[0].data) != (base.file, base.keys):
        _loaded[:] = [base.load()]
    if "effect" in interruption.entry:
        keys = interruption.added_to(_loaded[0].data)
        return judge(_loaded[0].but(command=keys["command"], expect=keys["expect"]), interruption.seed)
    return judge(_loaded[0].then([interruption.entry]), interruption.seed)


def _forget_loaded() -> None:
    """A Dask worker outlives a search, and the files may have changed since."""
    _loaded.clear()
