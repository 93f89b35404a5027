"""Loads the new stack files and the starting point that the options of `swarmsim plan` name.

`--from` takes a stack file or the output of `docker inspect`, but not the scenario that `swarmsim import` writes.

Without `--from-env` or `--from-env-file`, a service whose image has an untracked variable is planned as replaced,
unless the variable is unset and defaults to a version. Other variables are assumed to be the same as before.
"""

import os
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from swarmsim.errors import InputError, Problem, ScenarioError, SwarmsimError, display_path
from swarmsim.files import tracking_inputs
from swarmsim.scenario.compose import Stack, load_stack, origin
from swarmsim.scenario.compose.convert import STAND_IN
from swarmsim.scenario.compose.reader import read_pipe, read_text
from swarmsim.scenario.deployment.deploys import long_name_warnings, stack_name
from swarmsim.scenario.docker_import.inspect_output import MAX_JSON_BYTES, InspectedObjects, holds_dump, read_files
from swarmsim.scenario.files.file_kinds import is_stack
from swarmsim.scenario.files.shipped import resolve_file
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.overrides import Overrides, count_or_names
from swarmsim.scenario.options.settings import with_settings
from swarmsim.scenario.options.variables import Variables
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.sections.assumed_cluster import ClusterSize, assume_cluster
from swarmsim.scenario.workload.shapes import ShapeGuess, guess_shape
from swarmsim.scenario.workload.variable_mask import image_variables, variable_uses
from swarmsim.text import join_and, shell_path
from .from_git import Revision
from .from_swarm import RealSwarm
from .host_paths import bind_paths, edited_since, with_paths_as_in
from .running import RunningStack, from_files, with_other_stack

#: The options that describe nodes. A real swarm has its own.
_NODE_OPTIONS = ("managers", "workers", "label", "node", "nodes")
#: A default that a pipeline usually replaces, even if the job that makes the plan does not.
_MOVING_TAG = re.compile(r"(^|:)(latest|main|master|stable|edge|nightly|dev(elop)?|prod(uction)?|local)$")


def _is_dump(path: str) -> bool:
    """Return whether the path has saved output of Docker, as opposed to a stack file, which may also be JSON."""
    if Path(path).is_dir():
        return True
    text = read_text(path, MAX_JSON_BYTES)
    if path.endswith((".yml", ".yaml")) and not re.search(r"(?m)^[ \t]*[^#\s]", text):
        raise InputError(f"--from: {path} is empty; for a new stack, give a file with `services: {{}}`")
    has_services = re.search(r"""(?m)(^|\A\s*\{|,)\s*["']?services["']?\s*:\s*(\{|$|[#&])""", text)
    return bool(re.search(r"""(?m)"Spec"\s*:|\A(ID|NETWORK ID|Error|Cannot)\b""", text)) or not has_services


