"""`why` claims no more about data, rollbacks and other services than the dump or a simulation shows."""

import pytest

from swarmsim.advice.why.diagnosis import Certainty
from .conftest import Ask
from .dumps import DATABASE, save_dump
from .dumps import on as placed
from .test_written_dumps import CRASHES, NOW, SSD, Json, diagnosis, node, on, problem, task, template, verbs, waiting


def mounting(source: str, target: str, **container: object) -> Json:
    kind = "bind" if source.startswith("/") else "volume"
    return {"Mounts": [{"Type": kind, "Source": source, "Target": target}], **container}


ON_W1, FAST = "node.hostname == w1", "node.labels.fast == true"
POSTGRES = template("postgres:16", mounting("data", "/var/lib/postgresql/data"))
CONFIG, UPLOADS = mounting("/srv/app.yml", "/etc/app.yml"), mounting("/srv/uploads", "/uploads")


@pytest.mark.parametrize(
    ("earlier", "is_reported"),
    [
        ([task("failed", "w1", ended=90)], True),
        ([task("failed", "w1")], False),
        ([task("failed", "m1", ended=90)], False),
        ([task("failed", "w1", created=5000), task("failed", "w1", created=5006)], True),
        ([task("failed", "w1", created=5000, Spec=template("postgres:broken"))], False),
        ([task("shutdown", "m1", created=100, ended=5000), task("failed", "w1", created=5000)], False),
    ],
    ids=["served", "never-served", "same-node", "history-lost", "broken-spec", "came-back"],
)
def test_a_move_after_an_early_failure_is_reported_if_the_former_node_may_have_data(
    earlier: list[Json], is_reported: bool
) -> None:
    successor = task("running") | {"CreatedAt": earlier[-1]["UpdatedAt"]}

    found = diagnosis(POSTGRES, [*earlier, successor], [node("w1")])

    assert [each.code for each in found.problems] == ["data-left-behind"] * is_reported
    assert any("from w1 to m1" in remark for remark in found.remarks) is is_reported


@pytest.mark.parametrize(
    ("previous", "earlier", "is_offered"),
    [
        (on("node.hostname == w1"), "shutdown", True),
        (on("node.hostname == w1"), "failed", False),
        (on("node.hostname == m1", ForceUpdate=1), "shutdown", False),
    ],
    ids=["moved", "failed-there-too", "not-moved"],
)
def test_a_rollback_may_help_if_the_update_has_only_moved_the_service(
    previous: Json, earlier: str, is_offered: bool
) -> None:
    old = task(earlier, previous["Placement"]["Constraints"][0][-2:], created=NOW - 22, Spec=previous)

    found = problem(on("node.hostname == m1"), [old, *CRASHES], [node("w1")], previous, "paused", NOW - 21)

    assert [step.is_conditional for step in found.steps if step.entry == {"rollback": "app"}] == [True] * is_offered
    assert ("rollback does not help" in found.caution) is not is_offered


@pytest.mark.parametrize(
    ("spec", "certainties"),
    [
        (template("mongo:7", mounting("data", "/data/db", Args=["--replSet", "rs0"])), []),
        (template("mongo:7", mounting("data", "/data/db")), [Certainty.LIKELY]),
        (template("postgres:16", mounting("data", "/var/lib/postgresql/data", Env=["SEED=1"])), [Certainty.UNKNOWN]),
    ],
    ids=["replica-set", "standalone", "weak-sign"],
)
def test_two_replicas_are_separate_databases_unless_they_are_set_up_as_a_cluster(
    spec: Json, certainties: list[Certainty]
) -> None:
    found = diagnosis(spec, [task("running"), task("running", "w1", slot=2)], [node("w1")]).problems

    assert [(each.code, each.certainty) for each in found] == [("split-data", each) for each in certainties]


@pytest.mark.parametrize(("container", "is_data"), [(CONFIG, False), (UPLOADS, True)], ids=["config", "uploads"])
class TestAWritableBindMountIsDataUnlessItHasConfiguration:
    def test_after_a_move(self, container: Json, is_data: bool) -> None:
        tasks = [task("shutdown", "w1", ended=900), task("running", created=900)]

        found = diagnosis(template(container=container), tasks, [node("w1", "down")])

        assert [each.code for each in found.problems] == ["data-left-behind"] * is_data

    def test_while_it_waits(self, container: Json, is_data: bool) -> None:
        tasks = [task("shutdown", "w1", ended=900), waiting(created=900)]

        assert ("its data" in problem(on(SSD, container=container), tasks, [node("w1")]).caution) is is_data

    def test_in_a_crash_loop(self, container: Json, is_data: bool) -> None:
        old, new = template("app:1", container), template("app:2", container)

        found = problem(new, CRASHES, [node("w1")], old, "paused", updated=100)

        assert ("service rollback" in verbs(found)) is not is_data

    def test_if_a_remedy_moves_it(self, ask: Ask, container: Json, is_data: bool) -> None:
        [mount] = container["Mounts"]
        other = {"volumes": [f"{mount['Source']}:{mount['Target']}"], **placed("node.labels.fast != true", replicas=3)}
        save_dump({"db": DATABASE | placed(ON_W1), "other": other}, {"db": DATABASE | placed(FAST), "other": other})

        assert ("docker node update --label-add fast=true w1" in ask("why dump.json db --json").commands) is not is_data


def test_a_remedy_affects_only_the_services_that_would_not_change_anyway(ask: Ask) -> None:
    rolls = placed("node.hostname == w2", replicas=6, update_config={"delay": "20s"})
    second = {"db": DATABASE | placed(FAST), "waits": placed(FAST), "rolls": rolls | {"image": "app:2"}}
    save_dump({"db": DATABASE | placed(ON_W1), "rolls": rolls}, second)

    [step] = (step for step in ask("why dump.json db --json").problem["next"] if "--label-add" in step["command"])

    assert "it also affects shop_waits." in step["simulated"]
