"""Parses `x-sim`, which sets the behaviour of a service's containers (docs/reference/scenario-keys.md#x-sim).

Docker ignores every `x-…` key, so a stack file with `x-sim` still deploys. The values use the syntax of the scenario
language (`api.values`), not Docker's: durations or ranges with units, exact to the microsecond.

The Engine API has no `x-sim` field, so the same settings can be given as labels, or for all services of an image.
"""

from collections.abc import Callable, Iterable, Mapping
from fnmatch import fnmatchcase
from functools import partial
from typing import Any, NamedTuple

from swarmsim.text import closest_match, describe_value, misspelled_names, quoted_number_error, suggest
from .findings import ACCEPTABLE, ENTRY_POINT_PATTERN, WorkloadRole, read_accepted, read_role
from .image_names import split_tag
from .specs import DEFAULT_BEHAVIOUR, DurationRange
from .values import Micros, format_duration, parse_duration, parse_duration_range, parse_size

KeyPath = tuple[Any, ...]

#: Called for each invalid setting, with the path of its key and the error message.
ReportError = Callable[[KeyPath, str], None]

#: The default run time of a job's container.
DEFAULT_JOB_RUN_TIME: Micros = 10_000_000

#: The value of `stop: never` and `health: never`. It is longer than any run.
NEVER: DurationRange = (10**15, 10**15)

_MAX_EXIT_CODE = 255
_MAX_LABEL_LENGTH = 4096
_STOP_STATES = ("shutdown", "complete")
_FAILING_STEPS = ("pull", "start", "none")
_REACTIONS = ("exit", "unhealthy", "fail")
_LOOKUPS = ("always", "once")
_UPGRADES = ("same-major", "next-series", "no-downgrade", "unknown")
#: The settings that accept `default`, because no other value restores their default.
_RESETTABLE = ("health", "memory", "proxy_refresh", "like", "upgrade")


class CommandResult(NamedTuple):
    """The result of running a command with `docker run` or `docker exec`."""

    exit: int = 0
    output: str = ""
    takes: Micros = 0


def parse_settings(
    data: Any, path: KeyPath, report_error: ReportError, **extra_readers: Callable[[Any], Any]
) -> dict[str, Any]:
    """Parse an `x-sim` mapping into fields of `ContainerBehaviour`. Invalid settings are reported and left out.

    `extra_readers` parse additional keys that the caller supports.
    """
    readers = _READERS | extra_readers
    if data is None:
        return {}
    if not isinstance(data, Mapping):
        report_error(path, f"`x-sim` must be a mapping, not {describe_value(data)}; write x-sim: {{start: 200ms}}")
        return {}
    result: dict[str, Any] = {}
    for key, value in data.items():
        reader = readers.get(key) if isinstance(key, str) else None
        if reader is None:
            report_error((*path, key), _unknown_key_message(key, list(readers)))
            continue
        try:
            is_reset = value == "default" and key in _RESETTABLE
            result[key] = getattr(DEFAULT_BEHAVIOUR, key) if is_reset else reader(value)
        except ValueError as error:
            report_error((*path, key), f"`x-sim`: `{key}`: {error}")
    return result


def is_misspelled_x_sim(key: str, value: Any) -> bool:
    """Return whether an extension's name resembles `x-sim`, and at least half of its keys resemble `x-sim` settings."""
    name = key.lower().removeprefix("x-").partition(".")[0]
    if not (has_similar_name(key) or name.startswith(("sim", "swarmsim"))):
        return False
    if "." in key:  # a single setting, as in `x-sim.start`
        keys = [key.split(".")[1]]
    else:
        keys = list(value) if isinstance(value, Mapping) else []
    recognized = [subkey for subkey in keys if closest_match(str(subkey), _READERS, cutoff=0.8)]
    return bool(recognized) and 2 * len(recognized) >= len(keys)


def has_similar_name(key: str) -> bool:
    """Return whether the name is `x-sim`, or differs from it by a typo."""
    return bool(closest_match(key.lower().partition(".")[0], ["x-sim"], cutoff=0.8))


