"""Every command protects its inputs, checks its outputs first, and refuses a file that is too large.

A new command needs a line in `LINES` or `WITHOUT_FILES`. Its options are then found and tested automatically.
"""

import gzip
import json
import re
import shutil
import tracemalloc
from pathlib import Path

import pytest

from swarmsim.cli.app import all_commands
from swarmsim.cli.commands.list import ListTopic
from swarmsim.cli.commands.output import divert_text
from swarmsim.cli.commands.parsing import SCRIPT_COMMANDS
from tests.support.command import Command
from .conftest import TESTDATA

COMMANDS = all_commands()
#: The arguments of a short run of each command, and the file that they make it read.
LINES = {
    "plan": ("app.yml --from next.stack --seed 1", "next.stack"),
    "survive": ("app.yml --failure gone:w1 --seed 1 -j1", "app.yml"),
    "run": ("app.yml -q", "app.yml"),
    "test": ("app.yml -j1", "app.yml"),
    "validate": ("app.yml", "app.yml"),
    "import": ("hosts", "hosts"),
    "times": ("hosts", "hosts"),
    "why": ("app.yml api", "app.yml"),
    "diff": ("app.yml tiny.yaml", "app.yml"),
    "sweep": ("app.yml --seed 1 -j1", "app.yml"),
    "replay": ("trace.jsonl", "trace.jsonl"),
    "serve": ("app.yml", "app.yml"),
    "learn": ("tiny.yaml --check", "tiny.yaml"),
    "play": ("app.yml --no-browser", "app.yml"),
    "site": ("site --lessons tiny.yaml", "tiny.yaml"),
    "explore": ("app.yml --seed 1 -j1", "app.yml"),
    "shrink": ("app.yml", "app.yml"),
    "lab check": ("class/raft.py --stage 1 --seed 1 -j1", "class/raft.py"),
    "lab play": ("class/raft.py --no-browser", "class/raft.py"),
    "lab grade": ("raft class --stage 1 --seed 1 -j1", "class/raft.py"),
}
#: These read no file of the user's, and have no option that names one.
WITHOUT_FILES = ("new", "env", "inject", "experiment", "docs", "list", "examples", "schema", "lab start")

FILE_OPTIONS = [
    (name, param.opts[0], getattr(param.callback, "__wrapped__", None) is divert_text)
    for name, command in COMMANDS.items()
    for param in command.params
    if param.param_type_name == "option" and (param.metavar or "").endswith("FILE")
]
OUTPUTS = [(name, flag) for name, flag, is_output in FILE_OPTIONS if is_output]
WITH_JSON = [name for name, flag in OUTPUTS if flag == "--json"]


def line(name: str) -> str:
    return f"{name} {LINES[name][0]}"


@pytest.fixture(autouse=True)
def inputs(command: Command) -> None:
    command("lab start raft class")
    shutil.copy(TESTDATA / "486a5c8.jsonl", "trace.jsonl")
    Path("deploy.sh").write_text("#!/bin/sh\ntouch ran\n")
    Path("deploy.sh").chmod(0o755)


def test_every_command_is_tested_here() -> None:
    assert sorted([*LINES, *WITHOUT_FILES]) == sorted(COMMANDS)


def test_every_command_is_listed(command: Command) -> None:
    assert sorted(re.findall(r"(?m)^(.+?)  +[A-Z]", command("list commands").out)) == sorted(COMMANDS)


@pytest.mark.parametrize("topic", ListTopic)
def test_a_listed_entry_can_be_described(command: Command, topic: str) -> None:
    names = [row.partition("  ")[0] for row in command(f"list {topic}").out.splitlines()]

    for name in names[:1] if topic in ("scenarios", "lessons") else names:
        code, out, _ = command(f"list {topic} '{name}'")
        assert (code, len(out.split()) > 2) == (0, True), name


def test_a_command_with_many_seeds_has_the_common_options() -> None:
    for name, command in COMMANDS.items():
        flags = {flag for param in command.params for flag in param.opts}
        takes_range = any(param.opts[0] == "--seeds" for param in command.params)

        assert not takes_range or flags >= {"--seed", "--jobs", "--json", "--force"}, name


@pytest.mark.parametrize(("name", "flag"), OUTPUTS)
def test_an_output_never_replaces_an_input(command: Command, name: str, flag: str) -> None:
    source = Path(LINES[name][1])
    before = source.read_bytes()

    assert command(f"{line(name)} {flag} {source} --force")[:2] == (2, "")
    assert source.read_bytes() == before


@pytest.mark.parametrize(("name", "flag"), [output for output in OUTPUTS if output[0] in SCRIPT_COMMANDS])
def test_an_output_never_replaces_the_script(command: Command, name: str, flag: str) -> None:
    assert command(f"{line(name)} {flag} deploy.sh --force -- ./deploy.sh")[:2] == (2, "")
    assert Path("deploy.sh").read_text().startswith("#!")
    assert Path("ran").exists() is False


@pytest.mark.parametrize(("name", "flag"), OUTPUTS)
def test_an_output_is_checked_before_the_run(command: Command, name: str, flag: str) -> None:
    update = "--update-baseline" if flag == "--baseline" else ""  # otherwise, it is no output

    code, out, err = command(f"{line(name)} {flag} vars/report.svg {update}")

    assert code == 2, err
    assert out == "", err
    assert "vars/report.svg: cannot be " in err, err


