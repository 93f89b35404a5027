"""Gives every command its verdicts, so that all ways to run a file agree.

`runner` cannot import `advice`, so the judge of `--failure` is added here. A command passes on its options, and changes
nothing in the `Result` that it gets.
"""

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import SupportsIndex

from swarmsim.runner import live
from swarmsim.runner import run as runner
from swarmsim.runner.description import expects_missing_routes, may_lose_routes
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.arguments import check_callbacks, check_switches
from swarmsim.scenario.options.seeds import read_seed
from swarmsim.scenario.run_spec import read_scenario
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.recorder import Recorded


def judged(result: Result, strict: bool = False, source: Scenario | None = None) -> Result:
    """Return a finished run with the judges that `strict` and the options of its scenario, or of `source`, ask for."""
    for failure in (source or result.scenario).origin.overrides.failure:
        from swarmsim.advice.survive.runs import verdicts_of_survive

        result = replace(result, further_judge=partial(verdicts_of_survive, failure))
    return replace(result, strict=True) if strict else result


class Simulation(live.Simulation):
    __doc__ = live.Simulation.__doc__

    def run_to_end(self, until: Callable[[Recorded], bool] | None = None) -> Result:
        return judged(super().run_to_end(until))

    def result(self, file: str = "Scenario") -> Result:
        """Return the result of the run as if it ended now. Its trace is a copy, but its cluster is the live object."""
        return judged(super().result(file), source=self.scenario)  # an exported scenario has no options


def run(
    scenario: Scenario | str | os.PathLike[str],
    seed: SupportsIndex | None = None,
    *,
    verbose: bool = False,
    until: Callable[[Recorded], bool] | None = None,
    on_event: Callable[[Recorded], None] | None = None,
    components: Sequence[type | str] | type = (),
    gossip: bool = True,
    strict: bool = False,
) -> Result:
    """Run a `Scenario`, or a file or example name that `load` accepts. `seed` defaults to the scenario's seed.

    `components` are your own classes, which replace or extend SwarmKit's (see `swarmsim.components`).

    `until` is called with each event, and ends the run by returning True, for example when a measurement is complete.
    `on_event` is also called with each event but cannot end the run, which is useful for showing progress.

    `gossip=False` skips the gossip about node health and endpoints unless the scenario depends on it. This saves a
    third of the time, and changes neither the verdicts nor the digest. The time unreachable is then not measured.

    `strict=True` is the same as the option `--strict`.
    """
    check_callbacks(until=until, on_event=on_event)
    check_switches(verbose=verbose, gossip=gossip, strict=strict)
    seed = None if seed is None else read_seed(seed)
    scenario = read_scenario(scenario)
    # One run with gossip is faster than a run and its repetition.
    gossip = gossip or (until is None and bool(scenario.services) and expects_missing_routes(scenario))
    result = runner.run(
        scenario, seed, verbose=verbose, until=until, on_event=on_event, components=components, gossip=gossip
    )
    result = judged(result, strict)
    if not gossip and until is None and _depends_on_skipped_gossip(result):
        return run(scenario, seed, verbose=verbose, components=components, strict=strict)
    return result


def _depends_on_skipped_gossip(result: Result) -> bool:
    """Only gossip can show whether a fault that affected nothing else has tested anything."""
    if result.cluster.spec.gossip or not may_lose_routes(result.scenario):
        return False
    has_link_fault = any(entry.action.disturbs is Disturbs.LINKS for entry in result.scenario.timeline)
    return result.assumes_hit or (has_link_fault and bool(result.untested))
