"""Substitutes the variables in a stack file: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME?error}` and `$$`.

Follows cli/compose/template and cli/compose/interpolation in docker/cli. All string values are processed, including
those under `x-…`, but never keys. These quirks are kept:

- The operator is the first of `:-`, `-`, `:?` and `?`, in this order, that occurs anywhere in the braces.
- A default ends at the first `}`, and works without braces: `$NAME-x` defaults to `x`, while `${NAME}-x` appends it.
- An error in a string is ignored if a later variable in the same string succeeds.

Unlike in Docker, variables come only from the scenario's `env:`, so that a run does not depend on the shell. An unset
variable is empty, as in Docker, but we also warn about it.
"""

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from swarmsim.api.records import dataclass
from . import units
from .reader import KeyPath, ProblemCallback

# Go's (?i) also matches two non-ASCII letters that fold to k and s.
_NAME = "[_a-zA-Z\u017f\u212a][_a-zA-Z0-9\u017f\u212a]*"
_EXPRESSION = rf"{_NAME}(?::?[-?][^}}]*)?"  # NAME, optionally followed by an operator and its argument
#: The groups match `$$`, `$EXPRESSION`, `${EXPRESSION}`, and any other `$`, which is an error.
_VARIABLE = re.compile(rf"\$(?:(\$)|({_EXPRESSION})|\{{({_EXPRESSION})\}}|())")
#: Like `_VARIABLE`, for the text after the last `}`. The group for `${EXPRESSION}` is disabled, because searching for a
#: closing brace from every `$` would take quadratic time.
_UNBRACED = re.compile(rf"\$(?:(\$)|({_EXPRESSION})|((?!))|())")
#: The start of a password hash, such as `$apr1$` or `$2y$`.
_HASH = re.compile(r"\$(\d[a-z]?|apr1|argon2[a-z]*|pbkdf2[\w-]*|[bs]crypt[\w-]*|g?y|md5|sha\d*|[HPS])\$")
#: A `$` in the middle of a word, as in `pa$sword`. Names of real variables rarely have small letters there.
_INSIDE_A_WORD = re.compile(r"[^\W_]\$[A-Z0-9_]*[a-z]")
_NAME_KEYS = ("image", "hostname", "volumes", "ports", "networks", "name", "file")
_TRUE, _FALSE = ("y", "yes", "true", "on"), ("n", "no", "false", "off")


def substitute(text: str, env: Mapping[str, str], on_unset: Callable[[str], None]) -> str:
    """Return the text with its variables substituted, or raise `ValueError` with the text for Docker's message."""
    errors: list[str] = []

    def replace_match(match: re.Match[str]) -> str:
        escaped, named, braced, _ = match.groups()
        if escaped:
            return "$"
        errors.clear()  # the quirk: a later success discards earlier errors
        expression = named or braced
        value, error = _evaluate(expression, env, on_unset) if expression else ("", text)
        if error:
            errors.append(error)
        return value

    end = text.rfind("}") + 1
    result = _VARIABLE.sub(replace_match, text[:end]) + _UNBRACED.sub(replace_match, text[end:])
    if errors:
        raise ValueError(errors[0])
    return result


def has_unescaped_dollar(text: str) -> bool:
    """Return whether a `$` seems to be part of a password or its hash, so that no "variable" in it may be named."""
    is_hash = _HASH.search(text) is not None
    rest = re.sub(r"\$\$|\$\{\w+[^}]{0,200}\}", " ", text)
    return "$" in rest and (is_hash or _INSIDE_A_WORD.search(rest) is not None)


def _evaluate(expression: str, env: Mapping[str, str], on_unset: Callable[[str], None]) -> tuple[str, str]:
    """Evaluate an expression such as `NAME:-default`. Return its value and an error message, or ""."""
    name, operator, rest = _split(expression)
    if operator:
        value = env.get(name)
        if value or (value is not None and not operator.startswith(":")):  # with a colon, empty counts as unset
            return value, ""
        return (rest, "") if operator.endswith("-") else ("", f"required variable {name} is missing a value: {rest}")
    if expression not in env:
        on_unset(expression)
    return env.get(expression, ""), ""


def _split(expression: str) -> tuple[str, str, str]:
    """Split an expression into the name, the operator and its argument."""
    operator = next((operator for operator in (":-", "-", ":?", "?") if operator in expression), None)
    return expression.partition(operator) if operator else (expression, "", "")


