"""Each command ends on its answer, and colors it on a terminal."""

import io
import re
from pathlib import Path

import pytest

from swarmsim.cli.app import main
from swarmsim.cli.commands.output import echo


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def lines_of(command: str, capsys: pytest.CaptureFixture[str]) -> list[str]:
    main(command.split())
    return capsys.readouterr().out.splitlines()


@pytest.mark.slow
def test_explore_ends_on_the_failure_and_has_its_coverage_behind_all(capsys: pytest.CaptureFixture[str]) -> None:
    command = "explore --without persist-log --seeds 1..2 -j1"

    lines, everything = lines_of(command, capsys), lines_of(f"{command} --all", capsys)

    assert lines[-2] == everything[-2] == "  again: swarmsim run out/explore-2.yaml"
    assert [any("situations" in line for line in each) for each in (lines, everything)] == [False, True]


def test_sweep_ends_on_its_best_variant_and_a_run_that_failed(capsys: pytest.CaptureFixture[str]) -> None:
    path = "services.web.deploy.restart_policy.delay"

    lines = lines_of(f"sweep worker-crash --set {path}=1s,30s --seeds 1..2 -j1 --output=", capsys)

    assert lines[-6].startswith(f"The median of the longest recovery time (s) is lowest with {path}=1s: ")
    assert lines[-5].startswith(f"It is highest with {path}=30s: ")
    assert lines[-4] == "These seeds do not prove that any variant differs from the first."
    assert lines[-3] == "2 of 4 runs did not pass."
    assert lines[-2].startswith(f"again: swarmsim run worker-crash --set {path}=30s")


def test_why_ends_on_the_causes_of_the_outage(capsys: pytest.CaptureFixture[str]) -> None:
    lines = lines_of("why worker-crash web --at 20s", capsys)

    assert lines[-3] == "this outage, so far:"
    assert lines[-1] == "   = For 11.8 s the managers had not noticed that w1 was off."


def test_a_closed_standard_output_is_no_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdout", None)

    assert main(["run", "worker-crash", "--quiet"]) == 0


@pytest.mark.parametrize(
    ("line", "word"),
    [
        ("FAIL: web was not restored", "FAIL"),
        ("a.yaml  PASS     5 seeds", "PASS"),
        ("error[pinned]: db does not come back", "error"),
        ("warning: [b]swarm[/b] ignores depends_on", "warning"),
        ("m3 marks all 5 nodes UNKNOWN", None),
    ],
)
def test_only_the_verdict_of_a_line_is_colored(line: str, word: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM", "xterm-256color")
    monkeypatch.delenv("NO_COLOR", raising=False)
    colored, plain = Terminal(), Terminal()

    echo(line, colored)
    monkeypatch.setenv("NO_COLOR", "1")
    echo(line, plain)

    assert re.findall(r"\x1b\[[\d;]+m(.*?)\x1b\[0m", colored.getvalue()) == ([word] if word else [])
    assert re.sub(r"\x1b\[[\d;]*m", "", colored.getvalue()) == plain.getvalue() == line + "\n"
