"""The YAML that a report prints can be pasted into a file and read back."""

import ast
import re
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.advice.findings.excerpts import format_value
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.workload.data_risks import as_shared
from tests.advice.agreement.conftest import NODES
from tests.advice.plan.conftest import PlanChange, on
from tests.advice.survive.conftest import Survive

AWKWARD = ["${DATA}/db", "/a, b", "/a #b", "/a: b", "/[a]", "rows-{{.Task.Slot}}", "C:\\a", "/it's", '/"a"', "123"]
#: Matches a key with a mapping or a list on one line.
SNIPPET = re.compile(r"(?:(?<=write )[\w.]+|x-sim): (?:\{(?:[^{}]|\{[^{}]*\})*\}|\[[^][]*\])")


def read(text: str) -> Any:
    return parse_yaml(text, file="pasted.yml")[0]


@pytest.mark.parametrize("text", AWKWARD)
def test_a_value_is_read_back_unchanged(text: str) -> None:
    assert read(as_shared(text, "rows")) == {"x-sim": {"shared": [text.replace("$", "$$"), "rows"]}}
    for value in (text, [text], [{"source": text}]):
        assert read(f"volumes: {format_value(('services', 'db', 'volumes'), value)}") == {"volumes": value}


def test_a_name_that_docker_would_read_as_a_date_is_quoted() -> None:
    assert format_value(("volumes", "data", "name"), "2024-01-01") == '"2024-01-01"'


def test_every_example_in_a_message_is_valid_yaml() -> None:
    snippets = []
    for path in Path(swarmsim.__file__).parent.rglob("*.py"):
        source = path.read_text()
        if "x-sim: " in source or re.search(r"write [\w.]+: ", source):
            texts = (str(node.value) for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant))
            snippets += [snippet for text in texts for snippet in SNIPPET.findall(text)]

    assert len(snippets) > 30
    for snippet in snippets:
        assert isinstance(read(snippet), dict), snippet


@pytest.mark.parametrize("folder", ["/srv", "/mnt/nfs", "/a$b"])
def test_pasting_the_shared_path_removes_the_finding(plan: PlanChange, survive: Survive, folder: str) -> None:
    db = {"image": "postgres:16", "volumes": ["${DATA}/db:/var/lib/postgresql/data"]}
    old, new = (db | on(f"node.hostname == {node}") for node in ("w1", "w2"))
    options = f"{NODES} --env DATA={folder}"

    for report in (
        lambda keys: plan({"db": old | keys}, {"db": new | keys}, f"{options} --all").text,
        lambda keys: survive({"db": db | keys}, f"{options} --failure update --all").text,
    ):
        [snippet] = {each for each in SNIPPET.findall(report({})) if "shared" in each}
        assert read(snippet) == {"x-sim": {"shared": ["${DATA}/db"]}}
        assert "[empty-volume]" not in report(read(snippet))


@pytest.mark.parametrize("keys", [{}, {"depends_on": ["010"]}])
def test_a_service_name_that_looks_like_a_number_is_quoted(survive: Survive, keys: dict[str, Any]) -> None:
    services = {"010": {"image": "postgres:16", "volumes": ["/db:/var/lib/postgresql/data"]}, "web": keys}

    text = survive(services, f"{NODES} --failure update --all").text

    assert {"x-sim": {"needs": {"010": "fail"}}} in map(read, SNIPPET.findall(text))
    assert ' "010": ' in text
