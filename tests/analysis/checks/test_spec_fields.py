"""`image`, `labels` and `availability` are judged by the stored spec."""

import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import judge
from swarmsim.api.image_names import matches_reference, normalize_reference
from swarmsim.errors import ScenarioError
from tests.support.command import Command

Data = dict[str, Any]
WEB, W1 = {"service": "web"}, {"node": "w1"}
DIGEST, OTHER_DIGEST = "@sha256:" + "a" * 64, "@sha256:" + "b" * 64
LABELS = {"tier": "front", "count": 3, "weight": 1.0, "on": "true", "empty": ""}
WITHIN = {"within": "2s", "after": "5s"}


def keys(expect: list[Data], *steps: Data, labels: Data = LABELS) -> Data:
    """Return a scenario whose steps come at 5s, 25s, and so on."""
    deploy = {"labels": labels, "update_config": {"failure_action": "rollback"}}
    return {
        "cluster": {"managers": 1, "workers": 1, "defaults": {"labels": LABELS}, "digests": True},
        "services": {"web": {"image": "web:1", "deploy": deploy}},
        "timeline": [{"at": f"{5 + 20 * n}s", "name": f"e{n}", **step} for n, step in enumerate(steps)],
        "expect": expect,
    }


def run(expect: list[Data], *steps: Data) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**keys(expect, *steps)))


@pytest.mark.parametrize(
    ("condition", "step", "undo"),
    [
        (WEB | {"image": "docker.io/library/web:2"}, {"update": "web", "image": "web:2"}, {"rollback": "web"}),
        (WEB | {"labels": {"a": 1}}, {"update": "web", "deploy": {"labels": {"a": 1}}}, {"rollback": "web"}),
        (W1 | {"availability": "drain"}, {"drain": "w1"}, {"pause": "w1"}),
        (W1 | {"labels": {"on": None}}, {"label": "w1", "labels": {"on": None}}, {"label": "w1", "labels": "on=1"}),
    ],
)
def test_a_value_holds_from_its_command_until_the_next(condition: Data, step: Data, undo: Data) -> None:
    passing = [WITHIN, {"reached_within": "2s", "after": "5s"}, {"from": "6s", "until": "25s"}]
    failing = [{}, {"within": "2s", "after": "1s"}, {"from": "6s"}]

    result = run([condition | timing for timing in passing + failing], step, undo)

    assert [verdict.state for verdict in result.verdicts[:6]] == ["PASS"] * 3 + ["FAIL"] * 3


@pytest.mark.parametrize(
    ("expect", "words"),
    [
        (WEB | {"image": "web"}, "expected web to have the image web:latest at the end, but it was web:1"),
        (WEB | {"labels": {"tier": "back", "count": 3}}, "but it had tier=front, count=3"),
        (WEB | {"labels": {"empty": None}}, "but it had empty="),
        (W1 | {"labels": {"zone": ""}}, "but it had zone absent"),
        ({"node": "nodes", "availability": "drain"}, "m1 to have the availability drain at the end, but it was active"),
    ],
)
def test_a_failure_names_the_stored_value(expect: Data, words: str) -> None:
    verdict = run([expect]).verdicts[0]
    assert verdict.state == "FAIL"
    assert words in verdict.seen


def test_numbers_and_booleans_match_the_labels_that_are_written_alike() -> None:
    assert run([subject | {"labels": labels} for subject in (WEB, W1) for labels in (LABELS, {"on": True})]).passed


@pytest.mark.parametrize(
    ("image", "wanted", "matches"),
    [
        ("docker.io/library/web", "web", True),
        ("web:1" + DIGEST, "web:1", True),
        ("web:1" + DIGEST, "web:1" + DIGEST, True),
        ("hub:5000/web:1" + DIGEST, "hub:5000/web" + DIGEST, True),
        ("web:1" + DIGEST, "web:1" + OTHER_DIGEST, False),
        ("web:1" + DIGEST, "web:2" + DIGEST, False),
        ("web:1", "web:1" + DIGEST, False),
        ("web" + DIGEST, "web", False),
        ("hub:5000/web:1", "web:1", False),
        ("WEB", "web", False),
    ],
)
def test_a_digest_counts_only_if_it_is_expected(image: str, wanted: str, matches: bool) -> None:
    assert matches_reference(image, normalize_reference(wanted)) == matches


def test_no_later_entry_excuses_an_automatic_rollback() -> None:
    update = {"update": "web", "image": "web:2", "x-sim": {"start": "5s", "run": "2s", "exit": 1}}
    result = run([WEB | {"image": "web:2"} | WITHIN, WEB | {"image": "web:1"}], update, {"at": "8s", "pause": "nodes"})
    assert [verdict.state for verdict in result.verdicts[:2]] == ["FAIL", "PASS"]
    assert "was rolled back" in result.verdicts[0].seen


def test_nothing_holds_for_a_removed_service_or_node() -> None:
    absent = {"labels": {"zone": None}}
    expect = [WEB | {"image": "web:1"}, WEB | absent, W1 | {"availability": "active"}, W1 | absent]
    result = run(expect, {"remove": "web"}, {"remove_node": "w1", "force": True})
    assert all("but it was not in the swarm" in verdict.seen for verdict in result.verdicts[:4])


def test_only_expected_labels_are_recorded_and_they_change_no_digest() -> None:
    plain, labelled = run([]), run([WEB | {"labels": {"tier": None}}])
    assert plain.trace.digest() == labelled.trace.digest()
    assert judge(labelled.scenario, plain.trace, plain.history)[0].state == "UNKNOWN"


def test_a_hidden_variable_in_a_label_is_in_no_output(command: Command, tmp_path: Path) -> None:
    expect = [WEB | {"labels": {"tier": "front", "auth": None}}]
    (tmp_path / "s.yaml").write_text(json.dumps(keys(expect, labels=LABELS | {"auth": "me:${KEY}", "b": "${KEY}"})))

    code, out, err = command("run s.yaml --set env.KEY=hunter2 --trace t.jsonl")

    assert code == 1, err
    assert "tier=front, auth=(hidden)" in " ".join(out.split())
    assert "hunter2" not in out + err + (tmp_path / "t.jsonl").read_text()


@pytest.mark.parametrize(
    "expect",
    [WEB | {"image": "WEB"}, WEB | {"image": 1}, WEB | {"labels": {}}, W1 | {"availability": "drained"}],
)
def test_an_invalid_value_is_rejected(expect: Data) -> None:
    with pytest.raises(ScenarioError, match=list(expect)[1]):
        run([expect])
