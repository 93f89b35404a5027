"""An error in a file gives the line and the cause, but never a value that may be a secret."""

import json
from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import product
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api.container_checks import creation_error
from swarmsim.errors import ScenarioError, SwarmsimError
from swarmsim.lab.rubric import load_rubric
from swarmsim.scenario.compose import load_stack
from swarmsim.scenario.compose.env_file import shell_variables
from swarmsim.scenario.docker_import.nodes_file import read_nodes
from swarmsim.swarm.agent.mounts import first_error
from swarmsim.tools.play.pasted import scenario_of_text
from tests.support.command import Command

SECRET = "7531tulip"
SERVICE = "services:\n  db:\n    image: db\n"
INVALID_YAML = [
    "*{0}", "&{0} [*{0}]", "!!binary {0}", "!{0}!x", "!{0}%zz", "%{0}", "@{0}", "`{0}", ">{0}", "|{0}", "'{0}",
    "{{{{{0}}}}}", "[{0}", "a: {0}", '"\\x{0}\\q"',
]  # fmt: skip


def assert_hidden(error: ScenarioError, line: int) -> None:
    (problem,) = error.problems
    assert problem.line == line
    assert SECRET[:4] not in problem.text and SECRET[4:] not in problem.text


def stack_error(folder: Path, text: str) -> ScenarioError:
    (folder / "shop.yml").write_text(text)
    with pytest.raises(ScenarioError) as raised:
        load_stack([str(folder / "shop.yml")], name="shop", env={})
    return raised.value


def scenario_error(folder: Path, text: str) -> ScenarioError:
    (folder / "test.yaml").write_text(f"cluster: {{managers: 1}}\n{text}")
    with pytest.raises(ScenarioError) as raised:
        swarmsim.load(folder / "test.yaml")
    return raised.value


@pytest.mark.parametrize("value", INVALID_YAML)
def test_invalid_yaml_is_not_quoted(tmp_path: Path, value: str) -> None:
    pair = f"PASSWORD: {value.format(SECRET)}\n"

    assert_hidden(stack_error(tmp_path, f"{SERVICE}    environment:\n      {pair}"), 5)
    assert_hidden(scenario_error(tmp_path, f"env:\n  {pair}"), 3)


@pytest.mark.parametrize(
    "text", ["env: {{PASSWORD: !{0} }}", "env: !!{0}", "env: !<{0}>", "env: PASSWORD={0}", "PASSWORD={0}: x"]
)
def test_invalid_variables_of_a_scenario_are_not_quoted(tmp_path: Path, text: str) -> None:
    assert_hidden(scenario_error(tmp_path, text.format(SECRET)), 2)


@pytest.mark.parametrize(
    "setting",
    [
        "    command: serve --password {0}$",
        "    labels: {{token: '${{{0}'}}",
        "    healthcheck: {{test: 'ping -p {0}$'}}",
        "    logging: {{options: {{token: '${{{0}!}}'}}}}",
        "    environment: [PASSWORD={0}: x]",
        "    environment: [{{{0}}}]",
        "volumes: {{data: {{driver_opts: {{o: 'password={0}$'}}}}}}",
        "x-password: {0}$",
        "    PASSWORD={0}: x",
    ],
)
def test_an_invalid_setting_that_may_hold_a_secret_is_not_quoted(tmp_path: Path, setting: str) -> None:
    assert_hidden(stack_error(tmp_path, SERVICE + setting.format(SECRET)), 4)


@pytest.mark.parametrize("line", ["PASSWORD {0}", "PASSWORD: {0}==", "my {0}=x", "={0}"])
def test_an_invalid_line_of_an_env_file_is_not_quoted(tmp_path: Path, line: str) -> None:
    (tmp_path / "db.env").write_text(f"USER=db\n{line.format(SECRET)}\n")

    in_stack = stack_error(tmp_path, f"{SERVICE}    env_file: db.env\n")
    with pytest.raises(ScenarioError, match="on line 2") as as_option:
        shell_variables(str(tmp_path / "db.env"))

    assert "on line 2" in str(in_stack)
    assert_hidden(in_stack, 4)
    assert_hidden(as_option.value, 0)


def test_an_env_file_that_is_given_as_a_scenario_is_not_quoted(tmp_path: Path) -> None:
    (tmp_path / "db.env").write_text(f"PASSWORD={SECRET}\n")

    with pytest.raises(ScenarioError, match="must be a mapping") as raised:
        swarmsim.load(tmp_path / "db.env")

    assert SECRET not in str(raised.value)