def settings_from_labels(labels: Mapping[str, str], **extra_readers: Callable[[Any], Any]) -> dict[str, Any]:
    """Parse the settings in labels such as `x-sim.start=5s` and `x-sim={run: 2s, exit: 1}`. Raises `ValueError`.

    The keys that only `serve` uses are left out, unless `extra_readers` has readers for them.
    """
    result: dict[str, Any] = {}
    ignored = {key: read for key, read in SERVE_READERS.items() if key not in extra_readers}
    for label in sorted(label for label in labels if label.partition(".")[0] == "x-sim"):
        value = _label_value(label, labels[label])
        key = label.partition(".")[2]
        result |= parse_settings({key: value} if key else value, (), _raise_error, **extra_readers, **ignored)
    return {key: value for key, value in result.items() if key not in ignored}


def settings_for_image(image: str, images: Mapping[str, Mapping[str, Any]], for_serve: bool = False) -> dict[str, Any]:
    """Return the settings of all patterns that match the image, with or without its tag. Raises `ValueError`.

    The keys of `SERVE_READERS` are left out, unless `for_serve` is set.
    """
    tagged = image.partition("@")[0]
    untagged, _, _ = split_tag(tagged)
    result: dict[str, Any] = {}
    for pattern, data in images.items():
        if any(fnmatchcase(name, pattern) for name in (image, tagged, untagged)):
            result |= parse_settings(data, (), _raise_error, **SERVE_READERS)
    check_cpu_settings(result)
    return {key: value for key, value in result.items() if for_serve or key not in SERVE_READERS}


def merged_settings(image: str, images: Mapping[str, Mapping[str, Any]], *labels: Mapping[str, str]) -> dict[str, Any]:
    """Return an image's settings, including those of `serve`, overridden by each set of labels. Raises `ValueError`."""
    settings = settings_for_image(image, images, for_serve=True)
    for label_set in labels:
        settings |= settings_from_labels(label_set, **SERVE_READERS)
    check_cpu_settings(settings)
    return settings


def check_cpu_settings(settings: Mapping[str, Any]) -> None:
    if "cpu" in settings and "load" in settings:
        raise ValueError("`x-sim` has both `cpu` (for each container) and `load` (for the whole service); remove one")


def all_dependencies(needs: Mapping[str, Iterable[str]], service: str) -> list[str]:
    """Return the services that `service` needs, directly or indirectly, nearest first."""
    seen = dict.fromkeys(needs.get(service, ()))
    queue = list(seen)
    for name in queue:
        new = [dependency for dependency in needs.get(name, ()) if dependency not in seen]
        seen |= dict.fromkeys(new)
        queue += new
    return list(seen)


def dependency_cycles(needs: Mapping[str, Iterable[str]]) -> list[tuple[str, ...]]:
    """Return the groups of services that need each other. A service that needs itself is a group of one."""
    dependencies = {name: set(all_dependencies(needs, name)) for name in needs}
    in_a_cycle = [name for name in needs if name in dependencies[name]]
    groups = [tuple(b for b in in_a_cycle if b in dependencies[a] and a in dependencies[b]) for a in in_a_cycle]
    return list(dict.fromkeys(groups))


def _label_value(label: str, text: str) -> Any:
    from ruamel.yaml import YAML

    if len(text) > _MAX_LABEL_LENGTH:
        raise ValueError(f"the label `{label}` is longer than {_MAX_LABEL_LENGTH} characters")
    try:
        return YAML(typ="safe", pure=True).load(text)
    except Exception:  # the parser also raises built-in errors, for example for an impossible date
        raise ValueError(f"the label `{label}` is not valid YAML: {describe_value(text)}") from None


def _raise_error(path: KeyPath, text: str) -> None:
    raise ValueError(text)


def _invalid(value: Any, advice: str, expected: str = "valid") -> ValueError:
    return ValueError(f"{describe_value(value)} is not {expected}; {advice}")


def _exit_code(value: Any) -> int:
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value <= _MAX_EXIT_CODE:
        if message := quoted_number_error(value):
            raise ValueError(message)
        raise _invalid(value, f"expected an integer from 0 to {_MAX_EXIT_CODE}", expected="a valid exit code")
    return value


