"""Applies `--set PATH=VALUE` options and other changes to a scenario's parsed YAML, before it is validated.

The result is validated like any file, and `Scenario.data` includes the settings. A stack file's Compose keys are not in
that data, so their settings are stored under `stack: {set: ...}` (see `scenario/compose/edits.py`).
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from swarmsim.api.behaviour import has_similar_name
from swarmsim.api.values import plain_value
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.text import closest_match, shell_quote
from ..compose.edits import TEXT_MAPS, edited, keys_of, paths_in
from ..compose.reader import VALUE_LISTS, KeyPath, parse_yaml
from ..compose.source import LineLookup
from ..files.file_kinds import TOP_KEYS
from ..files.hidden_values import hide, hide_environment, with_placeholders
from ..files.writer import as_flow
from ..language.cluster_schema import ClusterConfig
from ..language.network_and_raft import expand_textbook
from ..language.schema import COMPOSE_KEYS
from .arguments import wrong_argument
from .class_text import ClassText, reference_to, with_classes_of

#: Keys whose children are named by the user, and may therefore begin with `x-`.
_USER_NAMED = (
    *COMPOSE_KEYS, "depends_on", "driver_opts", "expect", "extra_hosts", "images", "missing", "needs", "nodes",
    "options", "paths", "stacks", "timeline",
)  # fmt: skip
_SECTIONS_WITHOUT_X_SIM = ("networks", "volumes", "secrets", "configs")
#: Keys that users often put directly on a service by mistake, and their correct path under `deploy`.
_UNDER_DEPLOY = {
    **{key: key for key in ("replicas", "mode", "placement", "resources", "endpoint_mode", "restart_policy")},
    **{key: key for key in ("update_config", "rollback_config")},
    "scale": "replicas",
    "constraints": "placement.constraints",
}


class Setting(NamedTuple):
    """One override, as the user wrote it."""

    path: str
    text: str

    @classmethod
    def parse(cls, text: str) -> Setting:
        path, equals, value = text.partition("=")
        if not equals or not path.strip():
            raise SwarmsimError(f"--set: `{text}` is not PATH=VALUE; for example, write cluster.managers=5")
        return cls(path.strip(), with_classes_of(text, value.strip()))

    @classmethod
    def of(cls, path: str, value: Any) -> Setting:
        """Build a setting from a Python value, quoting the text only where necessary."""
        from swarmsim.components.loader import name_of  # imports the simulation, which `validate` does not need

        value = plain_value(value)
        if isinstance(value, type):
            return cls(path, ClassText.of(name_of(value), reference_to(value)))
        try:
            text = as_flow(value)
        except TypeError:
            raise wrong_argument(path, value, "a class, or a value that a YAML file can have") from None
        if isinstance(value, list | tuple) and any(isinstance(item, type | ClassText) for item in value):
            return cls(path, ClassText.of(text, [reference_to(item) for item in value]))
        is_plain = isinstance(value, str) and re.fullmatch(r"[\w%.:/+-]+", value)
        if is_plain and cls(path, value).value in (value, [value], None):  # it parses back without quotes
            return cls(path, value)
        return cls(path, text)

    def __str__(self) -> str:
        return f"--set {shell_quote('='.join(self.printable()))}"

    def printable(self, shown: Collection[str] = ()) -> Setting:
        """Return the setting with placeholders for the values of `environment`, and of the variables not in `shown`."""
        try:
            keys = keys_of(self.path)
            if keys[0] not in ("env", "services"):
                return self
            value = self._parsed()
        except ValueError:
            return self._replace(text="…")
        except ScenarioError:
            return self._replace(text="…") if keys[0] == "env" or "environment" in "".join(self) else self
        if keys == ["env"] and isinstance(value, Mapping):
            marked = {name: item if name in shown else hide(str(name), item) for name, item in value.items()}
        elif keys[0] == "env":
            name = ".".join(keys[1:])
            marked = value if name in shown else hide(name, value)
        else:
            marked = hide_environment(keys, value)
        written = with_placeholders(marked)
        return self if written == value else Setting.of(self.path, written)

    @property
    def keys(self) -> list[str]:
        try:
            return keys_of(self.path)
        except ValueError as error:
            raise SwarmsimError(f"--set: {error}") from None

    @property
    def value(self) -> Any:
        """The text parsed as one line of YAML. None removes the key."""
        try:
            return hide_environment(self.keys, self._parsed())
        except ScenarioError as error:
            raise SwarmsimError(f"{self}: {error.problems[0].text}") from None

    def _parsed(self) -> Any:
        if isinstance(self.text, ClassText):
            is_item = self.path == "components" and isinstance(self.text.value, type | str)
            return [self.text.value] if is_item else self.text.value
        value: Any = self.text
        *parents, last = self.keys
        # Some values stay text: TAG=1.10 must not become 1.1, and Compose requires `cpus` to be a string.
        is_text = any(key in TEXT_MAPS for key in parents) or (last == "cpus" and "resources" in parents)
        if self.keys[0] in ("timeline", "expect") and parents:  # so does a proposed value
            is_text = is_text or last == "value" or parents[-1] in VALUE_LISTS
        is_alphanumeric = self.text.replace(".", "").lstrip("+-").isalnum()
        has_yaml_syntax = self.text.startswith(("[", "{", '"', "'")) or self.text == "null"
        if has_yaml_syntax or (is_alphanumeric and not is_text):
            key = last if last in VALUE_LISTS else "value"
            value = parse_yaml(f"{key}: {self.text}", file="--set")[0][key]
        if self.path in ("without", "components") and isinstance(value, str):
            return None if value == "none" else [value]
        return value


def with_settings(data: Mapping[str, Any], settings: Sequence[Setting], keep: Sequence[Any] = ()) -> dict[str, Any]:
    """Return `data` with the settings applied in order. The entries in `keep` survive a replaced timeline."""
    result = dict(data)
    for setting in settings:
        keys = setting.keys
        if keys[0] not in TOP_KEYS:
            raise SwarmsimError(f"{setting}: {_unknown_path_message(keys, result)}")
        _reject_extension(setting)
        if keys[:-1] == ["cluster", "raft"]:
            result = expand_textbook(result)  # the word alone has no keys to set
        if keys[0] == "services" and len(keys) > 2 and keys[2] in _UNDER_DEPLOY and setting.value is not None:
            suggestion = setting._replace(path=".".join([*keys[:2], "deploy", _UNDER_DEPLOY[keys[2]], *keys[3:]]))
            raise SwarmsimError(f"{setting}: a service has no key `{keys[2]}`; write {suggestion}")
        if isinstance(result.get("stack"), str) and keys[0] in ("stack", *COMPOSE_KEYS):
            result["stack"] = {"file": result["stack"]}
        try:
            if keys[0] in COMPOSE_KEYS and isinstance(result.get("stack"), Mapping):
                edits = result["stack"].get("set") or {}
                if not isinstance(edits, Mapping):
                    raise ValueError("`stack.set` must be a mapping; write set: {services.web.deploy.replicas: 5}")
                earlier = {k: v for k, v in edits.items() if k != setting.path}
                result["stack"] = {**result["stack"], "set": {**earlier, setting.path: setting.value}}
            elif keys == ["timeline"] and isinstance(setting.value, list | None):
                result["timeline"] = [*(setting.value or ()), *keep]
            else:
                result = edited(result, keys, setting.value)
        except ValueError as error:
            raise SwarmsimError(f"{setting}: {error}") from None
    return result


def _reject_extension(setting: Setting) -> None:
    """Reject `x-` keys that swarmsim would ignore. They make sense in a file, but never in a setting."""
    for path in (setting.keys, *((*setting.keys, *inner) for inner in paths_in(setting.value))):
        keys = [str(key) for key in path]
        for n, key in enumerate(keys[1:], 1):
            # A service's own name is not a parent key, even if the service is called `labels` or `nodes`.
            parent = "" if keys[0] == "services" and n == 2 else keys[n - 1]
            if parent in TEXT_MAPS:
                break
            is_user_named = parent in _USER_NAMED
            is_supported = key == "x-cluster-spec" or (key == "x-sim" and keys[0] not in _SECTIONS_WITHOUT_X_SIM)
            if key.startswith("x-") and not (is_user_named or is_supported):
                close = ".".join([*keys[:n], "x-sim", *keys[n + 1 :]])
                is_typo = has_similar_name(key) and key != "x-sim"
                hint = f"did you mean `{close}`?" if is_typo else "swarmsim reads `x-sim` in a service"
                raise SwarmsimError(f"{setting}: `{key}` has no effect, because nothing reads it; {hint}")


def _unknown_path_message(keys: Sequence[str], data: Mapping[str, Any]) -> str:
    """Return the message for a path that does not begin with a top-level key of a scenario."""
    if keys[0].startswith("x-"):
        return f"`{keys[0]}` has no effect, because anchors are resolved first; set the key where it is used"
    known = [*paths_in(data), *(("cluster", key) for key in ClusterConfig.model_fields)]
    inner = next((path for path in known if path[-1] == keys[0]), None)
    close = ".".join(map(str, inner)) if inner else closest_match(keys[0], TOP_KEYS)
    if close:
        return f"unknown key `{keys[0]}`; did you mean `{'.'.join([close, *keys[1:]])}`?"
    return f"unknown key `{keys[0]}`; a path begins at the top of the file, such as services.web.deploy.replicas"


def is_cluster_size(setting: Setting) -> bool:
    """Return True if the setting gives a count or names for the managers or workers, like `--managers`."""
    value = setting.value
    is_names = isinstance(value, list) and all(isinstance(name, str) for name in value)
    return setting.path in ("cluster.managers", "cluster.workers") and (type(value) is int or is_names)


def merged(base: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return `base` with `changes` applied. Mappings are merged recursively, and None removes a key."""
    result = {**base}
    for key, value in changes.items():
        if value is None:
            result.pop(key, None)
        elif isinstance(value, Mapping) and isinstance(result.get(key), Mapping):
            result[key] = merged(result[key], value)
        else:
            result[key] = value
    return result


