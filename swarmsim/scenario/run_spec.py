"""One description of a run: what to load and with which options. Every front end loads its scenarios through it.

    spec = RunSpec("shop").adding(workers=5, crash="w1@10s")
    spec.load()         # the Scenario
    spec.command(7)     # swarmsim run shop --crash w1@10s --workers 5 --seed 7

A spec is frozen and small, so it is what worker processes are sent. The options are declared in `overrides.py`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from ..compose.reader import read_text, read_yaml
from ..errors import Problem, ScenarioError, SwarmsimError, said, shell_path, shell_word
from . import loader
from .failure_cases import check_starting_state, chosen
from .finding import is_stack_file
from .kinds import is_stack
from .loader import IN_PYTHON, Scenario, beside
from .overrides import STACK_OPTIONS, Origin, Overrides, count_or_names
from .real_nodes import down_warnings, read_nodes
from .settings import naming, with_settings
from .shipped import found
from .writer import as_flow

Keys = Mapping[str, Any]


@dataclass(frozen=True)
class RunSpec:
    """A scenario, a stack file or the name of a shipped one, and the options that change it.

    `keys` stand in for the content of the file, for a scenario that exists only in memory. `script` is the user's
    command that acts on the swarm; it is empty if other clients of the Engine API do.
    """

    file: str
    overrides: Overrides = Overrides()  # noqa: RUF009
    keys: Keys | None = None
    script: tuple[str, ...] | None = None

    @classmethod
    def one_of_many(cls, file: str, overrides: Overrides, script: tuple[str, ...] | None = None) -> RunSpec:
        """For a command that takes several files: the options for stack files do not apply to its scenarios."""
        is_scenario = overrides.stack_flags() and not is_stack_file(found(file, stack=True))
        return cls(file, overrides.dropping(*STACK_OPTIONS) if is_scenario else overrides, script=script)

    @classmethod
    def of(cls, scenario: Scenario) -> RunSpec:
        """The spec that loads this scenario now: a file with options if there is one, and otherwise its keys.

        Changes that were made in Python become `--set` options. A candidate counts only if loading it gives the same.
        """
        file, overrides, _ = scenario.origin
        original = cls(file, overrides)
        if file != IN_PYTHON:
            with suppress(SwarmsimError):
                changes = _changes(original.load().words, scenario.words)
                whole = {key: scenario.words.get(key) for key in changes}
                for settings in (dict(_paths(changes, scenario.words)), whole):
                    with suppress(SwarmsimError):
                        spec = original.adding(set=settings)
                        if _is_same(spec.load(), scenario):
                            return spec
        return cls(scenario.file, keys=scenario.words)

    def adding(self, **options: Any) -> RunSpec:
        """A copy with more options; see `Overrides.adding`."""
        return replace(self, overrides=self.overrides.adding(**options))

    @property
    def path(self) -> str:
        """The file. Where a shipped scenario and its stack file have one name, the options decide which is meant."""
        return found(self.file, stack=bool(self.overrides.stack_flags() or self.overrides.failure))

    def load(self) -> Scenario:
        """Raises `SwarmsimError`; for a mistake in a file, that is a `ScenarioError`."""
        if self.script is not None:
            return self._for_script()
        options = self.overrides
        if len(options.failure) > 1:
            raise SwarmsimError(
                "--failure is given more than once, but a run takes one failure; "
                "use `swarmsim survive` to try several, or write a scenario to combine them"
            )
        try:
            scenario = _read(self.path, options) if self.keys is None else _from_keys(self.keys, self.file, options)
        except ScenarioError as error:
            if not (options.env or options.env_file) or not is_stack_file(self.path):
                raise
            raise ScenarioError(_blaming_variables(error.problems, self.path, options)) from None
        if options.failure:
            if not is_stack_file(scenario.file):
                check_starting_state(scenario)
            cases = chosen(scenario, options.failure)
            scenario = scenario.then([entry for one in cases for entry in one.entries])
            if len(cases) > 1:
                scenario.warnings = [_all_at_once(scenario, [one.name for one in cases]), *scenario.warnings]
        scenario.miss(options.missing)
        scenario.switch(options.without, options.with_)
        try:
            scenario = scenario.using(options.with_component) if options.with_component else scenario
        except ValueError as error:
            raise SwarmsimError(f"--with-component: {error}") from None
        scenario.origin = Origin(self.file, options, is_changed=self.keys is not None)
        return scenario

    def _for_script(self) -> Scenario:
        """Expectations may name services that are created later. A recorded run of the script is left out."""
        plain = replace(self, overrides=self.overrides.dropping("missing"), script=None)
        try:
            scenario = plain.load()
        except ScenarioError as error:
            try:
                scenario = plain.adding(set={"command.run": []}).load()
            except SwarmsimError:
                raise error from None
        changes: dict[str, Any] = {}
        if self.overrides.missing:  # no service need have these images yet
            changes["cluster"] = {"images": dict.fromkeys(self.overrides.missing, "missing")}
        if scenario.command is not None:
            changes["command"] = {"run": None, "exit": None}
        if self.script and scenario.command is not None and scenario.command.exit is not None:
            own = [entry for entry in scenario.words.get("timeline") or () if not entry.get("live")]
            changes |= {"timeline": own, "duration": None, "stop_at": None}
        warnings, scenario = scenario.warnings, scenario.but(**changes) if changes else scenario
        scenario.warnings, scenario.origin = warnings, Origin(self.file, self.overrides, self.keys is not None)
        return scenario

    def command(self, seed: int | None = None, *more: str, name: str = "run") -> str:
        """The command line that repeats the run. `more` are further arguments, already quoted."""
        assert self.keys is None, "no command names a scenario that exists only in memory"
        seeds = [] if seed is None else [f"--seed {seed}"]
        return " ".join(["swarmsim", name, shell_path(self.file), *self.overrides.arguments(), *more, *seeds]) + (
            after_dashes(self.script or ())
        )


def after_dashes(script: Sequence[str]) -> str:
    """The end of a command line that runs a user's script."""
    return " ".join(["", "--", *map(shell_word, script)]) if script else ""


