"""Describes a run as a file plus options. Every front end loads its scenarios through `RunSpec`.

    spec = RunSpec("shop").adding(workers=5, crash="w1@10s")
    spec.load()         # the Scenario
    spec.command(7)     # swarmsim run shop --crash w1@10s --workers 5 --seed 7

A spec is small and immutable, so it can be sent to worker processes. The options are declared in `overrides.py`.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from swarmsim.api.records import dataclass
from swarmsim.errors import InputError, Problem, ScenarioError, SwarmsimError
from swarmsim.text import count_of, join_and, shell_path, shell_quote
from . import loader
from .compose.reader import STANDARD_INPUT, read_text, read_yaml
from .deployment.deploys import check_stack_name, has_contents, stacks
from .files.discovery import is_stack_file
from .files.file_kinds import is_stack, kind_of
from .files.hidden_values import has_hidden_values
from .files.shipped import name_in_suite, resolve_file
from .files.writer import as_flow
from .language.schema import COMPOSE_KEYS
from .loader import IN_PYTHON, Scenario
from .options.arguments import read_list, read_path, wrong_argument
from .options.overrides import STACK_OPTIONS, Origin, Overrides, count_or_names, flags
from .options.settings import Setting, mentioning_settings, merged, settings_remark, with_settings
from .options.variables import Variables

Keys = Mapping[str, Any]


@dataclass(frozen=True)
class RunSpec:
    """A scenario file, a stack file or the name of a shipped example, with the options that change it.

    `keys` replaces the file's content for a scenario that exists only in memory. `script` is the user's command that
    acts on the swarm. It is () if other clients of the Engine API act on the swarm, and None for an ordinary run.
    """

    file: str
    overrides: Overrides = Overrides()
    keys: Keys | None = None
    script: tuple[str, ...] | None = None

    @classmethod
    def for_one_of_many_files(cls, file: str, overrides: Overrides, script: tuple[str, ...] | None = None) -> RunSpec:
        """Build a spec for a command that takes several files. Stack options are dropped if this file is a scenario."""
        is_scenario = overrides.stack_flags() and not is_stack_file(resolve_file(file, stack=True))
        return cls(file, overrides.dropping(*STACK_OPTIONS) if is_scenario else overrides, script=script)

    @classmethod
    def named(cls, scenario: object) -> RunSpec:
        """Return the spec for a public function's argument `scenario`, if that is not a `Scenario`."""
        return cls(read_path(scenario, "scenario", "a Scenario, or the name of a file or an example"))

    @classmethod
    def of(cls, scenario: Scenario) -> RunSpec:
        """Return a spec that loads this scenario: a file with options if possible, and otherwise its keys.

        Changes made in Python become `--set` options, provided that loading with them gives the same scenario.
        """
        file, overrides, _ = scenario.origin
        original = cls(file, overrides)
        if file != IN_PYTHON:
            with suppress(SwarmsimError):
                changes = _changes(original.load().data, scenario.data)
                top_level = {key: scenario.data.get(key) for key in changes}
                # Try one setting for each changed value, and then one for each changed top-level key.
                for settings in (dict(_paths(changes, scenario.data)), top_level):
                    with suppress(SwarmsimError):
                        spec = original.adding(set=settings)
                        if _is_same(spec.load(), scenario):
                            return spec
        return cls(scenario.file, keys=scenario.data)

    def adding(self, **options: Any) -> RunSpec:
        """Return a copy with more options; see `Overrides.adding`."""
        return replace(self, overrides=self.overrides.adding(**options))

    @property
    def path(self) -> str:
        """The file's path. If a shipped scenario and its stack file have the same name, the options choose one."""
        return resolve_file(self.file, stack=bool(self.overrides.stack_flags() or self.overrides.failure))

    def load(self) -> Scenario:
        """Load the scenario and apply the options. Raise `SwarmsimError`, or `ScenarioError` for an invalid file."""
        if self.script is not None:
            return self._load_for_script()
        options = self.overrides
        if len(options.failure) > 1:
            raise SwarmsimError(
                "--failure is given more than once, but a run takes one failure; "
                "use `swarmsim survive` to try several, or write a scenario to combine them"
            )
        try:
            scenario = self._read_for_components(options)
        except ScenarioError as error:
            self._reject_docker_output()
            raise ScenarioError(self._blame_options(error.problems)) from error.__cause__
        if self.keys is None and has_contents(scenario.data):
            from .portable import unread_files

            scenario = scenario.copy_with(unread_files=unread_files(scenario.data, scenario.file))
        if options.failure:
            from .survival.failure_cases import cases_by_name, check_starting_state

            if not is_stack_file(scenario.file):
                check_starting_state(scenario)
            cases = cases_by_name(scenario, options.failure)
            scenario = scenario.then([entry for case in cases for entry in case.entries])
            if len(cases) > 1:
                warning = _multiple_cases_warning(scenario, [case.name for case in cases])
                scenario = scenario.copy_with(warnings=[warning, *scenario.warnings])
        scenario.mark_missing(options.missing)
        scenario.switch(options.without, options.with_)
        try:
            scenario = scenario.using(options.with_component) if options.with_component else scenario
        except ValueError as error:
            raise SwarmsimError(f"--with-component: {error}") from None
        return scenario.copy_with(origin=self._origin)

    def load_for_run(self, strict: bool) -> tuple[RunSpec, Scenario]:
        """Load as `swarmsim run` does, and also return the spec that was loaded.

        If a stack file does not load as it is, it gets stand-ins, unless they would decide the result. A missing file
        can hide a dependency, so a run that is strict or has expectations never gets them by default.
        """
        try:
            scenario = self.load()
        except ScenarioError:
            with suppress(ScenarioError):
                if not strict and is_stack_file(self.path):
                    variables = Variables(self.path, self.overrides)
                    spec = self.adding(stand_in_env=True) if variables.stand_ins() else self.adding(stand_in=True)
                    scenario = spec.load()
                    if not (variables.decisive() or scenario.strict or scenario.data.get("expect")):
                        return spec, _with_warning_of_missing_files(scenario)
            raise
        # Docker's client accepts an empty constraint, but the swarm refuses it. `survive` repeats that with --failure.
        if _has_empty_constraint(scenario) and is_stack_file(self.path) and not self.overrides.failure:
            variables = Variables(self.path, self.overrides)
            if variables.decisive() and not self.overrides.stand_in_env:
                raise ScenarioError([variables.missing_problem(variables.decisive(), is_stack_file=True)])
        return self, scenario

    def _read_for_components(self, options: Overrides) -> Scenario:
        """Read the scenario. Its expectations may name services that an orchestrator of the options creates."""
        try:
            return self._read(options)
        except ScenarioError:
            if options.with_component:
                with suppress(SwarmsimError, ValueError):  # a `command` allows any name until the classes are added
                    lenient = self._read(options.adding(set={"command.run": []}))
                    return lenient.using(options.with_component).but(command=None)
            raise

    def _reject_docker_output(self) -> None:
        """Explain a file that has a dump or one of Docker's tables instead of a scenario or a stack."""
        from .docker_import.inspect_output import (  # slow, and rarely needed
            STACK_KEY,
            reject_dump,
            reject_pasted_output,
        )

        reject_dump([self.file] if self.keys is None else [])
        with suppress(ScenarioError):
            text = read_text(self.path) if self.keys is None else ""
            if not STACK_KEY.search(text):
                reject_pasted_output(text, self.file)

    def _read(self, options: Overrides) -> Scenario:
        if self.keys is None:
            return _read_with_variables(self.path, options)
        return _from_keys(self.keys, self.file, options)

    def _blame_options(self, problems: list[Problem]) -> list[Problem]:
        """Put the option in the place of the file and line, for each problem that an option brought into the file.

        The values of the options are taken away one by one. A problem belongs to the value with which it disappears.
        """
        options, blamed = self.overrides, []
        for name, value, fewer in _without_each_value(options):
            try:
                self._read(fewer)
                remaining = set()
            except ScenarioError as error:
                remaining = set(map(_location, error.problems))
            except SwarmsimError:  # another option needs this one
                break
            file = self.path if self.keys is None else self.file
            for problem in problems:
                if _location(problem) not in remaining:
                    blamed.append(_with_option(problem, file, name, value, options))
            problems = [problem for problem in problems if _location(problem) in remaining]
            if not problems:
                break
        return [*blamed, *problems]

    @property
    def _origin(self) -> Origin:
        return Origin(self.file, self.overrides, is_changed=self.keys is not None)

    def _load_for_script(self) -> Scenario:
        """Load the scenario for a user's script, without any recorded run of that script.

        Expectations may name services that the script creates later.
        """
        plain = replace(self, overrides=self.overrides.dropping("missing"), script=None)
        try:
            scenario = plain.load()
        except ScenarioError as error:
            try:  # with a `command` section, expectations may name any service
                scenario = plain.adding(set={"command.run": []}).load()
            except SwarmsimError:
                raise error from None
        changes: dict[str, Any] = {}
        if self.overrides.missing:  # the script may introduce these images later
            changes["cluster"] = {"images": dict.fromkeys(self.overrides.missing, "missing")}
        if scenario.command is not None:
            changes["command"] = {"run": None, "exit": None}
        # If the file has a recorded run of a script, drop its actions and its end, because the script runs again.
        if self.script and scenario.command is not None and scenario.command.exit is not None:
            file_entries = [entry for entry in scenario.data.get("timeline") or () if not entry.get("live")]
            changes |= {"timeline": file_entries, "duration": None, "stop_at": None}
        changed = scenario.but(**changes) if changes else scenario
        return changed.copy_with(warnings=scenario.warnings, origin=self._origin)

    def shown_variables(self) -> frozenset[str]:
        """Return the variables whose values may be written."""
        with suppress(SwarmsimError):  # loading reports the error
            if self.overrides.env or any(text.lstrip().startswith("env") for text in self.overrides.set):
                return Variables(self.path, self.overrides).shown
        return frozenset()

    def arguments(self) -> list[str]:
        """Return the options for a printed command, quoted for a shell, and without hidden values."""
        return self.overrides.arguments(self.shown_variables())

    def command(self, seed: int | None = None, *extra: str, name: str = "run") -> str:
        """Return the command line that repeats the run. `extra` has further arguments, already quoted."""
        assert self.keys is None, "no command names a scenario that exists only in memory"
        seeds = [] if seed is None else [f"--seed {seed}"]
        arguments = [shell_path(self.file), *self.arguments(), *extra, *seeds]
        return " ".join(["swarmsim", name, *arguments]) + script_suffix(self.script or ())


