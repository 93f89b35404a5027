"""Which decision, period and numbers the explanation of a failed expectation names, on handwritten traces."""

from typing import Any

import pytest

from swarmsim.analysis.checks import BoundExpectation, History, Verdict
from swarmsim.analysis.checks.expectations.evaluation import evaluate
from swarmsim.analysis.checks.expectations.outage_texts import explain_outage, explain_shortage
from swarmsim.analysis.checks.expectations.placement import deciding_placement, describe_places, explain_place
from swarmsim.analysis.history import View
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.states import Availability, UpdateState
from swarmsim.trace.events import (
    ContainerBoots,
    ContainerHealthChanged,
    RestartScheduled,
    SteadyReached,
    TaskNotPlaced,
    TaskPlaced,
)
from tests.analysis.checks.story import S, Story, us

A, B = (("zone", "a"),), (("zone", "b"),)


def running(expected: Any, **fields: Any) -> BoundExpectation:
    return BoundExpectation("service", ("web",), "running", expected, **fields)


def judged(e: BoundExpectation, story: Story) -> Verdict:
    return evaluate(e, History(story.end(100)), us(100))


# ---- places ----
class Zones(Story):
    """web has a container on w1 in zone a, and one on w2 in zone b. m1 has no zone. It is now 10 s."""

    def __init__(self, **service: Any) -> None:
        super().__init__(1, 2)
        self.node("w1", labels=A).node("w2", labels=B).service(replicas=2, **service)
        self.at(1).placed("t1", 1, "w1").placed("t2", 2, "w2").at(10)

    def placed(self, id: str, slot: int, node: str, service: str = "web", **fields: Any) -> Zones:
        self.add(TaskPlaced(id, f"{service}.{slot}", node, 1, 0, "", "it is best", **fields))
        return self.running(id, node, slot=slot, service=service)

    def loses_t2(self) -> Zones:
        return self.exits("t2", "w2", "web.2").task("t2", S.FAILED, desired=S.SHUTDOWN).at(11)

    def adds_zone(self, **changes: Any) -> Zones:
        return self.node("m1", labels=(("zone", "c"),), **changes)


REFUSALS = (("constraint", 1, ("m1",)), ("resources", 1, ("w2",)))


@pytest.mark.parametrize(
    ("story", "expected", "task", "parts"),
    [
        (Zones(), (1, 1), None, []),
        (Zones().placed("t3", 3, "w1").placed("t4", 4, "w2"), (0, 1), "t3", ["web.3 on w1 at", "web.1 and web.3"]),
        (
            Zones().loses_t2().placed("t3", 2, "w1", refusals=REFUSALS).placed("t4", 3, "w1"),
            (1, None),
            "t3",
            ["on w1 instead at 11.0 s: it is best; its `resources` filter rejected w2", "web.2 stopped running on w2"],
        ),
        (Zones().loses_t2(), (1, None), None, ["web.2 stopped"]),
        (Zones(mode="global").loses_t2().placed("t3", 2, "w1"), (1, None), None, ["web.2 stopped"]),
        (
            Zones().loses_t2().placed("t3", 2, "w1").task("t4", S.PREPARING, slot=3, name="web.3", node="w2"),
            (1, None),
            None,
            ["web.2 stopped", "web.3 on w2 was"],
        ),
        (Zones().adds_zone(), (1, None), None, ["zone c began only at 10.0 s"]),
        (Zones().adds_zone(availability=Availability.DRAIN), (1, None), None, ["m1 was drained"]),
        (Zones().adds_zone().placed("t3", 3, "w1").placed("d1", 1, "w1", "db"), (1, None), "t3", ["w1 instead"]),
        (
            Zones().adds_zone().at(20).placed("t3", 3, "w1").at(21).placed("t4", 4, "w1"),
            (1, None),
            "t3",
            ["w1 instead"],
        ),
        (Zones().node("w2", labels=A).at(21).node("w2", labels=B), (0, 1), "t2", ["web.2 on w2", "in zone a"]),
        (Zones().node("w2", labels=A).node("m1", labels=B), (1, None), None, ["zone b began only at 10.0 s"]),
    ],
)
def test_the_decision_behind_a_wrong_count_is_the_one_that_filled_or_passed_over_the_place(
    story: Story, expected: Any, task: str | None, parts: list[str]
) -> None:
    e, history = running(expected, per="zone"), History(story.end(100))

    decision, sentences = deciding_placement(e, history, us(20)), explain_place(e, history, us(20))

    assert (decision and decision.event.task) == task
    assert len(sentences) == len(parts)
    assert all(part in sentence for part, sentence in zip(parts, sentences, strict=True)), sentences