def load(path: str | os.PathLike[str], more: Sequence[Keys] = (), **options: Any) -> Scenario:
    """Load a scenario, a stack file, or a shipped one by its name, such as `worker-crash`. Raises `SwarmsimError`.

    `options` are those of `swarmsim run`: `load("shop", workers=["a", "b"], env={"TAG": "1"}, crash="a@10s")`.
    A stack file gets a cluster that satisfies its constraints. `more` are timeline entries to add.
    """
    scenario = RunSpec(os.fspath(path)).adding(**options).load()
    return scenario.then(more) if more else scenario


def repeat(scenario: Scenario, seed: int, strict: bool = False) -> str:
    """The command that repeats a run of this scenario, or the Python call if no command can."""
    from ..components.named import has_name

    file, overrides, is_changed = scenario.origin
    classes = [kind for kind in overrides.with_component if isinstance(kind, type)]
    if file != IN_PYTHON and all(map(has_name, scenario.components)):
        spec = RunSpec.of(scenario) if is_changed else RunSpec(file, overrides)
        if spec.keys is None:
            return spec.command(seed, *["--strict"] * strict)
    is_plain_file = file != IN_PYTHON and not is_changed and overrides == Overrides(with_component=tuple(classes))
    components = f", components=[{', '.join(kind.__name__ for kind in classes)}]" if classes else ""
    return f"swarmsim.run({repr(file) if is_plain_file else 'scenario'}, seed={seed}{components})"


# ---- loading ---------------------------------------------------------------------------------------------


def _read(file: str, options: Overrides) -> Scenario:
    """The one place that tells a scenario from a stack file."""
    if options == Overrides():  # trying first saves reading a scenario twice; a stack file fails for lack of `cluster`
        try:
            return loader.load(file)
        except ScenarioError:
            if not is_stack_file(file):
                raise
    if is_stack(file):
        return _read_stack_file(file, options)
    if options.stack_flags() and read_yaml(file)[0]:  # an empty file is reported as such
        options.check_no_stack_options()
    return loader.load(file, options.entries(), options.settings())


def _all_at_once(scenario: Scenario, cases: Sequence[str]) -> str:
    kind, _, subject = cases[-1].partition(":")
    form = f"{kind}:{'NODE' if subject in scenario.nodes else 'NAME'}"
    return (
        f"--failure {kind} applies {len(cases)} cases at once, whereas `survive` tries them one by one; "
        f"for one case write {form}, such as {cases[-1]}"
    )


def _blaming_variables(problems: Sequence[Problem], file: str, options: Overrides) -> list[Problem]:
    """A problem that also occurs without the `--set` options names the variables of its line instead of them."""
    anyway = () if options.set else problems
    if options.set:
        with suppress(SwarmsimError):
            try:
                _read(file, options.dropping("set"))
            except ScenarioError as error:
                anyway = error.problems
    variables, found = options.variable_sources(), []
    for one in problems:
        same = [plain for plain in anyway if replace(one, text=one.text[: len(plain.text)]) == plain]
        found.append(_with_variables(max(same, key=lambda plain: len(plain.text)), variables) if same else one)
    return found


def _with_variables(problem: Problem, variables: Mapping[str, tuple[str, str]]) -> Problem:
    """The mistake may be in `--env` or an env file, so name the variables that the problem's line takes from them."""
    with suppress(ScenarioError):
        line = "".join(read_text(problem.file).split("\n")[problem.line - 1 : problem.line])
        for name in dict.fromkeys(re.findall(r"\$\{?(\w+)", line)):
            if name in variables:
                value, where = variables[name]
                problem = replace(problem, text=f"{problem.text} ({where} sets {name} to {said(value)})")
    return problem


