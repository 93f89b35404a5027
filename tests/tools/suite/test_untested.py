"""Over several runs, an expectation or a component is untested only if no run tested it."""

import json
import shlex
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

import swarmsim
from swarmsim.scenario.files import shipped
from swarmsim.tools.explore.shrink import shrink
from tests.support.command import Command

#: Each service has one worker to itself, so the crash hits exactly one of them.
CRASH = """\
cluster: {managers: 1, workers: 2, nodes: {m1: {availability: drain}}}
services:
  web: {image: "web:1", x-sim: {starts_on: w1}}
  api: {image: "api:1", x-sim: {starts_on: w2}}
timeline: [{at: steady + 1s, crash: %s}]
expect:
  - {service: web, restored_within: 60s}
"""
BOTH = CRASH % "one of workers" + "  - {service: api, restored_within: 60s}\n"
QUIET = "cluster: {managers: 1}\nservices: {web: {image: 'web:1'}}\n"
COMPONENT = """\
from swarmsim.components import RestartSupervisor


class Eager(RestartSupervisor):
    def delay_of(self, task):
        return "1s"
"""
USING = "--with-component eager:Eager"


@pytest.fixture(autouse=True)
def _files(command: Command) -> None:
    for name, text in {
        "some.yaml": CRASH % "one of workers",
        "none.yaml": CRASH % "w2",
        "both.yaml": BOTH,
        "quiet.yaml": QUIET,
        "calm.yaml": QUIET,
        "kill.yaml": QUIET + "timeline: [{at: steady + 1s, kill: web}]\n",
        "eager.py": COMPONENT,
    }.items():
        Path(name).write_text(text)


def run_pytest(*arguments: str) -> tuple[int, list[str], str]:
    """Return the exit code, the sorted outcomes of the tests, and the output."""
    line = [sys.executable, "-m", "pytest", "-q", "--junitxml=j.xml", *arguments]
    done = subprocess.run(line, capture_output=True, text=True, check=False)
    cases = ElementTree.parse("j.xml").iter("testcase")
    outcomes = [next((part.tag for part in case if part.tag in ("failure", "skipped")), "passed") for case in cases]
    return done.returncode, sorted(outcomes), done.stdout


def test_only_some_seeds_test_the_expectation() -> None:
    assert {swarmsim.run("some.yaml", seed).state for seed in range(1, 5)} == {"PASS", "UNKNOWN"}


@pytest.mark.parametrize(("file", "state"), [("some", "PASS"), ("both", "PASS"), ("none", "UNKNOWN")])
def test_an_expectation_is_untested_only_if_no_seed_tested_it(file: str, state: str, command: Command) -> None:
    code, _, _ = command(f"test {file}.yaml --seeds 1..4 -j1 --json r.json")
    grid = swarmsim.run_grid(f"{file}.yaml", {}, range(1, 5), jobs=1)

    runs = json.loads(Path("r.json").read_text())["runs"]
    assert (code, bool(grid)) == ((0, True) if state == "PASS" else (1, False))
    assert [run["state"] for run in runs] == [run["state"] for run in grid.runs()] == [state] * 4


def test_only_what_no_seed_tested_is_reported_and_again_repeats_it(command: Command) -> None:
    with_db = BOTH.replace("timeline:", "  db: {image: 'db:1', deploy: {replicas: 0}}\ntimeline:")
    Path("f.yaml").write_text(with_db + "  - {service: db, restored_within: 60s}\n")

    code, out, _ = command("test f.yaml --seeds 1..4 -j1 --json r.json")

    runs = json.loads(Path("r.json").read_text())["runs"]
    assert (code, out.count("again: ")) == (1, 1)
    assert [[line.split()[2] for line in run["lines"]] for run in runs] == [["db"]] * 4
    assert command(runs[0]["again"].removeprefix("swarmsim ")).code == 1


def test_a_failure_counts_with_any_seed(command: Command) -> None:
    Path("f.yaml").write_text(CRASH.replace("60s", "1s") % "one of workers")

    command("test f.yaml --seeds 1..4 -j1 --json r.json")

    assert {run["state"] for run in json.loads(Path("r.json").read_text())["runs"]} == {"FAIL", "PASS"}


