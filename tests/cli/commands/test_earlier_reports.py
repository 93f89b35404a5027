"""A command that fails removes its own unedited reports of an earlier run, and changes no other file."""

import json
import os
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, seed, settings
from hypothesis import strategies as st

from swarmsim.cli.commands.checksums import judging_command, with_checksum
from tests.support.command import Command

#: Command lines whose input is missing or wrong, by command.
BAD_INPUTS = {
    "run": "run needs-tag.yml --strict",
    "test": "test missing.yaml",
    "validate": "validate missing.yaml",
    "survive": "survive missing.yml",
    "plan": "plan app.yml --from missing.yml",
    "explore": "explore missing.yaml",
    "lab check": "lab check missing.py",
    "lab grade": "lab grade raft missing",
}
BAD_ARGUMENTS = [
    "run",
    "test",
    "test tiny.yaml --seeds x",
    "test tiny.yaml --no-such-option",
    "run tiny.yaml --set cluster.manager=3",
    "run tiny.yaml --without no-such-rule",
    "plan app.yml",
    "plan app.yml --from app.yml --max-downtime soon",
    "survive app.yml --failure no-such-failure",
    "survive app.yml --update-baseline",
]


def report_of(name: str, format_name: str) -> bytes:
    token = judging_command.set(name)
    chunks = with_checksum(format_name, ['{\n  "a": 1\n}\n' if format_name == "json" else '<testsuite tests="1"/>'])
    judging_command.reset(token)
    return b"".join(chunk if isinstance(chunk, bytes) else chunk.encode() for chunk in chunks)


@pytest.fixture(autouse=True)
def earlier_reports(command: Command) -> None:
    assert command("validate tiny.yaml --junit r.xml --json r.json").code == 0


@pytest.mark.parametrize("name", BAD_INPUTS)
def test_a_command_that_cannot_run_leaves_no_earlier_report_of_its_own(command: Command, name: str) -> None:
    Path("r.xml").write_bytes(report_of(name, "junit"))
    Path("r.json").write_bytes(report_of(name, "json"))

    ran = command(f"{BAD_INPUTS[name]} --junit r.xml --json=r.json")

    assert ran.code == 2
    assert list(Path().glob("r.*")) == []
    assert "removed the report of an earlier run from r.xml" in ran.err


@pytest.mark.parametrize("line", BAD_ARGUMENTS)
def test_a_mistake_in_the_arguments_touches_no_file(command: Command, line: str) -> None:
    Path("r.xml").write_bytes(report := report_of(line.split(maxsplit=1)[0], "junit"))

    assert command(f"{line} --junit r.xml").code == 2

    assert Path("r.xml").read_bytes() == report


@seed(88)
@settings(max_examples=60, suppress_health_check=list(HealthCheck))
@given(data=st.data())
def test_a_failing_command_changes_no_file_but_its_own_unedited_report(command: Command, data: st.DataObject) -> None:
    line = data.draw(st.sampled_from([*BAD_INPUTS.values(), *BAD_ARGUMENTS]))
    name = next(name for name in BAD_INPUTS if line.startswith(name))
    format_name = data.draw(st.sampled_from(["json", "junit"]))
    writer = data.draw(st.just(name) | st.sampled_from(["", *BAD_INPUTS]))
    text = report = report_of(writer, format_name)
    if data.draw(st.booleans()):
        at, removed = data.draw(st.integers(0, len(text))), data.draw(st.integers(0, 2))
        text = text[:at] + data.draw(st.binary(max_size=2)) + text[at + removed :]
    Path("report").write_bytes(text)
    if not os.path.lexists("link"):
        os.symlink("report", "link")
        os.symlink(".", "folder")
    path = data.draw(st.just("report") | st.sampled_from(["link", "folder/report"]))
    expected = {file: file.read_bytes() for file in Path().iterdir() if file.is_file()}
    if (writer, text, path) == (name, report, "report") and line not in BAD_ARGUMENTS:
        del expected[Path("report")], expected[Path("link")]

    assert command(f"{line} --{format_name} {path}").code == 2

    assert {file: file.read_bytes() for file in Path().iterdir() if file.is_file()} == expected


@pytest.mark.parametrize("is_edited", [False, True])
def test_an_edit_in_the_middle_keeps_a_report_of_any_format(command: Command, is_edited: bool) -> None:
    options = (
        "--failure update --seeds 1 -j 1 --markdown p.md --sarif p.sarif --json p.json --junit p.xml --html p.html"
    )
    command(f"survive app.yml {options}")
    reports = [Path(f"p.{suffix}") for suffix in ("md", "sarif", "json", "xml", "html")]
    for path in reports if is_edited else ():
        path.write_text(path.read_text().replace("\n", "\n\n", 1))

    command(f"survive missing.yml {options}")

    assert [path.exists() for path in reports] == [is_edited] * 5


