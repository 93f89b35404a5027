"""An error shows the corrected entry if that is certain, and otherwise candidates (docs/running.md#errors)."""

import cProfile
import json
import re
from functools import cache
from itertools import pairwise, product
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.cli.app import main
from swarmsim.errors import Problem, ScenarioError
from swarmsim.scenario.compose.candidates import SEARCH_TERMS
from swarmsim.scenario.compose.reader import line_in, parse_yaml
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.language.hints import RENAMES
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
        (ENTRY, "when: {node: w1, status: down}, drain: w1", "when: {node: w1, state: down}, drain: w1"),
        (ENTRY, "at: 9s, for_each: w2, do: [{cordon: each}]", "at: 9s, for_each: w2, do: [{pause: each}]"),
        (EXPECT, "node: w1, status: drain", "node: w1, availability: drain"),
        (EXPECT, "leader: exists", "leader: any"),
        (EXPECT, "service: web, node: w2, running: 1", "service: web, nodes: w2, running: 1"),
        (EXPECT, "service: web, min_running: 4, from: steady", "service: web, running: 4.., from: steady"),
        (EXPECT, "node: w1, state: down, running: 0", "node: w1, state: down}\n  - {node: w1, running: 0"),
        (HEAD + "expect:\n", "leader: m1, within: 9s", "leader: m1, within: 9s, after: 0s"),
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
        (ENTRY, "at: 9s, pause: leader, for: 9s", "`freeze` suspends"),
        (ENTRY, "at: 9s, delay: 200ms", "delay: nodes, by: 200ms"),
        (ENTRY, "at: 9s, heal: true", "also ends crashes"),
        (ENTRY, "at: 9s, scale: web, replicas: 2, via: w1, refused: true", "Error response from daemon"),
        (ENTRY, "at: 9s, delay: {nodes: [m1, m2], by: 1s}", "`peers`"),
        (EXPECT, "leader: elected", "old leader"),
        (EXPECT, "service: web, running: 1, always: true", "from: steady"),
        (EXPECT, "service: web, min_running: 1, within: 9s, after: crash", "all along"),
        (EXPECT, "quorum: true", "not quite a quorum"),
        (EXPECT, "service: web, image: nginx, running: 1", "reads the spec, not the tasks"),
        (EXPECT, "service: web, min_running: 1", "only the end of the run"),
        (EXPECT, "service: web, running: 1, within: 9s", "restored_within"),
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


def entry(keys: str) -> str:
    return f"{ENTRY}  - {{at: 9s, {keys}}}\n"


def in_service(keys: str) -> str:
    return HEAD.replace("nginx", f"nginx, {keys}")


def candidates_of(text: str) -> list[str]:
    [problem] = problems_of(text)
    assert not problem.fixes
    rows = [re.split(r"\s{4,}", line.strip()) for line in problem.offer.splitlines()[1:]]
    assert all(len(row) == 2 for row in rows), "each candidate has a meaning"
    return [row[0] for row in rows]


@pytest.mark.parametrize(
    "text",
    [
        entry("partition: {groups: [m1, m2, m3]}"),
        entry("isolate: [w2, w3]"),
        entry("ready: m1"),
        entry("restart: w1"),
        HEAD + "timeline: [{at: 1s, freeze: w1}, {at: 9s, unpause: w1}]",
        HEAD + "timeline: [{at: 1s, partition: [w1, w2]}, {at: 9s, reconnect: w1}]",
        HEAD + "timeline: [{when: {leader: none}, crash: w1, time: 9s}]",
        HEAD + "expect: [{service: web, node: workers, running: 1..}]",
        HEAD + "expect: [{service: web, on: [w1, w2], running: 1..}]",
        HEAD + "expect: [{nodes: workers, running: 1}]",
        HEAD + "expect: [{node: w1, tasks: 0}]",
        HEAD + "expect: [{node: w1, status: active}]",
    ],
)
def test_a_mistake_with_two_readings_has_no_fix(text: str) -> None:
    [problem] = problems_of(text)

    assert not problem.fixes
    assert "Write:" not in problem.offer


@pytest.mark.parametrize(
    ("text", "candidates"),
    [
        (in_service("x-sim: {startup: 90s}"), ["start: 90s", "health: 90s", "listen: 90s"]),
        (in_service("x-sim: {slow_start: 1m}"), ["start: 1m", "health: 1m", "listen: 1m"]),
        (in_service("x-sim: {exit_code: 3}"), ["exit: 3"]),
        (in_service("x-sim: {health: false}"), ["health: never"]),
        (entry("update: web, x-sim: {healthy: false}"), ["health: never"]),
        (entry("unlock: managers"), ["unlock_swarm: managers", "unlock_key: …"]),
        (entry("remove_secret: web"), ["api: …"]),
        (entry("docker: node ls"), ["api: …"]),
        (entry("disk_full: w2"), ["disk: w2, is: full"]),
        (entry("rotate_token: worker"), ["join_token: worker, rotate: true"]),
        (entry("force_new_cluster: m3"), ["init_swarm: m3, force_new_cluster: true"]),
        (entry("memory_leak: web.1"), ["oom: web.1"]),
        (entry("unpause: w2"), ["activate: w2", "recover: w2"]),
        (entry("crash: registry"), ["registry: …"]),
        (HEAD + "expect: [{service: web, replicas: 2}]", ["running: 2"]),
        (EXPECT + "  - {leader: m1, during: crash}", ["from: crash", "until: crash"]),
        (HEAD + "expect: [{node: w1, state: active}]", ["availability: active"]),
    ],
)
def test_an_unknown_word_gets_candidates_with_their_meanings(text: str, candidates: list[str]) -> None:
    assert candidates_of(text) == candidates