def names_by_path(names: Sequence[str], overrides: Overrides) -> dict[str, str]:
    """Map the path of each file or folder to the name that the user typed. They differ for a shipped example."""
    by_path = {RunSpec(name, overrides).path: name for name in names}
    for path, name in list(by_path.items()):
        if path != name and Path(path).is_dir():  # a folder of the suite
            del by_path[path]
            by_path |= {str(file): name_in_suite(file) for file in sorted(Path(path).rglob("*.yaml"))}
    return by_path


def describe_assumed_cluster(scenario: Scenario, reason: str = "") -> str:
    """Return the sentence with which every command names the nodes that it assumes, or "" if the user gave them.

    `reason` says why `plan` or `survive` chose this size. With `--mtbf`, the scenario has its own reason.
    """
    reason = reason or scenario.shape_reason
    counts = {"manager": len(scenario.managers), "worker": len(scenario.workers)}
    roles = [count_of(count, role) for role, count in counts.items() if reason or role in scenario.assumed_roles]
    if not roles:
        return ""
    nodes = "one node" if len(scenario.hosts) == 1 else " and ".join(roles)
    return f"assumed: {nodes}{reason and f', as {reason}'}; give yours with --managers and --workers, or --nodes"


def describe_stand_ins(scenario: Scenario) -> list[str]:
    """Return `stand-ins for TAG and .env` if the options have made up variables or files, and otherwise nothing."""
    options = scenario.origin.overrides
    names = list(Variables(scenario.file, options).stand_ins()) if options.stand_in_env else []
    if options.stand_in or options.stand_in_env:
        names += _missing_files(scenario)
    return [f"stand-ins for {join_and(names)}"] if names else []