def _time_or_never(value: Any) -> DurationRange:
    return NEVER if value == "never" else parse_duration_range(value)


def _run_time(value: Any) -> DurationRange | None:
    return None if value == "never" else parse_duration_range(value)


def _one_of(choices: tuple[str, ...], value: Any) -> str:
    if value not in choices:
        raise _invalid(value, f"write {', '.join(choices[:-1])} or {choices[-1]}")
    return str(value)


def _repository(value: Any) -> str:
    if not isinstance(value, str):
        raise _invalid(value, "write an image such as postgres")
    return value


def _folders(value: Any) -> tuple[str, ...]:
    if not all(path.startswith("/") for path in _paths(value)):
        raise _invalid(value, "write absolute paths in the container, such as /app/data")
    return _paths(value)


def _paths_by_node(value: Any) -> tuple[tuple[str, tuple[str, ...]], ...]:
    """Parse a mapping such as `{w1: /srv/data, w2: [/a, ./b]}`. Paths are kept as they are written."""
    if not isinstance(value, Mapping):
        raise _invalid(value, "write paths by node: {w1: /srv/data}")
    return tuple((str(node), _paths(paths)) for node, paths in value.items())


def _strings(value: Any, hint: str, expected: str) -> tuple[str, ...]:
    """Read one string or a list of them. An empty string is invalid."""
    items = value if isinstance(value, list | tuple) else [value]
    for item in items:
        if not isinstance(item, str) or not item:
            raise _invalid(item, hint, expected=expected)
    return tuple(items)


def _paths(value: Any) -> tuple[str, ...]:
    return _strings(value, "write one such as /srv/data", expected="a valid path")


def _needs(value: Any) -> tuple[tuple[str, str], ...]:
    """Parse `db`, `[db, cache]` or `{db: exit, cache: fail}` into (service, reaction when it is unavailable)."""
    names = value if isinstance(value, list | tuple | Mapping) else [value]
    for name in names:
        if not isinstance(name, str) or not name:
            raise _invalid(name, "write needs: [db], or needs: {db: exit, cache: fail}", expected="a service")
    reactions = dict(value) if isinstance(value, Mapping) else dict.fromkeys(names, "exit")
    for name, reaction in reactions.items():
        if reaction not in _REACTIONS:
            raise _invalid(reaction, "write exit, unhealthy or fail", expected=f"valid for {name}")
    return tuple(reactions.items())


def _uses(value: Any) -> tuple[tuple[str, str], ...]:
    if not isinstance(value, Mapping) or not all(
        isinstance(text, str) and text for pair in value.items() for text in pair
    ):
        raise _invalid(value, "write each service with the setting that names it: {db: DB_HOST}")
    return tuple(value.items())


def _nodes(value: Any) -> tuple[str, ...]:
    return _strings(value, "write one node for each replica, such as [w1, w2, w1]", expected="a node")


def _refresh_period(value: Any) -> int:
    if value == "none":
        return 0
    period = parse_duration(value)
    if not period:
        raise _invalid(value, "write a period such as 15s, or none for the virtual IP")
    return period


def _commands(value: Any) -> tuple[tuple[str, CommandResult], ...]:
    """Parse a mapping such as `{"migrate*": {exit: 0, output: done, takes: 5s}}`."""
    readers: dict[Any, Callable[[Any], Any]] = {"exit": _exit_code, "output": _output, "takes": parse_duration}
    if not isinstance(value, Mapping):
        raise _invalid(value, "write results by command: {migrate: {exit: 0, output: ok}}")
    results = []
    for pattern, fields in value.items():
        if not isinstance(pattern, str):
            raise ValueError(f"the command {describe_value(pattern)} must be in quotes")
        if not isinstance(fields, Mapping) or not fields.keys() <= readers.keys():
            raise ValueError(f"the result of `{pattern}` must be a mapping with the keys exit, output or takes")
        results.append((pattern, CommandResult(**{key: readers[key](item) for key, item in fields.items()})))
    return tuple(results)


