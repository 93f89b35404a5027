"""Makes a scenario's data fit to be given to someone else: it carries its stack files, and has no secrets.

`values_left` is the last check of a link or a saved failure. It reads the finished text, whichever steps made it.
"""

import json
import os
import re
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from copy import deepcopy
from itertools import zip_longest
from pathlib import Path
from typing import Any, NamedTuple
from zlib import crc32

from swarmsim.api.image_names import split_tag
from swarmsim.errors import ScenarioError
from swarmsim.swarm.manager.validation import MAX_SECRET_SIZE
from .compose.interpolation import Use, uses_in
from .compose.measured import TIMES_SECTION
from .compose.reader import STANDARD_INPUT, read_yaml
from .deployment.deploys import stack_owners
from .docker_import.redaction import needed_labels, needed_options
from .files.hidden_values import has_hidden_values, placeholder_for
from .files.writer import ScenarioData
from .language.schema import COMPOSE_KEYS, as_list
from .language.written_entries import written_entries
from .options.variables import is_shown

Keys = dict[str, Any]

_COMMAND_KEYS = ("command", "entrypoint", "test")
_PAIR_KEYS = ("environment", "labels", "options", "driver_opts", "args")
#: The keys in the body of an `api` step that can hold a secret, with the Compose key that is treated in the same way.
_API_KEYS = {
    "Env": "environment", "Labels": "labels", "Options": "options", "Command": "command", "Args": "command",
    "Test": "test",
}  # fmt: skip
#: Matches a value that consists of one variable without a default, and so reveals nothing.
_ONLY_A_VARIABLE = re.compile(r"\$(\w+|\{\w+\})")
#: Matches the user and password of a URL, which can be in any key.
_USER_IN_URL = re.compile(r"(?<=//)[^/@\s]+(?=@)")
#: Matches the options of a mount that say where its data is. Any other may be part of a password.
_PLAIN_MOUNT_OPTION = re.compile(r"addr=[\w.:-]+|r?bind|r[ow]")
#: Splits the name of a variable or label from a value that was written into it by mistake, as in `TOKEN: abc`.
_NAME = re.compile(r"([\w./\[\]${}-]*)(.*)", re.DOTALL)
#: The options of volume and log drivers that say where the data is or how much is kept.
_PLAIN_OPTIONS = ("type", "device", "share", "max-size", "max-file")
#: Matches the arguments of a command that the simulation reads.
_SIMULATED_ARGUMENT = re.compile(
    r"--providers\.(docker|swarm)[\w.]*(=\w+)?|--entrypoints\.[\w.]+address=\S+", re.IGNORECASE
)
#: A hidden value with fewer characters, such as `1` or `yes`, has another meaning wherever else a scenario has it.
MIN_SECRET_LENGTH = 4
#: Matches a value that can be inside another word by chance, as `test` is in `latest`.
_SHORT_WORD = re.compile(r".{1,3}|[A-Za-z]{4,7}")


class Value(NamedTuple):
    """The value of a variable, or a part of the image's name in it: the registry's host, or a part of the path."""

    variable: str
    text: str
    is_word: bool  # it is replaced only as a whole word or number, so `1` is not in `w1` or `1.27`

    @property
    def is_name(self) -> bool:
        """Whether it only repeats the variable's name, as the stand-in of an unset variable does."""
        return self.text == self.variable.lower().replace("_", "-")

    @property
    def pattern(self) -> str:
        """Match the text as it is, in small letters, or escaped as in a file."""
        forms = dict.fromkeys([self.text, self.text.lower(), json.dumps(self.text, ensure_ascii=False)[1:-1]])
        pattern = "|".join(map(re.escape, forms))
        return rf"(?<![^\W_])(?<!\d\.(?=\d))(?:{pattern})(?![^\W_]|(?<=\d)\.\d)" if self.is_word else pattern


def with_stack_items(data: ScenarioData) -> ScenarioData:
    """Return a copy in which each stack is a mapping, even if the scenario only names its file."""
    data = deepcopy(data)
    if "stack" in data:
        data["stack"] = _as_item(data["stack"])
    if data.get("stacks"):
        data["stacks"] = list(map(_as_item, data["stacks"]))
    return data