def script_suffix(script: Sequence[str]) -> str:
    """Format the end of a command line that runs a user's script: ` -- SCRIPT`."""
    return " ".join(["", "--", *map(shell_quote, script)]) if script else ""


def load(path: str | os.PathLike[str], more: Sequence[Keys] = (), **options: Any) -> Scenario:
    """Load a scenario, a stack file, or a shipped example such as `worker-crash`. Raise `SwarmsimError` on errors.

    `options` are those that change a run: `load("shop", workers=["a", "b"], env={"TAG": "1"}, crash="a@10s")`.
    A stack file gets a cluster that satisfies its constraints. `more` has timeline entries to add.
    Values may also be paths, `timedelta`s or NumPy's numbers.
    """
    scenario = RunSpec(read_path(path, "path")).adding(**options).load()
    entries = read_list(more) if more else []
    if not all(isinstance(entry, Mapping) for entry in entries):
        raise wrong_argument("more", more, "a list of timeline entries")
    return scenario.then(entries) if entries else scenario


def read_scenario(value: object) -> Scenario:
    """Read the argument `scenario` of a public function: a `Scenario`, or anything that `load` takes."""
    return value if isinstance(value, Scenario) else RunSpec.named(value).load()


def repeat_command(scenario: Scenario, seed: int, strict: bool = False) -> str:
    """Return the command that repeats a run of this scenario, or a Python call if no command can express it."""
    from swarmsim.components.loader import is_importable

    file, overrides, is_changed = scenario.origin
    classes = [kind for kind in overrides.with_component if isinstance(kind, type) or "/" in kind]
    if file != IN_PYTHON and all(map(is_importable, scenario.components)):
        spec = RunSpec.of(scenario) if is_changed else RunSpec(file, overrides)
        if spec.keys is None:
            return spec.command(seed, "--strict") if strict else spec.command(seed)
    is_plain_file = file != IN_PYTHON and not is_changed and overrides == Overrides(with_component=tuple(classes))
    names = ", ".join(kind.__name__ if isinstance(kind, type) else repr(kind) for kind in classes)
    components = f", components=[{names}]" if classes else ""
    strictly = ", strict=True" if strict else ""
    return f"swarmsim.run({repr(file) if is_plain_file else 'scenario'}, seed={seed}{components}{strictly})"


