"""The YAML reader parses as Docker does, and records line numbers."""

from pathlib import Path
from typing import Any

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import parse_yaml, read_yaml
from swarmsim.scenario.compose.reader import MAX_BYTES
from swarmsim.scenario.compose.scalars import Timestamp


def parse(text: str, version: str = "1.1") -> Any:
    return parse_yaml(text, file="f.yml", version=version)[0]


def error_of(text: str, version: str = "1.1") -> str:
    with pytest.raises(ScenarioError) as error:
        parse(text, version)
    (problem,) = error.value.problems
    return str(problem)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("0440", 0o440),
        ("0o440", 0o440),
        ("0x1F", 31),
        ("1_000", 1000),
        ("1e3", 1000.0),
        ("true", True),
        ("yes", "yes"),
        ("off", "off"),
        ("22:22", "22:22"),
        ("~", None),
        ("", None),
        ("'5'", "5"),
        ("12345678901234567890", 12345678901234567890),
        ("99999999999999999999", 1e20),
        ("2020-01-01", Timestamp("2020-01-01 00:00:00 +0000 UTC")),
        ("<<", "<<"),
    ],
)
def test_scalars_are_parsed_as_docker_parses_them(text: str, value: Any) -> None:
    parsed = parse(f"a: {text}\n")["a"]

    assert parsed == value
    assert type(parsed) is type(value)


def test_a_date_stays_a_string_in_a_scenario() -> None:
    assert parse("a: 2020-01-01\n", "1.2") == {"a": "2020-01-01"}


def test_merge_keys_are_shallow_and_the_first_wins() -> None:
    text = (
        "x: &x {a: 1, e: {p: 1}}\ny: &y {a: 2, b: 2}\n"
        "one: {<<: *x, e: {q: 2}}\nmany: {<<: [*x, *y], b: 3}\nown: {a: 9, <<: *x}\n"
    )

    data = parse(text)

    assert data["one"] == {"a": 1, "e": {"q": 2}}
    assert data["many"] == {"a": 1, "e": {"p": 1}, "b": 3}
    assert data["own"] == {"a": 9, "e": {"p": 1}}


def test_an_aliased_value_is_a_copy() -> None:
    data = parse("a: &a [1]\nb: *a\n")

    data["a"].append(2)

    assert data["b"] == [1]


def test_every_path_has_its_line() -> None:
    _, lines = parse_yaml("# head\na:\n  b:\n  - x\n  - {c: 1}\n", file="f.yml")

    assert lines == {(): 2, ("a",): 2, ("a", "b"): 3, ("a", "b", 0): 4, ("a", "b", 1): 5, ("a", "b", 1, "c"): 5}


def test_changing_parsed_data_does_not_affect_the_next_parse() -> None:
    text = "a: &a {b: [1, 2]}\nc: *a\n"
    data, lines = parse_yaml(text, file="f.yml")
    data["a"]["b"].append(3)
    lines.clear()
    assert data["c"] == {"b": [1, 2]}
    again, lines = parse_yaml(text, file="f.yml")
    assert again == {"a": {"b": [1, 2]}, "c": {"b": [1, 2]}}
    assert lines["c", "b"] == 1


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("a: 1\nb: 2\na: 3\n", 'f.yml:3: yaml: unmarshal errors: line 3: mapping key "a" already defined at line 1'),
        ("x: &x {a: 1}\ny: {<<: *x, <<: *x}\n", "f.yml:2: yaml: unmarshal errors: line 2: mapping key"),
        ("a:\n\tb: 1\n", "f.yml:2: yaml: line 2: found character that cannot start any token; indent with spaces"),
        ("a: [1, 2\nb: 3\n", "did not find expected ',' or ']'; close the [ of line 1"),
        ("a: *nobody\n", "f.yml:1: yaml: unknown anchor '…' referenced"),
        ("a: {<<: 5}\n", "map merge requires map or sequence of maps as the value"),
        ("a: !!float b\n", "f.yml:1: yaml: cannot decode the value as its tag says"),
        ("a: 1\n\tb: 2\n", "found a tab character that violates indentation; indent with spaces"),
        ("a: {{.Node.Hostname}}\n", "yaml: invalid map key; use a string as the key, or quote values"),
        ("? {x: [1, yes, true]}\n: b\n", "invalid map key"),
        ("a: !b!c\n", "found an invalid tag; quote values that start with !"),
        ("a: &s {b: *s}\n", "yaml: anchor '…' value contains itself"),
        ("%YAML 1.2\n---\na: b\n", "yaml: found incompatible YAML document"),
        ("a: \x01\n", "yaml: control characters are not allowed"),
        ("a: b: c\n", "mapping values are not allowed in this context"),
        ("[a]: 1\n", "invalid map key"),
        ('a: "b\n', "found unexpected end of stream"),
    ],
)
def test_invalid_yaml_is_reported_with_a_line_and_a_message(text: str, message: str) -> None:
    assert message in error_of(text)