def with_contents(data: ScenarioData, file: str) -> ScenarioData:
    """Return the data of the scenario `file` with the `content` of each of its stack files."""
    data = with_stack_items(data)
    for owner, key in stack_owners(data):
        if "content" not in owner:
            paths = as_list(owner[key])
            sources = [path if path == STANDARD_INPUT else Path(file).parent / path for path in paths]
            contents = [read_yaml(source, version="1.1")[0] for source in sources]
            names = [Path(path).name for path in paths]
            owner |= {key: names, "content": contents} if paths[1:] else {key: names[0], "content": contents[0]}
    return data


def _as_item(item: Any) -> Keys:
    return dict(item) if isinstance(item, Mapping) else {"file": item}


def latest_contents(data: ScenarioData) -> dict[str, Any]:
    """Return the `content` of the last version of each stack file, by its path. It is None if the file is read."""
    return {
        path: content
        for owner, key in stack_owners(data)
        for path, content in zip_longest(as_list(owner[key]), as_list(owner.get("content") or []))
    }


def unread_files(data: ScenarioData, file: str) -> tuple[str, ...]:
    """Return the stack files beside the scenario `file` that differ from the copies which it runs instead."""
    copies = {name: content for name, content in latest_contents(data).items() if content is not None}
    folder = Path(file).parent
    return tuple(name for name in copies if os.path.isfile(folder / name) and not _is_copy(copies[name], folder / name))


def _is_copy(content: Any, path: Path) -> bool:
    """Return whether the file has this content. The values that a copy has left out cannot be compared."""

    def reduced(keys: Any) -> Any:
        return without_secrets({"stack": {"content": keys}})["stack"]["content"]

    with suppress(ScenarioError, AttributeError, TypeError):  # the file may be anything but a stack
        original = read_yaml(path, version="1.1")[0]
        return content in (original, reduced(original)) or (
            has_hidden_values(content) and reduced(content) == reduced(original)
        )
    return False


def without_secrets(data: ScenarioData) -> ScenarioData:
    """Return the data with placeholders for `environment`, commands, and labels and options that the run does not need.

    Values that differ get placeholders that differ, so a deploy that changes one still replaces its tasks. The
    variables that decide the run, such as an image's tag, stay.
    """
    data, hide = deepcopy(data), _placeholders()
    shown = {use.name for use in variable_uses(data) if is_shown(use)}
    for content in _stack_contents(data):
        _remove_extensions(content)
        _hide_in_objects(content, hide)
    for owner, _ in stack_owners(data):
        if owner.get("set"):
            owner["set"] = {path: _setting(path, value, hide) for path, value in owner["set"].items()}
    for entry in written_entries(data).values():
        if "api" in entry and entry.get("body"):
            _hide_in_request(entry, hide)
    for owner in variable_owners(data):
        owner["env"] = {name: value if name in shown else hide(name, value) for name, value in owner["env"].items()}
    return data


def variable_owners(data: ScenarioData) -> list[Keys]:
    """Return the mappings that set variables with `env`: the scenario, and entries of its timeline."""
    return [owner for owner in (data, *written_entries(data).values()) if owner.get("env")]


def variable_uses(data: ScenarioData) -> list[Use]:
    parts: list[tuple[tuple[str, ...], Any]] = [((), content) for content in _stack_contents(data)]
    for owner, _ in stack_owners(data):
        parts += [(tuple(path.split(".")), value) for path, value in (owner.get("set") or {}).items()]
    return [use for path, part in parts for use in uses_in(part, path, "", lambda path: 0)]


def values_left(text: str, original: ScenarioData) -> list[Value]:
    """Return the values of the original's variables that a finished text has, for whatever reason."""

    def is_left(value: Value) -> bool:
        pattern = value._replace(is_word=value.is_word and len(value.text) < MIN_SECRET_LENGTH).pattern
        return bool(re.search(pattern, text, re.IGNORECASE))

    return list(filter(is_left, variable_values(original)))