def interpolate(
    data: Mapping[Any, Any], env: Mapping[str, str], report: ProblemCallback, on_unset: ProblemCallback
) -> dict[Any, Any]:
    """Return a file's data with variables substituted and cast to their types. `version` is not changed.

    `on_unset` is called with the path and the name of each unset variable. The name is "" if it is part of a password.
    """
    interpolator = _Interpolator(env, report, on_unset)
    return {key: value if key == "version" else interpolator.value(value, (key,)) for key, value in data.items()}


@dataclass
class _Interpolator:
    """A recursive substitution of variables in one file's data."""

    env: Mapping[str, str]
    report: ProblemCallback
    on_unset: ProblemCallback

    def value(self, value: Any, path: KeyPath) -> Any:
        if isinstance(value, Mapping):
            for key in value:
                self.check_text(key, (*path, key))
            return {key: self.value(child, (*path, key)) for key, child in value.items()}
        if isinstance(value, list):
            return [self.value(item, (*path, index)) for index, item in enumerate(value)]
        self.check_text(value, path)
        return self.text(value, path) if isinstance(value, str) and "$" in value else value

    def check_text(self, value: Any, path: KeyPath) -> None:
        """Reject an unpaired surrogate, which a YAML escape can produce but no request could carry."""
        if isinstance(value, str) and not value.isascii() and any("\ud800" <= letter <= "\udfff" for letter in value):
            self.report(path, "an unpaired surrogate is not a valid character; write the character itself")

    def text(self, text: str, path: KeyPath) -> Any:
        is_secret = _may_be_secret(path, text)
        try:
            result = substitute(text, self.env, lambda name: self.on_unset(path, "" if is_secret else name))
        except ValueError as error:
            self.report(path, _invalid_format_message(path, "" if is_secret else str(error)))
            return text
        cast = _cast_for(path)
        if cast is None or result == text:
            return result
        try:
            return cast(result)
        except ValueError as error:
            message = f"error while interpolating {_dotted(path)}: failed to cast to expected type: {error}"
            hint = "set the variable to a valid value with --env NAME=…, or with env: in a scenario"
            self.report(path, f"{message}; {hint}")
            return text


def _may_be_secret(path: KeyPath, text: str) -> bool:
    return not _is_name(path) and has_unescaped_dollar(text)


def _is_name(path: KeyPath) -> bool:
    """Return whether the value at `path` names something, and so is no secret."""
    return len(path) > 2 and path[2] in _NAME_KEYS and "driver_opts" not in path


def _invalid_format_message(path: KeyPath, template: str) -> str:
    quoted = '"' + template.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'
    required = re.match(r"required variable (\S+) is missing", template)
    if not required and not _is_name(path):  # unlike Docker, do not print what may be a password
        quoted = "…"
    text = f"invalid interpolation format for {_dotted(path)}: {quoted}; you may need to escape any $ with another $"
    if quoted == "…":
        return f"{text}, so write `$$`"
    return f"{text}, or write {how_to_set(required[1])}" if required else text


def how_to_set(name: str) -> str:
    """Return a hint on how to set a variable."""
    return f"--env {name}=…, or in a scenario env: {{{name}: …}}"


def shell_hint(names: Iterable[str]) -> str:
    """Return the start of a hint if the shell has some of these unset variables, and otherwise ""."""
    in_shell = [name for name in names if name in os.environ]
    if not in_shell:
        return ""
    options = " ".join(f"--env {name}" for name in in_shell)
    return f"the shell has {', '.join(in_shell)}, which {options} passes on; otherwise "


def _dotted(path: KeyPath) -> str:
    """Format a path as Docker does here, with `[]` for each list index."""
    return ".".join("[]" if isinstance(step, int) else str(step) for step in path)


# ---- where a file uses variables -------------------------------------------------------------------------


class Use(NamedTuple):
    """One occurrence of a variable in a file."""

    name: str
    operator: str  # one of `:-`, `-`, `:?` and `?`, or ""
    default: str
    file: str
    line: int
    path: KeyPath
    #: The text of the key, with `•` in place of this variable and `¤` in place of any other.
    context: str
    #: If the text refers to a network, secret or config: the first one that the file declares. Otherwise "".
    declared: str

    def is_unset(self, env: Mapping[str, str]) -> bool:
        """Return whether the variable has neither a value nor a default here."""
        return not self.operator.endswith("-") and (
            self.name not in env or (self.operator == ":?" and not env[self.name])
        )


#: A key's context has at most this many characters on each side, so that a long text does not take quadratic time.
_CONTEXT_LENGTH = 100