# ---- secrets under the wrong key ----

MISPLACED = {
    "variable": f"DB_PASSWORD={SECRET}",
    "variable with separators": f"api_key=ab:{SECRET}/{SECRET},x {SECRET}",
    "long variable": f"DSN={SECRET * 9}",
    "pair": {"DB_PASSWORD": SECRET},
    "pair in quotes": f"password: {SECRET}",
    "URL": f"postgres://app:{SECRET}@db:5432/shop",
    "URL as a key": {f"postgres://app:{SECRET}@db/shop": None},
    "token": f"ghp_{SECRET}AbCdEfGhIjKl",
    "key": f"-----BEGIN PRIVATE KEY-----\n{SECRET}\n-----END PRIVATE KEY-----",
}
#: One place for each way in which a message is made. The nightly search tries all keys.
PLACES = [
    "services.web.ports.0", "services.web.volumes", "services.web.image", "services.web.networks.0",
    "services.web.depends_on.0", "services.web.env_file", "services.web.deploy.endpoint_mode",
    "services.web.deploy.resources.limits.memory", "services.web.x-sim.needs", "secrets.web.file", "stack",
    "cluster.managers", "cluster.nodes", "budget.only.0", "timeline.0", "timeline.0.crash", "expect.0.event",
    "timeline.0.deploy.endpoint_mode",
]  # fmt: skip


def with_value(data: Any, path: Sequence[Any], value: Any) -> Any:
    if not path:
        return value
    if path[0] in (0, "0"):
        return [with_value(data[0] if isinstance(data, list) else None, path[1:], value)]
    keys = data if isinstance(data, dict) else {}
    return {**keys, path[0]: with_value(keys.get(path[0]), path[1:], value)}


def messages_for(path: Sequence[Any], value: Any) -> str:
    """Return the errors with their fixes, or else the warnings, of a scenario that has the value at this path."""
    data: dict[str, Any] = {"cluster": {"managers": 1}, "services": {"web": {"image": "web"}}}
    if path[0] == "timeline":
        data["timeline"] = [{"at": "1s"}]
    data = with_value(data, path, value)
    try:
        return str(swarmsim.Scenario.from_parsed(data, "test.yaml", lambda path: 1, json.dumps(data)).warnings)
    except ScenarioError as error:
        return f"{error} {[problem.fixes for problem in error.problems]}"


def paths_in(schema: Any, root: Any, path: tuple[Any, ...] = (), seen: tuple[str, ...] = ()) -> Iterator[Any]:
    """Yield the key paths of a JSON Schema, with `web` for each name that the user chooses."""
    if not isinstance(schema, dict) or schema.get("$ref") in seen or "content" in path:
        return
    yield path
    if reference := schema.get("$ref"):
        steps = reference.split("/")[1:]
        target = reduce(lambda part, step: part[int(step) if isinstance(part, list) else step], steps, root)
        yield from paths_in(target, root, path, (*seen, reference))
    for form in (*schema.get("anyOf", ()), *schema.get("oneOf", ()), *schema.get("allOf", ()), schema.get("then")):
        yield from paths_in(form, root, path, seen)
    named = [*schema.get("patternProperties", {}).values(), schema.get("additionalProperties")]
    for key, child in [*schema.get("properties", {}).items(), (0, schema.get("items")), *product(["web"], named)]:
        yield from paths_in(child, root, (*path, key), seen)


@pytest.mark.parametrize("value", MISPLACED.values(), ids=MISPLACED)
def test_a_misplaced_secret_is_not_quoted(value: Any) -> None:
    assert [place for place in PLACES if SECRET[:6] in messages_for(place.split("."), value).lower()] == []


@pytest.mark.nightly
@pytest.mark.parametrize("value", MISPLACED.values(), ids=MISPLACED)
def test_a_secret_is_not_quoted_under_any_key(command: Command, value: Any) -> None:
    schema = json.loads(command("schema").out)
    paths = filter(None, dict.fromkeys(paths_in(schema, schema)))

    assert [path for path in paths if SECRET[:6] in messages_for(path, value).lower()] == []