# ---- loading ---------------------------------------------------------------------------------------------


def _read_with_variables(file: str, options: Overrides) -> Scenario:
    """Load the file and mark its hidden values. If it is invalid, name the variables that may be the cause."""
    try:
        scenario = _read(file, options)
    except ScenarioError as error:
        raise ScenarioError(_explain_problems(error.problems, file, options)) from None
    if "env" not in scenario.data or not options.given():
        return scenario
    variables = Variables(file, options)
    warnings = [*variables.warnings(), *scenario.warnings]
    return scenario.copy_with(data=variables.with_hidden_values(scenario.data), warnings=warnings)


def _read(file: str, options: Overrides) -> Scenario:
    """Load the file as a scenario or as a stack file, whichever it is."""
    # Try it as a scenario first, to avoid parsing it twice. A stack file fails because it has no `cluster`.
    if options == Overrides():
        try:
            return loader.load(file)
        except ScenarioError:
            if not is_stack_file(file) and kind_of(file) != "stack":  # Docker's YAML rules judge a broken stack file
                raise
    if is_stack(file):
        return _read_on_likely_shape(file, options) if options.mtbf else _read_stack_file(file, options)
    if options.stack_flags() and isinstance(read_yaml(file)[0] or None, Mapping):  # the loader reports other files
        options.check_no_stack_options()
    entries = options.entries()
    if options.mtbf:
        with suppress(ScenarioError):
            return loader.load(file, entries, options.settings(), **options.default_keys())
        entries[0]["name"] = "--mtbf"  # so that `after: crash` still refers to the file's own entry
    return loader.load(file, entries, options.settings(), **options.default_keys())


