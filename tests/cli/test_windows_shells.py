"""Quoting, patterns, encodings, pipes and `NUL` as on Windows, imitated on any system."""

import errno
import io
import os
import sys
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace
from typing import NoReturn

import pytest

from swarmsim import files, text
from swarmsim.cli import app
from swarmsim.cli.commands import output, parsing
from swarmsim.errors import install_command
from swarmsim.terminal import make_encodable
from tests.support.command import Command

SCENARIO = "cluster: {managers: 1, workers: 0}\nservices: {web: {image: nginx}}\nduration: 20s\n"


class WindowsSys:
    platform = "win32"

    def __getattr__(self, name: str) -> object:
        return getattr(sys, name)


@pytest.fixture(autouse=True)
def windows(monkeypatch: pytest.MonkeyPatch) -> None:
    # These quote their hints on import, and later tests read them.
    app.root_command()
    import_module("swarmsim.scenario.docker_import.inspect_output")
    for module in (files, text, parsing):
        monkeypatch.setattr(module, "sys", WindowsSys())


@pytest.mark.parametrize(
    ("argument", "quoted"),
    [
        ("w1@10s+30s", "w1@10s+30s"),
        ("--seeds=1..3", "--seeds=1..3"),
        ("", '""'),
        ("@all", '"@all"'),
        ("it's a&b", '"it\'s a&b"'),
        ('a"&b', '"a""&b"'),
        ("a b\\", '"a b\\\\"'),
        ("loss=5%", '"loss=5%"'),
        ("a%PATH%b", 'a"%"PATH"%"b'),
        ("a$HOME", 'a"$"HOME'),
        ("$a/b", '"$"a/b'),  # right in cmd.exe; docs/install.md says that PowerShell splits it
        ("web:${TAG}", "'web:${TAG}'"),
        ("$(a)&b", '"\\u0024(a)&b"'),
        ("a\nb", '"a\\nb"'),
    ],
)
def test_an_argument_stays_text_in_both_shells(argument: str, quoted: str) -> None:
    assert text.shell_quote(argument) == quoted


def test_printed_paths_have_forward_slashes_and_double_quotes(
    command: Command, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(sys, "executable", r"C:\Jörg\python.exe")

    assert "C:/Jörg/python.exe" in install_command("dask").split()
    assert install_command("dask").endswith(' "dask[distributed]"')
    assert 'swarmsim run "a b.yaml"' in command("new 'a b.yaml'").out


def test_two_single_quotes_are_an_empty_argument(command: Command) -> None:
    Path("a.yaml").write_text(SCENARIO)

    assert command("run a.yaml --out \"''\"").code == 0
    assert os.listdir() == ["a.yaml"]


@pytest.mark.parametrize(
    ("pattern", "code"), [("x[1]/a*", 0), ("**/[a].yaml", 0), ("x[1]/?.yaml", 2), ("x[1]/a* none*.yaml", 2)]
)
def test_a_pattern_names_every_matching_file(command: Command, pattern: str, code: int) -> None:
    Path("x[1]").mkdir()
    Path("x[1]/a.yaml").write_text(SCENARIO)
    Path("x[1]/b.yaml").write_text(SCENARIO + "unknown: 1")

    assert command(f"validate {pattern}").code == code


def test_only_the_names_of_inputs_are_expanded(command: Command) -> None:
    Path("a.yml").touch()
    arguments = ["*", "-c", "*", "--html", "*", "--private-image", "*", "--", "echo", "*"]

    context = app.all_commands()["run"].make_context("run", arguments)

    assert (context.params["file"], *context.params["over"]) == ("a.yml", "a.yml")
    assert (context.params["html"], *context.params["private_image"]) == ("*", "*")
    assert context.meta["command"] == ["echo", "*"]


@pytest.mark.parametrize("encoding", ["cp1252", "cp932", "ascii"])
def test_a_page_is_printed_in_any_encoding(encoding: str, monkeypatch: pytest.MonkeyPatch) -> None:
    printed = io.BytesIO()
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(printed, encoding))

    assert app.main(["docs", "running"]) == 0
    assert b"## Exit codes" in printed.getvalue()


def test_only_the_missing_characters_are_replaced() -> None:
    assert make_encodable("Jörg → 東", io.TextIOWrapper(io.BytesIO(), "cp1252")) == "Jörg -> ?"


def test_a_broken_scenario_in_utf_16_is_found_in_its_folder(command: Command) -> None:
    Path("a.yaml").write_text(SCENARIO)
    Path("b.yaml").write_text(SCENARIO + "timeline: [", encoding="utf-16")

    assert command("validate .").code == 2


@pytest.mark.parametrize("writer", ["swarmsim.analysis.report.page.print_lines", f"{output.__name__}.write_chunks"])
def test_a_closed_pipe_ends_a_command_quietly(command: Command, monkeypatch: pytest.MonkeyPatch, writer: str) -> None:
    def fail(*_: object) -> NoReturn:
        raise OSError(errno.EINVAL, "Invalid argument")

    Path("a.yaml").write_text(SCENARIO)
    monkeypatch.setattr(writer, fail)
    monkeypatch.setattr(app, "_discard_stdout", lambda: None)

    assert command("run a.yaml --out= --json -").code == app.EXIT_BROKEN_PIPE


def test_an_invalid_file_name_is_not_a_closed_pipe() -> None:
    assert not files.is_closed_pipe(OSError(errno.EINVAL, "Invalid argument", "a?.json"))


def test_nul_is_not_taken_for_a_piped_output(
    monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    status = SimpleNamespace(st_ino=0, st_dev=0, st_mode=os.stat(os.devnull).st_mode)
    with monkeypatch.context() as patch:
        patch.setattr(os, "stat", lambda _: status)
        patch.setattr(os, "fstat", lambda _: status)
        files.replace_file(os.devnull, ["report"])

    assert capfd.readouterr() == ("", "")
