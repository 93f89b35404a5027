"""Reports name the constraint that leaves a task without a node, and say why no node meets it."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.constraints import explain_for_service
from swarmsim.analysis.report.page import quiet_lines, story
from swarmsim.analysis.report.why import explain
from swarmsim.cli.app import main
from swarmsim.runner.result import Result
from swarmsim.scenario.loader import Scenario
from tests.analysis.web.test_page import Elements

SSD = "node.labels.disk==ssd"
JOINS_AGAIN = [{"leave": "w1"}, {"join": "w1"}]
NEW_SWARM = [{"leave": "m1", "force": True}, {"init_swarm": "m1"}, {"create": "db"}]


def run(constraints: list[str], entries: list[dict[str, Any]], **deploy: Any) -> Result:
    cluster = {"managers": 1, "workers": 2, "nodes": {"w1": {"labels": {"disk": "ssd"}}}}
    db = {"image": "db:1", "deploy": {"placement": {"constraints": constraints}, **deploy}}
    timeline = [{"at": f"{10 + 20 * i}s", **entry} for i, entry in enumerate(entries)]
    return swarmsim.run(Scenario(duration="80s", cluster=cluster, services={"db": db}, timeline=timeline))


def reason(result: Result) -> str:
    return explain_for_service(result.history, "db", result.history.end)


@pytest.mark.parametrize(
    ("constraint", "why"),
    [
        ("node.id==abc", "no node has this id"),
        ("node.hostname == db1", "no node has this hostname"),
        ("node.labels.rack==a", "no node has this label"),
        ("node.labels.disk==sdd", "no node has this label; on w1, the label's value is `ssd`"),
        ("node.labels.disks==ssd", "no node has this label; on w1, the label is called `disk`"),
        (
            "engine.labels.disk==ssd",
            "no node has this engine label; on w1, `disk` is a label of the node, not of the engine",
        ),
        ("node.role==leader", "no node has this role"),
        ("node.platform.os!=linux", "every node has this operating system"),
        ("node.name==w1", "`node.name` is not a node attribute"),
    ],
)
def test_only_the_constraint_that_matches_no_node_is_named(constraint: str, why: str) -> None:
    assert reason(run([SSD, constraint], [])) == f"the constraint `{constraint}` cannot be met, because {why}"


def test_two_constraints_that_match_different_nodes_are_both_named() -> None:
    text = reason(run([SSD, "node.platform.os==linux", "node.role==manager"], []))

    assert text == f"no node meets both constraints: `{SSD}` matches w1; `node.role==manager` matches m1"


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["replicated", "global"])
@pytest.mark.parametrize(
    ("entries", "state"),
    [([{"crash": "w1"}], "down"), ([{"drain": "w1"}], "drained"), ([{"pause": "w1"}, {"create": "db"}], "paused")],
)
def test_a_matching_node_that_takes_no_tasks_is_named(entries: list[dict[str, Any]], state: str, mode: str) -> None:
    assert reason(run([SSD], entries, mode=mode)) == f"the constraint `{SSD}` matches only w1, which is {state}"


@pytest.mark.parametrize(
    ("constraint", "entries", "end"),
    [
        ("node.id==m1", NEW_SWARM, "has this id; the host m1 got a new id when the swarm was created anew"),
        ("node.id==w1", JOINS_AGAIN, "the old w1, which is down; the host w1 got a new id when it joined again"),
        (SSD, JOINS_AGAIN, "the host w1 lost its labels when it joined again"),
        ("node.id==w1", [{"leave": "w1"}, {"remove_node": "w1"}], "no node has this id"),
    ],
)
def test_a_host_that_became_another_node_is_named(constraint: str, entries: list[dict[str, Any]], end: str) -> None:
    assert reason(run([constraint], entries)).endswith(end)


def test_a_constraint_is_not_blamed_for_a_lack_of_memory() -> None:
    result = run([SSD], [], resources={"reservations": {"memory": "900G"}})

    assert result.history.downtime["db"].ends_down
    assert reason(result) == ""


def test_the_new_constraint_is_named_while_the_old_task_still_runs() -> None:
    update = {"update": "db", "deploy": {"placement": {"constraints": ["node.labels.disk==hdd"]}}}

    assert "`node.labels.disk==hdd`" in reason(run([SSD], [update], update_config={"order": "start-first"}))


def test_the_timeline_names_a_constraint_that_is_met_again_later() -> None:
    result = run([SSD], [{"drain": "w1"}, {"activate": "w1"}])

    assert f"the constraint `{SSD}` matches only w1, which is drained" in " ".join(
        story(result).replace("│", "").split()
    )
    assert reason(result) == ""


def test_run_and_why_name_the_constraint() -> None:
    result = run(["node.id==m1"], NEW_SWARM)
    texts = [explain(result.history, [], "", subject) for subject in ("db", "db.1")]
    texts += [Elements(result.html()).text, " ".join(line.text for line in quiet_lines(result))]

    assert all(reason(result).replace("`", "") in " ".join(text.replace("`", "").split()) for text in texts)
    assert "`node.id==m1`" in reason(result)


def test_plan_names_the_constraint_without_the_value_of_a_variable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("old.yml").write_text("services: {db: {image: 'db:1'}}")
    Path("new.yml").write_text(
        "services: {db: {image: 'db:1', deploy: {placement: {constraints: ['node.id==${ID}']}}}}"
    )

    assert main(["plan", "new.yml", "--from", "old.yml", "--env", "ID=x7k2pq9", "--seeds", "1"]) == 1
    assert "The constraint `node.id==${ID}` cannot be met" in capsys.readouterr().out
