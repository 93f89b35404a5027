"""Replaces the values of a link's variables with their names, as far as the run stays the same.

A value can have been copied to the nodes' names, labels and plugins, and from there to actions. So it is replaced in
the whole scenario. Whether that changes the run, as it does for a role or a duration, is decided by running both.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Any

from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.scenario.catalogue import rows_for
from swarmsim.scenario.compose.interpolation import Use
from swarmsim.scenario.compose.stand_ins import stand_in_values
from swarmsim.scenario.deployment.placement_check import constraints_of, satisfies
from swarmsim.scenario.files.writer import ScenarioData, as_file
from swarmsim.scenario.options.variables import is_shown
from swarmsim.scenario.portable import variable_owners, variable_uses
from swarmsim.scenario.workload.images import name_and_tag
from swarmsim.trace.events import TaskChanged
from .pasted import scenario_of_text
from .session import MIN_DURATION

#: Matches a stand-in that is a path, an address or a digest. A name would be invalid in its place.
_NOT_A_NAME = re.compile(r"^/|\d\.\d+\.\d|0{64}")


def with_stand_ins(data: ScenarioData) -> ScenarioData:
    """Return the result of `without_secrets` with a stand-in for each further variable that does not decide the run."""
    uses = variable_uses(data)
    shown = {use.name for use in uses if is_shown(use)}
    names = dict.fromkeys(name for owner in variable_owners(data) for name in owner["env"] if name in shown)
    if not names:
        return data
    original = _Course(data)

    def replace_each(is_accepted: Callable[[ScenarioData], object]) -> ScenarioData:
        result = data
        for name in names:
            for attempt in _attempts(result, name, uses):
                with suppress(SwarmsimError):  # a name is no number, duration or mode
                    if is_accepted(attempt):
                        result = attempt
                        break
        return result

    # Usually all values that can be replaced at all are names, and one run shows that.
    all_replaced = replace_each(lambda attempt: scenario_of_text(as_file(attempt, [])))
    with suppress(SwarmsimError):
        if _Course(all_replaced).is_like(original):
            return all_replaced
    return replace_each(lambda attempt: _Course(attempt).is_like(original))


def _attempts(data: ScenarioData, name: str, uses: list[Use]) -> Iterator[ScenarioData]:
    """Yield the data with the variable's values replaced everywhere, and then only in the variable and the cluster.

    The second is for a value such as `1` or `test`, which the files also have with another meaning.
    """
    stand_in = stand_in_values([use._replace(operator="", default="", declared="") for use in uses], {})[name]
    if not _NOT_A_NAME.search(stand_in):
        stand_in = name.lower().strip("_").replace("_", "-")
    values = dict.fromkeys(str(owner["env"].get(name) or "") for owner in variable_owners(data))
    new = {value: stand_in + f"-{n}" * (n > 1) for n, value in enumerate(filter(None, values), 1)}
    is_word = not any(re.search(r"[^\W_]•|•[^\W_]|¤•|•¤", use.context) for use in uses if use.name == name)
    for is_everywhere in [True] * any(map(str.isalpha, "".join(new))) + [False]:
        elsewhere = new if is_everywhere else {}
        attempt = _replaced(data, elsewhere, is_word)
        attempt["cluster"] = _replaced(data.get("cluster") or {}, new, is_word)
        for before, owner in zip(variable_owners(data), variable_owners(attempt), strict=False):
            owner["env"] = {
                key: new.get(str(value), value) if key == name else _replaced(value, elsewhere, is_word)
                for key, value in before["env"].items()
            }
        yield attempt


def _replaced(data: Any, new: Mapping[str, str], is_word: bool) -> Any:
    """Return a copy with the `new` texts in all keys and values. The name in `$NAME` or `${NAME}` stays."""
    if isinstance(data, Mapping):
        return {_replaced(key, new, is_word): _replaced(item, new, is_word) for key, item in data.items()}
    if isinstance(data, list | tuple):
        return [_replaced(item, new, is_word) for item in data]
    if not isinstance(data, str) or not new:
        return data
    new = {value.lower(): text for value, text in new.items()} | dict(new)  # constraints ignore case
    pattern = "|".join(map(re.escape, sorted(new, key=len, reverse=True)))
    pattern = rf"(?<![^\W_])(?:{pattern})(?![^\W_])" if is_word else pattern
    return re.sub(r"\$\{?\w+|" + pattern, lambda match: new.get(match[0], match[0]), data)


class _Course:
    """What happens in a run and for a while after it, with positions in place of the names of nodes and services."""

    def __init__(self, data: ScenarioData) -> None:
        scenario = scenario_of_text(as_file(data, []))
        result = run(scenario.copy_with(duration=(scenario.duration or 0) + MIN_DURATION), gossip=False)
        nodes, services = list(result.history.nodes.by_name), list(result.history.services.by_name)
        position = {name: index for names in (nodes, services) for index, name in enumerate(names)}.get
        tasks = (recorded.event for recorded in result.trace.of(TaskChanged))
        self.names = nodes, services
        self.times = [(recorded.at, type(recorded.event)) for recorded in result.trace]
        self.outcome = (
            {(position(task.service), task.slot, position(task.node), task.now) for task in tasks},
            [verdict.state for verdict in result.as_if_tested().verdicts],
            [
                (
                    rows_for(name_and_tag(spec.task.container)[0]),
                    [satisfies(host, constraints_of(spec) or ()) for host in scenario.hosts],
                )
                for spec in scenario.services.values()
            ],
        )

    def is_like(self, other: _Course) -> bool:
        """Random delays are drawn by name, so times can be compared only if no node or service is renamed."""
        return self.outcome == other.outcome and (self.times == other.times or self.names != other.names)