class Inputs:
    """The new stack files with their options. Each `from_…` method returns a starting point and the new scenario."""

    def __init__(self, file: str, overrides: Overrides, last_variables: Overrides) -> None:
        self._has_last_variables = bool(last_variables.given())
        self._typed_variables = list(last_variables.dropping("env_file").variables())
        self._last_variables = last_variables.variables()  # those of the last deploy
        self._file, self._overrides = resolve_file(file, stack=True), overrides
        self._name = overrides.stack or stack_name(self._file)
        if holds_dump([self._file]):
            raise SwarmsimError(f"{file} is a dump; write swarmsim plan STACK_FILE --from {shell_path(file)}")
        if not is_stack(self._file):
            raise SwarmsimError(f"{file} is not a stack file; name the file that you give to docker stack deploy")
        self._side_files: list[str] = []  # the env, secret and config files that the new files name

    def from_paths(self, names: Sequence[str]) -> tuple[RunningStack, Scenario]:
        """Start from a dump or from older stack files. As everywhere, a name such as `shop` is a shipped example."""
        paths = [name if os.path.exists(name) else resolve_file(name, stack=True) for name in names]
        for path in dict.fromkeys(paths):
            read_pipe(path, MAX_JSON_BYTES, Path(self._file).parent)
        if any(map(_is_dump, paths)):
            running, scenario = self.from_swarm(read_files(paths), join_and(names), is_live=False)
            dump = shell_path(names[0]) if len(names) == 1 else "DUMP"
            return replace(running, why_command=f"swarmsim why {dump}"), scenario
        return self._from_files(paths, join_and(names))

    def from_swarm(
        self, documents: Iterable[tuple[str, str]], description: str, is_live: bool
    ) -> tuple[RunningStack, Scenario]:
        """Start from the output of `docker ... inspect`, given as pairs of a source and its text."""
        if given := [name for name in _NODE_OPTIONS if name in self._overrides.given()]:
            raise SwarmsimError(f"--{given[0]} describes nodes, but {description} has its own; leave it out")
        if self._has_last_variables:
            raise SwarmsimError(f"{description} has the values of the last deploy; leave out --from-env and its file")
        swarm = RealSwarm(InspectedObjects.of(documents), description, is_live)
        running = replace(swarm.running_stack(self._name), why_command="swarmsim why --from-docker")
        if not running.services:
            stacks = f"its stacks are {join_and(swarm.stack_names, 12)}" if swarm.stack_names else "it has no stacks"
            if not self._overrides.stack:
                raise InputError(f"{description} has no stack `{self._name}`; {stacks}; name one with --stack")
            running = running.assuming(f"The stack is new: {description} has no stack {self._name}; {stacks}.")
        cluster = swarm.cluster()
        scenario = self._load_new(managers=cluster["managers"], workers=cluster.get("workers", []))
        scenario = scenario.copy_with(stack=scenario.stack.with_measured(swarm.measured_times()))
        running = self._assuming_files(running, (), ())
        return with_paths_as_in(scenario.stack, running, may_be_elsewhere=not is_live), self._on(scenario, cluster)

    def _from_files(self, paths: Sequence[str], description: str) -> tuple[RunningStack, Scenario]:
        scenario = self._load_new()
        for path in (path for path in paths if not is_stack(path)):
            hint = (
                "give a stack file or the output of `docker ... inspect`, which has the values that import leaves out"
            )
            raise SwarmsimError(f"--from: {path} is a scenario; {hint}")
        with tracking_inputs() as read:
            running = self._load_old(paths, description, scenario.data.get("env", {}) | self._last_variables)
        running = self._doubting_images(running, self._last_variables)
        assert running.files is not None
        running = replace(running, edited_paths=edited_since(running.files, scenario.stack))
        side_files = [path for path in read if path not in paths]
        shared = [path for path in side_files if _is_among(path, self._side_files)]
        return self._on_assumed_nodes(self._assuming_files(running, side_files, shared), scenario)

    def from_git(self, name: str) -> tuple[RunningStack, Scenario]:
        scenario = self._load_new()
        with TemporaryDirectory(prefix="swarmsim-") as folder:
            revision = Revision(name, self._file, Path(folder))
            if (main_file := revision.copy(self._file)) is None:
                revision.check_is_new(self._file)
                nothing = from_files(scenario.stack.without(scenario.services), f"the revision {name}", {})
                nothing = replace(nothing, networks={}, secrets={}, configs={}, other_services=())
                return self._on_assumed_nodes(
                    nothing.assuming(f"The stack is new, as {name} lacks its file."), scenario
                )
            copies = {file: revision.copy(file) for file in self._overrides.over}
            added = [file for file in copies if not copies[file] and not origin.is_times_file_of(scenario.stack, file)]
            for file in added:
                revision.check_not_renamed(file)
            files = [main_file, *filter(None, copies.values())]
            deleted = revision.deleted_stack_files()
            variables, known = self._variables_in(revision)
            try:
                # A variable that has left the env files since then is not taken from today's.
                today = {k: v for k, v in scenario.data.get("env", {}).items() if k not in self._overrides.variables()}
                with tracking_inputs() as read, suppress(ScenarioError):
                    self._load_old(files, name, today | variables)
                side_files = [path for path in read if path not in files]
                for path in side_files:
                    revision.copy_side_file(path)
                running = self._load_old(files, f"the revision {name}", today | variables)
            except ScenarioError as error:
                problems = [
                    Problem(revision.describe(p.file), p.line, revision.describe(p.text)) for p in error.problems
                ]
                raise ScenarioError(problems) from None
            missing = [revision.original(path) for path in side_files if not os.path.exists(path)]
            running = self._assuming_files(self._doubting_images(running, known), missing, revision.untracked)
            own_files = (self._file, *self._overrides.files())
            running = replace(running, edited_paths=revision.edited(bind_paths(scenario.stack), own_files))
        if added:
            running = running.assuming(f"The last deploy did not use {join_and(added)}, as {name} lacks it.")
        elif deleted:
            running = running.assuming(f"The last deploy did not use {join_and(deleted)}, which has been deleted.")
        return self._on_assumed_nodes(running, scenario)

    def _variables_in(self, revision: Revision) -> tuple[dict[str, str], set[str]]:
        """Return the values that the options gave the last deploy, and the variables for which that is no guess."""
        copies = {file: revision.copy(file) for file in self._overrides.env_file}
        untracked = [file for file in copies if not copies[file]]
        if not self._has_last_variables:
            for file in untracked:
                revision.check_env_not_renamed(file)
        revision.untracked += untracked
        options = replace(self._overrides, env_file=tuple(copy or file for file, copy in copies.items()))
        tracked = (name for file, copy in copies.items() if copy for name in _names_in(file) | _names_in(copy))
        guessed = replace(self._overrides, env_file=tuple(untracked)).variables()
        known = set(tracked).difference(guessed).union(self._last_variables)
        return options.variables() | self._last_variables, known

    def guess_shape(self, running: RunningStack, scenario: Scenario) -> ShapeGuess | None:
        return None if running.files is None else guess_shape(scenario, self._overrides, running.files)

    # -- the new files --
    def _load_new(self, **nodes: Any) -> Scenario:
        """Load the new files. As in `docker stack deploy`, they also get the variables of the shell."""
        given = self._overrides.variables()
        shell = {name: value for name, value in os.environ.items() if name.isidentifier() and name not in given}
        overrides = self._overrides.dropping("prune", "request").adding(env=shell, stack=self._name, **nodes)
        with tracking_inputs() as read:
            scenario = RunSpec(self._file, overrides).load()
        self._side_files = [path for path in read if not _is_among(path, (self._file, *overrides.files()))]
        # Keep only the warnings about variables and times. The plan has findings and assumptions for the other ones.
        variables = Variables(self._file, overrides)
        warnings = [*variables.warnings(), *origin.own_warnings(scenario.stack)]
        if not overrides.stand_in_env and (unset := list(variables.stand_ins())):
            warnings.append(f"not set, and therefore empty, as in docker stack deploy: {', '.join(unset)}")
        return scenario.copy_with(warnings=warnings)

    def _on(self, scenario: Scenario, cluster: Mapping[str, Any], assumed: tuple[str, ...] = ()) -> Scenario:
        """Return the scenario on other nodes."""
        settings = [setting for setting in self._overrides.settings() if setting.keys[0] == "cluster"]
        data = with_settings({**scenario.data, "cluster": cluster}, settings)
        moved = Scenario.from_parsed(data, scenario.file, stack=scenario.stack)
        return moved.copy_with(
            assumed=assumed,
            assumed_roles=scenario.assumed_roles,
            is_name_assumed=scenario.is_name_assumed,
            warnings=scenario.warnings,
        )

    # -- the older files --
    def _load_old(self, files: Sequence[str], description: str, variables: Mapping[str, str]) -> RunningStack:
        """Load the older files. They may name files and variables that no longer exist."""
        assumptions: tuple[str, ...] = ()
        try:
            stack = load_stack(files, name=self._name, env=variables, stand_in=True)
        except ScenarioError:
            stand_ins = Variables(files[0], Overrides(over=tuple(files[1:])).adding(env=variables)).stand_ins()
            if not stand_ins:
                raise
            stack = load_stack(files, name=self._name, env={**variables, **stand_ins}, stand_in=True)
            assumptions = (f"{description} needs {join_and(list(stand_ins), 6)}, for which stand-in values are used.",)
        running = from_files(stack, description, variables, assumptions)
        return replace(
            running, secrets=_without_stand_ins(running.secrets), configs=_without_stand_ins(running.configs)
        )

    def _doubting_images(self, running: RunningStack, known: Collection[str]) -> RunningStack:
        """Mark the services whose image came from a variable that is not among the `known` ones.

        A variable that is not set today is taken to have been unset then too, if its default is a fixed version.
        """
        assert running.files is not None
        services = dict(running.services)
        for use in image_variables(running.files):
            name = f"{self._name}_{use.path[1]}"
            is_used = use.name in running.variables or not use.operator.endswith("-") or _MOVING_TAG.search(use.default)
            if name in services and is_used and use.name not in known:
                unknown = (*services[name].unknown_variables, use.name)
                services[name] = replace(services[name], unknown_variables=unknown)
        return replace(running, services=services, known_variables=frozenset(known))

    def _assuming_files(self, running: RunningStack, old: Collection[str], shared: Sequence[str]) -> RunningStack:
        """Add the assumptions about the side files: those that are missing, and those that both versions share."""
        if missing := [display_path(path) for path in (*old, *self._side_files) if not os.path.exists(path)]:
            effect = "an env file counts as empty, and a secret or config as unchanged"
            running = running.assuming(f"Missing files: {join_and(missing, 6)}; {effect}.")
        if shared := [display_path(path) for path in shared if os.path.exists(path)]:
            running = running.assuming(f"These files have not changed since the last deploy: {join_and(shared, 6)}.")
        return running

    def _on_assumed_nodes(self, running: RunningStack, scenario: Scenario) -> tuple[RunningStack, Scenario]:
        """Unless the nodes are given, assume some that suit both versions of the stack."""
        running = with_paths_as_in(scenario.stack, running, may_be_elsewhere=False)
        scenario = scenario.copy_with(is_name_assumed=not self._overrides.stack)
        if scenario.is_name_assumed:
            scenario = scenario.copy_with(warnings=[*scenario.warnings, *long_name_warnings(scenario.stack)])
        used = {use.name for use in variable_uses(running.files)} if running.files else set()
        if unused := [name for name in self._typed_variables if name not in used]:
            warning = f"--from-env: {running.description} does not use {join_and(unused)}"
            scenario = scenario.copy_with(warnings=[*scenario.warnings, warning])
        for other in scenario.stack.others:
            running = with_other_stack(running, other)
        options = self._overrides
        if options.nodes is not None:
            return running, scenario
        size = ClusterSize(count_or_names("managers", options.managers), count_or_names("workers", options.workers))
        stacks: list[Stack | None] = [running.files, scenario.stack]
        return running, self._on(scenario, *assume_cluster(stacks, size, options.node_keys()))


def _names_in(env_file: str) -> set[str]:
    return set(Overrides(env_file=(env_file,)).variables())


def _without_stand_ins(specs: Mapping[str, Any]) -> dict[str, Any]:
    return {name: None if spec is None or spec.data == STAND_IN else spec for name, spec in specs.items()}


def _is_among(path: str, others: Iterable[str]) -> bool:
    return os.path.realpath(path) in map(os.path.realpath, others)
