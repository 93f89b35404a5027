"""Collects the mistakes in a file, formatted as `FILE:LINE: the mistake; the fix` (docs/running.md#errors).

pydantic supplies the location and type of a validation error, and this module writes the message. Common YAML mistakes
get messages of their own: a missing space after a colon, a list without brackets, and `>=6`.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from typing import Any, get_args

from pydantic import BaseModel, ValidationError

from swarmsim.errors import Problem, ScenarioError
from swarmsim.text import closest_match, describe_value, key_without_value, quoted_number_error
from ..compose.reader import read_text
from ..compose.yaml_hints import with_yaml_hint
from .hints import intended_word, likely_keys
from .schema import comparison_hint
from .vocabulary import FUTURE_KEYS

#: The keys and list indexes that lead to a value in a file, such as ("timeline", 0, "at").
Path = tuple[Any, ...]

#: The maximum number of problems that are shown for a file.
MAX_PROBLEMS = 10

#: The example to suggest when a key is missing.
EXAMPLES = {
    "by": "by: 200ms",
    "share": "share: 30%",
    "at": "at: 10s",
    "replicas": "replicas: 6",
    "managers": "managers: 3",
}


def no_line(path: Path) -> int:
    """Return 0, the line number of a key that does not come from a file."""
    return 0


class ProblemCollector:
    """The problems found so far in one file. `lines` maps a key path to its line number."""

    def __init__(self, file: str, lines: Callable[[Path], int] = no_line) -> None:
        self.file = file
        self.line = lines
        self.collected: list[Problem] = []
        self._seen: set[Problem] = set()

    def add(self, path: Path, text: str, offer: str = "") -> None:
        # Messages quote the invalid value, and a key without a value would show up as Python's `None`.
        text = re.sub(r"`None` is not [^;]*|`\w+: None` is not [^;]*|unknown \w+ `None`", "the value is missing", text)
        self._add_once(Problem(self.file, self.line(path), text, path, offer))

    def add_from(self, error: ScenarioError) -> None:
        for problem in error.problems:
            self._add_once(problem)

    def _add_once(self, problem: Problem) -> None:
        if problem not in self._seen:
            self._seen.add(problem)
            self.collected.append(problem)

    def check(self, path: Path, parse: Callable[..., Any], *args: Any, key: str = "") -> Any:
        """Return `parse(*args)`. If it raises `ValueError`, record a problem at `path` and return None.

        If `key` is given, the problem's message starts with it.
        """
        try:
            return parse(*args)
        except ValueError as error:
            self.add(path, f"`{key}`: {error}" if key else str(error))
            return None

    def check_key(self, path: Path, parse: Callable[..., Any], *args: Any) -> Any:
        """Call `check`, starting the problem's message with the last key of `path`."""
        return self.check(path, parse, *args, key=path[-1])

    def validate_section(self, kind: type[BaseModel], data: Mapping[str, Any], key: str) -> Any:
        """Validate the value of a top-level key as a model. Return None if it is absent or invalid."""
        return self.validate(kind, data[key], (key,), f"`{key}`") if key in data else None

    def validate(self, kind: type[BaseModel], data: Any, path: Path, where: str) -> Any:
        """Validate `data` as a model, or record its problems and return None. `where` names the section in messages."""
        if not isinstance(data, Mapping):
            self.add(path, f"{where} must be a mapping, not {describe_value(data)}; write {_example_mapping(kind)}")
            return None
        try:
            return kind.model_validate(data)
        except ValidationError as error:
            errors = error.errors(include_url=False)
        seen: set[Path] = set()
        for item in errors:
            # For unions, pydantic's location has extra parts that are not keys of the file.
            loc = _path_in_data(item["loc"], data)
            if loc in seen:
                continue
            seen.add(loc)
            text = format_validation_error(item, kind, data, loc, where)
            if text:
                self.add((*path, *loc), text)
        return None

    def explain_decimal_commas(self, data: Any) -> None:
        """Replace the problems of a mapping such as `{uptime: 99,9%}`, in which YAML reads `9%` as a key, with one."""
        for path in dict.fromkeys(part for each in self.collected if each.path for part in (each.path, each.path[:-1])):
            owner = value_at(data, _path_in_data(path, data))
            for (key, whole), (rest, value) in pairwise(owner.items() if isinstance(owner, Mapping) else ()):
                if value is None and re.fullmatch(r"\d+,\d+\s?%", f"{whole},{rest}"):
                    self.collected = [each for each in self.collected if (each.path or ())[: len(path)] != path]
                    self.add((*path, key), f"`{key}`: YAML splits `{whole},{rest}` at the comma; write {whole}.{rest}")

    def raise_if_any(self, data: Any = None) -> None:
        """Raise `ScenarioError` if any problem was recorded. It does not repeat the secrets in the file's `data`."""
        if shown := sorted(self.collected)[:MAX_PROBLEMS]:
            raise ScenarioError([_with_hint(problem).without_secrets(data) for problem in shown])


