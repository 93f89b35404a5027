"""No output depends on a secret.

Each place where a secret can be gets its own marker. Everything runs twice, with markers of other lengths and in
another order, and must print and save the same bytes. That also finds encodings, hashes and sizes.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from base64 import b64encode
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli import app
from swarmsim.tools.play.playground import Playground
from tests.advice.why.dumps import objects_of, rewrite, serve
from tests.smoke.test_whole_outputs import SWITCH, orchestrators
from tests.support.command import Command

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stopped_clock")]

MARKER = "zq7"
MARKER_SETS: list[Callable[[str], str]] = [lambda place: f"{MARKER}{place}", lambda place: f"{place[::-1]}{MARKER}more"]

#: `<place>` is a marker. The variable PASSWORD is in every kind of key that Docker only passes on.
STACK = """
x-env: &env {URL: "postgres://app:${PASSWORD:?}@db/app", LITERAL: <mapping>, PASSED: null, OTHER: "${OTHER:-none}"}
services:
  web:
    image: web:${TAG:-1}
    ports: ["80:80"]
    environment: *env
    command: serve --password ${PASSWORD}
    labels: [token=$PASSWORD]
    logging: {driver: splunk, options: {splunk-token: $PASSWORD}}
    healthcheck: {test: "check -p $PASSWORD", interval: 2s}
    deploy: {labels: {auth: $PASSWORD}}
    env_file: web.env
    secrets: [key]
    configs: [conf]
  db:
    image: postgres:17
    environment: [POSTGRES_PASSWORD=<list>, SHELL=$FROM_SHELL]
    volumes: ["data:/var/lib/postgresql/data", "share:/share"]
    deploy: {placement: {constraints: [node.hostname == w1]}}
