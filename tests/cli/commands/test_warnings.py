"""Every kind of warning reaches every output (docs/checks.md#warnings)."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any, NamedTuple
from xml.etree import ElementTree

import pytest

import swarmsim
from swarmsim.analysis.checks import warnings
from swarmsim.analysis.checks.warnings import FAULT, MEMORY, Unused, unused_in_all
from tests.support.command import Command

WEB = {"image": "web:1", "deploy": {"replicas": 2}}
BASE = {"cluster": {"managers": 1, "workers": 2}, "services": {"web": WEB}}
COMPONENTS = """
from swarmsim.components import Orchestrator, RestartSupervisor

class Patient(RestartSupervisor):
    def delay_of(self, *arguments):
        return "1s"

    def delay_off(self, *arguments):
        return "1s"

class Hasty(RestartSupervisor):
    def delay_of(self, task):
        return 5

class Busy(Orchestrator):
    def begin(self, out):
        out.start(self.loop(out))

    def handle(self, changes, out):
        pass

    def loop(self, out):
        while out.now_seconds < 1:
            yield out.sleep("200us")
"""


class Case(NamedTuple):
    keys: dict[str, Any]
    options: str = ""  # only the command line can express these
    code: int = 0


def timeline(*entries: dict[str, Any], **keys: Any) -> Case:
    return Case({"timeline": list(entries), **keys})


def web(**keys: Any) -> Case:
    return Case({"services": {"web": WEB | keys}})


TWICE = {"at": "10s", "every": "40s", "times": 2}
SCALES = [("kill", 3), ("kill-2", 4)]
CASES = {
    "scenario": timeline({"at": "10s", "partition": ["m1", ["w1", "w2"]], "for": "2s"}),
    "memory": web(deploy={"resources": {"limits": {"memory": "900G"}}}),
    "fault": timeline({"at": "10s", "heal": "all"}),
    "x-sim": web(**{"x-sim": {"stop": "3s"}}),
    "name": Case({"x-sim": {"start": "1s"}}),
    "repeated": timeline(
        {**TWICE, "kill": "web.1"}, *({"at": f"{at} + 2s", "scale": "web", "replicas": n} for at, n in SCALES)
    ),
    "rollout": timeline({**TWICE, "update": "web", "image": "web:2"}),
    "no-wait": timeline(
        {"at": "10s", "drain": "w1"}, {"at": "drain", "when": {"service": "web", "running": 2}, "kill": "web.1"}
    ),
    "command": timeline({"at": "10s", "remove_node": "w1"}, checks="invariants"),
    "file": Case({"services": None, "stack": {"file": "stack.yml", "content": {"services": {"web": WEB}}}}),
    "method": timeline({"at": "10s", "kill": "web.1"}, components=["warned:Patient"]),
    "unit": timeline({"at": "10s", "kill": "web.1"}, components=["warned:Hasty"]),
    "loop": Case({"components": ["warned:Busy"], "expect": [{"leader": "any", "nothing_happens": True}]}),
    "set": Case({}, "--set cluster.workers=2"),
    "program": Case({"command": {"images": {"other": {"start": "1s"}}}}, "-- true", code=1),
}


def squeezed(text: str) -> str:
    return " ".join(text.split())


def write(folder: Path, name: str, case: Case) -> str:
    keys = {key: value for key, value in (BASE | case.keys).items() if value is not None}
    (folder / f"{name}.yaml").write_text(json.dumps(keys), encoding="utf-8")
    (folder / "warned.py").write_text(COMPONENTS, encoding="utf-8")
    (folder / "stack.yml").write_text("services: {web: {image: other}}", encoding="utf-8")
    return f"{name}.yaml"


def test_every_kind_of_warning_has_a_case() -> None:
    kinds = {value for name, value in vars(warnings).items() if name.isupper() and isinstance(value, str)}

    assert kinds - set(warnings.UNTESTED) == CASES.keys()


@pytest.mark.parametrize("kind", CASES)
def test_a_warning_is_in_every_output_of_the_commands(command: Command, tmp_path: Path, kind: str) -> None:
    file, options = write(tmp_path, kind, CASES[kind]), CASES[kind].options

    ran = command(f"run {file} --out '' --json run.json --junit run.xml {options}")
    found = json.loads(Path("run.json").read_text(encoding="utf-8"))["unused"]
    text = next(item["text"] for item in found if item["kind"] == kind)
    quiet = command(f"run {file} --quiet {options}")
    tested = command(f"test {file} --quiet --jobs 1 --seeds 1..2 --json test.json --junit test.xml {options}")

    for output in (ran, quiet):
        assert output.text.count(text) == 1
        assert re.search(rf"\b{len(found)} warnings?\b", output.out.splitlines()[-1])
    assert tested.text.count(text) == 1
    assert "1 with a warning" in tested.out.splitlines()[-1]
    assert text in [item["text"] for item in json.loads(Path("test.json").read_text(encoding="utf-8"))["unused"]]
    for report in ("run.xml", "test.xml"):
        assert text in ElementTree.parse(report).findtext("testcase/system-out", "")
    assert ran.code == quiet.code == tested.code == CASES[kind].code


def test_pytest_and_python_show_the_same_warnings(tmp_path: Path) -> None:
    files = {kind: write(tmp_path, kind, case) for kind, case in CASES.items() if not case.options}
    arguments = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", *files.values()]

    out = subprocess.run(arguments, cwd=tmp_path, capture_output=True, text=True, check=False).stdout

    for kind, file in files.items():
        result = swarmsim.run(tmp_path / file)
        assert kind in [warning.kind for warning in result.unused]
        assert f"{len(result.unused)} warning" in repr(result)
        for warning in result.unused:
            assert squeezed(f"{file}: {warning.warning}") in squeezed(out)


def test_the_last_line_of_a_failure_counts_the_warnings(command: Command, tmp_path: Path) -> None:
    file = write(tmp_path, "fails", Case(CASES["scenario"].keys | {"expect": [{"service": "web", "running": 9}]}))

    assert "with 1 warning" in command(f"run {file} --quiet").out.splitlines()[-1]
    assert "1 failed (1 with a warning)" in command(f"test {file}").out.splitlines()[-1]


def test_an_external_secret_is_no_warning() -> None:
    scenario = swarmsim.Scenario(**BASE | web(secrets=["key"]).keys, secrets={"key": {"external": True}})

    assert len(scenario.warnings) == 1
    assert swarmsim.run(scenario).unused == ()


def test_a_lack_of_memory_with_any_seed_is_kept_but_a_fault_that_missed_with_one_is_not() -> None:
    first, second, missed = Unused(MEMORY, "w1", ""), Unused(MEMORY, "w2", ""), Unused(FAULT, "crash", "")

    assert unused_in_all([[missed], [first], None, [second, missed], []]) == (first,)
