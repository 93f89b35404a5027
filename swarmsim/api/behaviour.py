"""`x-sim`: how the simulated containers of a service behave (docs/scenarios.md#services-and-stacks).

Docker ignores the key, as it ignores every `x-…`, so a stack file that carries it still deploys. Values are those of
the scenario language (`api.values`), not Docker's: TIMES with their units, to the microsecond.

The Engine API has no `x-sim` field, so the same settings can be given as labels, or for all services of an image.
"""

from __future__ import annotations

import difflib
from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from typing import Any, NamedTuple

from ..errors import quoted_number, said
from .values import Micros, parse_duration, parse_size, parse_times

KeyPath = tuple[Any, ...]

#: Told of what is wrong: the path of the key, and the words.
Tell = Callable[[KeyPath, str], None]

#: How long a job runs if nothing says so.
JOB_RUN: Micros = 10_000_000

_MAX_EXIT = 255
_MAX_LABEL = 4096


class CommandResult(NamedTuple):
    """What `docker run` or `docker exec` of a command gives."""

    exit: int = 0
    output: str = ""
    takes: Micros = 0


def settings(words: Any, path: KeyPath, tell: Tell, **more: Callable[[Any], Any]) -> dict[str, Any]:
    """The settings that `words` give, for `ContainerBehaviour`; what is wrong is told and left out.

    `more` are the readers of further keys, which the caller has a use for.
    """
    readers = _READERS | more
    if words is None:
        return {}
    if not isinstance(words, Mapping):
        tell(path, f"`x-sim` must be a mapping, not {said(words)}; write x-sim: {{start: 200ms}}")
        return {}
    found: dict[str, Any] = {}
    for key, value in words.items():
        reader = readers.get(key) if isinstance(key, str) else None
        if reader is None:
            tell((*path, key), _unknown(key, list(readers)))
            continue
        try:
            found[key] = reader(value)
        except ValueError as error:
            tell((*path, key), f"`x-sim`: `{key}`: {error}")
    return found


def resembles(key: str, value: Any) -> bool:
    """Is this extension meant to be `x-sim`? Its name is similar, and so is at least half of what it contains."""
    name = key.lower().removeprefix("x-").partition(".")[0]
    if not (is_near(key) or name.startswith(("sim", "swarmsim"))):
        return False
    keys = key.split(".")[1:2] or (list(value) if isinstance(value, Mapping) else [])
    known = [one for one in keys if difflib.get_close_matches(str(one), _READERS, cutoff=0.8)]
    return bool(known) and 2 * len(known) >= len(keys)


def is_near(key: str) -> bool:
    """Is the name `x-sim`, or one slip of the finger away from it?"""
    return bool(difflib.get_close_matches(key.lower().partition(".")[0], ["x-sim"], cutoff=0.8))


def of_labels(labels: Mapping[str, str], **more: Callable[[Any], Any]) -> dict[str, Any]:
    """The settings in labels such as `x-sim.start=5s` and `x-sim={run: 2s, exit: 1}`. Raises `ValueError`.

    The keys that only `survive` or `serve` read are left out, unless `more` has their readers.
    """
    found: dict[str, Any] = {}
    others: dict[str, Callable[[Any], Any]] = {"accept": str, "role": str, **ANSWERS}
    unread = {key: read for key, read in others.items() if key not in more}
    for label in sorted(label for label in labels if label.partition(".")[0] == "x-sim"):
        value, key = _label_value(label, labels[label]), label.partition(".")[2]
        found |= settings({key: value} if key else value, (), _refuse, **more, **unread)
    return {key: value for key, value in found.items() if key not in unread}


def of_image(image: str, images: Mapping[str, Mapping[str, Any]], answers: bool = False) -> dict[str, Any]:
    """The settings of every pattern in `images` that matches, with or without the tag. Raises `ValueError`.

    The keys of `ANSWERS` are left out, unless `answers` is set.
    """
    tagged = image.partition("@")[0]
    folder, slash, last = tagged.rpartition("/")
    names = (image, tagged, folder + slash + last.partition(":")[0])
    found: dict[str, Any] = {}
    for pattern, words in images.items():
        if any(fnmatchcase(name, pattern) for name in names):
            found |= settings(words, (), _refuse, **ANSWERS)
    return {key: value for key, value in found.items() if answers or key not in ANSWERS}


def reachable(needs: Mapping[str, Iterable[str]], service: str) -> list[str]:
    """What a service needs, directly or through others, nearest first."""
    found = dict.fromkeys(needs.get(service, ()))
    queue = list(found)
    for name in queue:
        new = [one for one in needs.get(name, ()) if one not in found]
        found |= dict.fromkeys(new)
        queue += new
    return list(found)


def cycles(needs: Mapping[str, Iterable[str]]) -> list[tuple[str, ...]]:
    """The groups of services that need each other. A service that needs itself is a group of one."""
    reached = {name: set(reachable(needs, name)) for name in needs}
    looping = [name for name in needs if name in reached[name]]
    return list(dict.fromkeys(tuple(b for b in looping if b in reached[a] and a in reached[b]) for a in looping))


def _label_value(label: str, text: str) -> Any:
    from ruamel.yaml import YAML

    if len(text) > _MAX_LABEL:
        raise ValueError(f"the label `{label}` is longer than {_MAX_LABEL} characters")
    try:
        return YAML(typ="safe", pure=True).load(text)
    except Exception:  # the parser also raises built-in errors, for example for an impossible date
        raise ValueError(f"the label `{label}` is not valid YAML: {said(text)}") from None