def _output(value: Any) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int):
        raise ValueError(f"the output {describe_value(value)} must be in quotes")
    return "" if value == "" else f"{value}".removesuffix("\n") + "\n"


def _cpu(value: Any) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not 0 <= value <= 10_000:
        raise _invalid(value, "write the number of CPUs in use, such as 0.5")
    return float(value)


class Setting(NamedTuple):
    """A key of `x-sim`. Its default is that of the field of `ContainerBehaviour` with the same name."""

    read: Callable[[Any], Any]
    schema: Mapping[str, Any]  # the JSON Schema of its value, for editors
    description: str


DURATIONS_SCHEMA = {"title": "duration or range", "type": "string", "examples": ["5s", "1s..3s"]}
_DURATIONS_OR_NEVER = {**DURATIONS_SCHEMA, "title": "duration, range or `never`"}
_EXIT_CODE = {"type": "integer", "minimum": 0, "maximum": _MAX_EXIT_CODE}
_FINDINGS = {"anyOf": [{"enum": list(ACCEPTABLE)}, {"type": "string", "pattern": ENTRY_POINT_PATTERN}]}
_STRINGS = {"type": ["string", "array"], "items": {"type": "string"}}
_PATHS_BY_NODE = {"type": "object", "additionalProperties": _STRINGS}