@pytest.mark.parametrize(
    ("per", "nodes", "text"),
    [
        ("node", None, "on each node"),
        ("node", ("w1",), "on w1"),
        ("node", ("w1", "w2"), "on each of w1 and w2"),
        ("zone", None, "in each zone"),
        ("zone", ("w1", "w2"), "in each zone across w1 and w2"),
        ("", ("w1",), "on w1"),
    ],
)
def test_the_places_are_described_as_the_expectation_selects_them(per: str, nodes: Any, text: str) -> None:
    assert describe_places(running((1, 1), per=per, nodes=nodes)) == text


@pytest.mark.parametrize(
    ("places", "count", "task"),
    [
        ({"per": "zone"}, "2 in zone a", "t3"),
        ({"per": "node", "nodes": ("w1", "w2")}, "2 on w1", "t3"),
        ({"nodes": ("w1", "w2")}, "3 across w1 and w2", "t3"),
        ({"per": "rack"}, "had the label `rack`)", ""),
        ({"per": "node", "nodes": ("w9",)}, "was in the swarm)", ""),
    ],
)
def test_a_failure_has_the_wrong_place_and_its_newest_task(places: Any, count: str, task: str) -> None:
    verdict = judged(running((1, 1), at_end=True, **places), Zones().placed("t3", 3, "w1"))

    assert verdict.explanation.headline.endswith(count)
    assert verdict.violations[0].task == task


# ---- the worst period ----
def with_outages(*outages: tuple[float, float | None, int], story: Story | None = None, name: str = "web") -> Story:
    """Let three replicas run from 1 s on. Each outage has a start, an end and the number of replicas that it takes."""
    story = (story or Story()).service(name, replicas=3).at(1)
    tasks = {slot: f"{name}{slot}" for slot in (1, 2, 3)}
    for slot, id in tasks.items():
        story.running(id, slot=slot, service=name)
    story.add(SteadyReached())
    for since, until, count in outages:
        for slot in range(1, count + 1):
            story.at(since).exits(tasks[slot], name=f"{name}.{slot}", service=name)
            story.task(tasks[slot], S.FAILED, desired=S.SHUTDOWN)
        for slot in range(1, count + 1) if until else ():
            tasks[slot] += "+"
            story.at(until).running(tasks[slot], slot=slot, service=name)
    return story


@pytest.mark.parametrize(
    ("outages", "until", "count", "period", "more"),
    [
        ([(10, 30, 1), (50, 55, 2)], None, 1, "10.0 s to 30.0 s", "1 more time for up to 5.0 s"),
        ([(10, 15, 1), (30, 32, 1), (50, 70, 1)], None, 2, "10.0 s to 15.0 s", "2 more times for up to 20.0 s"),
        ([(10, 30, 1), (50, 55, 2)], us(50), 2, "10.0 s to 30.0 s", ""),
        ([(10, 20, 1), (50, 90, 1)], us(55), 2, "10.0 s to 20.0 s", "1 more time"),
    ],
)
def test_the_first_period_is_explained_and_the_others_are_counted(
    outages: Any, until: int | None, count: int, period: str, more: str
) -> None:
    verdict = judged(running((3, None), from_=us(2), until=until), with_outages(*outages))

    explanation = verdict.explanation
    assert (verdict.state, verdict.at) == ("FAIL", us(10))
    assert explanation.headline.endswith(f"had {count}")
    assert period in explanation.facts[0]
    assert more in explanation.facts[0] if more else "more time" not in explanation.facts[0]


@pytest.mark.parametrize(
    ("outages", "length", "others"),
    [
        ([(10, 30, 1), (70, 78, 2)], "took 20.0 s", "up to 8.0 s"),
        ([(5, 12, 1), (40, 60, 1), (90, 98, 1)], "took 7.0 s", "up to 20.0 s"),
        ([(10, 30, 1), (90, None, 1)], "took 20.0 s", "90.0 s lasted to the end"),
    ],
)
def test_the_first_late_outage_is_explained_and_the_others_are_counted(outages: Any, length: str, others: str) -> None:
    e = BoundExpectation("service", ("web",), "restored_within", restored_within=us(5), from_=us(2))

    verdict = judged(e, with_outages(*outages))

    explanation, first_began = verdict.explanation, outages[0][0]
    assert (verdict.state, verdict.deadline) == ("FAIL", us(first_began + 5))
    assert length in explanation.headline
    assert others in explanation.facts[0]