def _refuse(path: KeyPath, text: str) -> None:
    raise ValueError(text)


def _exit(value: Any) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value <= _MAX_EXIT:
        raise ValueError(
            quoted_number(value) or f"{said(value)} is not a valid exit code; expected an integer from 0 to {_MAX_EXIT}"
        )
    return value


def _on_stop(value: Any) -> str:
    if value not in ("shutdown", "complete"):
        raise ValueError(f"{said(value)} is not valid; write shutdown or complete")
    return str(value)


def _fail(value: Any) -> str:
    if value not in ("pull", "start", "none"):
        raise ValueError(f"{said(value)} is not valid; write pull, start or none")
    return str(value)


def _paths_by_node(value: Any) -> tuple[tuple[str, tuple[str, ...]], ...]:
    """`{w1: /srv/data, w2: [/a, ./b]}`: paths as the stack file has them."""
    if not isinstance(value, Mapping):
        raise ValueError(f"{said(value)} is not valid; write paths by node: {{w1: /srv/data}}")
    return tuple((str(node), _paths(paths)) for node, paths in value.items())


def _paths(value: Any) -> tuple[str, ...]:
    paths = value if isinstance(value, list | tuple) else [value]
    for path in paths:
        if not isinstance(path, str) or not path:
            raise ValueError(f"{said(path)} is not a valid path; write one such as /srv/data")
    return tuple(paths)


def _needs(value: Any) -> tuple[tuple[str, str], ...]:
    """`db`, `[db, cache]` or `{db: exit, cache: fail}`: each service with the reaction to its absence."""
    names = value if isinstance(value, list | tuple | Mapping) else [value]
    for name in names:
        if not isinstance(name, str) or not name:
            raise ValueError(f"{said(name)} is not a service; write needs: [db], or needs: {{db: exit, cache: fail}}")
    found = dict(value) if isinstance(value, Mapping) else dict.fromkeys(names, "exit")
    for name, reaction in found.items():
        if reaction not in ("exit", "unhealthy", "fail"):
            raise ValueError(f"{said(reaction)} is not valid for {name}; write exit, unhealthy or fail")
    return tuple(found.items())


def _nodes(value: Any) -> tuple[str, ...]:
    names = value if isinstance(value, list | tuple) else [value]
    for name in names:
        if not isinstance(name, str) or not name:
            raise ValueError(f"{said(name)} is not a node; write one node for each replica, such as [w1, w2, w1]")
    return tuple(names)


def _refresh(value: Any) -> int:
    period = 0 if value == "none" else parse_duration(value)
    if not period and value != "none":
        raise ValueError(f"{said(value)} is not valid; write a period such as 15s, or none for the virtual IP")
    return period


def _commands(value: Any) -> tuple[tuple[str, CommandResult], ...]:
    """`{"migrate*": {exit: 0, output: done, takes: 5s}}`."""
    readers: dict[Any, Callable[[Any], Any]] = {"exit": _exit, "output": _output, "takes": parse_duration}
    if not isinstance(value, Mapping):
        raise ValueError(f"{said(value)} is not valid; write results by command: {{migrate: {{exit: 0, output: ok}}}}")
    found = []
    for pattern, words in value.items():
        if not isinstance(pattern, str):
            raise ValueError(f"the command {said(pattern)} must be in quotes")
        if not isinstance(words, Mapping) or not words.keys() <= readers.keys():
            raise ValueError(f"the result of `{pattern}` must be a mapping with the keys exit, output or takes")
        found.append((pattern, CommandResult(**{key: readers[key](one) for key, one in words.items()})))
    return tuple(found)


def _output(value: Any) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int):
        raise ValueError(f"the output {said(value)} must be in quotes")
    return f"{value}".removesuffix("\n") + "\n" * (value != "")


def _cpu(value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 10_000:
        raise ValueError(f"{said(value)} is not valid; write the number of CPUs in use, such as 0.5")
    return float(value)


#: What `serve` answers to `docker run`, `exec` and `stats`. The simulation does not read these.
ANSWERS: dict[str, Callable[[Any], Any]] = {"commands": _commands, "cpu": _cpu}

_READERS: dict[Any, Callable[[Any], Any]] = {
    "pull": parse_times,
    "start": parse_times,
    "stop": parse_times,
    "health": parse_times,
    "listen": parse_times,
    "run": parse_times,
    "exit": _exit,
    "on_stop": _on_stop,
    "stop_exit": _exit,
    "fail": _fail,
    "paths": _paths_by_node,
    "missing": _paths_by_node,
    "shared": _paths,
    "needs": _needs,
    "needs_timeout": parse_times,
    "memory": parse_size,
    "proxy_refresh": _refresh,
    "starts_on": _nodes,
}


def _unknown(key: Any, known: list[str]) -> str:
    close = difflib.get_close_matches(str(key), known, n=1)
    instead = f"did you mean `{close[0]}`?" if close else f"valid keys are {', '.join(known)}"
    if isinstance(key, str) and key.split(":")[0] in known and ":" in key:
        instead = "a space is missing after the colon"
    return f"unknown key `{key}` in `x-sim`; {instead}"
