"""An error shows the corrected entry if that is certain, and otherwise a valid example (docs/running.md#errors)."""

from __future__ import annotations

import json
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.cli.app import main
from swarmsim.errors import Problem, ScenarioError
from swarmsim.scenario.compose.reader import line_in, parse_yaml
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.language.hints import SYNONYMS
from swarmsim.scenario.loader import Scenario
from tests.support.nightly import size

HEAD = "cluster: {managers: 3, workers: 3}\nservices:\n  web: {image: nginx}\n"
ENTRY = HEAD + "timeline:\n  - {at: 5s, crash: w1}\n"
EXPECT = ENTRY + "expect:\n"


def problems_of(text: str) -> list[Problem]:
    data, lines = parse_yaml(text, file="guess.yaml")
    try:
        Scenario.from_parsed(data, "guess.yaml", line_in(lines), text)
    except ScenarioError as error:
        return error.problems
    return []


def fixed(text: str) -> str:
    fixes, lines = problems_of(text)[0].fixes, text.splitlines(keepends=True)
    assert all(first.end_line < second.line for first, second in pairwise(fixes))
    for fix in reversed(fixes):
        lines[fix.line - 1 : fix.end_line] = [fix.text]
    return "".join(lines)


@pytest.mark.parametrize(
    ("start", "wrong", "right"),
    [
        (ENTRY, "at: 9s, scale: {web: 8}", "at: 9s, scale: web, replicas: 8"),
        (ENTRY, "at: 9s, scale: {service: web, to: 8}", "at: 9s, scale: web, replicas: 8"),
        (ENTRY, "at: 9s, update: {service: web, image: 'a:2'}", 'at: 9s, update: web, image: "a:2"'),
        (ENTRY, "at: 9s, update: web, replicas: 2", "at: 9s, update: web, deploy: {replicas: 2}"),
        (ENTRY, "at: 9s, latency: {node: m2, delay: 2s}, duration: 1m", "at: 9s, delay: m2, by: 2s, for: 1m"),
        (ENTRY, "time: 9s, drian: w2", "at: 9s, drain: w2"),
        (ENTRY, "at: 9s, freeze: all", "at: 9s, freeze: nodes"),
        (ENTRY, "at: 9s, restart: w1", "at: 9s, recover: w1"),
        (ENTRY, "when: {node: w1, status: down}, drain: w1", "when: {node: w1, state: down}, drain: w1"),
        (ENTRY, "at: 9s, for_each: w2, do: [{cordon: each}]", "at: 9s, for_each: w2, do: [{pause: each}]"),
        (EXPECT, "node: w1, status: drain", "node: w1, availability: drain"),
        (EXPECT, "leader: elected", "leader: any"),
        (EXPECT, "service: web, min_running: 4, always: true", "service: web, running: 4.., from: steady"),
        (EXPECT, "leader: m1, for: 1m, after: crash", "leader: m1, from: crash, until: crash + 1m"),
        (EXPECT, "node: w1, state: down, running: 0", "node: w1, state: down}\n  - {node: w1, running: 0"),
        (HEAD + "expect:\n", "leader: m1, within: 9s", "leader: m1, within: 9s, after: 0s"),
        (HEAD + "expect:\n", "node: w1, tasks: 0", "node: w1, running: 0"),
    ],
)
def test_a_sure_correction_is_shown_and_is_a_fix(start: str, wrong: str, right: str) -> None:
    text = f"{start}  - {{{wrong}}}\n"

    [problem] = problems_of(text)

    assert str(problem).endswith(f" Write:\n  - {{{right}}}")
    assert fixed(text) == f"{start}  - {{{right}}}\n"
    assert not problems_of(fixed(text))


