"""A proposed value keeps its spelling, even if YAML would read it as a number or a boolean."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.loader import load
from swarmsim.scenario.options.settings import Setting

#: Each spelling, and another one that YAML or Python takes for the same value.
SPELLINGS = [
    ("1.10", "1.1"),
    ("007", "7"),
    ("1e3", "1000.0"),
    ("0x10", "16"),
    ("1_000", "1000"),
    ("+1", "1"),
    ("yes", "true"),
    ("True", "true"),
    (".inf", "inf"),
]


def write(folder: Path, entry: str, *conditions: str) -> Path:
    expect = ", ".join(f"{{node: m1, {condition}}}" for condition in conditions)
    path = folder / "s.yaml"
    path.write_text(f"cluster: {{managers: 3, only: raft}}\ntimeline: [{{{entry}}}]\nexpect: [{expect}]\n")
    return path


def states(result: swarmsim.Result) -> list[str]:
    return [verdict.state for verdict in result.verdicts[: len(result.scenario.expect)]]


@pytest.mark.parametrize(("text", "other"), SPELLINGS)
def test_a_value_equals_only_its_own_spelling_also_when_saved(tmp_path: Path, text: str, other: str) -> None:
    conditions = f"log: ['{text}']", f"log: [{text}]", f"committed: [{text}]", f"log: [{other}]"
    result = swarmsim.run(write(tmp_path, f"at: 1s, propose: m1, value: {text}", *conditions))
    (tmp_path / "saved.yaml").write_text(as_file(result.scenario.data, []))

    saved = swarmsim.run(tmp_path / "saved.yaml")

    assert states(result) == states(saved) == ["PASS", "PASS", "PASS", "FAIL"]
    assert saved.digest == result.digest


@pytest.mark.parametrize(
    ("entry", "log"),
    [
        ("at: 1s, propose: m1, value: 007, every: 1s, times: 2", "'007', '007'"),
        ("at: 1s, propose: m1, <<: {value: 007}", "'007'"),
        ("at: 1s, propose: m1, value: null", "entry"),
        ("at: 1s, propose: m1, value: '1.10'}, {when: {node: m1, committed: [1.10]}, propose: m1", "'1.10', entry"),
    ],
)
def test_the_spelling_is_kept_however_the_entry_is_written(tmp_path: Path, entry: str, log: str) -> None:
    assert states(swarmsim.run(write(tmp_path, entry, f"log: [{log}]"))) == ["PASS"]


@pytest.mark.parametrize(
    ("settings", "state"),
    [
        (["timeline.0.value=1.10"], "FAIL"),
        (["expect.0.log=[1.10]"], "FAIL"),
        (["expect.0.log.0=1.10"], "FAIL"),
        (["timeline.0.value=007", "expect.0.log=[007]"], "PASS"),
        (["timeline=[{at: 1s, propose: m1, value: 0x10}]", "expect.0.log.0=0x10"], "PASS"),
    ],
)
def test_a_setting_keeps_the_spelling(tmp_path: Path, settings: list[str], state: str) -> None:
    path = write(tmp_path, "at: 1s, propose: m1, value: 1.1", "log: [1.1]")

    assert states(swarmsim.run(load(path, settings=[Setting.parse(text) for text in settings]))) == [state]


def test_other_numbers_stay_numbers() -> None:
    assert parse_yaml("{value: 0x10, entries: 0x10}", file="s")[0] == {"value": 16, "entries": 16}
    assert parse_yaml("{log: [0x10]}", file="stack", version="1.1")[0] == {"log": [16]}
