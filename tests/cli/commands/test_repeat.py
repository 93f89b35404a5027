"""The printed command reproduces a run's digest, for every front end and every kind of override."""

import json
import pickle
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim import run_grid
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.overrides import OPTIONS
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import shell_quote
from swarmsim.trace.reader import read_trace
from tests.advice.survive.conftest import skip_fixes
from tests.support.command import Command

FILES = {
    "site.yml": (
        "services:\n"
        "  web: {image: 'web:${TAG:-1}', ports: ['80:80'], depends_on: [db]}\n"
        "  db: {image: db, deploy: {placement: {constraints: [node.labels.disk == ssd]}}}\n"
    ),
    "more.yml": "services:\n  web: {image: 'web:2'}\n",
    "swarm.yaml": (
        "# Question: does it hold?\n"
        "cluster: {managers: 1, workers: 2}\n"
        "services:\n  web: {image: 'web:${TAG:-1}', ports: ['80:80'], deploy: {replicas: 2}}\n"
        "without: [orphaning]\n"
    ),
    "wrong.yaml": (
        "cluster: {managers: 1, workers: 1}\n"
        "services:\n  web: {image: web}\n"
        "expect:\n  - {service: web, running: 9, after: 0s, within: 5s}\n"
    ),
}

#: Keywords of `swarmsim.load`. Those in `SCENARIO_OVERRIDES` are applied to `swarm.yaml`, the others to `site.yml`.
OVERRIDES: dict[str, dict[str, Any]] = {
    "crash": {"crash": "w1@5s+5s"},
    "mtbf": {"mtbf": "2 days", "mttr": "1h", "set": {"duration": "1d"}},
    "mttr": {"mtbf": "1w", "mttr": "1 h 5 min", "set": {"duration": "1d"}},
    "request": {"request": "web@2/s"},
    "managers": {"managers": 1},
    "workers": {"workers": ["a", "b"]},
    "label": {"label": "w2:disk=ssd"},
    "node": {"node": ["w1:memory=1GiB", "w2:cpus=1"]},
    "nodes": {"nodes": Path("hosts"), "label": "w1:disk=ssd"},
    "env": {"env": {"TAG": "1.10"}},
    "env_file": {"env_file": "vars"},
    "stand_in": {"stand_in": True},
    "stand_in_env": {"stand_in_env": True},
    "over": {"over": "more.yml"},
    "stack": {"stack": "other"},
    "deploy": {"deploy": "more.yml@5s"},
    "prune": {"deploy": "more.yml@5s", "prune": True},
    "with_stack": {"with_stack": "edge=more.yml"},
    "depends_on_as_needs": {"depends_on_as_needs": True},
    "private_image": {"private_image": "db", "set": {"duration": "10s"}},
    "with_registry_auth": {"private_image": "db", "with_registry_auth": True},
    "set": {"set": {"services.web.deploy.replicas": 3, "env.TAG": "2"}},
    "failure": {"failure": "off:w1"},
    "missing": {"missing": "web:1", "set": "duration=10s"},
    "without": {"without": "restart-delay"},
    "with_": {"with_": "orphaning"},
    "with_component": {"with_component": "first_node:First"},
}
SCENARIO_OVERRIDES = ("crash", "request", "set", "failure", "missing", "without", "with_", "with_component")


def switched_twice(scenario: Scenario) -> Scenario:
    scenario.switch(["restart-delay"], [])
    scenario.switch([], ["restart-delay"])
    return scenario


CHANGES: dict[str, Callable[[Scenario], Scenario]] = {
    "more workers": lambda scenario: scenario.but(cluster={"workers": 9}),
    "named workers": lambda scenario: scenario.but(cluster={"workers": ["a", "b"]}),
    "nested keys": lambda scenario: scenario.but(cluster={"network": {"latency": "20ms"}}, seed=4, env={"TAG": "2.10"}),
    "keys with dots": lambda scenario: scenario.but(cluster={"nodes": {"w1..w2": {"labels": {"a.b": "c d"}}}}),
    "a removed key": lambda scenario: scenario.but(without=None, duration="9s"),
    "then": lambda scenario: scenario.then([{"at": "5s", "crash": "w1", "for": "3s"}]),
    "using": lambda scenario: scenario.using(["first_node:First"]),
    "using, then but": lambda scenario: scenario.using(["first_node:First"]).but(cluster={"managers": 2}),
    "switch": switched_twice,
}


@pytest.fixture(autouse=True)
def files(command: Command) -> None:
    for name, text in FILES.items():
        Path(name).write_text(text)