@pytest.mark.parametrize(
    ("text", "word"),
    [
        (entry("combust: w1"), "freeze"),
        (entry("remove_replica: web"), "remove_stack"),
        (entry("remove_task: web"), "remove_stack"),
        (entry("crash: w2, colour: red"), "torn"),
        (in_service("x-sim: {colour: red}"), "needs_timeout"),
        (HEAD + "expect: [{service: web, colour: red}]", "reachable_within"),
    ],
)
def test_a_word_that_is_near_nothing_gets_only_commands_that_list_the_keywords(
    text: str, word: str, capsys: pytest.CaptureFixture[str]
) -> None:
    [problem] = problems_of(text)

    assert "\n" not in str(problem)
    assert {main(command.split()) for command in re.findall(r"`swarmsim (.*?)`", problem.offer)} == {0}
    assert word in capsys.readouterr().out


@pytest.mark.parametrize("selector", ["node of web.1", "host of web.1", "web.1"])
def test_a_task_in_the_place_of_a_node_gets_the_selector_for_its_node(selector: str) -> None:
    [problem] = problems_of(entry(f"drain: {selector}"))

    assert problem.text.endswith("node running web.1")


@pytest.mark.parametrize(
    ("text", "places"),
    [
        (HEAD.replace("3}", "3, raft: {snapshot_interval: 9}}"), ["`cluster.swarm`"]),
        (HEAD.replace("3}", "3, expect: []}"), ["top level"]),
        (HEAD + "autolock: true", ["`cluster.swarm`"]),
        (in_service("deploy: {constraints: []}"), ["`deploy.placement`"]),
        (in_service("deploy: {placement: {restart_policy: {}}}"), ["`deploy`"]),
        (in_service("deploy: {placement: {labels: {}}}"), ["`deploy`", "directly under the service"]),
        (in_service("deploy: {order: start-first}"), ["`deploy.update_config`", "`deploy.rollback_config`"]),
        (in_service("deploy: {healthcheck: {}}"), ["directly under the service"]),
        (in_service("deploy: {resources: {memory: 1G}}"), ["resources.limits`", "resources.reservations`"]),
        (in_service("listen: 9s"), ["`x-sim`"]),
        (in_service("x-sim: {replicas: 2}"), ["`deploy`"]),
    ],
)
def test_a_misplaced_key_is_told_where_it_belongs(text: str, places: list[str]) -> None:
    [problem] = problems_of(text)

    assert re.search(".*".join(["belongs", *map(re.escape, places)]), str(problem))
    assert "remove" not in str(problem)


@pytest.mark.parametrize(
    ("keys", "offered"),
    [
        ("networks: {default: {driver: overlay}}", "top-level networks"),
        ("deploy: {restart_policy: {retries: 3}}", "max_attempts"),
        ("deploy: {placement: {hostname: a}}", "node.hostname"),
        ("deploy: {update_config: {timeout: 3s}}", "monitor"),
        ("healthcheck: {command: [a]}", "test"),
    ],
)
def test_a_key_that_means_something_else_at_another_place_does_not_belong_there(keys: str, offered: str) -> None:
    [problem] = problems_of(in_service(keys))

    assert offered in str(problem)
    assert not re.search("belongs (directly )?under the service", str(problem))


@pytest.mark.parametrize(
    ("keys", "advice"), [("deploy: {constraints: []}", "`deploy.placement`"), ("x-sim: {startup: 9s}", "listen: 9s")]
)
def test_a_stack_file_gets_the_same_advice(
    keys: str, advice: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "stack.yml").write_text(f"services:\n  web: {{image: nginx, {keys}}}\n")

    assert main(["validate", str(tmp_path / "stack.yml")]) == 2
    assert advice in capsys.readouterr().err


@cache
def calls_to_load(keys: str) -> int:
    """Count the calls for 1,000 entries, in which `#` stands for a different word each time."""
    keywords = ["".join(letters) for letters in product("abcdefghij", repeat=3)]
    text = HEAD + "timeline:\n" + "".join(f"  - {{at: 9s, {keys.replace('#', word)}}}\n" for word in keywords)
    problems_of(entry(keys.replace("#", "")))  # does the imports
    with cProfile.Profile() as profile:
        problems_of(text)
    return sum(row.callcount for row in profile.getstats())


@pytest.mark.slow
@pytest.mark.parametrize("wrong", ["scale: {web: 2}", "re#: w1", "crash: w1, t#: 1"])
def test_a_thousand_wrong_entries_cost_at_most_five_times_as_much_as_valid_ones(wrong: str) -> None:
    assert calls_to_load(wrong) <= 5 * calls_to_load("scale: web, replicas: 2")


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

    assert "networks: …" in problem.offer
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
WORDS = sorted({word.partition(":")[0] for word in (*RENAMES, *" ".join(SEARCH_TERMS.values()).split())})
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


@pytest.mark.parametrize("nodes", ["leader", "m1", "managers"])
def test_nodes_in_place_of_a_service_get_a_verb_for_nodes(nodes: str) -> None:
    with pytest.raises(ScenarioError, match=f"crash: {nodes}"):
        Scenario(cluster={"managers": 1}, services={"web": {"image": "web:1"}}, timeline=[{"at": "9s", "kill": nodes}])
