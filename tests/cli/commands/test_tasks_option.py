"""`run --tasks` draws a service's tasks in place of the figure, and changes nothing else."""

from pathlib import Path

import pytest

from tests.support.command import Command
from .test_messages_option import title_of


@pytest.mark.parametrize("value", ["web", "web@5s", "web@crash+0s+30s", "web@5s+9h"])
def test_the_report_and_its_digest_are_those_of_the_usual_figure(command: Command, value: str) -> None:
    plain = command("run worker-crash -o a.svg")
    drawn = command(f"run worker-crash -o a.svg --tasks {value}")

    assert (drawn.code, drawn.out) == (plain.code, plain.out)
    assert title_of("a.svg").startswith("web:")


def test_a_period_after_the_end_is_replaced_by_the_whole_run_with_a_note(command: Command) -> None:
    Path("a.yaml").write_text("cluster: {managers: 1}\nservices: {web: {image: web}}\n", encoding="utf-8")

    ran = command("run a.yaml -q -o a.svg --tasks web@9h")

    assert (ran.code, "`9h`" in ran.text, Path("a.svg").exists()) == (0, True, True)


@pytest.mark.parametrize("value", ["''", "wbe", "web@", "web@5s+0s", "web@nope", "web --logs end", "web --out ''"])
def test_a_bad_value_gets_one_line(command: Command, value: str) -> None:
    ran = command(f"run worker-crash -o a.svg --tasks {value}")

    assert (ran.code, ran.out, len(ran.err.splitlines()), Path("a.svg").exists()) == (2, "", 1, False)
    assert "--tasks" in ran.err