def _from_keys(keys: Keys, file: str, options: Overrides) -> Scenario:
    """Of the options for stack files, only the numbers or names of the nodes and the private images apply."""
    if unused := options.dropping("managers", "workers", "private_image").stack_flags():
        raise SwarmsimError(f"{unused[0]} is for a stack file, but no file is named")
    sizes = {role: count_or_names(role, getattr(options, role)) for role in ("managers", "workers")}
    if options.private_image:
        keys = loader.merged(keys, {"cluster": {"private_images": list(options.private_image)}})
    keys = loader.merged(keys, {"cluster": {role: size for role, size in sizes.items() if size is not None}})
    with naming(options.settings()):
        scenario = Scenario.of_words(with_settings(keys, options.settings()), file)
    return scenario.then(options.entries()) if options.entries() else scenario


def _read_stack_file(file: str, options: Overrides) -> Scenario:
    """The stack file, on the cluster that was described or that suits it."""
    if options.nodes is not None and (options.managers, options.workers) != (None, None):
        raise SwarmsimError("--nodes cannot be used with --managers or --workers")
    stacks = [_other_stack(options, text, file) for text in options.with_stack]
    scenario = loader.load_stack_file(
        file,
        count_or_names("managers", options.managers),
        count_or_names("workers", options.workers),
        nodes=options.node_keys(),
        cluster=None if options.nodes is None else read_nodes(options.nodes),
        env=options.variables(),
        stand_in=options.stand_in,
        over=options.over,
        stack=options.stack,
        settings=options.settings(),
        private_images=options.private_image,
        with_registry_auth=options.with_registry_auth,
        timeline=[*options.entries(), *_deploys(options, file)],
        **({"stacks": stacks} if stacks else {}),
        **({"depends_on": "needs"} if options.depends_on_as_needs else {}),
    )
    if options.nodes is not None:
        scenario.warnings[:0] = down_warnings(options.nodes)
    return scenario


def _other_stack(options: Overrides, text: str, first: str) -> dict[str, Any]:
    """`proxy.yml` or `edge=proxy.yml`, as an item of `stacks:`."""
    name, equals, file = ("", "", text) if Path(text).exists() or "=" not in text else text.partition("=")
    if not file or (equals and not name):
        raise SwarmsimError(f"--with-stack: `{text}` is not FILE or NAME=FILE; for example, write edge=proxy.yml")
    if not Path(file).exists():
        raise SwarmsimError(f"--with-stack: {file}: no such file")
    flags = {"name": name, "stand_in": options.stand_in, "with_registry_auth": options.with_registry_auth}
    return {"file": beside(file, first), **{key: value for key, value in flags.items() if value}}


def _deploys(options: Overrides, first: str) -> list[dict[str, Any]]:
    """Later versions of the stack; the files of `-c` lie over each of them, too."""
    if options.prune and not options.deploy:
        raise SwarmsimError("--prune needs --deploy; for example, write --deploy shop.v2.yml@30s --prune")
    found = []
    for n, text in enumerate(options.deploy, 1):
        file, at, time = text.rpartition("@")
        if not file or not at or not time.strip():
            raise SwarmsimError(f"--deploy: `{text}` is not FILE@AT; for example, write shop.v2.yml@30s")
        flags = {flag: True for flag in ("prune", "with_registry_auth") if getattr(options, flag)}
        files = [beside(one, first) for one in (file, *options.over)]
        found.append({"at": time.strip(), "name": f"deploy-{n}", "deploy": files, **flags})
    return found


# ---- changes made in Python, as options ------------------------------------------------------------------


def _changes(before: Keys, after: Keys) -> dict[str, Any]:
    """What `but` needs to turn one into the other."""
    changes: dict[str, Any] = dict.fromkeys(key for key in before if key not in after)
    for key, value in after.items():
        if isinstance(value, Mapping) and isinstance(before.get(key), Mapping):
            changes |= {key: inner} if (inner := _changes(before[key], value)) else {}
        elif key not in before or before[key] != value:
            changes[key] = value
    return changes


def _paths(changes: Keys, keys: Keys, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """The path and new value of each change. A mapping whose keys do not fit into a path is set as a whole."""
    for key, value in changes.items():
        if isinstance(value, Mapping) and value and all(re.fullmatch(r"[A-Za-z_][\w-]*", str(one)) for one in value):
            yield from _paths(value, keys[key], f"{prefix}{key}.")
        else:
            yield prefix + key, keys.get(key)


def _is_same(a: Scenario, b: Scenario) -> bool:
    """Mappings are compared as text, because the order of services or labels can change a run."""

    def content(one: Scenario) -> tuple[object, ...]:
        keys = {key: as_flow(value) for key, value in one.words.items() if key != "cluster" and value not in ([], {})}
        return one.file, keys, repr(one.cluster), [entry.label for entry in one.timeline]

    return content(a) == content(b)


__all__ = ["RunSpec", "after_dashes", "load", "repeat"]
