"""A log of another release opens although a default has changed, but not for other files or options.

Each file in `testdata/releases` joins the logs that all releases with its options wrote, without their long records.
"""

import json
import shutil
from pathlib import Path

import pytest

import swarmsim
from swarmsim.runner.batch.fingerprint import fingerprint, source_version
from swarmsim.scenario.run_spec import RunSpec
from tests.support.command import Command

pytestmark = pytest.mark.slow

BUILT_IN = "explore --without persist-log --seeds 2 --out ''"
STACK = "explore app.yml --workers 2 --seeds 2 --out ''"
STAND_INS = "explore one.yml --stand-in-env --seeds 2 --out ''"
RATES = "sweep one.yml --env PW=hunter22 --mtbf 300d --mttr 1h --seeds 1"
EXAMPLE = "sweep worker-crash --seeds 1"


@pytest.fixture(autouse=True)
def _released(command: Command) -> None:
    shutil.copytree(Path(__file__).parent / "testdata" / "releases", ".", dirs_exist_ok=True)


def headers(name: str) -> list[str]:
    lines = Path(f"{name}.jsonl").read_text().splitlines(keepends=True)
    return [line for line in lines if {"log", "draws"} & json.loads(line).keys()]


def assert_opens(command: Command, line: str, old: str) -> None:
    Path("log").write_text(old)

    assert command(f"{line} --jobs 1 --log log").code != 2

    assert Path("log").read_text().startswith(old)
    header, _record = Path("log").read_text().removeprefix(old).splitlines()
    assert json.loads(header)["swarmsim"] == source_version()


def assert_refused(command: Command, line: str, old: str) -> None:
    Path("log").write_text(old)

    ran = command(f"{line} --jobs 1 --log log")

    assert ran.code == 2
    assert "log: was written" in ran.err
    assert "delete" not in ran.err
    assert Path("log").read_text() == old


@pytest.mark.parametrize(
    ("name", "line"),
    [("built-in", BUILT_IN), ("stack", STACK), ("stand-ins", STAND_INS), ("rates", RATES), ("example", EXAMPLE)],
)
def test_logs_of_all_releases_keep_their_lines_and_their_runs_are_repeated(
    name: str, line: str, command: Command
) -> None:
    assert_opens(command, line, Path(f"{name}.jsonl").read_text())


@pytest.mark.parametrize(
    ("name", "line", "now", "before"),
    [
        ("stack", STACK, '"w2": {"labels"', '"m1": {"labels"'),
        ("stand-ins", STAND_INS, '"pw"', '"stand-in"'),
        ("rates", RATES, '"workers": []', '"workers": ["w1"]'),
    ],
)
def test_log_opens_if_its_release_assumed_something_else(
    name: str, line: str, now: str, before: str, command: Command
) -> None:
    header = headers(name)[0]
    assert now in header
    stored = json.loads(header.replace(now, before))
    # A slow hash is salted with the subject, so use the fast one of the first releases.
    stored["inputs"]["files"] = fingerprint([RunSpec(line.split()[1]).adding(stand_in_env=True).load]).files

    assert_opens(command, line, json.dumps(stored) + "\n")


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("built-in", "explore"),
        ("built-in", "explore --without pre-vote"),
        ("built-in", "explore worker-crash --without persist-log"),
        ("stack", "explore app.yml"),
        ("stack", "explore app.yml --workers 2 --label w1:disk=ssd"),
        ("stand-ins", "explore one.yml --stand-in-env --env PW=other"),
        ("rates", RATES.replace("300d", "200d")),
        ("rates", RATES.replace("hunter22", "other")),
        ("rates", f"{RATES} --workers 2"),
        ("example", "sweep leader-crash"),
        ("example", f"{EXAMPLE} --set services.web.deploy.replicas=3"),
        ("example", f"{EXAMPLE} --set cluster.managers=3,5"),
        ("example", f"{EXAMPLE} --crash w2@1s"),
        ("example", f"{EXAMPLE} --without persist-log"),
    ],
)
def test_log_of_another_release_is_refused_for_other_options(name: str, line: str, command: Command) -> None:
    for header in (headers(name)[0], headers(name)[-1]):
        assert_refused(command, line, header)


def test_log_of_another_release_is_refused_after_a_change_to_the_users_file(command: Command) -> None:
    Path("app.yml").write_text(Path("app.yml").read_text().replace("nginx", "httpd"))

    assert_refused(command, STACK, headers("stack")[-1])


def test_log_of_other_services_is_not_taken_for_that_of_the_built_in_ones(command: Command) -> None:
    assert_refused(command, BUILT_IN, headers("built-in")[-2].replace('"db"', '"api"'))


def test_log_of_this_version_must_have_the_same_defaults(command: Command) -> None:
    header = json.loads(headers("built-in")[-2]) | {"swarmsim": source_version()}

    assert_refused(command, BUILT_IN, json.dumps(header) + "\n")


def test_option_is_noticed_in_the_log_of_an_example_that_has_not_changed(command: Command) -> None:
    command(f"{EXAMPLE} --set services.web.deploy.replicas=2 --jobs 1 --log own")
    old = Path("own").read_text().replace(source_version(), "0.1.0+other")

    assert_refused(command, EXAMPLE, old)


def test_scenario_that_was_made_from_a_shipped_stack_file_can_be_logged() -> None:
    scenario = swarmsim.load("shop", workers=3, without="pre-vote")

    swarmsim.run_grid(scenario, {"duration": ["1s"]}, [1], jobs=1, log="log")

    assert len(Path("log").read_text().splitlines()) == 2