def _read_on_likely_shape(file: str, options: Overrides) -> Scenario:
    """Load a stack file on the shape that `survive` reports on, unless an option describes or needs other nodes."""
    from .survival.failure_cases import names_nodes
    from .workload.shapes import Shape, guess_shape, one_node_options

    # The guess ignores the timeline, which may be valid on only one of the shapes.
    settings = [setting for setting in options.settings() if setting.keys[0] not in ("timeline", "expect")]
    plain = options.dropping("mtbf", "mttr", "crash", "request", "deploy", "prune", "set").adding(set=settings)
    try:
        guess = None if names_nodes(options.failure) else guess_shape(_read_stack_file(file, plain), plain)
        if guess and guess.one_node and guess.likely is Shape.ONE_NODE:
            nodes = one_node_options(guess.one_node)
            scenario = _read_stack_file(file, options.adding(**nodes))
            assumed = (*Overrides().adding(**nodes).arguments(), *scenario.assumed) if scenario.assumed else ()
            return scenario.copy_with(assumed=assumed, shape_reason=guess.reason)
    except ScenarioError as error:
        if any("mtbf" in (problem.path or ()) for problem in error.problems):
            raise  # more nodes would only fail more often
        guess = None  # an option may name another node; any other problem is raised again below
    return _read_stack_file(file, options).copy_with(shape_reason=guess.reason if guess else "")


def _missing_files(scenario: Scenario) -> list[str]:
    parts = [part for stack in stacks(scenario.stack, scenario.deploys) for part in stack.parts]
    return [file for part in parts for file in part.missing_files]


def _with_warning_of_missing_files(scenario: Scenario) -> Scenario:
    files = _missing_files(scenario)
    warning = f"missing files count as empty, which can hide a dependency: {join_and(files, 10)}"
    return scenario.copy_with(warnings=[warning, *scenario.warnings]) if files else scenario


def _has_empty_constraint(scenario: Scenario) -> bool:
    """Return whether a placement constraint lacks its key, its value or both."""
    placements = filter(None, (spec.task.placement for spec in scenario.services.values()))
    return any(re.search(r"^\s*([=!]|$)|=\s*$", text) for placement in placements for text in placement.constraints)


def _multiple_cases_warning(scenario: Scenario, cases: Sequence[str]) -> str:
    kind, _, subject = cases[-1].partition(":")
    form = f"{kind}:{'NODE' if subject in scenario.nodes else 'NAME'}"
    return (
        f"--failure {kind} applies {len(cases)} cases at once, whereas `survive` tries them one by one; "
        f"for one case write {form}, such as {cases[-1]}"
    )


def _problems_of(file: str, options: Overrides) -> list[Problem]:
    try:
        _read(file, options)
    except ScenarioError as error:
        return error.problems
    return []


def _explain_problems(problems: list[Problem], file: str, options: Overrides) -> list[Problem]:
    """Replace the problems that unset variables and a stack file's missing files cause by one that lists them all.

    The file is loaded again with stand-in values. That shows which problems the variables cause, and reveals those of
    later steps. Of these, the missing files are the ones that `--stand-in` removes.
    """
    variables = Variables(file, options)
    # A scenario takes variables only as settings, which its messages would mention, so its own problems are kept.
    takes_options = is_stack_file(file)
    if not (variables.uses or takes_options):
        return problems
    stand_ins = {} if options.stand_in_env else variables.stand_ins()
    later = _problems_of(file, options.adding(env=stand_ins)) if takes_options and stand_ins else problems
    others = _problems_of(file, options.adding(env=stand_ins, stand_in=True)) if takes_options and later else later
    remaining = set(others)
    files = [problem for problem in later if problem not in remaining]
    lines = {(use.file, use.line) for use in variables.uses if use.name in stand_ins}
    are_variables_blamed = later != problems or any((problem.file, problem.line) in lines for problem in problems)
    others = _blame_variables([problem for problem in others if (problem.file, problem.line) not in lines], variables)
    if not stand_ins:
        others = [variables.with_empty_defaults(problem, takes_options) for problem in others]
    if files or are_variables_blamed:
        return [variables.missing_problem(list(stand_ins), takes_options, files), *others]
    return others


def _blame_variables(problems: list[Problem], variables: Variables) -> list[Problem]:
    """Add the sources of the variables on each problem's line to its message, unless `--set` caused the problem.

    Every message ends with a list of the `--set` options. If a problem also occurs without them, that list is dropped.
    """
    options = variables.options
    if not (options.env or options.env_file):
        return problems
    # The baseline has the problems that also occur without `--set`.
    baseline = () if options.set else problems
    if options.set:
        with suppress(SwarmsimError):
            baseline = _problems_of(variables.file, options.dropping("set"))
    annotated = []
    for problem in problems:
        plain = _without_remark(problem, options)
        annotated.append(variables.blamed(plain) if plain in baseline else problem)
    return annotated