def variable_values(data: ScenarioData) -> Iterator[Value]:
    """Yield each value, and the parts of an image's name in it, except for a part that is also a service's name."""
    all_uses = variable_uses(data)
    services = {name for content in _stack_contents(data) for name in content.get("services") or ()}
    for name, value in (pair for owner in variable_owners(data) for pair in owner["env"].items()):
        uses, text = [use for use in all_uses if use.name == name], "" if value is None else str(value)
        is_word = not any(re.search(r"[^\W_]•|•[^\W_]|¤•|•¤|\d\.•|•\.\d", use.context) for use in uses)
        parts = [part.partition(":")[0] for part in image_name_in(text, uses).split("/")]
        for item in dict.fromkeys([text, *(part for part in parts if part not in services)]):
            if item:
                yield Value(name, item, is_word and bool(_SHORT_WORD.fullmatch(item)))


def image_name_in(value: str, uses: list[Use]) -> str:
    """Return the part of a variable's value that is an image's registry or repository, or ""."""
    contexts = [use.context for use in uses if use.path[-1] == "image"]
    if any(re.search("•.*/", context) for context in contexts):
        return value
    is_name = any(re.search("(^|/)[^/:@]*•", context) for context in contexts)
    return split_tag(value.partition("@")[0])[0] if is_name else ""


def with_replaced(data: Any, new: Mapping[Value, str], numbers: bool = False) -> Any:
    """Return a copy with the `new` texts in all keys and values. The name in `$NAME` or `${NAME}` stays."""
    if isinstance(data, Mapping):
        return {with_replaced(key, new, numbers): with_replaced(item, new, numbers) for key, item in data.items()}
    if isinstance(data, list | tuple):
        return [with_replaced(item, new, numbers) for item in data]
    if not isinstance(data, str) and not (numbers and type(data) is int):
        return data
    values = sorted(new, key=lambda value: len(value.text), reverse=True)
    pattern = "|".join([r"\$\{?\w+", *(f"({value.pattern})" for value in values)])
    text = re.sub(pattern, lambda match: new[values[match.lastindex - 1]] if match.lastindex else match[0], str(data))
    return data if text == str(data) else text


def _stack_contents(data: ScenarioData) -> list[Keys]:
    """Return the stack files that a scenario carries, and its own Compose keys in the same form."""
    files = [content for owner, _ in stack_owners(data) for content in as_list(owner.get("content") or [])]
    own = {key: data[key] for key in COMPOSE_KEYS if key in data}
    return [*files, own, _service_changes(list(written_entries(data).values()))]


def _remove_extensions(content: Keys) -> None:
    """Remove a stack file's `x-` sections. The anchors in them have been copied to where they are used."""
    for key in list(content):
        if str(key).startswith("x-") and key != TIMES_SECTION:
            del content[key]


def _service_changes(timeline: list[Keys]) -> Keys:
    """Return the service keys in the timeline's entries as a stack file. Changing that file changes the entries."""
    changes = []
    for entry in timeline:
        change = entry if "update" in entry else entry.get("service")
        if isinstance(change, dict):
            changes.append(change)
    return {"services": dict(enumerate(changes))}


def _hide_in_objects(content: Keys, hide: Callable[[str, Any], str]) -> None:
    """Replace the secrets in each service and other object of a stack file."""
    for section in ("services", "networks", "volumes", "secrets", "configs"):
        bodies = content.get(section) or {}
        for body in bodies.values():
            if isinstance(body, dict):
                body |= {key: _without_secrets(key, value, hide) for key, value in body.items()}


def _hide_in_request(entry: Keys, hide: Callable[[str, Any], str]) -> None:
    """Replace the secrets in the body of an `api` step, and the size of a secret unless Docker refuses it."""
    if 0 < entry.get("secret_size", 0) < MAX_SECRET_SIZE:
        content = hide("secret", (entry["secret_size"], entry.get("secret_number")))
        entry |= {"secret_size": 8, "secret_number": crc32(content.encode())}
    with suppress(ValueError):  # Docker refuses a body that is no JSON
        body = json.loads(entry["body"]) if isinstance(entry["body"], str) else entry["body"]
        entry["body"] = _without_secrets("body", body, hide, is_request=True)


def _placeholders() -> Callable[[str, Any], str]:
    """Return a function that gives the placeholder for a name's value. Further values of one name are numbered."""
    values: dict[str, dict[str, int]] = {}

    def hide(name: str, value: Any) -> str:
        known = values.setdefault(name, {})
        number = known.setdefault(str(value), len(known) + 1)
        return placeholder_for(name) + (f"_{number}" if number > 1 else "")

    return hide


