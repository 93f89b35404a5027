"""Decides which variables of a run are hidden, which get a stand-in value, and which are missing (docs/stacks.md).

All three follow from the keys in which the files use a variable, so they are known even if the files do not load.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from typing import Any

from swarmsim.errors import Problem, ScenarioError, SwarmsimError, display_path
from swarmsim.text import describe_value
from ..compose.interpolation import Use, shell_hint, uses_in
from ..compose.reader import line_in, read_text, read_yaml
from ..compose.stand_ins import is_decisive, stand_in_values
from ..deployment.deploys import files_deployed
from ..files.file_kinds import parse_by_kind
from ..files.hidden_values import hide, placeholder_for
from ..language.written_entries import written_entries
from .overrides import Overrides
from .typed_command import typed_arguments, typed_command_with

#: The keys whose values decide a run, and therefore appear in its reports. They are keys of a service, or of a network,
#: volume, secret or config. Docker only passes the values of all other keys on.
_SHOWN_KEYS = frozenset({
    "attachable", "cap_add", "cap_drop", "configs", "credential_spec", "depends_on", "deploy", "dns", "driver",
    "env_file", "expose", "external", "extra_hosts", "file", "healthcheck", "image", "internal", "ipam", "isolation",
    "logging", "name", "networks", "oom_score_adj", "ports", "privileged", "read_only", "restart", "secrets",
    "stdin_open", "stop_grace_period", "stop_signal", "tmpfs", "tty", "ulimits", "volumes", "working_dir", "x-sim",
})  # fmt: skip
#: The keys inside those whose values are only passed on.
_HIDDEN_INNER_KEYS = frozenset({"labels", "test", "options", "driver_opts"})
#: Matches the text up to a variable that sets one of the labels and options that the simulation reads.
_SIMULATED_SETTING = re.compile(r"(x-sim\.[\w.-]+|refreshseconds)[= ]•", re.IGNORECASE)


class Variables:
    """The variables of a scenario or stack file with its options."""

    def __init__(self, file: str, options: Overrides) -> None:
        self.file = file
        self.options = options
        self.uses = [use for path in (file, *options.stack_files(), *_deployed_by(file)) for use in _uses_in_file(path)]
        for setting in options.settings():
            if "$" in setting.text:
                self.uses += uses_in(setting.value, tuple(setting.keys), file, lambda path: 0)
        #: The variables whose values may be written. HOME replaces the `~` of a volume.
        self.shown = frozenset({"HOME", *(use.name for use in self.uses if is_shown(use))})

    def given(self) -> dict[str, str]:
        """Return the values of `--env-file` and `--env`, with a placeholder for a hidden one that the shell lacks."""
        values = self.options.variables()
        for name in self.options.not_in_shell():
            if name in self.shown:
                text = f"`{name}` is not NAME=VALUE, and the shell has no such variable"
                raise SwarmsimError(f"--env: {text}; write --env {name}=VALUE")
            values[name] = placeholder_for(name)
        return values

    def stand_ins(self) -> dict[str, str]:
        """Return a stand-in value for each variable that neither the options nor a scenario's `env` sets."""
        in_scenario = dict.fromkeys(_set_by_scenario(self.file), "set")
        settings = dict.fromkeys(self._set_by_settings(), "set")
        return stand_in_values(self.uses, {**in_scenario, **self.given(), **settings})

    def decisive(self) -> list[str]:
        """Return the unset variables for which `run` makes up no value by default."""
        values = self.stand_ins()
        names = (use.name for use in self.uses if use.name in values and is_decisive(use, values[use.name]))
        return list(dict.fromkeys(names))

    def values(self) -> dict[str, str]:
        """Return the variables with which a stack file is loaded."""
        return self.given() | (self.stand_ins() if self.options.stand_in_env else {})

    def with_hidden_values(self, data: dict[str, Any]) -> dict[str, Any]:
        """Return a scenario's data with the variables from the options marked as hidden, unless they are shown."""
        hidden = {*self.given(), *self._set_by_settings()} - self.shown
        if not hidden or not data.get("env"):
            return data
        return {**data, "env": {k: hide(k, value) if k in hidden else value for k, value in data["env"].items()}}

    def _set_by_settings(self) -> Iterator[str]:
        for setting in self.options.settings():
            if setting.keys == ["env"] and isinstance(setting.value, Mapping):
                yield from setting.value
            elif setting.keys[0] == "env":
                yield ".".join(setting.keys[1:])

    def warnings(self) -> Iterator[str]:
        if names := self.options.not_in_shell():
            yield f"the shell does not set {', '.join(names)}, so the run uses a placeholder instead"
        if self.options.stand_in_env and (values := self.stand_ins()):
            listed = [f"{name}={value}" if name in self.shown else name for name, value in values.items()]
            yield f"unset variables have stand-in values, which can change the result: {', '.join(listed)}"

    def missing_problem(self, names: Sequence[str], is_stack_file: bool, files: Sequence[Problem] = ()) -> Problem:
        """Return the one problem that lists these unset variables, the required ones first, and the missing `files`."""
        uses = sorted((use for use in self.uses if use.name in names), key=lambda use: "?" not in use.operator)
        first, names = (uses or files)[0], list(dict.fromkeys(use.name for use in uses))
        facts = list(dict.fromkeys(problem.text.partition("; ")[0] for problem in files))  # without their hints
        if names:
            subject = f"variable {names[0]} is" if len(names) == 1 else f"variables {', '.join(names)} are"
            facts.insert(0, f"{subject} not set")
        if is_stack_file:
            hint = shell_hint(names) + self._options_hint(names, bool(files))
        else:
            hint = f"write env: {{{names[0]}: …}}"
            if shell_hint(names):
                hint = f"a scenario does not read the shell's variables, so {hint}"
        return Problem(first.file, first.line, "; ".join([*facts, hint]))

    def _options_hint(self, names: Sequence[str], lacks_files: bool) -> str:
        """Name the options with which a stack file loads. On the command line, end with the whole command."""
        hint, options = "check the path, or add --stand-in to treat missing files as empty", ["--stand-in"]
        if names:
            hint = f"use --env-file FILE or --env {names[0]}=…, or add --stand-in-env to run with stand-in values"
            options = ["--stand-in-env"]
        if not typed_arguments.get():
            return hint
        if names and (decisive := self.decisive()):
            hint = f"the result depends on {', '.join(decisive)}, so use --env-file FILE, or put your own values into"
            if len(decisive) == len(names) and not lacks_files:
                options = []
            for name, value in self.stand_ins().items():
                if name in decisive:
                    options += ["--env", f"{name}={value}"]
        return f"{hint}:\n  {typed_command_with(options, self.shown | set(names))}"

    def with_empty_defaults(self, problem: Problem, is_stack_file: bool) -> Problem:
        """Name the variables on the problem's line that are empty because nothing sets them, as in `${OWNER:-}`."""
        known = {*self.options.variables(), *self._set_by_settings(), *_set_by_scenario(self.file)}
        on_line = [use for use in self.uses if (use.file, use.line) == (problem.file, problem.line) and is_shown(use)]
        empty = [use.name for use in on_line if use.operator.endswith("-") and not use.default]
        for name in dict.fromkeys(name for name in empty if name not in known):
            hint = f"use --env {name}=…" if is_stack_file else f"write env: {{{name}: …}}"
            problem = replace(problem, text=f"{problem.text} (the variable {name} is empty; to set it, {hint})")
        return problem

    def blamed(self, problem: Problem) -> Problem:
        """Append the source of each variable on the problem's line, because the mistake may be in the variable."""
        sources, given = self.options.variable_sources(), self.options.variables()
        on_line = (use.name for use in self.uses if (use.file, use.line) == (problem.file, problem.line))
        for name in dict.fromkeys(name for name in on_line if name in sources):
            value = f" to {describe_value(given[name])}" if name in self.shown else ""
            problem = replace(problem, text=f"{problem.text} ({sources[name]} sets {name}{value})")
        return problem


