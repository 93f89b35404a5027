"""The command after `--` is checked before anything runs, and the files that it names are never overwritten."""

import os
from pathlib import Path
from typing import Any

import pytest

from swarmsim.errors import SwarmsimError
from swarmsim.tools.scripts.executable import check_can_start, named_files
from tests.tools.scripts.runs import sh

SCRIPT = b"#!/bin/sh\nexit 0\n"
COMMANDS = ("run", "test", "explore", "shrink", "serve")


@pytest.fixture(autouse=True)
def folder(cli: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "app.yml").write_text("services: {web: {image: shop}}")
    (tmp_path / "bin").mkdir()
    for name in ("go.sh", "bin/release"):
        write(name, SCRIPT)
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{tmp_path}/bin")


def write(name: str, content: bytes, mode: int = 0o755) -> None:
    Path(name).write_bytes(content)
    Path(name).chmod(mode)


@pytest.mark.parametrize("name", COMMANDS)
def test_no_output_replaces_the_script(cli: Any, name: str) -> None:
    option = "-o" if name in ("shrink", "serve") else "--json"

    code, output = cli(f"{name} app.yml --force {option} go.sh -- ./go.sh")

    assert (code, Path("go.sh").read_bytes()) == (2, SCRIPT)
    assert "is an input of this command" in output


@pytest.mark.parametrize(
    ("arguments", "file"),
    [
        (["sh", "go.sh"], "go.sh"),
        (["release"], "bin/release"),
        (["timeout", "5", "release"], "bin/release"),
        (["sh", "-c", "true&&./go.sh;true"], "go.sh"),
        (["sh", "-c", "cat 'my notes'"], "my notes"),
        (["release", "my notes"], "my notes"),
        (["release", "--file=my notes"], "my notes"),
        (["release", "-capp.yml"], "app.yml"),
    ],
)
def test_every_file_that_the_command_names_is_an_input(arguments: list[str], file: str) -> None:
    write("my notes", b"", 0o644)

    assert any(os.path.samefile(file, named) for named in named_files(arguments))


@pytest.mark.parametrize(
    ("content", "cause"),
    [
        (b"#!/bin/sh\r\nexit 0\r\n", "CRLF"),
        (b"#!/bin/sh -e\r\nexit 0\r\n", "CRLF"),
        (b"#!/usr/bin/env sh\r\nexit 0\r\n", "CRLF"),
        (b"#!/no/such/bash\n", "/no/such/bash, does not exist"),
        (b"#!/usr/bin/env no-such-shell\n", "no-such-shell, is not on PATH"),
        (b"#!\n", "names no interpreter"),
        (b"\xef\xbb\xbf" + SCRIPT, "BOM"),
        (SCRIPT.decode().encode("utf-16"), "BOM"),
        (b"exit 0\n", "not a shebang .* -- sh ./bad"),
        (b"\n" + SCRIPT, "not a shebang"),
    ],
)
def test_a_script_that_cannot_start_is_refused_with_the_cause(content: bytes, cause: str) -> None:
    write("bad", content)

    with pytest.raises(SwarmsimError, match=f"^./bad: cannot be run: .*{cause}"):
        check_can_start(["./bad"])


@pytest.mark.parametrize(
    ("script", "advice"),
    [
        ("go.sh prod", "write -- ./go.sh prod"),
        ("./plain", "chmod +x ./plain"),
        ("./bin", "it is a folder"),
        ("./gone.sh", "there is no such file"),
        ("no-such-program", "no such program on PATH"),
        ("sh gone.sh", "gone.sh: cannot be run: there is no such file"),
        ("sh windows", "dos2unix windows"),
        ("'./go.sh prod'", "leave out the quotes: -- ./go.sh prod"),
        ("'./go.sh && true'", "write -- sh -c './go.sh && true'"),
        ("TAG=2 ./go.sh", "write -- env TAG=2 ./go.sh"),
        ("--seed 1 ./go.sh", "options before --"),
    ],
)
def test_a_mistake_in_the_command_gets_advice(cli: Any, script: str, advice: str) -> None:
    write("plain", SCRIPT, 0o644)
    write("windows", b"exit 0\r\n")

    code, output = cli(f"run app.yml -- {script}")

    assert code == 2
    assert advice in output


@pytest.mark.parametrize("name", COMMANDS)
def test_every_command_checks_the_script_first(cli: Any, name: str) -> None:
    write("windows", b"#!/usr/bin/env sh\r\n")

    code, output = cli(f"{name} app.yml -- ./windows")

    assert (code, len(output.splitlines())) == (2, 1)
    assert "CRLF" in output


@pytest.mark.parametrize(
    "content", [b"#! /bin/sh -e\n", b"#!/usr/bin/env sh\n", b"#!/usr/bin/env -S sh -e\n", b"#!/bin/sh\n: 'a\r\n'\n"]
)
def test_a_script_that_can_start_is_accepted(content: bytes) -> None:
    write("good", content)

    assert [check_can_start(command) for command in (["./good"], ["sh", "good"], ["sh", "-c", "x"])] == [None] * 3


def test_a_command_from_python_gets_the_same_message() -> None:
    write("windows", b"#!/bin/sh\r\n")

    with pytest.raises(SwarmsimError, match="CRLF"):
        sh("", shell="./windows")


@pytest.mark.parametrize(
    ("line", "corrected"),
    [
        *((f"{command} app.yml ./go.sh", f"{command} app.yml -- ./go.sh") for command in COMMANDS),
        ("run app.yml go.sh --prod", "run app.yml -- ./go.sh --prod"),
        ("explore app.yml ./go.sh prod --seeds 1..3", "explore app.yml --seeds 1..3 -- ./go.sh prod"),
        ("test app.yml --seeds 1 sh go.sh", "test app.yml --seeds 1 -- sh go.sh"),
        ("test app.yml bin/release", "test app.yml -- bin/release"),
        ("serve ./go.sh", "serve -- ./go.sh"),
        ("explore ./go.sh", "explore FILE -- ./go.sh"),
    ],
)
def test_a_script_without_the_separator_gets_the_corrected_command(cli: Any, line: str, corrected: str) -> None:
    code, output = cli(line)

    assert code == 2
    assert output.endswith(f"write: swarmsim {corrected}\n")


def test_a_script_after_the_separator_is_not_read_as_the_missing_file(cli: Any) -> None:
    code, output = cli("run -- ./no_retry.sh")

    assert code == 2, output
    assert "a file is missing" in output, output


def test_a_scenario_is_not_mistaken_for_a_script(cli: Any) -> None:
    write("scenario", b"#!/usr/bin/env -S swarmsim run\ncluster: {managers: 1}\nduration: 1s\n")

    assert cli("run scenario -q")[0] == 0
