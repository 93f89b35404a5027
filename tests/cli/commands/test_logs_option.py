"""`run --logs` draws the Raft logs in place of the figure, and changes nothing else."""

from pathlib import Path

import pytest

from tests.support.command import Command
from .test_messages_option import title_of


def test_the_report_and_its_digest_are_those_of_the_usual_figure(command: Command) -> None:
    plain = command("run leader-crash -o a.svg")
    drawn = command("run leader-crash -o a.svg --logs 0s,crash+1s,end")

    assert (drawn.code, drawn.out) == (plain.code, plain.out)
    assert all(name in title_of("a.svg") for name in ("0 s", "crash + 1s", "the end"))


def test_a_moment_that_does_not_occur_is_left_out_with_a_note(command: Command) -> None:
    Path("a.yaml").write_text("cluster: {managers: 3, raft: textbook}\n", encoding="utf-8")

    for moments in ("0s,9h", "9h"):
        ran = command(f"run a.yaml -q -o a.svg --logs {moments}")

        assert ran.code == command("run a.yaml -q").code
        assert "`9h`" in ran.text
        assert "9h" not in title_of("a.svg")


@pytest.mark.parametrize(
    "options",
    [
        *(f"--logs {value}" for value in ("''", "5", "0s,,end", "nope", "9h", "end+1s", "1s,2s,3s,4s,5s,6s,7s")),
        "--logs end --messages raft",
        "--logs end --out ''",
    ],
)
def test_a_bad_value_gets_one_line_before_the_run(command: Command, options: str) -> None:
    ran = command(f"run worker-crash -o a.svg {options}")

    assert (ran.code, ran.out, len(ran.err.splitlines()), Path("a.svg").exists()) == (2, "", 1, False)
    assert "--logs" in ran.err