def test_each_variant_of_a_sweep_must_test_the_expectation_also_when_it_is_resumed() -> None:
    for _ in range(2):
        grid = swarmsim.run_grid("none.yaml", {"timeline.0.crash": ["w1", "w2"]}, [1, 2], jobs=1, log="log")

        assert [run["state"] for run in grid.runs()] == ["PASS", "PASS", "UNKNOWN", "UNKNOWN"]


@pytest.mark.parametrize("option", ["--mutate", "--twice", "--crash-points --max-points 1"])
@pytest.mark.parametrize(("file", "word"), [("some", "PASS"), ("none", "UNKNOWN")])
def test_further_runs_do_not_change_what_was_tested(option: str, file: str, word: str, command: Command) -> None:
    _, out, _ = command(f"test {file}.yaml --seeds 1..4 -j1 {option}")

    assert out.splitlines()[-1].startswith(word)


def test_mutate_does_not_ask_that_an_acceptance_of_harm_can_fail(command: Command) -> None:
    acceptance = "  - {service: web, starts_without_data: 0..}\n"
    Path("f.yaml").write_text(CRASH.replace("web:1", "postgres:16") % "w1" + acceptance)

    assert command("test f.yaml -j1 --mutate").code == 0


def test_shrinking_an_untested_scenario_keeps_the_fault_that_missed() -> None:
    shrunk = shrink("none.yaml", 1)

    assert shrunk is not None and shrunk.result.untested
    assert [entry["crash"] for entry in shrunk.data["timeline"]] == ["w2"]


@pytest.mark.parametrize(
    ("files", "code"), [("quiet.yaml", 1), ("quiet.yaml calm.yaml", 1), ("quiet.yaml kill.yaml", 0)]
)
def test_a_component_is_untested_only_if_no_file_called_it(files: str, code: int, command: Command) -> None:
    ran = command(f"test {files} --seeds 1..2 -j1 {USING} --junit j.xml")

    *body, last = ran.out.splitlines()
    assert (ran.code, last.startswith("UNKNOWN")) == (code, bool(code))
    assert sum("`Eager`" in line for line in body) == code
    assert ("<failure" in Path("j.xml").read_text()) == bool(code)


@pytest.mark.parametrize(("variants", "passes"), [(1, False), (2, True)])
def test_a_component_must_act_in_some_variant_of_a_sweep(variants: int, passes: bool) -> None:
    Path("f.yaml").write_text(QUIET + "components: ['eager:Eager']\n")
    timelines = [[], [{"at": "steady + 1s", "kill": "web"}]][:variants]

    assert bool(swarmsim.run_grid("f.yaml", {"timeline": timelines}, [1], jobs=1)) is passes


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("-n2",)], ids=["one process", "xdist"])
def test_pytest_skips_an_untested_seed_and_fails_if_no_seed_tested(options: tuple[str, ...]) -> None:
    untested = sum(not swarmsim.run("some.yaml", seed).passed for seed in range(1, 5))

    code, outcomes, out = run_pytest("some.yaml", "both.yaml", "none.yaml", "--swarmsim-seeds=1..4", *options)

    assert (code, outcomes.count("failure"), outcomes.count("skipped")) == (1, 1, untested + 3 + 3)
    assert "FAILED none.yaml::seed 4" in out


@pytest.mark.slow
@pytest.mark.parametrize(("other", "code"), [("calm.yaml", 1), ("kill.yaml", 0)])
def test_pytest_fails_only_if_no_file_called_the_component(other: str, code: int) -> None:
    exit_code, outcomes, out = run_pytest("quiet.yaml", other, "--swarmsim-component=eager:Eager")

    assert (exit_code, outcomes, out.count("`Eager`")) == (code, ["passed", "passed"], code)


def test_a_file_of_the_regression_suite_need_not_call_the_component(command: Command) -> None:
    files = sorted(shipped.SUITE.glob("api/*.yaml"))
    first, second = (shlex.quote(str(file)) for file in files[:2])

    assert swarmsim.run(files[0], components=["eager:Eager"]).passed
    assert command(f"test {first} -j1 {USING}").code == 0
    assert command(f"test {first} kill.yaml -j1 {USING}").code == 0
    assert command(f"test {first} {second} -j1 {USING}").code == 1