def changed_paths(changes: Mapping[Any, Any]) -> Iterator[tuple[str, ...]]:
    """Yield the path of each value that `merged` would replace or remove."""
    for key, value in changes.items():
        if isinstance(value, Mapping):
            yield from ((str(key), *rest) for rest in changed_paths(value))
        else:
            yield (str(key),)


def lines_except(line: LineLookup, changed: Sequence[Sequence[str]]) -> LineLookup:
    """Wrap a line lookup so that it returns 0 under the `changed` paths, whose values are not from the file."""
    return partial(_line_except, line, frozenset(map(tuple, changed)))


def _line_except(line: LineLookup, changed: frozenset[tuple[str, ...]], path: KeyPath) -> int:
    keys = tuple(map(str, path))
    return 0 if any(keys[:n] in changed for n in range(len(keys) + 1)) else line(path)


@contextmanager
def mentioning_settings(settings: Sequence[Setting]) -> Iterator[None]:
    """Append the settings to each error message, because the invalid value may not be in the file."""
    try:
        yield
    except ScenarioError as error:
        if not settings:
            raise
        problems = [replace(problem, text=problem.text + settings_remark(settings)) for problem in error.problems]
        raise ScenarioError(problems) from None


def settings_remark(settings: Sequence[Setting]) -> str:
    return f" (with {' '.join(map(str, settings))})"
