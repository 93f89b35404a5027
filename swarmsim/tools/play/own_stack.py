"""Turns a stack file that was dropped or pasted into the page into a scenario, or into a deploy of a new version.

The file becomes the `content` of the stack, so nothing is read from or written to a disk. Its env, secret and config
files count as empty, and each variable without a value gets a stand-in.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from posixpath import normpath
from typing import Any, NamedTuple

from swarmsim.scenario.compose import load_stack
from swarmsim.scenario.compose.interpolation import uses_in
from swarmsim.scenario.compose.reader import line_in
from swarmsim.scenario.compose.source import Source
from swarmsim.scenario.compose.stand_ins import stand_in_values
from swarmsim.scenario.deployment.deploys import stack_name
from swarmsim.scenario.deployment.placement_check import unmet_constraint_warnings
from swarmsim.scenario.files.file_kinds import is_stack_data, parse_by_kind
from swarmsim.scenario.language.schema import as_list
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.variables import is_shown
from swarmsim.scenario.sections.assumed_cluster import ClusterSize, assume_cluster
from swarmsim.text import join_and
from .nodes import Row, names_by_role, node_settings
from .pasted import NAME, check_length, with_line_numbers

#: The name of a stack that was pasted, unless the user gives one. Its file is named after it.
DEFAULT_NAME = "stack"


class OwnStack(NamedTuple):
    file: str
    content: Mapping[str, Any]
    env: dict[str, str]  # the values of its variables, including the stand-ins
    stand_ins: dict[str, str]
    variables: list[str]  # the names of all that it uses
    shown: set[str]  # those that decide the run, whose values may be shown
    stack: Any

    @property
    def services(self) -> list[str]:
        return [self.stack.short_name(spec.name) for spec in self.stack.services]

    def is_new_version_of(self, scenario: Scenario) -> bool:
        """Return whether it has more than half of the services of the scenario's stack."""
        running = [scenario.stack.short_name(name) for name in scenario.services] if scenario.stack.name else []
        return 2 * len(set(running) & set(self.services)) > len(running)

    def deploy_action(self) -> dict[str, Any]:
        return {"deploy": self.file, "content": self.content, **({"env": self.env} if self.env else {})}

    def scenario(self, rows: Sequence[Row] | None) -> Scenario:
        """Return a scenario with these nodes, or with default ones. They get what the services need."""
        size = ClusterSize() if rows is None else ClusterSize(*names_by_role(rows))
        cluster, assumed = assume_cluster([self.stack], size, node_settings(rows or ()))
        cluster = {key: value for key, value in cluster.items() if value != {}}
        stack = {"file": self.file, "name": self.stack.name, "content": self.content}
        data = {"name": self.stack.name, "cluster": cluster, **({"env": self.env} if self.env else {}), "stack": stack}
        with with_line_numbers():
            return Scenario.from_parsed(data, NAME).copy_with(assumed=assumed)

    def notes(self, scenario: Scenario) -> list[str]:
        """Say what was assumed about the file, and which services cannot run on the scenario's nodes."""
        notes = unmet_constraint_warnings(self.stack.services, scenario.hosts, options=False)
        if self.stand_ins:
            notes.append(
                f"Stand-in values are used for {self._listed(self.stand_ins)}. You can set them under “Open…”."
            )
        if given := [name for name in self.env if name not in self.stand_ins]:
            notes.append(f"Your values from “Open…” are used for {self._listed(given)}.")
        return [*notes, *empty_file_notes([self.content])]

    def _listed(self, names: Collection[str]) -> str:
        """List variables. Those that decide the run come first, with their values."""
        shown = [f"{name}={self.env[name]}" for name in names if name in self.shown]
        return join_and([*shown, *(name for name in names if name not in self.shown)], 6)


def read_own_stack(text: str, file: str, given: Mapping[str, str], name: str = "") -> OwnStack | None:
    """Return None if the text is no stack file. Raise `SwarmsimError` with the line of each problem."""
    check_length(text)
    file = file.replace("\\", "/").rpartition("/")[2] or f"{name or DEFAULT_NAME}.yml"
    with with_line_numbers():
        content, lines = parse_by_kind(text, file)
        if not is_stack_data(content):
            return None
        uses = uses_in(content, (), file, line_in(lines))
        variables = list(dict.fromkeys(use.name for use in uses))
        env = {variable: given[variable] for variable in variables if given.get(variable)}
        stand_ins = stand_in_values(uses, env)
        source = Source.of_content(content, file, line_in(lines))
        stack = load_stack([file], name=name or stack_name(file), env=env | stand_ins, contents=[source])
    return OwnStack(
        file, content, env | stand_ins, stand_ins, variables, {use.name for use in uses if is_shown(use)}, stack
    )


def side_files(content: Mapping[str, Any]) -> list[str]:
    """Return the paths of the env, secret and config files that a valid stack file names."""
    keys = {"services": "env_file", "secrets": "file", "configs": "file"}
    named = ((body or {}).get(key) for section, key in keys.items() for body in (content.get(section) or {}).values())
    return [normpath(str(path)) for paths in named if paths for path in as_list(paths)]


def empty_file_notes(contents: Iterable[Mapping[str, Any]]) -> list[str]:
    files = list(dict.fromkeys(path for content in contents for path in side_files(content)))
    return [f"Counted as empty, because the page reads no other files: {join_and(files, 6)}."] if files else []