@pytest.mark.parametrize(
    ("place", "value", "quoted"),
    [
        ("cluster.managers", "thre", "`thre`"),
        ("services.web.ports.0", "80:8o", "8o"),
        ("services.web.secrets.0", "DB_PASWORD", '"DB_PASWORD"'),
        ("timeline.0.crash", "zone=b", "`zone=b`"),
        ("services.web.ports.0", "PORT=8080", 'PORT=…: write "8080:80"'),
        ("services.web.secrets.0", "DB_PASSWORD=secret", 'undefined secret "DB_PASSWORD=…"'),
        ("services.web.ports.0", "DB_PASSWORD=${PASSWORD:?}", "variable PASSWORD"),
        ("services.web", {"environment": {"APP": "web", "KIND": "image"}}, "service web"),
    ],
)
def test_typos_names_and_hints_are_still_quoted(place: str, value: Any, quoted: str) -> None:
    assert quoted in messages_for(place.split("."), value)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "line"),
    [
        ("ports", "validate shop.yml --json report.json --junit report.xml"),
        ("dns", "plan shop.yml --from old.yml --json report.json --sarif report.sarif"),
    ],
)
def test_no_report_has_a_misplaced_secret(command: Command, tmp_path: Path, key: str, line: str) -> None:
    (tmp_path / "old.yml").write_text(SERVICE)
    (tmp_path / "shop.yml").write_text(f"{SERVICE}    {key}: [DB_PASSWORD={SECRET}]\n")

    ran = command(line)

    assert "…" in ran.out + ran.err + "".join(map(Path.read_text, tmp_path.glob("*.xml")))
    assert SECRET not in "".join([ran.out, ran.err, *map(Path.read_text, tmp_path.glob("report.*"))]).lower()


@pytest.mark.parametrize("key", ["volumes", "extra_hosts", "cap_add"])
def test_a_rejected_task_does_not_quote_a_misplaced_secret(key: str) -> None:
    service = {"image": "db", key: [f"DB_PASSWORD={SECRET}"]}
    task = swarmsim.Scenario(cluster={"managers": 1}, services={"db": service}).services["db"].task

    error = first_error(task.container.mounts) or creation_error(task, cpus=1)

    assert "…" in error and SECRET not in error.lower()


def test_the_playground_names_the_line_of_a_misplaced_secret() -> None:
    with pytest.raises(SwarmsimError, match=r"^line 5: .*ports.*DB_PASSWORD=…") as raised:
        scenario_of_text(f"cluster: {{managers: 1}}\n{SERVICE}    ports: [DB_PASSWORD={SECRET}]\n")

    assert SECRET not in str(raised.value)


def test_a_correction_does_not_repeat_a_secret_in_a_comment(tmp_path: Path) -> None:
    error = scenario_error(tmp_path, f"timeline:\n  - {{at: 1s, crsah: m1}}  # PASSWORD={SECRET}\n")

    assert [(problem.line, problem.fixes) for problem in error.problems] == [(3, ())]


def test_a_rubric_and_a_file_of_nodes_do_not_quote_a_secret(tmp_path: Path) -> None:
    (tmp_path / "rubric.yaml").write_text(f"errors: TOKEN={SECRET}\n")
    (tmp_path / "nodes.yaml").write_text(f"managers: TOKEN={SECRET}\n")

    with pytest.raises(ScenarioError) as of_rubric:
        load_rubric("raft", str(tmp_path / "rubric.yaml"))
    with pytest.raises(ScenarioError) as of_nodes:
        read_nodes(str(tmp_path / "nodes.yaml"))

    assert_hidden(of_rubric.value, 1)
    assert_hidden(of_nodes.value, 1)


@pytest.mark.parametrize(
    "line",
    [
        "validate X", "validate shop.yml -c X", "validate shop.yml --env-file X", "validate shop.yml --nodes X",
        "import X", "times X", "replay X", "survive shop.yml --baseline X",
    ],
)  # fmt: skip
def test_a_file_of_credentials_is_not_quoted(command: Command, tmp_path: Path, line: str) -> None:
    (tmp_path / "shop.yml").write_text(SERVICE)
    for content in MISPLACED["key"], MISPLACED["variable"], SECRET, json.dumps({"type": SECRET, "key": SECRET}):
        (tmp_path / "X").write_text(f"{content}\n")

        ran = command(line)

        assert SECRET not in ran.out + ran.err and "BEGIN" not in ran.out + ran.err


def test_a_mapping_under_a_misplaced_key_of_a_crash_point_is_refused() -> None:
    entry = {"at": "1s", "update": "web", "away_until": {"a": 1}}

    with pytest.raises(ScenarioError):
        swarmsim.Scenario(services={"web": {"image": "web:1"}}, timeline=[entry])
