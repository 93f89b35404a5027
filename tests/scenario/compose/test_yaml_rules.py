"""A stack file has the YAML of Docker's client, and a scenario file has YAML 1.2."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest

from swarmsim.advice.survive import override
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.scenario.compose import load_stack, parse_yaml
from swarmsim.scenario.files.writer import as_flow
from swarmsim.tools.play.own_stack import read_own_stack
from tests.scenario.compose import received
from tests.scenario.compose.generated_yaml import stack_text
from tests.scenario.compose.real_client import CLIENT, Manager
from tests.scenario.compose.test_real_client import manager  # noqa: F401
from tests.scenario.compose.test_real_client import pytestmark as needs_client
from tests.support import nightly

HEAD = "services:\n  web:\n    image: web:1\n"
#: The fourth line of a stack file that only Docker refuses, and a part of our advice.
REFUSED = [
    ("    command: [curl, http://h/?hunter2=1]", "quote values that contain ?"),
    ("    environment: {A: hunter2?b}", "quote values that contain ?"),
    ("    command: [--listen, :hunter2]", "quote values that start with :"),
    ("    hostname: &hunter2.b h", "name anchors with only"),
    ('    command: "hunter2 \\/srv"', "write / without the backslash"),
    ('    x-a: "hunter2\\ud83d\\ude00"', "write the character itself"),
    ("    x-a: !!int hunter2", "remove the tag"),
    ("    command: [--since, 2020-01-02]", "put the date in quotes"),
    ("    labels: {2020-01-02: hunter2}", "put the key in quotes"),
    ("    x-a: {l: &l [{a: hunter2}], m: {<<: *l}}", "write the list itself"),
    ('    x-a: {<<: {}, "<<": hunter2}', "write it once"),
    ("    x-a: |\n      \thunter2", "indent with spaces"),
]
#: The value of `A` in `environment` as it is written, and as Docker reads it.
ACCEPTED = [
    ('"it\\\'s"', "it's"),
    ("a\n      # one\n\t# two", "a"),
    ("a\n        \tb", "a b"),
    ("|-\t# why\n        a", "a"),
    ("|-\n  \n        a", "\na"),
    ("!!str\t1.0", "1.0"),
    ("! '1.0'", "1.0"),
    ("!!binary aGk=", "hi"),
    ("._5", "._5"),
    ("2020-01-02T03:04:05.50+02:00", "2020-01-02 03:04:05.5 +0200 +0200"),
    ("&a:b", ":b"),
    ("a\n      !!merge <<: {A: b}", "a"),
]


def write(file: Path, text: str) -> str:
    file.write_bytes(text.encode())
    return str(file)


def client_accepts(file: str) -> bool:
    command = [CLIENT, "stack", "config", "-c", file]
    return subprocess.run(command, capture_output=True, timeout=60, check=False).returncode == 0


@pytest.mark.parametrize(("line", "advice"), REFUSED)
def test_a_refusal_has_the_line_and_advice_but_no_value(line: str, advice: str, tmp_path: Path) -> None:
    with pytest.raises(ScenarioError) as raised:
        load_stack([write(tmp_path / "f.yml", f"{HEAD}{line}\n")], name="st", env={})

    (problem,) = raised.value.problems
    assert problem.line == 4 + line.count("\n")
    assert advice in problem.text
    assert "hunter2" not in problem.text


@pytest.mark.parametrize(("written", "value"), ACCEPTED)
def test_a_stack_file_has_the_values_that_docker_reads(written: str, value: str) -> None:
    data, _ = parse_yaml(f"{HEAD}    environment:\n      A: {written}\n", file="f.yml", version="1.1")

    assert data["services"]["web"]["environment"] == {"A": value}


@pytest.mark.slow
@pytest.mark.parametrize(
    "words",
    [
        "validate bad.yml",
        "run bad.yml",
        "run bad.yml --workers 1",
        "run good.yml -c bad.yml",
        "run good.yml --deploy bad.yml@5s",
        "survive bad.yml",
        "test bad.yml",
        "plan bad.yml --from good.yml",
        "plan good.yml --from bad.yml",
        "validate stack.yaml",
        "validate deploy.yaml",
    ],
)
def test_every_command_refuses_what_docker_refuses(words: str, command: Any, tmp_path: Path) -> None:
    write(tmp_path / "good.yml", HEAD + "    command: \"it\\'s it\\'s\"\n")
    write(tmp_path / "bad.yml", HEAD + "    command: [--listen, :80]\n")
    write(tmp_path / "stack.yaml", "cluster: {managers: 1}\nstack: bad.yml\n")
    write(tmp_path / "deploy.yaml", "cluster: {managers: 1}\nstack: good.yml\ntimeline: [{at: 5s, deploy: bad.yml}]\n")

    result = command(words)

    assert result.code == 2
    assert "yaml: line 4" in result.err + result.out


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", "--set seed=2"])
def test_a_scenario_keeps_its_own_rules(options: str, command: Any, tmp_path: Path) -> None:
    text = f'cluster: {{managers: 1}}\n{HEAD}    command: [a?b, :80, "\\/", &a.b 2020-01-02]\n'

    write(tmp_path / "s.yaml", text)

    assert command(f"run s.yaml {options}").code == 0


def test_the_playground_reads_each_kind_of_file_by_its_rules() -> None:
    text = HEAD + "    command: [a?b]\n"

    assert read_own_stack("cluster: {managers: 1}\n" + text, "s.yaml", {}) is None
    with pytest.raises(SwarmsimError, match="line 4"):
        read_own_stack(text, "s.yml", {})


#: Texts that a writer of YAML must quote or escape for Docker.
AWKWARD = ["0o17", "08", "1e3", "0X1F", "2020-1-2", "2020-01-02t3:4:5Z", "on", "a?b", ":80", "a/b", "😀", "a\u2028b"]


@pytest.mark.parametrize("text", AWKWARD)
def test_the_stack_files_that_we_write_keep_their_strings(text: str) -> None:
    fix = override.as_text([(("services", text, "command"), [text])], None)
    data = {"services": {text: {"command": [text]}}}

    for written in (fix, as_flow(data)):
        assert json.dumps(parse_yaml(written, file="f.yml", version="1.1")[0]) == json.dumps(data)


@needs_client
@pytest.mark.slow
@pytest.mark.parametrize("seed", nightly.first(100, range(3000)))
def test_generated_yaml_matches_the_real_client(seed: int, manager: Manager, tmp_path: Path) -> None:  # noqa: F811
    """The values come from a deploy, because `docker stack config` drops a value's first line break in its output."""
    file = write(tmp_path / "f.yml", stack_text(seed))
    try:
        services = list(load_stack([file], name="st", env={}).services)
    except ScenarioError:
        assert not client_accepts(file)
        return

    assert client_accepts(file)
    sent = manager.deploy([Path(file)], "st", {}).created["services"]
    assert services == [received.service(body, tmp_path) for body in sent]