def _example_mapping(kind: type[BaseModel]) -> str:
    first = next(iter(kind.model_fields))
    return "{" + EXAMPLES.get(first, f"{first}: …") + "}"


def _path_in_data(loc: Sequence[Any], data: Any) -> Path:
    """Return the beginning of pydantic's location that is a path in `data`."""
    path: list[Any] = []
    for step in loc:
        if isinstance(data, Mapping):
            path.append(step)
            data = data.get(step)
        elif isinstance(data, list) and isinstance(step, int) and step < len(data):
            path.append(step)
            data = data[step]
        else:
            break
    return tuple(path)


def value_at(data: Any, path: Path) -> Any:
    """Return the value at the path, or None if there is none."""
    for step in path:
        try:
            data = data[step]
        except LookupError, TypeError:
            return None
    return data


def format_validation_error(item: Any, kind: type[BaseModel], data: Any, loc: Path, where: str) -> str:
    """Return the message for a pydantic error, or "" if another error already covers it."""
    key = loc[-1] if loc else ""
    owner = value_at(data, loc[:-1])
    if len(loc) > 1:
        where = f"`{'.'.join(map(str, loc[:-1]))}` of {where}" if where.startswith("`") else f"`{loc[-2]}`"
    match item["type"]:
        case "extra_forbidden":
            return unknown_key(key, owner, allowed_keys(kind, loc[:-1]), where)
        case "missing" if key == "is":
            states = get_args(kind.model_fields["is_"].annotation)
            return f"`is` is missing in {where}; write one of {', '.join(states)}"
        case "missing":
            return f"`{key}` is missing in {where}; write {EXAMPLES.get(str(key), f'{key}: …')}"
        case "value_error":
            named = f"`{key}`" if isinstance(key, str) and key else where
            return f"{named}: {item['ctx']['error']}"
        case "int_type" | "float_type" if quoted_number_error(item["input"]):
            return f"`{key}`: {quoted_number_error(item['input'])}"
        case "too_long" | "string_too_long":
            return f"`{key}` is too long; write at most {item['ctx']['max_length']} characters"
        case "literal_error":
            allowed = item["ctx"]["expected"].replace("'", "")
            if quoted_number_error(item["input"]) and item["input"] in re.split(", | or ", allowed):
                return f"`{key}`: {quoted_number_error(item['input'])}"
            return f"`{key}`: `{item['input']}` is not a valid value; write {allowed}"
        case "bool_type" | "bool_parsing":
            return f"`{key}`: {describe_value(item['input'])} is not a boolean; write true or false"
        case "model_type" | "dict_type" | "model_attributes_type":
            return f"`{key}` must be a mapping, not {describe_value(item['input'])}; write {key}: {{…}}"
        case "tuple_type" | "list_type":
            return f"`{key}` must be a list, not {describe_value(item['input'])}; write {key}: […]"
        case "string_type":
            return f"`{key}` must be a string, not {describe_value(item['input'])}; put it in quotes"
        case _:
            return f"`{key}`: {describe_value(item['input'])} is not valid here ({item['msg'].lower()})"


