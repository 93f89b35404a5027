"""`swarmsim schema` accepts what swarmsim accepts, rejects typos, and describes every key."""

from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any, get_args

import pytest
from jsonschema import Draft202012Validator

import swarmsim
from swarmsim.api.behaviour import SETTINGS
from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose.editor_schema import x_sim_keys
from swarmsim.scenario.compose.reader import parse_yaml, read_yaml
from swarmsim.scenario.deployment import stacks
from swarmsim.scenario.files.file_kinds import TOP_KEYS
from swarmsim.scenario.language import selectors
from swarmsim.scenario.language.editor_schema import ENTRY_KEYS, STACK_KEYS, json_schema
from swarmsim.scenario.language.schema import COMPOSE_KEYS
from swarmsim.scenario.language.vocabulary import GROUPS
from swarmsim.scenario.sections import entries
from tests.scenario.compose.real_client import fragments
from tests.support import nightly

ROOT = Path(__file__).parents[2]
FILES = [*sorted((ROOT / "scenarios").rglob("*.y*ml")), *sorted((ROOT / "tests/scenario/compose/stacks").glob("*.yml"))]
BASE = {"cluster": {"managers": 3}, "env": {"N": 1, "FAIL": "pull"}, "services": {"web": {"image": "web"}}}


@cache
def validator() -> Any:
    return Draft202012Validator(json_schema())


def errors(data: Any) -> list[str]:
    return [f"{error.json_path}: {error.message}" for error in validator().iter_errors(data)]


def as_scenario(stack: Any) -> Any:
    return BASE | {key: stack[key] for key in COMPOSE_KEYS if key in stack}


def parsed(text: str) -> Any:
    return parse_yaml(text, file="test.yaml")[0]


def described_keys(schema: Any) -> Iterator[tuple[str, Any]]:
    """Yield the name and the schema of every key, at any depth."""
    if isinstance(schema, dict):
        yield from schema.get("properties", {}).items()
        schema = list(schema.values())
    for part in schema if isinstance(schema, list) else ():
        yield from described_keys(part)


@pytest.mark.slow
def test_the_schema_is_a_valid_json_schema() -> None:
    Draft202012Validator.check_schema(json_schema())


@pytest.mark.slow
@pytest.mark.parametrize("path", nightly.sample(60, FILES), ids=lambda path: str(path.relative_to(ROOT)))
def test_shipped_scenarios_lessons_and_stacks_are_valid(path: Path) -> None:
    data, _ = read_yaml(str(path))

    assert errors(data if "cluster" in data else as_scenario(data)) == []


@pytest.mark.slow
def test_every_fragment_that_the_real_client_accepts_is_valid() -> None:
    accepted = [fragment["text"] for fragment in fragments() if not fragment["said"]]

    assert not [text for text in accepted if errors(as_scenario(parse_yaml(text, file="f.yml", version="1.1")[0]))]


@pytest.mark.parametrize(
    "text",
    [
        "services: {web: {image: a, deploy: {replicas: '${N}'}, tty: '${TTY:-true}'}}",
        "services: {web: {image: a, x-notes: [1], deploy: null, x-sim: null, environment: {A: null}}}",
        "services: {web: {image: a, ports: [80, '81:80', {target: $N}], volumes: ['/a:/b'], command: a b}}",
        "services: {web: {image: a, x-sim: {fail: $FAIL, accept: [data, pinned], role: job, memory: 1G}}}",
        "{networks: {back: null}, volumes: {data: null}, timeline: null, expect: null, env: null, x-a: 1}",
        "cluster: {managers: [a], network: wan, swarm: {autolock: true}}",
        "{cluster: {managers: 1, swarm: none}, timeline: [{at: 1s, init_swarm: m1}]}",
        "timeline: [{at: 1s, update: web, image: b, deploy: {replicas: 2}, x-sim: {run: 1s}, force: true}]",
        "timeline: [{at: 1s, create: db, service: {image: db}, live: true}]",
        "timeline: [{at: 1s, crash: m1, name: --crash 2}]",
        "budget: {only: crash}",
    ],
)
def test_short_forms_variables_and_empty_values_are_valid(text: str) -> None:
    data = BASE | parsed(text)
    swarmsim.Scenario(**data)

    assert errors(data) == []


@pytest.mark.parametrize(
    "text",
    [
        "services: {web: {imgae: a}}",
        "services: {web: {image: a, deploy: {replica: 3}}}",
        "services: {web: {image: a, deploy: {replicas: three}}}",
        "services: {web: {image: a, mem_limit: 1g}}",
        "services: {web: {image: a, x-sim: {pul: 1s}}}",
        "services: {web: {image: a, x-sim: {pull: 1}}}",
        "services: {web: {image: a, x-sim: {fail: pul}}}",
        "services: {web: {image: a, x-sim: {accept: [pined]}}}",
        "networks: {back: {drivr: overlay}}",
        "volumes: {data: {externl: true}}",
        "secrets: {key: {fil: a}}",
        "configs: {key: {fil: a}}",
        "stack: {file: shop.yml, nam: shop}",
        "cluster: {managers: 3, network: van}",
        "timeline: [{at: 1s, update: web, imgae: b}]",
        "timeline: [{at: 1s, update: web, x-sim: {pul: 1s}}]",
    ],
)
def test_typos_are_rejected(text: str) -> None:
    data = BASE | parsed(text)
    with pytest.raises(ScenarioError):
        swarmsim.Scenario(**data)

    assert errors(data)


def test_the_schema_has_the_keys_that_the_loader_reads() -> None:
    assert validator().schema["properties"].keys() == set(TOP_KEYS)
    assert STACK_KEYS.keys() == {*stacks._KEYS, "services"}
    assert {*ENTRY_KEYS, "kill"} == {*entries.entry_keys("kill"), "live"}
    assert x_sim_keys().keys() == {*SETTINGS, "measured"}


def test_every_key_outside_faults_and_steps_has_a_description() -> None:
    schema = json_schema()
    del schema["properties"]["timeline"]["items"]

    assert not [key for key, value in described_keys(schema) if not value.get("description")]


def test_every_default_is_valid_for_its_key() -> None:
    defaults = [(key, value) for key, value in described_keys(validator().schema) if "default" in value]

    assert defaults
    assert not [key for key, value in defaults if not validator().evolve(schema=value).is_valid(value["default"])]


def test_the_documented_selectors_load_and_cover_every_kind() -> None:
    when = {"event": "TaskChanged"}
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 5, "defaults": {"labels": {"zone": "a"}}},
        services={
            "web": {"image": "a", "deploy": {"replicas": 2}},
            "agent": {"image": "a", "deploy": {"mode": "global"}},
        },
        timeline=[
            {"at": "1s", "crash": "w1"},
            *({"when": when, "freeze": parsed(form)} for form in selectors.NODE_FORMS),
            *({"when": when, "kill": parsed(form)} for form in selectors.TASK_FORMS),
        ],
    )

    assert {type(entry.targets[entry.verb]) for entry in scenario.timeline} >= set(get_args(selectors.NodeSelector))
    assert selectors.NODE_FORMS.keys() >= set(GROUPS)
