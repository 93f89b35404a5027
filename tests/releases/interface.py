"""Lists the interface of the swarmsim that is imported: attributes of public classes, options and JSON keys.

`released.txt` has the lines of all releases, and a test fails if one of them disappears. To add those of a new release:

    python -m tests.releases.interface

Every member without an underscore is recorded, for all classes of the Python reference.

The module imports nothing from the tests, so it also runs with an earlier release on the path.
"""

from __future__ import annotations

import inspect
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import swarmsim

RELEASED = Path(__file__).with_name("released.txt")

#: The modules whose classes are public, by paths that work in every release. A release may lack some of them.
_MODULES = ("swarmsim", "swarmsim.components", "swarmsim.trace.events", "swarmsim.lab.raft", "swarmsim.lab.reconciler")
_OTHER_CLASSES = {
    "swarmsim.engine_api.testing": "ServedSwarm",
    "swarmsim.explore": "Measure Span",
    "swarmsim.machine": "Machine RecordingOutbox Update",
    "swarmsim.play.session": "Session",
    "swarmsim.play.viewer": "Viewer",
    "swarmsim.plots": "Heading",
    "swarmsim.trace.recorder": "Trace",
    "swarmsim.web.html": "Extension",
}

_FILES = {
    "crash.yaml": """\
cluster: {managers: 3, workers: 1}
duration: 60s
services: {web: {image: nginx, deploy: {replicas: 4}}}
timeline: [{at: 10s, crash: w1}]
expect: [{service: web, running: 4, within: 1s, after: crash}]
""",
    "old.yml": 'services: {db: {image: "postgres:16"}, web: {image: "web:1", ports: ["80:80"]}}',
    "new.yml": 'services: {db: {image: "postgres:16.1"}, web: {image: "web:2", ports: ["80:80"]}}',
}
#: Commands that take `--json`. Their inputs fail, so that the reports have the keys of a failure too.
_JSON_COMMANDS = (
    "run crash.yaml",
    "test crash.yaml",
    "validate crash.yaml",
    "explore --without persist-log --seeds 2",
    "sweep crash.yaml --seeds 1..2 --set cluster.workers=1,2",
    "survive old.yml --managers 3 --workers 2 --seeds 1",
    "plan new.yml --from old.yml --stack s --managers 3 --workers 2 --seeds 1",
    "run old.yml --mtbf 2d --mttr 1h --set duration=10d",
    "sweep old.yml --mtbf 2d --mttr 1h --set duration=10d --seeds 1..4 --target 99.9%",
    "lab check raft.py --stage 1 --seeds 1",
)


def attributes() -> Iterator[str]:
    """Yield lines such as `attribute swarmsim:Result.passed`."""
    instances = main_objects()
    for path, cls in _public_classes():
        own = [base for base in cls.__mro__ if base.__module__.startswith("swarmsim")]
        names = {name for base in own for name in (*vars(base), *inspect.get_annotations(base))}
        names |= set(vars(instances[cls])) if cls in instances else set()
        yield from (f"attribute {path}.{name}" for name in names if not name.startswith(("_", "model_")))


def _public_classes() -> Iterator[tuple[str, type]]:
    listed = dict(_OTHER_CLASSES)
    with suppress(ImportError):  # early releases have no such list
        for path, text in import_module("swarmsim._public").NAMES.items():
            listed[path] = "" if path in _MODULES else f"{listed.get(path, '')} {text}"
    for path in dict.fromkeys((*_MODULES, *listed)):
        with suppress(ImportError):
            module = import_module(path)
            names = listed.get(path, "").split() or getattr(module, "__all__", None)
            for name in names or [name for name in vars(module) if _is_defined_in(module, name)]:
                if isinstance(value := getattr(module, name, None), type):
                    yield f"{path}:{name}", value


def _is_defined_in(module: Any, name: str) -> bool:
    return not name.startswith("_") and getattr(getattr(module, name), "__module__", "") == module.__name__


def main_objects() -> dict[type, object]:
    """Return objects of the main classes, because most of their attributes are only set by `__init__`."""
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1}, duration="1s"))
    return {type(item): item for item in (result, result.scenario, result.trace, swarmsim.Cluster(1, 0))}


def options() -> Iterator[str]:
    """Yield lines such as `option lab check --stage`."""
    from swarmsim.cli.app import all_commands

    for name, command in all_commands().items():
        flags = (flag for param in command.params for flag in (*param.opts, *param.secondary_opts))
        yield from (f"option {name} {flag}" for flag in flags if flag.startswith("-"))


def json_keys() -> Iterator[str]:
    """Yield lines such as `key test files[].state`."""
    with TemporaryDirectory() as folder:
        for name, text in _FILES.items():
            Path(folder, name).write_text(text, encoding="utf-8")
        _run("lab start raft .", folder)
        for number, command in enumerate(_JSON_COMMANDS):
            _run(f"{command} --json {number}.json", folder)
            with suppress(FileNotFoundError):
                report = json.loads(Path(folder, f"{number}.json").read_text(encoding="utf-8"))
                yield from (f"key {command.split()[0]} {path}" for path in _key_paths(report, ""))


def _run(command: str, folder: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(Path(swarmsim.__file__).parents[1])}
    arguments = [sys.executable, "-m", "swarmsim", *command.split()]
    subprocess.run(arguments, cwd=folder, env=environment, capture_output=True, check=False)


def _key_paths(value: Any, path: str) -> Iterator[str]:
    if isinstance(value, list):
        for item in value:
            yield from _key_paths(item, f"{path}[]")
    elif isinstance(value, dict):
        for key, item in value.items():
            inner = f"{path}.{key}".removeprefix(".")
            yield inner
            yield from _key_paths(item, inner)


def released() -> set[str]:
    return set(RELEASED.read_text(encoding="utf-8").splitlines())


if __name__ == "__main__":
    lines = released() | {*attributes(), *options(), *json_keys()}
    RELEASED.write_text("".join(f"{line}\n" for line in sorted(lines)), encoding="utf-8")
