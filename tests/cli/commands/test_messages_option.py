"""`run --messages` draws a sequence diagram in place of the figure, and changes nothing else."""

import re
from pathlib import Path

import pytest

from tests.support.command import Command


def title_of(path: str) -> str:
    return re.findall(r"<title>(.*?)</title>", Path(path).read_text(encoding="utf-8"))[0]


def test_the_report_gains_only_the_option_for_the_next_page(command: Command) -> None:
    plain = command("run leader-crash -o a.svg")
    drawn = command("run leader-crash -o a.svg --messages raft")
    [added] = [line for line in drawn.out.splitlines() if line not in plain.out.splitlines()]

    assert (drawn.code, drawn.out.replace(added + "\n", "")) == (plain.code, plain.out)
    assert command(f"run leader-crash -q -o b.svg {added[added.index('--messages') :]}").code == 0
    assert title_of("a.svg") != title_of("b.svg")


def test_a_period_can_start_at_an_anchor(command: Command) -> None:
    command("run tiny.yaml --set duration=9s --crash m1@2s+3s -q -o a.svg --messages raft@crash.end+1s+1s")

    assert "from 6.000 s" in title_of("a.svg")


def test_the_first_task_of_a_job_is_in_slot_0(command: Command) -> None:
    job = "{image: migrate, x-sim: {run: 5s}, deploy: {mode: replicated-job}}"
    Path("job.yaml").write_text(f"cluster: {{managers: 1}}\nservices: {{migrate: {job}}}", encoding="utf-8")

    assert command("run job.yaml -q -o a.svg --messages migrate.0").code == 0
    assert title_of("a.svg").startswith("migrate.0 reaches RUNNING")


def test_an_idle_period_says_that_messages_were_skipped(command: Command) -> None:
    ran = command("run worker-crash -q -o a.svg --messages raft@55s+2s")

    assert ran.code == 0
    assert "probes: exact" in ran.text
    assert "probes: exact" in title_of("a.svg")


@pytest.mark.parametrize(
    "value", ["rafts", "db.1", "web.0", "raft@", "raft@5", "raft@5s+0s", "raft@5s+1s+1s", "raft@nope", "raft@9h"]
)
def test_a_bad_value_gets_one_line_before_the_run(command: Command, value: str) -> None:
    ran = command(f"run worker-crash -o a.svg --messages {value}")

    assert (ran.code, ran.out, len(ran.err.splitlines()), Path("a.svg").exists()) == (2, "", 1, False)
