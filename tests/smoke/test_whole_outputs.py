"""Everything that a command prints and writes for one rich input, so that `make test` notices a change of format."""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from swarmsim.scenario.files.writer import as_file
from swarmsim.version import __version__
from tests.support.command import Command
from tests.tools.suite import orchestrators

#: On the one node that it suggests, its findings differ from those on several.
STACK = """\
services:
  db: {image: "postgres:16.1", volumes: ["rows:/var/lib/postgresql/data", "./init:/init:ro"]}
  web:
    image: "web:${TAG:-1}"
    environment: {DB_HOST: db}
    ports: [{target: 80, published: 80, mode: host}]
    deploy: {update_config: {order: start-first}}
volumes: {rows: {}}
"""
SWITCH = {
    "cluster": {"managers": 1},
    "services": {"blue": {"image": "web:1"}, "green": {"image": "web:2", "deploy": {"replicas": 0}}},
    "timeline": [{"at": "10s", "scale": "green", "replicas": 1}, {"at": "12s", "update": "green", "image": "web:3"}],
    "components": ["switching:Forgets"],
}
#: Its own copy of the stack differs from the file beside it.
OUTDATED = {"cluster": {"managers": 1}, "stack": {"file": "site.yml", "content": {"services": {"db": {"image": "a"}}}}}
REPORTS = "--seeds 1 -j 1 --all --json out/r.json --sarif out/r.sarif --markdown out/r.md"
LINES = {
    "plan": f"plan next.yml --from site.yml --stack site {REPORTS}",
    "survive": f"survive site.yml --failure update {REPORTS} --fix out/fix.yml",
    "crash-points": "test switch.yaml --crash-points --max-points 3 --seeds 1 -j 1 --json out/r.json",
    "strict-crash-points": "test update.yaml --crash-points --max-points 6 --seeds 1 -j 1 --strict",
    "blamed-component": "run blamed.yaml --out ''",
    "outdated-run": "run outdated.yaml --out '' --quiet",
    "outdated-validate": "validate outdated.yaml",
}


def write_inputs() -> None:
    Path("site.yml").write_text(STACK)
    Path("next.yml").write_text(STACK.replace("16.1", "16.2").replace(":-1", ":-2"))
    shutil.copy(orchestrators.__file__, "switching.py")
    failing = {"image": "web:2", "x-sim": {"run": "2s", "exit": 1}}
    scenarios = {
        "switch": SWITCH,
        "update": {
            "cluster": {"managers": 1},
            "services": {"web": {"image": "web:1", "deploy": {"update_config": {"failure_action": "rollback"}}}},
            "timeline": [{"at": "10s", "update": "web", **failing}],
            "duration": "1m",
        },
        "blamed": {**SWITCH, "expect": [{"service": "blue", "running": 1}]},
        "outdated": OUTDATED,
    }
    for name, keys in scenarios.items():
        Path(f"{name}.yaml").write_text(as_file(keys, ()))


def repeatable(text: str) -> str:
    return re.sub(r"(checksum\W+\w+: )[0-9a-f]{16}", r"\1…", text.replace(__version__, "VERSION"))


@pytest.mark.usefixtures("stopped_clock")
@pytest.mark.parametrize("name", LINES)
def test_the_outputs_stay_the_same(name: str, command: Command, golden: Callable[[str, str], None]) -> None:
    write_inputs()

    ran = command(LINES[name])

    assert ran.out.endswith(f" · exit {ran.code}\n")
    files = {path.name: path.read_text(encoding="utf-8") for path in sorted(Path("out").rglob("*.*"))}
    outputs = {"standard output": ran.out, "standard error": ran.err, **files}
    golden(f"outputs/{name}.txt", "".join(f"==> {title} <==\n{repeatable(text)}\n" for title, text in outputs.items()))