def _without_secrets(key: str, value: Any, hide: Callable[[str, Any], str], is_request: bool = False) -> Any:
    """Return the value of one key of a service or of another object. Docker ignores the case of a request's keys."""
    if is_request and str(key).capitalize() in (*_API_KEYS, "Data"):
        key = key.capitalize()
    key = _API_KEYS.get(key, key)
    if key == "Data" and value:  # of a secret or config
        return b64encode(hide(key, value).encode()).decode()
    if key in _COMMAND_KEYS and value:
        return _hidden_command(key, value, hide)
    if key in _PAIR_KEYS and isinstance(value, Mapping | list):
        return _hidden_pairs(key, value, hide)
    if isinstance(value, Mapping) and key != "x-sim":
        inner = {name: item for name, item in value.items() if not str(name).startswith("x-")}
        return {name: _without_secrets(name, item, hide, is_request) for name, item in inner.items()}
    if isinstance(value, list):
        return [_without_secrets(key, item, hide, is_request) for item in value]
    if str(key).startswith("x-") and key != "x-sim":
        return hide(key, value)
    return _USER_IN_URL.sub(placeholder_for("user"), value) if isinstance(value, str) else value


def _hidden_command(key: str, value: Any, hide: Callable[[str, Any], str]) -> Any:
    """Return a command with one placeholder for all arguments that the simulation does not read."""
    items = value.split() if isinstance(value, str) else value
    arguments = [str(item) for item in items]
    kept = arguments[:1] if key == "test" and arguments[:1] in (["CMD"], ["CMD-SHELL"], ["NONE"]) else []
    kept += [item for item in arguments if _SIMULATED_ARGUMENT.fullmatch(item)]
    if kept == arguments:
        return value
    return [*(kept or ["CMD"] * (key == "test")), hide(key, arguments)]


def _hidden_pairs(key: str, value: Mapping[str, Any] | list[Any], hide: Callable[[str, Any], str]) -> Any:
    """Return variables, labels or options in the form that they have: a mapping, or a list of `NAME=VALUE`."""
    if isinstance(value, Mapping):
        named = ((_name(name, hide), item) for name, item in value.items())
        return {name: _pair_value(key, name, item, hide) for name, item in named}
    pairs = (str(item).partition("=") for item in value)
    split = ((_name(name, hide), equals, item) for name, equals, item in pairs)
    return [name + equals + _pair_value(key, name, item, hide) for name, equals, item in split]


def _setting(path: str, value: Any, hide: Callable[[str, Any], str]) -> Any:
    """Return a value of a stack's `set`, whose path is one such as `services.web.environment.TOKEN`."""
    keys = path.split(".")
    for position, key in enumerate(keys[2:-1], 2):
        if key in (*_COMMAND_KEYS, *_PAIR_KEYS):
            return _pair_value(key, ".".join(keys[position + 1 :]), value, hide)
    return _without_secrets(keys[-1], value, hide)


def _name(text: Any, hide: Callable[[str, Any], str]) -> str:
    _, name, rest, _ = _NAME.split(str(text), maxsplit=1)
    return f"{name}_{hide(name, rest)}" if rest else name


def _pair_value(key: str, name: str, value: Any, hide: Callable[[str, Any], str]) -> Any:
    """Return the value of a variable, label or option. It is hidden unless it is known to be needed and harmless."""
    text = str(value)
    if value in (None, "") or _ONLY_A_VARIABLE.fullmatch(text):
        return value
    if key == "labels":
        is_switch = text.lower() in ("true", "false")
        is_needed = needed_labels({name: text}).get(name) or name.endswith((".docker.network", ".swarm.network"))
        return value if is_switch or is_needed else hide(name, value)
    if key == "driver_opts" and name == "o":
        options = text.split(",")
        plain = [option for option in options if _PLAIN_MOUNT_OPTION.fullmatch(option)]
        return text if plain == options else ",".join([*plain, hide("options", text)])
    if key in ("options", "driver_opts") and (name in _PLAIN_OPTIONS or needed_options({name: text})):
        return text if "@" not in text else f"{hide('user', text)}@{text.rpartition('@')[2]}"
    return hide(name, value)