@pytest.mark.parametrize(
    ("start", "wrong", "explanation"),
    [
        (ENTRY, "at: 9s, restart: w2", "how long the node is away"),
        (ENTRY, "at: 9s, pause: leader, for: 9s", "`freeze` suspends"),
        (ENTRY, "at: 9s, delay: 200ms", "delay: nodes, by: 200ms"),
        (ENTRY, "at: 9s, heal: true", "also ends crashes"),
        (ENTRY, "at: 9s, scale: web, replicas: 2, via: w1, refused: true", "not a swarm manager"),
        (ENTRY, "at: 9s, scale: {wbe: 8}", "did you mean `web`?"),
        (ENTRY, "at: 9s, docker: service scale web=5", "scale: web, replicas:"),
        (ENTRY, "at: 9s, disk_full: leader", "disk: leader, is:"),
        (ENTRY, "at: 9s, disk: leader", "full"),
        (ENTRY, "at: 9s, force_new_cluster: m3", "init_swarm: m1, force_new_cluster: true"),
        (ENTRY, "at: 9s, rotate_token: worker", "join_token: worker, rotate: true"),
        (ENTRY, "at: 9s, combust: w1", "`swarmsim list faults`"),
        (EXPECT, "quorum: true", "not quite a quorum"),
        (EXPECT, "service: web, image: nginx, running: 1", "reads the spec, not the tasks"),
        (EXPECT, "service: web, min_running: 1", "only the end of the run"),
        (EXPECT, "service: web, running: 1, within: 9s", "restored_within"),
        (EXPECT, "node: w1, tasks: 0", "real containers"),
        (EXPECT, "gossip: converged", "not about tasks"),
        (EXPECT, "service: web, happy: 1", "valid keys are running, restored_within"),
    ],
)
def test_a_guess_is_only_a_valid_example(start: str, wrong: str, explanation: str) -> None:
    [problem] = problems_of(f"{start}  - {{{wrong}}}\n")

    examples = [line for line in problem.offer.splitlines() if line.startswith("  - ")]
    assert problem.offer.startswith("For example:\n  - ")
    assert explanation in str(problem)
    assert problem.text.count(",") < 8
    assert not problem.fixes
    assert not problems_of(start + "\n".join(examples))


def test_a_renamed_verb_is_renamed_in_its_references() -> None:
    text = f"{ENTRY}  - {{at: 9s, isolate: w2, for: 9s}}\nexpect:\n"
    text += "  - {node: isolate.target, state: ready, within: 9s, after: isolate.end + 1s}\n"

    assert len(problems_of(text)) == 1
    assert fixed(text) == text.replace("isolate", "partition")


def test_no_fix_makes_a_reference_ambiguous() -> None:
    [problem] = problems_of(f"{ENTRY}  - {{at: 9s, poweroff: w2}}\nexpect:\n  - {{leader: any, at: crash}}\n")

    assert not problem.fixes
    assert "refer to them by a `name`" in problem.offer


def test_a_key_is_moved_to_its_section() -> None:
    text = "network:\n  latency: 9ms\ncluster:\n  managers: 1\n  cpus: 2\nservices:\n  web: {image: a, replicas: 2}\n"

    assert fixed(text).splitlines() == [
        "cluster: {managers: 1, network: {latency: 9ms}, defaults: {cpus: 2}}",
        "services:",
        "  web: {image: a, deploy: {replicas: 2}}",
    ]


def test_a_misspelled_networks_section_is_not_moved() -> None:
    [problem] = problems_of(HEAD + "network: {back: {}}\n")

    assert "did you mean `networks`?" in problem.text
    assert not problem.fixes


@pytest.mark.parametrize(
    ("wrong", "right"),
    [
        ("\n- at: 9s  # it's late\r\n  cordon: w1\r\n\n# end\n", "\n# it's late\n- {at: 9s, pause: w1}\n\n# end\n"),
        (" [\n  {at: 9s, cordon: w1}\n]\n", " [{at: 9s, pause: w1}]\n"),
        ("\n- &a {at: 9s, cordon: w1}\nx-b: *a\n", "\n- &a {at: 9s, cordon: w1}\nx-b: *a\n"),
    ],
)
def test_a_fix_loses_nothing_of_the_file(wrong: str, right: str) -> None:
    assert fixed(f"{HEAD}timeline:{wrong}") == f"{HEAD}timeline:{right}"


