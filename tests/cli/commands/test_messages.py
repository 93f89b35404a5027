"""Input files are accepted in common forms, or the error names the cause and says what to do."""

import json
import shlex
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import EXTRAS, install_command
from tests.support.command import Command

STACK = "services:\n  api:\n    image: api:${TAG}\n"


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("""validate tiny.yaml --set 'expect=[{leader_changes: "2"}]'""", "write 2 without quotes"),
        ("""validate tiny.yaml --set 'seed="2"'""", "write 2 without quotes"),
        ("validate tiny.yaml --set 'timeline=[{at: , crash: m1}]'", "is missing"),
        ("inject crash w1 --for", "--for needs a value"),
        ("inject crash w1 --torn --how", "--how needs a value"),
        ("run app.yml --set services.api.replicas=4", "write --set services.api.deploy.replicas=4"),
        ("run app.yml --set services.api.update_config.delay=1s", "services.api.deploy.update_config.delay=1s"),
        ("import app.yml", "this is a stack file"),
        ("import tiny.yaml", "this is a scenario"),
        ("run empty --stack s", "the file is empty"),
        ("validate no-value.yaml", "no-value.yaml:3: `running`: the value is missing"),
    ],
)
def test_an_error_names_its_cause(command: Command, line: str, message: str) -> None:
    Path("empty").touch()
    Path("no-value.yaml").write_text(
        "cluster: {managers: 1}\nexpect:\n- {service: a, running: }\nservices: {a: {image: a}}"
    )

    code, _, err = command(line)

    assert code == 2, err
    assert message in err, err


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"A=1\nTAG=2 # stable\n", "(vars:2 sets TAG to `2 # stable`)"),
        (b"A=1\nTAG=2\rB=3\r", "vars:2: the line ends with a carriage return"),
    ],
)
def test_a_mistake_in_an_env_file_is_shown_with_its_line(command: Command, data: bytes, message: str) -> None:
    Path("s.yml").write_text(STACK)
    Path("vars").write_bytes(data)

    assert message in command("validate s.yml --env-file vars").err


def test_an_env_file_is_not_blamed_for_a_variable_that_an_option_sets(command: Command) -> None:
    Path("s.yml").write_text(STACK)

    code, _, err = command("validate s.yml --env-file vars --env 'TAG=a b'")

    assert code == 2
    assert "vars" not in err


@pytest.mark.parametrize("data", ["TAG=7\r\n".encode("utf-16"), b"\xef\xbb\xbfexport TAG='7'\r\n"])
def test_an_env_file_may_have_utf_16_a_bom_or_export(command: Command, data: bytes) -> None:
    Path("vars").write_bytes(data)

    assert swarmsim.load("needs-tag.yml", env_file="vars").data["env"] == {"TAG": "7"}


def test_a_utf_16_file_is_refused_with_its_encoding_where_utf_8_is_required(command: Command) -> None:
    Path("api.env").write_text("MODE=fast\n", encoding="utf-16")
    Path("log").write_text('{"draws": 1, "explored": null}\n', encoding="utf-16")

    assert "is UTF-16" in command("validate app.yml").err
    assert "is UTF-16" in command("explore --log log").err


@pytest.mark.parametrize(
    "line",
    [
        "validate bad",
        "validate needs-tag.yml --env-file bad",
        "test tiny.yaml --baseline bad",
        "survive needs-tag.yml --env TAG=1 --baseline bad",
    ],
)
@pytest.mark.parametrize(
    ("data", "encoding"),
    [
        (b"#\n#\n\xe9\n", "UTF-8"),
        (b"\xef\xbb\xbf#\n#\n\xe9\n", "UTF-8"),
        ("\ufeff# \u010a\n#\n\ud800#\n".encode("utf-16-le", "surrogatepass"), "UTF-16"),  # U+010A has a byte 0x0A
        ("\ufeff#\n#\n#".encode("utf-16-be")[:-1], "UTF-16"),
    ],
    ids=["code page", "after a BOM", "lone surrogate", "cut short"],
)
def test_an_undecodable_file_is_refused_with_its_line(command: Command, line: str, data: bytes, encoding: str) -> None:
    Path("bad").write_bytes(data)

    code, _, err = command(line)

    assert code == 2
    assert "bad:3" in err and f"{encoding} text" in err


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_baseline_is_read_as_windows_saves_it(command: Command, encoding: str) -> None:
    command("test tiny.yaml -j1 --baseline b.json --update-baseline")
    Path("b.json").write_text(Path("b.json").read_text(), encoding=encoding, newline="\r\n")

    code, out, _ = command("test tiny.yaml -j1 --baseline b.json")

    assert code == 0
    assert "b.json" not in out


