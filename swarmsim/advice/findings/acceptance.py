"""Reads which lost settings and entry points a stack file accepts, and writes the line that accepts one more."""

from collections.abc import Callable, Iterator, Mapping, Sequence

from swarmsim.api.findings import Cause
from swarmsim.scenario.compose import origin
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.loader import Scenario
from .entry_points import LostAddresses
from .excerpts import as_mapping, written


class Acceptance:
    """The values of `accept` in a scenario's files. Services have their names in the file."""

    def __init__(self, scenario: Scenario, hide: Callable[[str], str]) -> None:
        self._stack, self._hide = scenario.stack, hide
        self._specs = {scenario.stack.short_name(name): spec for name, spec in scenario.services.items()}

    def _values(self, service: str) -> list[str]:
        """Return the service's own values, or those of the top-level `x-sim` if it has left the file."""
        if service in self._specs:
            return list(map(self._hide, self._specs[service].task.container.behaviour.accept))
        sections = (data.get("x-sim") for data in origin.file_contents(self._stack.part_defining("")))
        values = (section.get("accept", []) for section in sections if isinstance(section, Mapping))
        return [self._hide(str(item)) for value in values for item in (value if isinstance(value, list) else [value])]

    def split(self, losses: Sequence[LostAddresses]) -> Iterator[tuple[LostAddresses, bool]]:
        """Yield the addresses that are not accepted, or else all, and whether they are."""
        for lost in losses:
            values = self._values(lost.service)
            covers_all = Cause.ENTRY_POINT_LOST.is_among(values) or (lost.is_still_wanted and Cause.NO_ROUTE in values)
            names = [] if covers_all and lost.service in self._specs else [n for n in lost.names if n not in values]
            yield lost._replace(names=names or lost.names), not names

    def how_to(self, service: str, names: Sequence[str]) -> tuple[str, str]:
        """Return where to write it, and the line. That replaces the old value, so it repeats what is accepted."""
        values = [*self._values(service), *names]
        value = as_flow(values[0] if len(values) == 1 else values)
        line, spec = f"x-sim: {{accept: {value}}}", self._specs.get(service)
        if spec is None:
            version = origin.required_version(self._stack.part_defining(""), {"x-sim": {}})
            return "at the top level of the file" + (f', with version: "{version}"' if version else ""), line
        stack = self._stack.part_defining(spec.name)
        setting = ("services", "example", "x-sim"), {"accept": values}
        is_too_old = origin.required_version(stack, as_mapping([setting]))
        if is_too_old or "x-sim.accept" in spec.labels:
            return f"in the deploy.labels of {service}", f"x-sim.accept: {as_flow(value)}"
        if written(stack, ("services", stack.short_name(spec.name), "x-sim")) is not None:
            return f"in the x-sim of {service}", f"accept: {value}"
        return f"in the service {service}", line