@pytest.mark.parametrize(
    ("ends_alone", "since", "starts", "is_advised"),
    [(True, 1, True, True), (False, 1, True, False), (True, 2, True, False), (True, 1, False, False)],
)
def test_a_later_start_is_advised_only_for_containers_that_steady_does_not_wait_for(
    ends_alone: bool, since: int, starts: bool, is_advised: bool
) -> None:
    story = Story().service(ends_alone=ends_alone).at(1).add(SteadyReached())
    if starts:
        story.at(3.5).running()

    text = judged(running((1, None), from_=us(since)), story).explanation.text

    assert ("steady + 4s" in text, "steady + " in text) == (is_advised, is_advised)


# ---- causes ----
@pytest.mark.parametrize(
    ("lacks", "parts"),
    [
        (("cpus", 1_000_000_000, 0), ["1 CPU,", "none is free", "2 tasks of db and web need 2 CPUs"]),
        (("memory", 2 << 30, 1 << 30), ["2GiB of memory,", "at most 1GiB", "need 4GiB"]),
        (("gpu", 3, 2), ["3 of `gpu`,", "at most 2 of", "need 6 of"]),
    ],
)
def test_a_shortage_adds_up_the_pending_tasks_that_lack_the_same_resource(lacks: Any, parts: list[str]) -> None:
    story, decision = Story(), TaskNotPlaced("web", "web.1", "no suitable node", lacks=(lacks,))
    for second, (name, own) in enumerate([("web", lacks), ("db", lacks), ("other", ("fpga", 1, 0)), ("gone", lacks)]):
        story.at(second).service(name).task(name, S.PENDING, service=name, name=f"{name}.1")
        story.add(decision._replace(task=name, name=f"{name}.1", lacks=(own,)))
    history = History(story.task("gone", S.PENDING, desired=S.REMOVE).end(100))

    [alone], [together] = (explain_shortage(history, "web", decision, at) for at in (us(0.5), us(50)))

    assert [part for part in parts if part not in together] == []
    assert "in all" not in alone


@pytest.mark.parametrize(
    ("paused_until", "template", "image", "parts"),
    [
        (90, "t2", "web:2", ["paused at 5.0 s", "had web:1 and its replacement got web:2"]),
        (90, "t2", "web:1", ["paused at 5.0 s", "had the old spec"]),
        (90, "t1", "web:1", ["paused at 5.0 s"]),
        (11, "t2", "web:2", ["paused at 5.0 s"]),
        (10, "t2", "web:2", []),
    ],
)
def test_a_restart_during_a_paused_update_is_said_to_get_the_new_spec(
    paused_until: int, template: str, image: str, parts: list[str]
) -> None:
    story = Story().service().at(1).running(image="web:1").at(5).service(update=UpdateState.PAUSED).at(10).exits()
    if paused_until <= 11:
        story.at(paused_until).service(update=None)
    story.at(11).task("t1", S.FAILED, desired=S.SHUTDOWN).add(RestartScheduled("t1", "t2", "web.1", 0, "failed"))
    story.task("t2", S.NEW, template=template, image=image).at(20).task("t2").runs("t2")

    text = " ".join(explain_outage(History(story.end(100)), "web", Period(us(10), us(20)), View.AVAILABLE))

    assert [part for part in parts if part not in text] == []
    assert text.count("paused") + text.count("its replacement got") == len(parts)


@pytest.mark.parametrize(("checked_task", "is_blamed"), [("t1", True), ("t2", False)])
def test_a_missing_health_check_is_that_of_the_task_that_does_not_listen(checked_task: str, is_blamed: bool) -> None:
    healthy = ContainerHealthChanged("w1", checked_task, "web.1", "web", "healthy")
    story = Story().service().at(1).running()
    if checked_task == "t1":
        story.add(healthy)
    story.at(10).exits().task("t1", S.FAILED, desired=S.SHUTDOWN).task("t2")
    story.add(ContainerBoots("w1", "t2", "web.1", us(10))).runs("t2")
    if checked_task == "t2":
        story.add(healthy)

    text = " ".join(explain_outage(History(story.end(100)), "web", Period(us(10), us(20)), View.AVAILABLE))

    assert "not accepting connections" in text
    assert ("without a health check" in text) == is_blamed