def uses_in(data: Any, path: KeyPath, file: str, line: Callable[[KeyPath], int]) -> list[Use]:
    """Return the variables in `data`, which is at `path` in a file."""
    uses = []
    for key_path, text in _texts(data, path):
        end = text.rfind("}") + 1
        matches = [*_VARIABLE.finditer(text, 0, end), *_UNBRACED.finditer(text, end)]
        variables = [match for match in matches if match[2] or match[3]]
        is_secret = _may_be_secret(key_path, text)
        outline, position, places = "", 0, []
        for match in variables:
            outline += text[position : match.start()] + "¤"
            position = match.end()
            places.append(len(outline) - 1)
        outline += text[position:]
        for match, place in zip(variables, places, strict=True):
            if match[2] and is_secret:
                continue
            name, operator, argument = _split(match[2] or match[3])
            context = (
                f"{outline[max(0, place - _CONTEXT_LENGTH) : place]}•{outline[place + 1 : place + _CONTEXT_LENGTH]}"
            )
            default = argument if operator.endswith("-") else ""
            declared = _first_declared(data, key_path) if context == "•" else ""
            uses.append(
                Use(
                    name,
                    operator=operator,
                    default=default,
                    file=file,
                    line=line(key_path),
                    path=key_path,
                    context=context,
                    declared=declared,
                )
            )
    return uses


def _texts(data: Any, path: KeyPath) -> Iterator[tuple[KeyPath, str]]:
    if isinstance(data, Mapping | list):
        children = data.items() if isinstance(data, Mapping) else enumerate(data)
        for key, item in children:
            yield from _texts(item, (*path, key))
    elif isinstance(data, str) and "$" in data and path not in ((), ("version",)):
        yield path, data


def _first_declared(data: Any, path: KeyPath) -> str:
    is_reference = len(path) > 3 and path[2] in ("networks", "secrets", "configs") and path[4:] in ((), ("source",))
    section = data.get(path[2]) if is_reference and isinstance(data, Mapping) else None
    return str(next(iter(section), "")) if isinstance(section, Mapping) else ""


# ---- casts -----------------------------------------------------------------------------------------------


def _boolean(text: str) -> bool:
    if text.lower() not in _TRUE + _FALSE:
        raise ValueError(f"invalid boolean: {text[:60]}")
    return text.lower() in _TRUE


_UPDATE = {"parallelism": units.parse_int, "max_failure_ratio": units.parse_float}
_SERVICE_CASTS: dict[str, Callable[[str], Any]] = {
    "configs.[].mode": units.parse_int,
    "secrets.[].mode": units.parse_int,
    "healthcheck.retries": units.parse_int,
    "healthcheck.disable": _boolean,
    "deploy.replicas": units.parse_int,
    **{f"deploy.update_config.{key}": cast for key, cast in _UPDATE.items()},
    **{f"deploy.rollback_config.{key}": cast for key, cast in _UPDATE.items()},
    "deploy.restart_policy.max_attempts": units.parse_int,
    "deploy.placement.max_replicas_per_node": units.parse_int,
    "ports.[].target": units.parse_int,
    "ports.[].published": units.parse_int,
    "ulimits.*": units.parse_int,
    "ulimits.*.hard": units.parse_int,
    "ulimits.*.soft": units.parse_int,
    "oom_score_adj": units.parse_int,
    "privileged": _boolean,
    "read_only": _boolean,
    "stdin_open": _boolean,
    "tty": _boolean,
    "volumes.[].read_only": _boolean,
    "volumes.[].volume.nocopy": _boolean,
}
#: The paths at which a string becomes a number or a boolean after substitution (cli/compose/loader/interpolate.go).
_CASTS: dict[tuple[str, ...], Callable[[str], Any]] = {
    **{tuple(f"services.*.{path}".split(".")): cast for path, cast in _SERVICE_CASTS.items()},
    **{(section, "*", "external"): _boolean for section in ("networks", "volumes", "secrets", "configs")},
    ("networks", "*", "internal"): _boolean,
    ("networks", "*", "attachable"): _boolean,
}


def _cast_for(path: KeyPath) -> Callable[[str], Any] | None:
    """Look up the path in `_CASTS`, with `*` in place of the names that the user chooses."""
    shape = ["[]" if isinstance(step, int) else str(step) for step in path]
    if len(shape) > 1:
        shape[1] = "*"  # the name of a service, network and so on
    if len(shape) > 3 and shape[2] == "ulimits":
        shape[3] = "*"
    return _CASTS.get(tuple(shape))
