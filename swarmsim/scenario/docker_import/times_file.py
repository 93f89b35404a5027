"""Builds the file and the report of `swarmsim times`. `compose/measured.py` reads that file."""

import re
from collections.abc import Iterator

from swarmsim.errors import SwarmsimError
from swarmsim.files import decode_text, read_start
from swarmsim.text import align_table, capitalize_first, join_and
from ..compose.export import escaped
from ..compose.measured import MEASURED, TIMES_SECTION, read_measured, updated
from ..compose.reader import MAX_BYTES, parse_yaml
from ..compose.schema import NEWEST_MINOR
from ..files.stamp import Stamp
from ..files.writer import as_flow
from ..workload.times import ContainerTimes, caveats
from .inspect_output import SAVE_COMMANDS, InspectedObjects, stack_of
from .task_records import TaskSettings
from .times import measure_times

#: Docker allows top-level extensions since this version of the file format.
_FIRST_MINOR = 4


class TimesFile:
    """The measured times of one stack, by the names that its services have in the stack file."""

    def __init__(self, inspected: InspectedObjects, stack: str | None) -> None:
        for kind in ("service", "task"):
            if not inspected.objects[kind]:
                raise SwarmsimError(f"there are no {kind}s to measure; to save them: {SAVE_COMMANDS[kind]}")
        services = inspected.objects["service"]
        self.stack = _choose_stack(sorted(set(map(stack_of, services)) - {""}), stack)
        self._times = measure_times(inspected)
        self._earlier_version: str | None = None
        specs = {data["Spec"].get("Name", ""): data["Spec"] for data in services if stack_of(data) == self.stack}
        own = sorted(name for name in specs if name in self._times.services)
        self._names = {name: name.removeprefix(f"{self.stack}_") for name in own}
        keys = {name: self._times.services[name].keys for name in own}
        self.measured = {self._names[name]: keys[name] for name in own if keys[name]}
        self._containers = {
            self._names[name]: ContainerTimes(
                {MEASURED: read_measured(keys[name])}, TaskSettings.of(specs[name].get("TaskTemplate")).container
            )
            for name in own
        }

    def refresh(self, path: str) -> list[str]:
        """Keep the version and the times of an earlier file that the swarm no longer shows. Return notes on that."""
        try:
            content = read_start(path, MAX_BYTES)  # `read_yaml` would protect it as an input
            data, _ = parse_yaml(decode_text(content), file=path, version="1.1")
            earlier = {str(name): dict(keys) for name, keys in data[TIMES_SECTION].items() if read_measured(keys)}
        except SwarmsimError, OSError, ValueError, LookupError, TypeError, AttributeError:
            return []  # it is not a file of times
        self._earlier_version = str(data["version"]) if "version" in data else None
        kept, notes = [], []
        for name in (name for name in self._names.values() if name in earlier):
            later = self.measured.get(name, {})
            self.measured[name] = updated(earlier[name], later)
            if self.measured[name] != later:
                kept.append(name)
        if kept:
            notes.append(f"Kept the earlier times of {join_and(kept, 6)} that the swarm no longer shows.")
        if removed := [name for name in earlier if name not in self.measured]:
            notes.append(f"Removed the times of {join_and(removed, 6)}, which the stack {self.stack} does not have.")
        return notes

    def table(self) -> list[str]:
        rows = [[name, *times.describe()] for name, times in self._containers.items()]
        return [f"Container times of the stack {self.stack}:", *(f"  {line}" for line in align_table(rows))]

    def notes(self) -> Iterator[str]:
        if killed := [name for name, times in self._containers.items() if times.never_stops]:
            yield f"Every stop of {join_and(killed, 6)} takes the whole grace period, which slows every deploy."
        notes = (*caveats(self._containers), *self._times.notes(self._names))
        yield from (f"{capitalize_first(note)}." for note in notes)

    def text(self, version: str | None) -> str:
        lines = ["# Container times, written by `swarmsim times`. Docker ignores them.", f"# {Stamp('times').comment}"]
        version = self._earlier_version if version is None else version
        if version is not None:
            match = re.fullmatch(r"3(?:\.(\d\d?))?", version, re.ASCII)
            if not match or not _FIRST_MINOR <= int(match[1] or NEWEST_MINOR) <= NEWEST_MINOR:
                valid = f"3.{_FIRST_MINOR} to 3.{NEWEST_MINOR}"
                raise SwarmsimError(f"--file-version: Docker accepts this file only with {valid}; swarmsim needs none")
            lines.append(f'version: "{version}"')
        lines.append(f"{TIMES_SECTION}:")
        lines += [f"  {as_flow(name)}: {as_flow(keys)}" for name, keys in sorted(escaped(self.measured).items())]
        return "\n".join(lines) + "\n"


def _choose_stack(stacks: list[str], name: str | None) -> str:
    if name in stacks or (name is None and len(stacks) == 1):
        return name or stacks[0]
    if not stacks:
        raise SwarmsimError("the swarm has no stacks; `swarmsim import` measures the times of other services")
    problem = "name the stack with --stack" if name is None else f"the swarm has no stack `{name}`"
    raise SwarmsimError(f"{problem}; its stacks are {join_and(stacks, 12)}")