def is_shown(use: Use) -> bool:
    keys = [str(key) for key in use.path[2:]]
    if not keys or str(use.path[0]).startswith("x-"):  # an anchor counts where it is used
        return False
    if _SIMULATED_SETTING.search(f"{keys[-1]}={use.context}"):
        return True
    return keys[0] in _SHOWN_KEYS and _HIDDEN_INNER_KEYS.isdisjoint(keys)


def _uses_in_file(file: str) -> Sequence[Use]:
    try:
        return _uses_in_text(read_text(file), file)
    except ScenarioError:
        return ()  # loading the file reports the error


@lru_cache(maxsize=8)  # a report has a command for each of its runs
def _uses_in_text(text: str, file: str) -> Sequence[Use]:
    if "$" not in text:
        return ()
    data, lines = parse_by_kind(text, file)
    return uses_in(data, (), file, line_in(lines))


def _deployed_by(file: str) -> list[str]:
    return sorted(display_path(str(path)) for path in files_deployed(file))


def _set_by_scenario(file: str) -> Iterator[str]:
    """Yield the names under `env`, at the top of a scenario or in one of its entries."""
    with suppress(ScenarioError):
        data, _ = read_yaml(file)
        for owner in (data, *written_entries(data).values()):
            if isinstance(owner, Mapping) and isinstance(owner.get("env"), Mapping):
                yield from owner["env"]