@pytest.mark.parametrize(("name", "flag"), [*((name, "") for name in LINES), *(option[:2] for option in FILE_OPTIONS)])
def test_a_huge_file_is_refused_without_reading_all_of_it(command: Command, name: str, flag: str) -> None:
    huge = Path("huge.svg" if flag else LINES[name][1])
    with huge.open("wb") as file:
        file.truncate(1 << 30)

    tracemalloc.start()
    try:
        code, out, err = command(f"{line(name)} {flag} {huge}" if flag else line(name))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()

    assert code == (1 if (name, flag) == ("lab grade", "") else 2)  # the other students are still graded
    assert str(huge) in out + err
    assert (peak < 200 << 20) is True
    assert huge.stat().st_size == 1 << 30


@pytest.mark.parametrize(("byte", "reason"), [(b"x", "line 1 is longer than the limit"), (b"\n", "lines are empty")])
def test_the_limits_apply_to_a_trace_after_it_is_decompressed(command: Command, byte: bytes, reason: str) -> None:
    Path("trace.gz").write_bytes(gzip.compress(byte * (1 << 20)) * 20)

    code, _, err = command("replay trace.gz")

    assert code == 2
    assert reason in err


@pytest.mark.slow
def test_all_commands_can_share_one_json_file(command: Command) -> None:
    Path("dump.json").write_text('{"ID": "m1", "Spec": {"Role": "manager"}, "Description": {"Hostname": "m1"}}')
    lines = [f"{'why dump.json' if name == 'why' else line(name)} --json report.json" for name in WITH_JSON]
    lines += [f"{line(name)} --json report.json -- ./deploy.sh" for name in WITH_JSON if name in SCRIPT_COMMANDS]
    previous = None

    for text in [*lines, lines[0]]:
        code, _, err = command(text)
        report = json.loads(Path("report.json").read_text())

        assert code in (0, 1) and report != previous, err
        previous = report


def test_the_json_of_another_command_does_not_replace_a_baseline(command: Command) -> None:
    command(f"{line('survive')} --baseline baseline.json --update-baseline")

    code, _, err = command(f"{line('run')} --json baseline.json")

    assert code == 2
    assert "is a baseline of survive" in err


@pytest.mark.parametrize("name", [name for name in WITH_JSON if name != "survive"])
def test_a_report_that_may_be_a_baseline_of_an_earlier_release_is_kept(command: Command, name: str) -> None:
    baseline = Path(shutil.copy(TESTDATA / "earlier-outputs" / "04f7a81-survive-json.txt", "baseline.json"))
    before = baseline.read_bytes()

    code, _, err = command(f"{line(name)} --json baseline.json")

    assert code == 2
    assert "--force" in err
    assert baseline.read_bytes() == before


def test_force_replaces_a_baseline_of_an_earlier_release(command: Command) -> None:
    shutil.copy(TESTDATA / "earlier-outputs" / "04f7a81-survive-json.txt", "baseline.json")

    assert command(f"{line('run')} --json baseline.json --force").code == 0
    assert "digest" in json.loads(Path("baseline.json").read_text())


def test_a_file_in_the_way_of_the_default_folder_costs_only_the_figure(command: Command) -> None:
    Path("out").write_text("notes")

    by_default, named = command("run tiny.yaml"), command("run tiny.yaml --out out")

    assert by_default.code == 0
    assert by_default.err.startswith("warning: no figure was written")
    assert (named.code, Path("out").read_text()) == (2, "notes")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["explore app.yml --seed 1 -j1", "serve app.yml"])
def test_a_failure_is_saved_elsewhere_if_the_default_folder_is_a_file(command: Command, name: str) -> None:
    Path("out").write_text("notes")

    code, out, err = command(f"{name} -- false")

    (saved,) = Path("out-2").iterdir()
    assert code == 1
    assert "warning: out is not a folder" in err
    assert Path("out").read_text() == "notes"
    assert f" {saved} " in out
    assert command(f"validate {saved}").code == 0


def test_explore_refuses_a_file_in_the_way_only_if_the_folder_was_named(command: Command) -> None:
    Path("out").write_text("notes")

    assert (command(line("explore")).code, command(f"{line('explore')} --out out").code) == (0, 2)


def test_a_file_in_the_way_of_a_lab_log_costs_neither_the_file_nor_the_score(command: Command) -> None:
    notes = Path("out/raft-elections.txt")
    notes.parent.mkdir()
    notes.write_text("notes")

    by_default, named = command(f"{line('lab check')} --json -"), command(f"{line('lab check')} --out out")

    (submission,) = json.loads(by_default.out)["submissions"]
    assert (by_default.code, submission["score"], submission["stages"][0]["state"]) == (
        1,
        None,
        "FAIL",
    )  # with few seeds
    assert f"warning: {notes}: " in by_default.err
    assert (named.code, named.out, notes.read_text()) == (2, "", "notes")


@pytest.mark.parametrize("name", COMMANDS)
def test_the_shell_completes_commands_and_options(command: Command, monkeypatch: pytest.MonkeyPatch, name: str) -> None:
    def complete(words: str) -> list[str]:
        monkeypatch.setenv("_SWARMSIM_COMPLETE", "complete_bash")
        monkeypatch.setenv("COMP_WORDS", f"swarmsim {words}")
        monkeypatch.setenv("COMP_CWORD", str(len(words.split())))
        code, out, err = command("")
        assert (code, err) == (0, "")
        return out.split()

    assert name.rsplit(maxsplit=1)[-1] in complete(name[:-1])
    assert complete(f"{name} --hel") == ["--help"]


@pytest.mark.parametrize("file", ["api.env", "key.pem", "vars", "first_node_index.py"])
def test_a_huge_file_that_another_one_names_is_refused_for_its_size(command: Command, file: str) -> None:
    with open(file, "wb") as stream:
        stream.truncate(1 << 30)

    code, _, err = command("run app.yml --env-file vars --with-component first_node:First")

    assert code == 2
    assert re.search(rf"{file}: .*larger than the limit of \d+ MiB$", err)