def _without_each_value(options: Overrides) -> Iterator[tuple[str, str, Overrides]]:
    """Take away one more value at each step. Yield the option's name, the value, and the options that are left."""
    options = options.dropping("prune")  # it is refused without `--deploy`
    # An option comes before those that it can refer to, so `--workers 1 --crash w2@5s` blames the crash.
    # The timeline's entries go from the last to the first, so that those that are left keep their paths.
    if options.mtbf:  # the entry stays, because other options may refer to it, but it hardly ever fires
        mtbf, options = options.mtbf, replace(options, mtbf="10y")
        yield "mtbf", mtbf, options
    for name in ("deploy", "request", "crash", "label", "node", "private_image", "with_stack", "set"):
        while values := getattr(options, name):
            earlier, last = values[:-1], values[-1]
            if name in ("node", "set"):  # an earlier value for the same key has no effect, and goes with the last
                earlier = tuple(value for value in earlier if value.partition("=")[0] != last.partition("=")[0])
            options = replace(options, **{name: earlier})
            yield name, last, options
    for name in ("workers", "managers"):
        if (value := getattr(options, name)) is not None:
            options = options.dropping(name)
            yield name, value, options


def _location(problem: Problem) -> tuple[object, ...]:
    """Return what identifies a problem. Its text does not, because hints list the nodes or entries of other options."""
    return problem.file, problem.line, problem.path


def _without_remark(problem: Problem, options: Overrides) -> Problem:
    return replace(problem, text=problem.text.removesuffix(settings_remark(options.settings())))


def _with_option(problem: Problem, file: str, name: str, value: str, options: Overrides) -> Problem:
    """Return the problem as one of this option, unless it is about a line that the option did not write."""
    # A Compose key that is set gets the line of its parent.
    is_in_option = problem.file == file and (not problem.line or name in ("crash", "request", "mtbf"))
    if name == "set":
        setting = Setting.parse(value)
        matches = [str(key) == wanted for key, wanted in zip(problem.path or (), setting.keys, strict=False)]
        if is_in_option or (setting.keys[0] in COMPOSE_KEYS and matches and all(matches)):
            offer = "" if problem.offer.startswith(("Write:", "For example:")) else problem.offer  # lines of a file
            return Problem(str(setting), 0, _without_remark(problem, options).text, offer=offer)
    elif is_in_option:
        return Problem(flags(name)[0], 0, f"{shell_quote(value)}: {problem.text.removeprefix(f'`{name}`: ')}")
    return problem


def _from_keys(keys: Keys, file: str, options: Overrides) -> Scenario:
    """Load a scenario from keys. The only stack options that apply are managers, workers and private images."""
    if unused := options.dropping("managers", "workers", "private_image").stack_flags():
        raise SwarmsimError(f"{unused[0]} is for a stack file, but no file is named")
    sizes = {role: count_or_names(role, getattr(options, role)) for role in ("managers", "workers")}
    if options.private_image:
        keys = merged(keys, {"cluster": {"private_images": list(options.private_image)}})
    keys = merged(keys, {"cluster": {role: size for role, size in sizes.items() if size is not None}})
    with mentioning_settings(options.settings()):
        scenario = Scenario.from_data(with_settings({**options.default_keys(), **keys}, options.settings()), file)
    return scenario.then(options.entries()) if options.entries() else scenario


def _read_stack_file(file: str, options: Overrides) -> Scenario:
    """Load a stack file on the cluster that the options describe, or on an assumed cluster."""
    from .stack_file import load_stack_file

    if options.nodes is not None and (options.managers, options.workers) != (None, None):
        raise SwarmsimError("--nodes cannot be used with --managers or --workers")
    if options.stack:
        try:
            check_stack_name(options.stack)
        except ValueError as error:
            raise SwarmsimError(f"--stack: {error}") from None
    others = [_parse_with_stack(options, text, file) for text in options.with_stack]
    if options.nodes is not None:
        from .docker_import.nodes_file import down_warnings, read_nodes  # slow to import, and rarely needed
    scenario = load_stack_file(
        file,
        count_or_names("managers", options.managers),
        count_or_names("workers", options.workers),
        nodes=options.node_keys(),
        cluster=None if options.nodes is None else read_nodes(options.nodes),
        env=Variables(file, options).values() if options.env or options.env_file or options.stand_in_env else {},
        stand_in=options.stand_in or options.stand_in_env,
        over=[resolve_file(path, stack=True) for path in options.over],
        stack=options.stack,
        settings=options.settings(),
        private_images=options.private_image,
        with_registry_auth=options.with_registry_auth,
        timeline=[*options.entries(), *_deploy_entries(options, file)],
        **options.default_keys(),
        **({"stacks": others} if others else {}),
        **({"depends_on": "needs"} if options.depends_on_as_needs else {}),
    )
    if options.nodes is not None:
        return scenario.copy_with(warnings=[*down_warnings(options.nodes), *scenario.warnings])
    return scenario