SETTINGS = {
    "pull": Setting(
        parse_duration_range,
        DURATIONS_SCHEMA,
        "The time to pull the image, once per node and image. A pulled image survives a crash.",
    ),
    "start": Setting(parse_duration_range, DURATIONS_SCHEMA, "The time to start a container."),
    "stop": Setting(
        _time_or_never,
        _DURATIONS_OR_NEVER,
        "The time to stop a container. With `never`, it is killed at the end of its grace period.",
    ),
    "health": Setting(
        _time_or_never,
        _DURATIONS_OR_NEVER,
        "The time from a container's start until its health check can succeed, which is otherwise at once. With "
        "`never`, it never gets healthy. Setting it declares that the image has a built-in check, which a "
        "`healthcheck` without a `test` only adjusts.",
    ),
    "listen": Setting(
        parse_duration_range,
        DURATIONS_SCHEMA,
        "The time from a container's start until it accepts connections. Until then, requests are refused, and "
        "health checks fail unless `health` is set.",
    ),
    "run": Setting(
        _run_time,
        _DURATIONS_OR_NEVER,
        "The time after which a container exits by itself. By default it runs forever, as with `never`, or for "
        f"`{format_duration(DEFAULT_JOB_RUN_TIME)}` if it belongs to a job in a stack file.",
    ),
    "exit": Setting(_exit_code, _EXIT_CODE, "The exit code of a container that exits by itself."),
    "on_stop": Setting(
        partial(_one_of, _STOP_STATES),
        {"enum": _STOP_STATES},
        "With `complete`, a stopped container ends immediately and its task becomes COMPLETE, as in recordings of "
        "SwarmKit without a Docker engine.",
    ),
    "stop_exit": Setting(_exit_code, _EXIT_CODE, "The exit code of a container that is told to stop."),
    "fail": Setting(
        partial(_one_of, _FAILING_STEPS),
        {"enum": _FAILING_STEPS},
        "The phase that fails once its usual time has passed. With `pull`, the task is REJECTED with `manifest for "
        "IMAGE not found`. With `start`, it is FAILED and never ran.",
    ),
    "paths": Setting(
        _paths_by_node,
        _PATHS_BY_NODE,
        "Host paths that exist only on these nodes: `{w1: /srv/db}`. Elsewhere, a task that mounts one is REJECTED "
        "with `bind source path does not exist`. By default, every node has every path.",
    ),
    "missing": Setting(
        _paths_by_node,
        _PATHS_BY_NODE,
        "Host paths that exist everywhere except on these nodes: `{w1: [/srv/db, /srv/logs]}`.",
    ),
    "shared": Setting(
        _paths,
        _STRINGS,
        "Host paths that are the same folder on all nodes, such as an NFS mount, or the names of such volumes. A path "
        "also covers a volume whose `device` is within it. A task that moves finds its data there.",
    ),
    "needs": Setting(
        _needs,
        {"anyOf": [_STRINGS, {"type": "object", "additionalProperties": {"enum": _REACTIONS}}]},
        "The services that it needs: `[db]`, or `{db: exit, cache: fail, auth: unhealthy}` to say how it reacts "
        "without each. See docs/failures.md#services-that-need-other-services.",
    ),
    "uses": Setting(
        _uses,
        {"type": "object", "additionalProperties": {"type": "string"}},
        "The services that it probably needs, each with the setting that names it: `{db: DB_HOST}`. `swarmsim import` "
        "writes this guess, because it drops the settings' values. It is not simulated, and `needs` replaces it.",
    ),
    "needs_timeout": Setting(
        parse_duration_range,
        DURATIONS_SCHEMA,
        "The time until a container exits when a service that it needs is unavailable.",
    ),
    "memory": Setting(
        parse_size,
        {"title": "size", "type": "string"},
        "The memory that each container really uses. The default is its reservation, but at most its limit.",
    ),
    "proxy_refresh": Setting(
        _refresh_period,
        {"title": "duration or `none`", "type": "string"},
        "How often a reverse proxy refreshes its list of tasks. The default is `15s` for Traefik, and otherwise "
        "`none`. See docs/requests.md#behind-a-reverse-proxy.",
    ),
    "resolves": Setting(
        partial(_one_of, _LOOKUPS),
        {"enum": _LOOKUPS},
        "With `once`, each container keeps the first addresses that it gets for a name, as nginx does. See "
        "docs/failures.md#an-address-is-stale.",
    ),
    "starts_on": Setting(
        _nodes,
        _STRINGS,
        "The node of each replica's first task: `[w1, w1, w2]`. A node that cannot take the task is ignored, and "
        "the scheduler places all replacements.",
    ),
    "like": Setting(
        _repository,
        {"type": "string"},
        "The image in docs/reference/findings.md#well-known-images that yours is built on, such as `postgres`.",
    ),
    "data": Setting(_folders, _STRINGS, "The folders in which the program keeps its data, instead of the known ones."),
    "upgrade": Setting(
        partial(_one_of, _UPGRADES),
        {"enum": (*_UPGRADES, "default")},
        "Which versions can open the program's data. See docs/reference/findings.md#upgrade-policies.",
    ),
    "accept": Setting(
        read_accepted,
        {"title": "string or list", "anyOf": [_FINDINGS, {"type": "array", "items": _FINDINGS}]},
        "The harm and the findings that the service can live with, by cause or category. A lost protection can "
        "also be named by its key, and an entry point as in `port 80` or `route shop.example.com/api`.",
    ),
    "role": Setting(
        read_role, {"enum": list(map(str, WorkloadRole))}, "The kind of service. By default, the role is inferred."
    ),
}
_READERS = {key: setting.read for key, setting in SETTINGS.items()}

#: The settings that only `serve` uses, to answer `docker run`, `exec` and `stats`.
SERVE_SETTINGS = {
    "commands": Setting(_commands, {"type": "object"}, "The `exit`, `output` and `takes` of each command, by pattern."),
    "cpu": Setting(_cpu, {"type": "number"}, "The CPUs that each container uses, up to its limit or its node's CPUs."),
    "load": Setting(
        _cpu,
        {"type": "number"},
        "The CPUs that the whole service needs. Its running containers on all nodes use equal shares, limited like "
        "`cpu`. Giving both is an error.",
    ),
}
SERVE_READERS = {key: setting.read for key, setting in SERVE_SETTINGS.items()}


def _unknown_key_message(key: Any, valid_keys: list[str]) -> str:
    if key in SERVE_READERS:
        return f"`{key}` is not read from a file's `x-sim`; write the label `x-sim.{key}` in `deploy.labels`"
    hint = suggest(str(key), misspelled_names(str(key), valid_keys), f"valid keys are {', '.join(valid_keys)}")
    if isinstance(key, str) and key.split(":")[0] in valid_keys and ":" in key:
        hint = "a space is missing after the colon"
    return f"unknown key `{key}` in `x-sim`; {hint}"