def test_the_nodes_option_accepts_a_dump_above_the_size_limit_for_scenarios(command: Command) -> None:
    def node(name: str, role: str) -> dict[str, object]:
        description = {"Hostname": name, "TLSInfo": {"TrustRoot": "x" * 600_000}}
        return {"ID": name, "Spec": {"Role": role}, "Description": description, "Status": {"State": "ready"}}

    Path("nodes.json").write_text(json.dumps([node("a", "manager"), node("b", "worker")]))

    assert "OK, 1 manager, 1 worker" in command("validate app.yml --nodes nodes.json").out


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("services:\n  a: {image: a}\n  a.b: {image: a}\n", "s.yml:3: Docker refuses to create service s_a.b: name"),
        (f"services:\n  {'a' * 62}: {{image: a}}\n", "63 characters or fewer"),
        ("services:\n  a: {image: a, networks: [n.1]}\nnetworks:\n  n.1:\n", "s.yml:4: Docker refuses to create net"),
        ("services:\n  a: {image: a, secrets: [k_]}\nsecrets:\n  k_: {file: key.pem}\n", "secret s_k_: invalid name"),
        ("services:\n  a: {image: a, deploy: {resources: {limits: {memory: 1K}}}}\n", "invalid memory value"),
    ],
)
def test_validate_reports_specs_that_docker_would_refuse(command: Command, text: str, message: str) -> None:
    Path("s.yml").write_text(text)

    code, _, err = command("validate s.yml")

    assert code == 2, err
    assert message in err, err
    assert command("run s.yml -q").code == 1


def test_label_and_node_take_a_list_of_nodes(command: Command) -> None:
    listed = swarmsim.load("app.yml", label="w1,w3:zone=a", node="w1, w2:cpus=2")
    single = swarmsim.load("app.yml", label=["w1:zone=a", "w3:zone=a"], node=["w1:cpus=2", "w2:cpus=2"])

    assert listed.data == single.data


@pytest.mark.slow
@pytest.mark.parametrize(("name", "extra"), [("play", "play"), ("learn", "play"), ("serve", "serve")])
def test_a_missing_extra_is_named_with_a_command_that_can_be_pasted(
    command: Command, monkeypatch: pytest.MonkeyPatch, name: str, extra: str
) -> None:
    for module in ("swarmsim.tools.play.server", "swarmsim.tools.serve.server"):
        monkeypatch.setitem(sys.modules, module, None)

    code, _, err = command(name)

    assert code == 2
    pasted = shlex.split(err.partition(f"[{extra}]; run: ")[2])
    assert pasted == [sys.executable, "-m", "pip", "install", "starlette", "uvicorn"]


def test_without_pip_the_hint_uses_uv(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pip", None)

    assert install_command("dask") == f"uv pip install --python {shlex.quote(sys.executable)} 'dask[distributed]'"


def test_the_hints_name_the_packages_of_the_extras() -> None:
    project = tomllib.loads((Path(__file__).parents[3] / "pyproject.toml").read_text())["project"]

    for extra, packages in EXTRAS.items():
        assert set(packages) <= {text.partition(">")[0] for text in project["optional-dependencies"][extra]}


@pytest.mark.parametrize(
    ("file", "stack"),
    [
        ("_prod.yml", "prod"),
        (".stack.yml", "stack"),
        ("стек.yml", "stack"),
        ("a b.yml", "a-b"),
        ("a" * 70 + ".yml", "stack"),
    ],
)
def test_any_file_name_gives_a_valid_stack_name(command: Command, file: str, stack: str) -> None:
    Path("app.yml").rename(file)

    assert command(f"run '{file}' -q").code == 0
    assert swarmsim.load(file).stack.name == stack


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("--stack _prod", "--stack: `_prod` is not a valid stack name"),
        ("--role apy=singleton", "--role: there is no service apy; did you mean api?"),
        ("--role api", "--role: `api` is not SERVICE=ROLE"),
    ],
)
def test_a_wrong_name_is_blamed_on_its_option(command: Command, option: str, message: str) -> None:
    code, _, err = command(f"survive app.yml {option}")

    assert (code, err[: len(message)]) == (2, message)


def test_a_new_scenario_needs_no_name_and_overwrites_nothing(command: Command) -> None:
    assert command("new").code == command("validate scenario.yaml").code == 0
    Path("scenario.yaml").write_text("edited")

    assert (command("new").code, Path("scenario.yaml").read_text()) == (2, "edited")


def test_a_new_scenario_names_a_schema_that_exists(command: Command) -> None:
    command("new mine/first.yaml")
    schema = Path(
        "mine", Path("mine/first.yaml").read_text().partition("# yaml-language-server: $schema=")[2].split()[0]
    )

    assert schema.read_text() == command("schema").out
    schema.write_text("edited")
    assert (command("new mine/second.yaml --force").code, schema.read_text()) == (0, "edited")


def test_a_data_frame_without_pandas_names_the_extra(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "pandas", None)

    with pytest.raises(ModuleNotFoundError, match="pip install pandas"):
        swarmsim.run("tiny.yaml").to_dataframe()