volumes:
  data:
  share: {driver_opts: {type: cifs, device: //nas/share, o: "addr=nas,password=$PASSWORD"}}
secrets: {key: {file: key.pem}}
configs: {conf: {file: app.conf}}
"""
SCENARIO = """
cluster: {managers: 1, workers: 1}
env: {PASSWORD: <scenarioenv>, TAG: "2"}
stack: {file: s.yml, set: {services.web.environment.EXTRA: <stackset>}}
stacks: [{file: other.yml, content: {services: {app: {image: app, environment: [A=<content>]}}}}]
services: {own: {image: own, environment: {A: <inline>}}}
timeline:
  - {at: 4s, update: own, environment: {A: <update>}}
  - {at: 5s, deploy: s.yml, env: {PASSWORD: <deployenv>}}
  - {at: 6s, api: POST /configs/create, body: {Name: sent, Data: <base64>}}
"""
#: Sends back the secrets of the stack, and adds its own.
SCRIPT = """
import os, sys, docker
client, secret = docker.from_env(), os.environ["FROM_SHELL"]
client.services.get("s_web").scale(2)
client.secrets.create(name="new", data="<newsecret>")
client.configs.create(name="new", data="<newconfig>")
client.volumes.create("new", driver_opts={"type": "cifs", "device": "//nas/new", "o": f"password={secret}"})
keys = {"env": ["A=<newenv>"], "args": [secret], "labels": {"a": secret}, "log_driver_options": {"token": secret}}
client.services.create("new:1", name="app", log_driver="splunk", healthcheck={"Test": ["CMD", secret]}, **keys)
sys.exit(int(sys.argv[1]))
"""
FIXTURE_TEST = """
import subprocess, sys, pytest

@pytest.mark.swarmsim("scenario.yaml")
@pytest.mark.parametrize("code", "01")
def test_script(docker_swarm, code):
    docker_swarm.step("30s")
    assert subprocess.call([sys.executable, "script.py", code]) == 0
"""
OWN = {"image": "own", "environment": {"A": "<inline>"}}
FILES = {
    "s.yml": STACK,
    "new.yml": STACK.replace("<mapping>", "<changed>").replace("<list>", "<changedlist>"),
    "bad.yml": STACK.replace("ports:", "prots:"),
    "scenario.yaml": SCENARIO,
    "script.py": SCRIPT,
    "test_fixture.py": FIXTURE_TEST,
    "switch.yaml": json.dumps({**SWITCH, "services": SWITCH["services"] | {"own": OWN}}),
    "vars": "PASSED=<passed>\n",
    "web.env": "KEY=<envfile>\n",
    "key.pem": "<secret>",
    "app.conf": "<config>",
}

INPUTS = {*FILES, "dump.json", "switching.py"}

GIVEN = (
    "--managers 1 --workers 1 --env PASSWORD=<option> --env FROM_SHELL --env-file vars --set env.OTHER=<setenv> "
    "--set services.web.environment.ROOT=<set>"
)
CRASH = "--crash w1@10s --set 'expect=[{service: s_db, running: 1, after: 15s, within: 5s}]'"
PYTHON = f"-- {shlex.quote(sys.executable)} script.py"
REPORTS = "--json j.json --junit j.xml"
ADVICE = f"--seeds 1 --jobs 1 {REPORTS} --markdown m.md --sarif s.sarif"
RUN = f"--record r.jsonl --trace t.jsonl --html h.html {REPORTS}"

#: Commands with their exit codes. Those of one row run in the same folder.
COMMANDS = [
    {f"run s.yml {GIVEN} -o f.svg": 0},
    {f"run s.yml {GIVEN} {CRASH} --out '' {RUN}": 1, "replay t.jsonl -o replayed.html": 0, "why t.jsonl w1": 0},
    {f"run scenario.yaml --out '' {RUN}": 0, f"run scenario.yaml --out '' {CRASH} --html failed.html": 1},
    {
        f"test s.yml {GIVEN} --seeds 1 --jobs 1 --baseline b.json --update-baseline": 0,
        f"test s.yml {GIVEN} {CRASH} -j 1 {REPORTS}": 1,
    },
    {"test switch.yaml --crash-points --max-points 3 --seeds 1 --jobs 1 --out out": 1},
    {f"validate s.yml {GIVEN}": 0, f"validate bad.yml {GIVEN} {REPORTS}": 2},
    {
        f"survive s.yml {GIVEN} {ADVICE} --failure gone:w1 --fix fix.yml --baseline b.json --update-baseline "
        "--html h.html": 0
    },
    {f"survive scenario.yaml --set timeline=[] {ADVICE} --failure gone:w1 --fail-on all --html h.html": 1},
    {
        f"plan s.yml --from s.yml {GIVEN} --seeds 1 -j 1": 0,
        f"plan new.yml --from s.yml {GIVEN} {ADVICE} --max-downtime 1s": 1,
    },
    {f"why s.yml web {GIVEN}": 0, "why dump.json --json j.json": 0, "why dump.json s_db": 0},
    {"import dump.json -o swarm.yaml": 0, "times dump.json --stack s -o times.yml": 0},
    {f"diff s.yml {GIVEN} --seed 1 --seed 1": 0, f"diff s.yml {GIVEN} --seed 1 --seed 2 --json j.json": 1},
    {
        f"sweep s.yml {GIVEN} --set services.web.deploy.replicas=1,2 --seeds 1 -j 1 -o f.svg --csv c.csv --log log": 0,
        f"sweep scenario.yaml {CRASH} --seeds 1 --jobs 1 --out out --json j.json --log scenario-log": 0,
    },
    {f"explore scenario.yaml --seeds 1..20 --first -j 1 --without restart-delay --out out --log log {REPORTS}": 1},
    {f"shrink s.yml {GIVEN} {CRASH} -o small.yaml": 0, f"shrink s.yml {GIVEN} {CRASH} -o out/s.small.yaml": 0},
    {f"serve s.yml {GIVEN} -o session.yaml {PYTHON} 0": 0, f"serve s.yml {GIVEN} {PYTHON} 1": 1},
    {"explore scenario.yaml --seeds 1..2 --first -j 1 -- false": 1},
]
#: The files that may depend on secrets. A session repeats exactly, and a log has slow hashes to notice other inputs.
ASKED_FOR = {"session.yaml", "log", "scenario-log"}
#: The commands that read no stack. `inject` saves what `serve -o` does, and `play` is tested through its requests.
OTHER_COMMANDS = {"docs", "env", "examples", "experiment", "inject", "lab", "learn", "list", "new", "play", "schema"}
OTHER_COMMANDS |= {"site"}
#: Options that name a file or folder, but no output.
NOT_OUTPUTS = {"--nodes", "--env-file", "-c", "--socket-dir"}

Plant = Callable[[str], str]
Texts = dict[str, str]


@pytest.fixture
def check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[Callable[[Plant], Texts]], Texts]:
    """Provide a function that calls `produce` with each set of markers, and checks what it returns and saves."""
    monkeypatch.chdir(tmp_path)

    def outputs(produce: Callable[[Plant], Texts], marker_of: Callable[[str], str]) -> Texts:
        def plant(text: str) -> str:
            text = text.replace("<base64>", b64encode(marker_of("sentconfig").encode()).decode())
            return re.sub(r"<([a-z]+)>", lambda match: marker_of(match[1]), text)

        for path in Path().iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        for name, text in FILES.items():
            Path(name).write_text(plant(text))
        shutil.copy(orchestrators.__file__, "switching.py")
        monkeypatch.setenv("FROM_SHELL", plant("<shell>"))
        printed = produce(plant)
        saved = (
            path for path in Path().rglob("*") if path.is_file() and path.suffix != ".pyc" and path.name not in INPUTS
        )
        return printed | {path.as_posix(): path.read_text() for path in saved}

    def check(produce: Callable[[Plant], Texts]) -> Texts:
        first, second = (outputs(produce, marker_of) for marker_of in MARKER_SETS)
        leaks = {name: re.findall(rf".{{0,30}}{MARKER}\w*", text) for name, text in first.items() if MARKER in text}
        assert {name: found for name, found in leaks.items() if name != "session.yaml"} == {}
        assert first.keys() == second.keys()
        for name in first.keys() - ASKED_FOR:
            assert first[name].splitlines() == second[name].splitlines(), name
        return first

    return check


def test_the_table_has_every_output_of_every_command() -> None:
    def untested() -> Iterator[str]:
        for name, command in app.root_command().commands.items():  # type: ignore[attr-defined]
            words = {word for row in COMMANDS for line in row if line.split()[0] == name for word in line.split()}
            paths = [option.opts[0] for option in command.params if option.metavar in ("FILE", "DIR")]
            needed = {name, *(flag for flag in paths if flag.startswith("-"))} - NOT_OUTPUTS
            if name not in OTHER_COMMANDS and not command.hidden:
                yield from (f"{name} {word}" for word in sorted(needed - words))

    assert list(untested()) == []


@pytest.mark.parametrize("row", COMMANDS, ids=lambda row: next(iter(row)).split()[0])
def test_no_output_of_a_command_depends_on_a_secret(command: Command, check: Any, row: dict[str, int]) -> None:
    def produce(plant: Plant) -> Texts:
        if "dump.json" in " ".join(row):
            with serve(swarmsim.load("scenario.yaml", crash="w1@20s")) as swarm:
                swarm.step("1m")
                rewrite(objects_of(swarm))
        printed = {}
        for line, expected in row.items():
            code, out, err = command(plant(line))
            printed[line] = out + err
            assert code == expected, out + err
        return printed

    outputs = check(produce)

    if any("--crash-points" in line or line.startswith(("explore", "serve")) for line in row):
        assert any(name.startswith("out/") and name.endswith(".yaml") for name in outputs)


def test_no_output_of_the_fixture_depends_on_a_secret(check: Any) -> None:
    def produce(plant: Plant) -> Texts:
        options = "-m pytest test_fixture.py -q --tb=short --basetemp temp -p no:cacheprovider"
        ran = subprocess.run([sys.executable, "-B", *options.split()], capture_output=True, text=True, check=False)
        assert "1 failed, 1 passed" in ran.stdout, ran.stdout
        return {"terminal": re.sub(r"0x\w+|passed in .*", "", ran.stdout + ran.stderr)}

    assert any(os.path.basename(name) == "failed.yaml" for name in check(produce))


@pytest.mark.parametrize(
    ("crash", "last"), [({"crash": "w1", "for": "5s"}, "save_test"), ({"crash": "workers"}, "save")]
)
def test_no_answer_of_the_playground_depends_on_a_secret(check: Any, crash: dict[str, str], last: str) -> None:
    def produce(plant: Plant) -> Texts:
        playground = Playground(swarmsim.Scenario(cluster={"managers": 1}))
        stack, new = ({"text": plant(FILES[name]), "file": "s.yml"} for name in ("s.yml", "new.yml"))
        variables = {"variables": {"PASSWORD": plant("<typed>")}}
        requests = [
            {"op": "inspect", **stack},
            {"op": "playground", **stack, **variables},
            {"op": "advance", "to": 10_000_000},
            {"op": "deploy", **new, **variables},
            {"op": "act", "action": crash},
            {"op": "advance", "to": 40_000_000},
            *({"op": op} for op in ("open", "details", "names", "share", last)),
        ]
        answers = [playground.handle(request) for request in requests]
        assert [answer.get("error") for answer in answers if not answer["ok"]] == []
        for answer in answers:  # to survive a reload, the tab gets back what the user has typed into it
            answer.pop("journal", None)
        del answers[1]["text"]
        return {f"{number} {requests[number]['op']}": json.dumps(answer) for number, answer in enumerate(answers)}

    check(produce)