def test_a_report_without_a_checksum_is_replaced_but_not_removed(command: Command) -> None:
    report = json.loads(Path("r.json").read_text())
    del report["checksum"]
    Path("r.json").write_text(json.dumps(report, indent=2))

    ran = command("validate missing.yaml --json r.json")

    assert ran.code == 2
    assert "warning: r.json is not from this run" in ran.err
    assert json.loads(Path("r.json").read_text()) == report
    assert command("validate tiny.yaml --json r.json").code == 0
    assert "checksum" in Path("r.json").read_text()


def test_the_reports_for_a_pull_request_are_removed_too(command: Command) -> None:
    options = "--from app.yml --seeds 1 -j 1 --markdown p.md --sarif p.sarif"
    assert command(f"plan app.yml {options}").code == 0

    command(f"plan missing.yml {options}")

    assert list(Path().glob("p.*")) == []


def test_a_report_that_the_failed_command_wrote_is_kept(command: Command) -> None:
    assert command("validate needs-tag.yml --junit r.xml").code == 2

    assert 'errors="1"' in Path("r.xml").read_text()


@pytest.mark.parametrize(
    "line",
    [
        "validate missing.yaml --help --junit r.xml",
        "validate missing.yaml r.json --json r.json",
        "run missing.yaml --json r.json --junit r.xml",
        "survive missing.yml --baseline ./r.json --json r.json",
        "validate missing.yaml --json r.xml",
        "validate missing.yaml --json r.json --json other.json",
        "run missing.yaml -- ./deploy.sh --json r.json",
        "diff --json r.json",
        "why --json r.json",
    ],
)
def test_a_report_that_is_not_only_an_output_of_the_command_is_kept(command: Command, line: str) -> None:
    command(line)

    assert len(list(Path().glob("r.*"))) == 2


@pytest.mark.parametrize(
    ("flag", "text"),
    [
        ("--junit", '<testsuite name="pytest" tests="1" failures="0"/>'),
        ("--junit", "cluster: {managers: 1}"),
        ("--json", '{"name": "mine"}'),
        ("--json", json.dumps({"files": [], "file_kind": "validate report", "swarmsim": "0.4.0", "mine": 1})),
        ("--json", json.dumps({"file": "a.yml", "seeds": [1], "assumed": [], "failures": []})),
    ],
    ids=["another tool's", "a scenario", "other JSON", "an added key", "perhaps a baseline"],
)
def test_a_file_that_is_not_our_own_report_is_kept_even_with_force(command: Command, flag: str, text: str) -> None:
    Path("mine").write_text(text)

    assert command(f"run missing.yaml {flag} mine --force").code == 2

    assert Path("mine").read_text() == text


REPORTING = ["plan app.yml --from app.yml", "survive app.yml --failure update"]


@pytest.mark.parametrize("line", REPORTING)
@pytest.mark.parametrize("nodes", ["", "--managers 1 --workers 0", "--managers 1 --workers 1"])
def test_a_command_replaces_its_own_reports_for_any_number_of_nodes(command: Command, line: str, nodes: str) -> None:
    line += f" {nodes} --seeds 1 -j 1 --markdown p.md --sarif p.sarif --json p.json --junit p.xml"

    assert [command(line).code, command(line).code] == [0, 0]


@pytest.mark.parametrize("line", REPORTING)
def test_a_markdown_report_with_notes_at_its_end_is_neither_replaced_nor_removed(command: Command, line: str) -> None:
    line += " --seeds 1 -j 1 --markdown p.md"
    command(line)
    text = Path("p.md").read_text() + "\n## Notes\n\nAsk first.\n"
    Path("p.md").write_text(text)

    assert "has text at its end" in command(line).err
    assert command(f"{line} --no-such-option").code == 2
    assert Path("p.md").read_text() == text


@pytest.mark.parametrize(("option", "hint"), [("--trace", "swarmsim replay"), ("--record", "name a YAML file")])
def test_only_a_trace_that_is_given_as_a_scenario_is_referred_to_replay(
    command: Command, option: str, hint: str
) -> None:
    command(f"run worker-crash --out '' {option} saved")

    ran = command("validate saved")

    assert ran.code == 2
    assert hint in ran.err + ran.out