@pytest.mark.parametrize(("value", "fixes"), [("tulip", 0), ("'${WORD}'", 1)])
def test_the_json_report_has_fixes_without_values_of_variables(tmp_path: Path, value: str, fixes: int) -> None:
    file, report = tmp_path / "guess.yaml", tmp_path / "report.json"
    text = f"{ENTRY}  - {{at: 9s, upgrade: web, environment: {{A: {value}}}}}\nenv: {{WORD: tulip}}\n"
    file.write_text(text)

    assert main(["validate", str(file), "--json", str(report)]) == 2

    [item] = json.loads(report.read_text())["files"]
    assert [(fix["line"], fix["end_line"]) for fix in item["fixes"]] == [(6, 6)] * fixes
    assert len(item["errors"]) == 1
    assert "tulip" not in report.read_text()
    assert file.read_text() == text


def test_all_wrong_entries_are_loaded_together(monkeypatch: pytest.MonkeyPatch) -> None:
    loads, read = [], Scenario._read
    monkeypatch.setattr(Scenario, "_read", lambda *arguments: loads.append(read(*arguments)))

    problems = problems_of(ENTRY + "  - {at: 9s, scale: {web: 2}}\n" * 30)

    assert (len(problems), len(problems[0].fixes), len(loads)) == (10, 30, 2)


@pytest.mark.parametrize(("peers", "warnings"), [({}, 1), ({"peers": "managers"}, 0)])
def test_a_delay_of_all_managers_that_spares_raft_gets_a_warning(peers: dict[str, str], warnings: int) -> None:
    delay = {"at": "1s", "delay": "managers", "by": "1s", **peers}

    scenario = Scenario(cluster={"managers": 3, "workers": 1}, timeline=[delay])

    assert sum("add peers: managers" in text for text in scenario.warnings) == warnings


VALID = """\
cluster: {managers: 3, workers: 2, network: {latency: 1ms}}
services: {web: {image: nginx, deploy: {replicas: 2}}}
timeline:
  - {at: 5s, crash: w1}
  - {at: crash + 9s, recover: w1}
  - {at: 20s, partition: w2, for: 9s}
  - {when: {node: w2, state: down}, scale: web, replicas: 3}
  - {at: 40s, update: web, image: 'nginx:2'}
  - {at: 50s, for_each: workers, do: [{drain: each}]}
expect:
  - {service: web, running: 3, within: 9s, after: scale}
  - {node: partition.target, state: ready, at: end}
  - {leader: any, from: steady}
"""
WORDS = sorted({word.partition(":")[0] for row in SYNONYMS for word in row.spellings.split(", ")})
VALUES = [None, True, 3, 1.5, "w1", "web", "9s", [], {}, [["w1"]], {"web": 2}, {"node": {}}, {1: None}]


@st.composite
def damaged_scenarios(draw: Any) -> str:
    data, _ = parse_yaml(VALID, file="valid.yaml")
    parts = [data, data["cluster"], data["services"]["web"], *data["timeline"], *data["expect"]]
    for index in draw(st.lists(st.integers(0, len(parts) - 1), min_size=1, max_size=3, unique=True)):
        part = parts[index]
        key = draw(st.sampled_from(list(part)))
        value = part.pop(key)
        other_word, other_value = draw(st.sampled_from([*WORDS, 7])), draw(st.sampled_from(VALUES))
        damage = [{key + "s": value}, {other_word: value}, {key: other_value}, {key: {"target": value}}, {}]
        part |= draw(st.sampled_from([*damage, {key: value, other_word: other_value}]))
    return as_file(data, [])


@pytest.mark.slow
@settings(max_examples=size(200, 600), derandomize=True, deadline=None)
@given(damaged_scenarios())
def test_every_fix_of_a_damaged_scenario_removes_its_error(text: str) -> None:
    before = problems_of(text)

    if before and before[0].fixes:
        corrected = {problem.path for problem in before if problem.offer.startswith("Write:")}
        assert corrected.isdisjoint(problem.path for problem in problems_of(fixed(text)))