def _parse_with_stack(options: Overrides, text: str, main_file: str) -> dict[str, Any]:
    """Convert `proxy.yml` or `edge=proxy.yml` to an item of `stacks:`."""
    from .stack_file import relative_to_file

    name, equals, file = ("", "", text) if Path(text).exists() or "=" not in text else text.partition("=")
    if not file or (equals and not name):
        raise SwarmsimError(f"--with-stack: `{text}` is not FILE or NAME=FILE; for example, write edge=proxy.yml")
    file = resolve_file(file, stack=True)
    if not Path(file).exists():
        raise InputError(f"--with-stack: {file}: no such file")
    stand_in = options.stand_in or options.stand_in_env
    flags = {"name": name, "stand_in": stand_in, "with_registry_auth": options.with_registry_auth}
    return {"file": relative_to_file(file, main_file), **{key: value for key, value in flags.items() if value}}


def _deploy_entries(options: Overrides, main_file: str) -> list[dict[str, Any]]:
    """Return a `deploy` entry for each `--deploy` option. The `-c` files are merged over each new version."""
    from .stack_file import relative_to_file

    if options.prune and not options.deploy:
        raise SwarmsimError("--prune needs --deploy; for example, write --deploy shop.v2.yml@30s --prune")
    entries = []
    for n, text in enumerate(options.deploy, 1):
        file, at, time = text.rpartition("@")
        if not file or not at or not time.strip():
            raise SwarmsimError(f"--deploy: `{text}` is not FILE@AT; for example, write shop.v2.yml@30s")
        file = resolve_file(file, stack=True)
        if file != STANDARD_INPUT and not Path(file).exists():
            raise InputError(f"--deploy: {file}: no such file")
        flags = {flag: True for flag in ("prune", "with_registry_auth") if getattr(options, flag)}
        files = [relative_to_file(path, main_file) for path in (file, *options.over)]
        entries.append({"at": time.strip(), "name": f"deploy-{n}", "deploy": files, **flags})
    return entries


# ---- changes made in Python, as options ------------------------------------------------------------------


def _changes(before: Keys, after: Keys) -> dict[str, Any]:
    """Return the changes with which `Scenario.but` turns `before` into `after`."""
    changes: dict[str, Any] = dict.fromkeys(key for key in before if key not in after)
    for key, value in after.items():
        if isinstance(value, Mapping) and isinstance(before.get(key), Mapping):
            if inner := _changes(before[key], value):
                changes[key] = inner
        elif key not in before or before[key] != value:
            changes[key] = value
    return changes


def _paths(changes: Keys, keys: Keys, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yield the path and new value of each change. A mapping is set whole if its keys cannot appear in a path."""
    for key, value in changes.items():
        if isinstance(value, Mapping) and value and all(re.fullmatch(r"[A-Za-z_][\w-]*", str(name)) for name in value):
            yield from _paths(value, keys[key], f"{prefix}{key}.")
        else:
            yield prefix + key, keys.get(key)


def _is_same(a: Scenario, b: Scenario) -> bool:
    """Compare two scenarios. Mappings are compared as text, because the order of keys can change a run."""

    def content(scenario: Scenario) -> tuple[object, ...]:
        keys = {key: as_flow(item) for key, item in scenario.data.items() if key != "cluster" and item not in ([], {})}
        labels = [entry.label for entry in scenario.timeline]
        return scenario.file, keys, repr(scenario.cluster), labels, has_hidden_values(scenario.data)

    return content(a) == content(b)
