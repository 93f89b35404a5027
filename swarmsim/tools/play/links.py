"""Replaces the values of a link's variables with their names, as far as the run stays the same.

A value can have been copied to the nodes' names, labels and plugins, and from there to actions. So it is replaced in
the whole scenario. Whether that changes the run, as it does for a role or a duration, is decided by running both.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import product

from swarmsim.errors import SwarmsimError
from swarmsim.runner.run import run
from swarmsim.scenario.catalogue import rows_for
from swarmsim.scenario.compose.interpolation import Use
from swarmsim.scenario.compose.stand_ins import stand_in_values
from swarmsim.scenario.deployment.placement_check import constraints_of, satisfies
from swarmsim.scenario.files.writer import ScenarioData, as_file
from swarmsim.scenario.options.variables import is_shown
from swarmsim.scenario.portable import (
    MIN_SECRET_LENGTH,
    Value,
    image_name_in,
    latest_contents,
    values_left,
    variable_owners,
    variable_uses,
    variable_values,
    with_replaced,
)
from swarmsim.scenario.workload.images import name_and_tag
from swarmsim.trace.events import TaskChanged
from .pasted import scenario_of_text
from .session import MIN_DURATION

#: Matches a stand-in that is a path, an address or a digest. A name would be invalid in its place.
_NOT_A_NAME = re.compile(r"^/|\d\.\d+\.\d|0{64}")


def without_copied_secrets(data: ScenarioData, played: ScenarioData) -> ScenarioData:
    """Return the result of `without_secrets` without the hidden values that the user also typed into nodes or actions.

    A word that the stack has too is left alone, because replacing it would show which word the secret is.
    """
    shown = {use.name for use in variable_uses(data) if is_shown(use)}
    stacks = {key: item for key, item in data.items() if key not in ("cluster", "timeline")}
    in_stacks = values_left(as_file(stacks | {"deployed": latest_contents(data)}, []), played)
    left = (value for value in values_left(as_file(data, []), played) if value not in in_stacks)
    copied = [value for value in left if value.variable not in shown and len(value.text) >= MIN_SECRET_LENGTH]
    return _without_values(data, copied)


def with_stand_ins(data: ScenarioData) -> ScenarioData:
    """Return the result of `without_secrets` with a stand-in for each further variable that does not decide the run."""
    shown = {use.name for use in variable_uses(data) if is_shown(use)}
    return _without_values(data, [value for value in variable_values(data) if value.variable in shown])


def _without_values(data: ScenarioData, values: list[Value]) -> ScenarioData:
    if not values:
        return data
    original = _Course(data)

    def replace_each(is_accepted: Callable[[ScenarioData], object]) -> ScenarioData:
        result = data
        for name in dict.fromkeys(value.variable for value in values):
            for attempt in _attempts(result, name, [value for value in values if value.variable == name]):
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


def _attempts(data: ScenarioData, name: str, values: list[Value]) -> Iterator[ScenarioData]:
    """Yield the data with a variable's values replaced everywhere, and then in fewer and fewer places.

    Those are for a value such as `1` or `test`, which the files also have with another meaning.
    """
    tried: list[ScenarioData] = []
    places = (list(data), ["cluster", "timeline"], ["cluster"])
    for new, keys, numbers in product(_stand_ins(name, values, variable_uses(data)), places, (True, False)):
        attempt = {key: with_replaced(item, new if key in keys else {}, numbers) for key, item in data.items()}
        for before, owner in zip(variable_owners(data), variable_owners(attempt), strict=False):
            owner["env"] = {
                key: with_replaced(item, new, numbers) if key == name or "env" in keys else item
                for key, item in before["env"].items()
            }
        if attempt not in tried:
            tried.append(attempt)
            yield attempt


def _stand_ins(name: str, values: list[Value], uses: list[Use]) -> Iterator[dict[Value, str]]:
    """Yield a stand-in for each value, and then only for registries, because a name like `postgres` decides the run."""
    stand_in = stand_in_values([use._replace(operator="", default="", declared="") for use in uses], {}).get(name, "")
    if not _NOT_A_NAME.search(stand_in):
        stand_in = name.lower().strip("_").replace("_", "-")
    new = {value: stand_in + f"-{n}" * (n > 1) for n, value in enumerate(dict.fromkeys(values), 1)}
    images = {value: image_name_in(value.text, [use for use in uses if use.name == name]) for value in new}
    # Docker knows a registry by its dot or port.
    hosts = {value: f"{new[value]}.example" for value in new if "." in value.text and images[value] == value.text}
    parts = {value: text for value, text in (new | hosts).items() if not re.search("[/:@]", value.text)}
    for value, image in images.items():
        if image:  # an action can have the same name with another tag
            new[value] = with_replaced(image, parts) + f":{new[value]}" * (image != value.text)
    yield new
    if registries := {value: text for value, text in hosts.items() if value in parts}:
        yield registries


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
            [verdict.state for verdict in result.decided],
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