def allowed_keys(kind: type[BaseModel], path: Path = ()) -> list[str]:
    """Return the keys that are allowed in the mapping at `path`."""
    for step in path:
        known = {(f.alias or name): f for name, f in kind.model_fields.items()}
        if step in known and (models := models_in(known[step].annotation)):
            kind = models[-1]
    return [f.alias or name for name, f in kind.model_fields.items()]


def models_in(annotation: Any) -> list[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [m for part in getattr(annotation, "__args__", ()) for m in models_in(part)]


def unknown_key(key: Any, owner: Any, known: Sequence[str], where: str) -> str:
    """Return the message for an unknown key of the mapping `owner`, or "" if an earlier key's message covers it."""
    text = f"unknown key `{key_without_value(key)}` in {where}"
    if not isinstance(key, str):
        return f"{text}; valid keys are {likely_keys(known)}"
    if ":" in key and key.split(":")[0] in known:
        return f"{text}; a space is missing after the colon"
    items = _intended_list(key, owner, known)
    if items is not None:
        return f"{text}; write multiple values as a list: [{', '.join(items)}]" if items else ""
    if key in FUTURE_KEYS:
        return f"`{key}` is reserved but not supported yet; see docs/reference/scenario-keys.md#reserved-words"
    close = intended_word(key, known)
    if close:
        return f"{text}; did you mean `{close}`?"
    return f"{text}; valid keys are {likely_keys(known)}"


def _intended_list(key: str, owner: Any, known: Sequence[str]) -> list[str] | None:
    """Detect a list without brackets: YAML reads `{crash: m1, m2}` as a mapping with the key `m2`.

    Return the intended list if `key` is its second item, [] for later items, and None if this is a different mistake.
    """
    if not isinstance(owner, Mapping) or owner.get(key) is not None or closest_match(key, known):
        return None
    keys = list(owner)
    position = keys.index(key)
    # Go back over the keys without a value, to the known key whose value is the list's first item.
    start = position
    while start > 0 and keys[start] not in known and owner[keys[start]] is None:
        start -= 1
    first_item = owner[keys[start]]
    if keys[start] not in known or not isinstance(first_item, str | int):
        return None
    if position - start > 1:
        return []
    following = keys[start + 1 :]
    end = next((n for n, k in enumerate(following) if k in known or owner[k] is not None), len(following))
    return [str(first_item), *map(str, following[:end])]


# ---- hints for common YAML mistakes ----------------------------------------------------------------------


def _with_hint(problem: Problem) -> Problem:
    """Add a hint to the problem if its source line shows a common mistake."""
    try:
        return with_yaml_hint(problem, read_text(problem.file)) if problem.line else problem
    except ScenarioError:  # a scenario built in Python has no file
        return problem


_COMPARED = re.compile(r"(?<![\w.])([<>]=?)\s*(\d{1,4})\s*(?:[,}\]]|\s#|$)")  # >=6
#: A negated selector such as `!leader`, which YAML reads as a tag. Any other word may be a password.
_TAGGED = re.compile(r"(?:^|[\s\[{,:])!(leader|followers|managers|workers|[mws]\d{1,3})\s*(?:[,}\]]|\s#|$)")


def yaml_syntax_hint(text: str) -> str:
    """Return a helpful message for a line that is not valid YAML, or "" if the mistake is not a known one."""
    compared = _COMPARED.search(text)
    if compared:
        return f"invalid YAML at `{compared[1]}{compared[2]}`; {comparison_hint(compared[1], int(compared[2]))}"
    tagged = _TAGGED.search(text)
    if tagged:
        hint = "followers" if tagged[1] == "leader" else "the nodes to include"
        return f"invalid YAML at `!{tagged[1]}`; negation is not supported, so write {hint}"
    return ""
