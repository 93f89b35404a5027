"""`times` and `import` save measured times, and `run` and `survive` use them."""

import json
import subprocess
from pathlib import Path

import pytest

from tests.real.task_histories import dump, tasks_of
from tests.support.command import Command
from tests.tools.serve.clients import needs_cli

STACK = """\
version: "3.8"
services:
  pinned:
    image: bb:3
    healthcheck: {test: [CMD, "true"], interval: 1s, start_period: 30s}
  stubborn: {image: "bb:3", stop_grace_period: 6s}
  new: {image: "bb:3"}
"""


@pytest.fixture(autouse=True)
def files(command: Command) -> None:
    Path("dump.json").write_text(json.dumps(dump("update")))
    Path("site.yml").write_text(STACK)


def test_the_file_has_only_names_and_times(command: Command) -> None:
    ran = command("times dump.json")

    lines = [line for line in ran.out.splitlines() if not line.startswith("#")]
    assert [line.split(":")[0].strip() for line in lines] == [
        *("x-sim-times", "agent", "first", "pinned", "plain", "stubborn", "web")
    ]
    assert "bb:" not in ran.out and "httpd" not in ran.out
    assert "Every stop of stubborn takes the whole grace period" in ran.err


def test_the_file_is_refreshed_unless_the_user_has_added_to_it(command: Command) -> None:
    assert [command("times dump.json -o times.yml").code for _ in range(2)] == [0, 0]
    edited = Path("times.yml").read_text() + "services: {web: {user: root}}\n"
    Path("times.yml").write_text(edited)

    assert [command(f"times dump.json -o {name}").code for name in ("times.yml", "site.yml")] == [2, 2]
    assert (Path("times.yml").read_text(), Path("site.yml").read_text()) == (edited, STACK)


@pytest.mark.parametrize(
    ("options", "error"),
    [("--stack blog", "no stack `blog`; its stacks are shop"), ("--file-version 3.3", "only with 3.4 to")],
)
def test_a_wrong_option_is_refused(command: Command, options: str, error: str) -> None:
    ran = command(f"times dump.json {options}")

    assert ran.code == 2
    assert ran.out == ""
    assert error in ran.err


def test_nothing_is_written_if_no_time_can_be_measured(command: Command) -> None:
    objects = dump("update")
    for task in tasks_of(objects):
        del task["CreatedAt"]
    Path("dump.json").write_text(json.dumps(objects))

    ran = command("times dump.json -o times.yml")

    assert (ran.code, Path("times.yml").exists()) == (2, False)
    assert "a timestamp is missing" in " ".join(ran.err.split())


@needs_cli
def test_docker_accepts_the_file_and_deploys_the_same_stack(command: Command) -> None:
    command("times dump.json --file-version 3.8 -o times.yml")
    config = ["docker", "stack", "config", "-c", "site.yml"]

    with_times, without = (subprocess.check_output(config + more, text=True) for more in (["-c", "times.yml"], []))

    assert with_times == without


def test_run_uses_the_file_and_does_not_call_a_measured_stop_unused(command: Command) -> None:
    command("times dump.json -o times.yml --file-version 3.8")

    ran = command("run site.yml -c times.yml --strict --out ''")

    text = " ".join(ran.out.split())
    assert ran.code == 0
    assert "pinned healthy after 19.7 s (measured from 1 task)" in text
    assert "new runs after" in text and "(assumed)" in text


def test_survive_reports_a_container_that_is_always_killed_but_raises_no_grace_period(command: Command) -> None:
    command("times dump.json -o times.yml --file-version 3.8")

    command("survive site.yml -c times.yml --failure update --seeds 1 --jobs 1 --json out.json --fix fix.yml")

    report = json.loads(Path("out.json").read_text())
    [killed] = [finding for finding in report["findings"] if finding["cause"] == "killed"]
    assert [symptom["service"] for symptom in killed["services"]] == ["stubborn"]
    assert [report["times"][name]["start"]["source"] for name in ("pinned", "new")] == ["measured", "assumed"]
    assert "stop_grace_period" not in Path("fix.yml").read_text()
    assert "times.yml" not in Path("fix.yml").read_text()


@pytest.mark.slow
def test_an_imported_swarm_keeps_its_measured_times(command: Command) -> None:
    command("import dump.json -o swarm.yaml")

    command("survive swarm.yaml --failure update --seeds 1 --jobs 1 --json out.json")

    [update] = json.loads(Path("out.json").read_text())["failures"]
    assert update["services"]["shop_pinned"]["down"] == pytest.approx(2 + 4.3 + 19.7, abs=1)


def test_a_refresh_keeps_the_times_that_the_swarm_no_longer_shows(command: Command) -> None:
    Path("later.json").write_text(json.dumps(dump("leader-change")))
    command("times dump.json -o times.yml --file-version 3.8")

    ran = command("times later.json -o times.yml")

    assert "Kept the earlier times of" in ran.err
    assert 'version: "3.8"' in Path("times.yml").read_text()
    assert "listen" in next(line for line in Path("times.yml").read_text().splitlines() if "pinned:" in line)
