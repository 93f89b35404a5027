"""No output has any part of a command, a variable or a label, whatever Docker's error has done to it."""

import copy
import json
import shlex
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

from swarmsim.advice.why.report import answer, as_json, lines
from swarmsim.api.specs import ContainerSpec, TaskSpec
from swarmsim.errors import LOCKED, NO_DAEMON
from swarmsim.scenario.docker_import import inspect_output
from swarmsim.scenario.docker_import.error_text import MASK, safe_error
from .conftest import Ask
from .dumps import Json, rewrite, save_dump, write_stack

#: The marks have only these letters, of which no report has four in a row by chance.
MARKS = st.text("QZJKqzjk", min_size=4, max_size=16) | st.text("QZqz", min_size=4, max_size=8).map("7".join)
NEIGHBOURS = st.lists(st.sampled_from([*" \n\t\"'\\=:/{$é", ": ", "run", ": permission denied"]), max_size=4).map(
    "".join
)
ESCAPES: list[Callable[[str], str]] = [
    str,
    str.upper,
    json.dumps,
    lambda text: json.dumps(text, ensure_ascii=False),  # like Go's %q
    lambda text: json.dumps(text)[1:-1],
    shlex.quote,
    quote,
    lambda text: " ".join(text.split()),
    lambda text: ", ".join(reversed(text.splitlines())),
    lambda text: text[: len(text) * 3 // 4],
    lambda text: text[len(text) // 4 :],
]
FORMS = [
    "starting container failed: OCI runtime create failed: exec: {0}: stat {0}: no such file or directory: unknown",
    "expanding env failed: expanding env {0}: template: expansion:1: function {0} not defined",
    "failed to mount local volume: mount :/a:/b, data: {0}: permission denied",
    "task: non-zero exit (1): {0}",
    "No such image: {0}",
    "a plugin refuses {0} for now",
    "{0}",
]
PLACES: dict[str, Callable[[str], Json]] = {
    "Command": lambda value: {"Command": [value]},
    "Args": lambda value: {"Args": ["-c", value]},
    "Env": lambda value: {"Env": [f"NOTE={value}"]},
    "Labels": lambda value: {"Labels": {"note": value}},
    "Healthcheck": lambda value: {"Healthcheck": {"Test": ["CMD-SHELL", value]}},
}


@pytest.fixture
def objects(ask: Ask) -> Json:
    return save_dump({"app": {"x-sim": {"fail": "start"}}}, cluster={"managers": 1}, after="20s")


def failing_with(objects: Json, error: str, keys: Json, is_previous: bool = False) -> Json:
    objects = copy.deepcopy(objects)
    service = objects["services"][0]
    service["PreviousSpec"] = copy.deepcopy(service["Spec"])
    specs = [service["Spec"]["TaskTemplate"], *(task["Spec"] for task in objects["tasks"])]
    for spec in [service["PreviousSpec"]["TaskTemplate"]] if is_previous else specs:
        spec["ContainerSpec"] |= keys
    for task in (task for task in objects["tasks"] if task["Status"]["State"] == "failed"):
        task["Status"]["Err"] = error
    return objects


def shows(text: str, mark: str) -> bool:
    return any(mark[start : start + 4].lower() in text.lower() for start in range(len(mark) - 3))


@seed(88)
@settings(max_examples=150, suppress_health_check=list(HealthCheck))
@given(data=st.data())
def test_a_marked_value_is_in_no_report_however_an_error_has_escaped_or_split_it(objects: Json, data: Any) -> None:
    mark = data.draw(MARKS)
    text = value = data.draw(NEIGHBOURS) + mark + data.draw(NEIGHBOURS)
    for escape in data.draw(st.lists(st.sampled_from(ESCAPES), max_size=3)):
        text = escape(text)
    cut = data.draw(st.integers(0, len(text)))
    error = data.draw(st.sampled_from(FORMS)).format(
        text[:cut] + data.draw(st.sampled_from(["", " ", "\n"])) + text[cut:]
    )
    dump = failing_with(
        objects, error, PLACES[data.draw(st.sampled_from(list(PLACES)))](value), data.draw(st.booleans())
    )

    result = answer(inspect_output.InspectedObjects.of(("dump", json.dumps(each)) for each in dump.values()), "app")

    assert result.services[0].problems[0].docker_error or not error
    assert not shows(json.dumps([lines(result, "why"), as_json(result)]), mark)


@pytest.mark.parametrize(
    "line",
    [
        "why dump.json",
        "why dump.json app --json -",
        "import dump.json",
        "times dump.json",
        "plan new.yml --from dump.json --stack shop --seeds 1 -j 1 --all --json - --markdown p.md --sarif p.sarif",
        "survive imported.yaml --failure update --seeds 1 -j 1 --all --json - --markdown p.md",
    ],
)
def test_no_command_prints_or_writes_a_marked_value(ask: Ask, objects: Json, line: str) -> None:
    value = 'login "me"\nZq7xKzvTmQjp'
    keys = {key: part for place in PLACES.values() for key, part in place(value).items()}
    objects = failing_with(objects, FORMS[0].format(json.dumps(value)), keys)
    objects["services"][0]["UpdateStatus"] = {"State": "paused", "Message": value}
    objects["nodes"][0]["Status"]["Message"] = value
    rewrite(objects)
    write_stack("new.yml", {"app": {}})
    ask("import dump.json -o imported.yaml")

    ran = ask(line)

    written = [path.read_text() for path in Path().glob("*.*") if path.name != "dump.json"]
    assert ran.code < 2 or line.startswith("times")
    assert not shows(str([ran, written]), "Zq7xKzvTmQjp")


@pytest.mark.parametrize(("error", "is_masked"), [('No such image: "a b"', True), ("No such image: app:1", False)])
def test_a_masked_error_comes_with_the_command_that_shows_it(
    ask: Ask, objects: Json, error: str, is_masked: bool
) -> None:
    rewrite(failing_with(objects, error, {}))

    assert ("docker service ps --no-trunc shop_app" in ask("why dump.json app").text) is is_masked


@pytest.mark.parametrize(
    "error",
    [
        "task: non-zero exit (137): dockerexec: unhealthy container",
        "no suitable node (scheduling constraints not satisfied on 2 nodes; 1 node not available for new tasks)",
        "No such image: registry.example/app:1",
        "starting container failed: Bind for 0.0.0.0:8080 failed: port is already allocated",
        "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few are online.",
        LOCKED,
        NO_DAEMON,
    ],
)
def test_a_known_form_stays_whole_even_if_the_spec_has_its_words(error: str) -> None:
    container = ContainerSpec("registry.example/app:1", args=("container", "node"), env=("PORT=8080", "A=137", "B=app"))

    assert safe_error(error, TaskSpec(container)) == error


@pytest.mark.parametrize(
    ("error", "shown"),
    [
        ('exec: "a: b": stat a: b: no such file or directory: unknown', "exec: …: no such file or directory: unknown"),
        ("exec /a b: exec format error", "exec …: exec format error"),
        (
            r'starting container process caused "exec: \"a\": executable file not found in $PATH": unknown',
            'starting container process caused "exec: …: executable file not found in $PATH": unknown',
        ),
        ('expanding env failed: expanding env "A=b\\" c": template: d', 'expanding env failed: expanding env "A=…"'),
        ("invalid environment variable: =a b", "invalid environment variable: …"),
        ("mount :/a:/b, data: user=a,pass=b c: permission denied", "mount :/a:/b, data: …: permission denied"),
        ('a plugin says "one two', "a plugin says …"),
    ],
)
def test_a_value_in_a_known_form_or_in_quotes_is_masked_without_the_spec(error: str, shown: str) -> None:
    assert safe_error(error) == shown


@pytest.mark.parametrize("variable", ["A={{Zq7xKzvT}}", "A={{.Zq7xKzvT}}", "=Zq7xKzvT"])
def test_an_error_of_the_simulated_docker_has_no_part_of_a_variable(ask: Ask, objects: Json, variable: str) -> None:
    rewrite(failing_with(objects, "refused", {"Env": [variable]}))
    write_stack("new.yml", {"app": {}})

    assert not shows(ask("plan new.yml --from dump.json --stack shop --seeds 1 -j 1 --all").text, "Zq7xKzvT")


def test_the_error_of_docker_info_is_masked(ask: Ask) -> None:
    swarm = {"LocalNodeState": "active", "ControlAvailable": True, "Error": 'Get "a b": context deadline exceeded'}
    rewrite({"info": {"Swarm": swarm}})

    assert f"Get {MASK}: context deadline exceeded (`docker info`" in ask("why dump.json").text


def test_a_dump_is_refused_for_its_own_limits(ask: Ask) -> None:
    Path("deep.json").write_text('{"Spec": ' + "[" * 5_000 + "]" * 5_000 + "}")
    with open("large.json", "wb") as file:
        file.truncate(inspect_output.MAX_JSON_BYTES + 1)

    assert "nested too deeply" in ask("why deep.json").text
    assert "256 MiB" in ask("why large.json").text