def digest_of(command: Command, line: str) -> str:
    assert line.startswith("swarmsim run "), line
    ran = command(f"{line.removeprefix('swarmsim ')} -q --trace again.jsonl")
    assert ran.code in (0, 1), ran.err
    return read_trace(Path("again.jsonl").read_text().splitlines(), "again.jsonl").digest()


def printed(text: str) -> list[str]:
    return re.findall(r"swarmsim run .* --seed \d+", text)


def test_the_overrides_table_covers_every_option() -> None:
    assert list(OVERRIDES) == list(OPTIONS)


@pytest.mark.parametrize("name", OVERRIDES)
def test_python_and_the_command_line_agree_on_each_option(command: Command, name: str) -> None:
    spec = RunSpec("swarm.yaml" if name in SCENARIO_OVERRIDES else "site.yml").adding(**OVERRIDES[name])

    result = swarmsim.run(swarmsim.load(spec.file, **OVERRIDES[name]), 3)

    assert pickle.loads(pickle.dumps(spec)) == spec
    assert result.again == spec.command(3)
    assert printed(command(f"{result.again.removeprefix('swarmsim ')} -q").out) == [result.again]
    assert digest_of(command, result.again) == result.digest


@pytest.mark.parametrize("name", OVERRIDES)
def test_run_test_and_shrink_agree_on_a_failure_with_each_option(
    command: Command, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.setattr("swarmsim.tools.explore.shrink.MAX_RUNS", 1)  # the written file must then give the same run
    if name == "failure":
        spec = RunSpec("swarm.yaml").adding(failure="update", set="services.web.image=postgres:16")
    else:
        spec = RunSpec("swarm.yaml" if name in SCENARIO_OVERRIDES else "site.yml").adding(**OVERRIDES[name])
        spec = spec.adding(set={"expect": [{"node": "m1", "state": "down"}]})
    arguments = " ".join([spec.file, *spec.arguments()])

    assert command(f"run {arguments} -q --json run.json").code == 1
    assert command(f"test {arguments} --json test.json").code == 1
    [again] = printed(command(f"shrink {arguments}").out)
    assert command(f"{again.removeprefix('swarmsim ')} -q --json shrunk.json").code == 1

    ran, suite, shrunk = (json.loads(Path(f"{way}.json").read_text()) for way in ("run", "test", "shrunk"))
    [tested] = suite["runs"]
    assert ran["lines"] == tested["lines"]
    assert ran["digest"] == tested["digest"]
    if not spec.overrides.mtbf:  # `shrink` replaces a rate with its single failures
        assert ran["digest"] == shrunk["digest"]


@pytest.mark.parametrize("file", ["swarm.yaml", "site.yml"])
@pytest.mark.parametrize("name", CHANGES)
def test_a_change_made_in_python_is_in_the_command(command: Command, file: str, name: str) -> None:
    result = swarmsim.run(CHANGES[name](swarmsim.load(file)))

    assert digest_of(command, result.again) == result.digest


def test_a_simple_change_is_printed_as_one_set_option() -> None:
    result = swarmsim.run(swarmsim.load("swarm.yaml").but(cluster={"workers": 3}))

    assert result.again == "swarmsim run swarm.yaml --set cluster.workers=3 --seed 1"


def test_a_change_that_no_command_expresses_gives_a_python_call() -> None:
    changed = swarmsim.load("swarm.yaml", crash="w1@5s").but(timeline=None)
    from_deleted_file = swarmsim.load("swarm.yaml").but(duration="5s")

    assert swarmsim.run(changed, 2).again == "swarmsim.run(scenario, seed=2)"
    Path("swarm.yaml").unlink()
    assert swarmsim.run(from_deleted_file).again == "swarmsim.run(scenario, seed=1)"


def test_a_changed_scenario_keeps_its_question_lines_and_assumed_nodes() -> None:
    stack = swarmsim.load("site.yml")

    assert swarmsim.load("swarm.yaml").but(seed=2).then([]).question == "does it hold?"
    assert swarmsim.load("wrong.yaml").but(seed=2).expect[0].line == 5
    assert swarmsim.load("wrong.yaml").but(expect=[{"service": "web", "running": 1}]).expect[0].line == 0
    assert stack.but(seed=2).assumed == stack.assumed != ()
    assert "--label a..b:disk=ssd" in stack.but(cluster={"workers": ["a", "b"]}).assumed


@pytest.mark.parametrize(
    ("file", "settings", "options"),
    [
        ("needs-tag.yml", {"env": {"TAG": "1.10"}}, {"env": "TAG=1.10"}),
        ("site.yml", {"workers": ["a", "b"]}, {"workers": "a,b"}),
    ],
)
def test_the_cluster_class_loads_a_stack_file_as_run_does(
    command: Command, file: str, settings: dict[str, Any], options: dict[str, Any]
) -> None:
    swarm = swarmsim.Cluster(scenario=file, **settings)
    swarm.run_for("10s")
    swarm.save("saved.yaml")

    expected = swarmsim.run(swarmsim.load(file, **options, set="duration=10s")).digest
    assert swarm.result().digest == expected == digest_of(command, "swarmsim run saved.yaml")


def digest_as_number(result: swarmsim.Result) -> float:
    return int(result.digest[:10], 16)


@pytest.mark.parametrize("opened", [str, swarmsim.load])
def test_a_sweep_prints_the_command_of_each_variant(command: Command, opened: Callable[[str], Any]) -> None:
    grid = run_grid(opened("site.yml"), {"cluster.workers": [["a", "b"]]}, [2], measures=[digest_as_number], jobs=1)

    digest = digest_of(command, grid.variants[0].again(2))

    assert str(int(digest[:10], 16)) in "".join(grid.csv_lines())


def test_the_test_command_prints_the_command_of_a_failed_run(command: Command) -> None:
    ran = command(
        "test wrong.yaml --seeds 2 -j1 --set cluster.workers=2 --with-component first_node:First --json t.json"
    )

    assert digest_of(command, printed(ran.out)[0]) in Path("t.json").read_text()


def test_survive_prints_the_command_of_each_trial(command: Command) -> None:
    ran = command("survive site.yml --failure gone:w1 --seeds 2 -j1 --managers 1 --request web@1/s --json s.json")

    line = printed(ran.out)[0]
    assert line == "swarmsim run site.yml --request web@1/s --managers 1 --failure gone:w1 --seed 2"
    assert digest_of(command, line)


@pytest.mark.slow
def test_the_browser_prints_commands_with_its_settings(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    from swarmsim.tools.play import in_browser

    skip_fixes(monkeypatch)
    Path("stack.yml").write_text(FILES["site.yml"])
    answer = json.loads(in_browser.survive(FILES["site.yml"], "TAG=2", "1", "1", lambda done, total: None))

    line = printed("\n".join(answer["lines"]))[0]
    assert line.startswith("swarmsim run stack.yml --managers 1 --workers 1 --env TAG --stand-in --failure ")
    monkeypatch.setenv("TAG", "2")
    assert digest_of(command, line)


@pytest.mark.slow
def test_pytest_prints_the_command_of_a_failed_run(command: Command) -> None:
    options = ["wrong.yaml", "--swarmsim-component", "first_node:First", "-p", "no:cacheprovider"]
    ran = subprocess.run([sys.executable, "-m", "pytest", *options], capture_output=True, text=True, check=False)

    expected = swarmsim.run("wrong.yaml", components=["first_node:First"]).digest
    assert digest_of(command, printed(ran.stdout)[0]) == expected


def test_a_served_swarm_takes_a_shipped_name_and_prints_its_command(command: Command) -> None:
    testing = pytest.importorskip("swarmsim.tools.scripts.testing")

    with testing.ServedSwarm("shop", workers=["a", "b"], paused=True) as swarm:
        swarm.step("2s")
        report, digest = swarm.report("served.yaml"), swarm.result().digest

    assert digest_of(command, printed(report)[-1]) == digest


def test_a_second_failure_is_refused(command: Command) -> None:
    ran = command("run site.yml --failure off:w1 --failure off:w2")

    assert ran.code == 2
    assert "--failure is given more than once" in ran.err


def test_a_misspelt_keyword_of_load_is_named() -> None:
    with pytest.raises(SwarmsimError, match="no option `worker`; did you mean `workers`"):
        swarmsim.load("site.yml", worker=2)


def test_a_file_name_with_a_leading_dash_is_not_printed_as_an_option(command: Command) -> None:
    shutil.copy("tiny.yaml", "./-a.yaml")

    assert printed(command("run -q -- -a.yaml").out) == ["swarmsim run ./-a.yaml --seed 1"]


@pytest.mark.skipif(shutil.which("bash") is None, reason="needs bash")
@pytest.mark.parametrize("text", ["a\nb\x1b1.yaml", "it's\t\\n $HOME", "\x85\u2028é", "\udcff", "a b", ""])
def test_a_shell_reads_a_printed_argument_as_the_original(text: str) -> None:
    quoted = shell_quote(text)

    echoed = subprocess.run(["bash", "-c", f"printf %s {quoted}"], capture_output=True, check=True).stdout

    assert quoted.isprintable()
    assert echoed.decode("utf-8", "surrogateescape") == text