def test_only_the_first_document_of_a_stack_file_is_read() -> None:
    assert parse("a: 1\n---\nb: 2\n") == {"a": 1}
    assert "a second YAML document starts here" in error_of("a: 1\n---\nb: 2\n", "1.2")


def test_alias_expansion_is_limited() -> None:
    bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n"
    bomb += "".join(f"a{i}: &a{i} [{', '.join([f'*a{i - 1}'] * 10)}]\n" for i in range(1, 9))

    assert "excessive aliasing" in error_of(bomb)


def test_the_scanner_stops_at_the_first_bracket_beyond_the_limit() -> None:
    assert "levels deep" in error_of("a: " + "[{" * 50 + "@")  # it would report the @ if it read that far


def test_brackets_may_be_nested_up_to_the_limit() -> None:
    assert str(parse_yaml("[" * 64 + "]" * 64, file="deep.yml")[0]).count("[") == 64


def test_depth_is_limited() -> None:
    assert "levels deep" in error_of("a: " + "[" * 200 + "]" * 200 + "\n")


@pytest.mark.parametrize("data", [b"\xff\xfea", b"a: \x00\n", bytes(range(256))])
def test_binary_data_is_rejected(data: bytes, tmp_path: Path) -> None:
    (tmp_path / "f.yml").write_bytes(data)

    with pytest.raises(ScenarioError):
        read_yaml(tmp_path / "f.yml")


def test_a_file_above_the_size_limit_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "f.yml").write_bytes(b"#" * (MAX_BYTES + 1))

    with pytest.raises(ScenarioError, match="larger than the limit of 1 MiB"):
        read_yaml(tmp_path / "f.yml")


@pytest.mark.parametrize(
    ("text", "data"),
    [
        ("a:\tb\t# why\nc: d\t\n", {"a": "b", "c": "d"}),
        ("a: [\tb,\n\tc ]\n", {"a": ["b", "c"]}),
        ("a: b\tc\n", {"a": "b\tc"}),
        ("a: |\n  b\tc\n  \td\n", {"a": "b\tc\n\td\n"}),
    ],
)
def test_a_tab_counts_as_a_space_where_no_key_can_start(text: str, data: object) -> None:
    """Public stack files have tabs before comments (libyaml scanner.c `yaml_parser_scan_to_next_token`)."""
    assert parse(text) == data


def test_tags_of_compose_are_ignored_in_a_stack_file() -> None:
    """Only docker compose supports `!reset` and `!override`."""
    assert parse("a: !reset [1]\nb: !override {c: 1}\nd: !reset null\n") == {"a": [1], "b": {"c": 1}, "d": "null"}
    assert "is not supported" in error_of("a: !reset [1]\n", "1.2")


def test_the_error_for_a_duplicate_key_leaves_out_a_misplaced_value() -> None:
    with pytest.raises(ScenarioError) as raised:
        parse_yaml("environment: {PASSWORD=hunter2, PASSWORD=hunter2}", file="f.yml", version="1.1")

    assert 'mapping key "PASSWORD=…" already defined' in str(raised.value)
    assert "hunter2" not in str(raised.value)