def test_a_wrong_variable_is_blamed_instead_of_an_unrelated_setting(command: Command) -> None:
    line = "run needs-tag.yml --set services.api.deploy.replicas"

    variable, setting = command(f"{line}=2 --env 'TAG=a b'").err, command(f"{line}=many --env TAG=1").err

    assert "(--env sets TAG to `a b`)" in variable
    assert "--set" not in variable
    assert "--set" in setting
    assert "--env" not in setting


def test_a_kind_of_failure_is_applied_with_a_warning_that_names_one_case(command: Command) -> None:
    kind, case = (
        " ".join(command(f"run app.yml --out '' --failure {failure}").out.split()) for failure in ("gone", "gone:w1")
    )

    assert "warning: --failure gone applies" in kind
    assert "write gone:NODE, such as gone:w" in kind
    assert "cases at once" not in case


def test_the_command_that_repeats_a_piped_run_asks_for_the_same_input(command: Command) -> None:
    line = [sys.executable, "-m", "swarmsim", "run", "-", "-q"]

    piped = subprocess.run(line, input=Path("tiny.yaml").read_bytes(), capture_output=True, check=True)

    assert "again: swarmsim run - --seed 1 (pipe the same input" in " ".join(piped.stdout.decode().split())
    assert "pipe the same" not in command("run tiny.yaml -q").out


@pytest.mark.slow
def test_the_tables_of_survive_say_that_their_times_are_the_longest(command: Command) -> None:
    out = command("survive app.yml --nodes hosts --failure gone --seeds 1 -j1 --all --markdown r.md").out

    assert "Longest own time down (no replica serves) or degraded" in out
    assert "Time until all services have recovered, as the median and the worst" in out
    assert "Longest own time down or degraded" in Path("r.md").read_text()


RAFT = "cluster: {managers: 3, only: raft}\n"
SWARM = "cluster: {managers: 1, workers: 1}\n"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (RAFT + "timeline: [{at: 1s, propose: m1, value: ''}]", "`value`: the text cannot be empty"),
        (RAFT + "expect: [{node: m1, log: ['']}]", "the text cannot be empty"),
        (SWARM + "timeline: [{at: 1s, join: w2, token: ''}]", "`token`: the text cannot be empty"),
        (SWARM + "timeline: [{at: 1s, drain: w1, refused: ''}]", "would match every error"),
        (RAFT + f"timeline: [{{at: 1s, propose: m1, value: {'k' * 101}}}]", "at most 100 characters"),
        (SWARM + f"timeline: [{{at: 1s, fail_tasks: w1, error: {'k' * 1001}}}]", "too long; write at most 1000"),
        (SWARM + "timeline: [{at: 1s, partition: w1, port: '4789'}]", "write 4789 without quotes"),
        (SWARM + "timeline: [{at: 1s, partition: w1, port: '80'}]", "write 2377, "),
        (SWARM + "timeline: [{at: 1s, partition: w1, port: 2377/udp}]", "write 2377, "),
        (SWARM + "timeline: [{at: 1s, crash: w1, name: Süd}]", "letters a to z"),
        ("cluster: {managers: [süd]}", "letters a to z"),
        (SWARM + "services: {süd: {image: a}}", "letters a to z"),
        (RAFT + "expect: [{node: m1, gossip: suspect}]", "`gossip` needs a swarm"),
        (RAFT + "expect: [{node: m1, role: worker}]", "`role: worker` needs a swarm"),
    ],
    ids=lambda value: value[-40:],
)
def test_a_refused_value_is_told_the_rule_that_it_breaks(command: Command, text: str, message: str) -> None:
    Path("s.yaml").write_text(text, encoding="utf-8")

    ran = command("validate s.yaml")

    assert ran.code == 2
    assert message in ran.text


@pytest.mark.parametrize("line", ["run {} -q", "plan {0} --from {0}", "plan {} --from short.yml"])
def test_a_name_that_the_assumed_stack_name_makes_too_long_points_to_the_option(command: Command, line: str) -> None:
    file = "a" * 55 + ".yml"
    Path(file).write_text("services: {order_importer: {image: a}}")
    Path("short.yml").write_text("services: {a: {image: a}}")

    assert "with --stack" in command(line.format(file)).text
    assert command(line.format(file) + " --stack shop").code == 0


def test_the_stack_name_is_not_blamed_for_a_service_name_that_is_too_long_by_itself(command: Command) -> None:
    Path("s.yml").write_text(f"services: {{{'a' * 64}: {{image: a}}}}")

    ran = command("run s.yml -q")

    assert ran.code == 1
    assert "--stack" not in ran.text


def test_two_files_for_plan_are_taken_for_two_versions_unless_there_is_a_starting_point(command: Command) -> None:
    Path("new.yml").write_text(STACK)

    assert "swarmsim plan new.yml --from app.yml" in command("plan app.yml new.yml").text
    assert "app.yml -c new.yml" in command("plan app.yml new.yml --from-git main").text
