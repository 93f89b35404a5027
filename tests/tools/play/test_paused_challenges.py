"""In a shipped challenge, the order of a student's actions decides the result, even if Play is never pressed."""

from typing import Any

import pytest

from swarmsim.api.values import parse_duration
from swarmsim.scenario.compose.reader import parse_yaml
from swarmsim.tools.play.classroom import Classroom
from swarmsim.tools.play.lessons import Attempt, lesson_files

FILES = lesson_files()


def in_challenge(number: int) -> Classroom:
    name = list(FILES)[number - 1]
    room = Classroom(FILES, name)
    room.open(name, len(room.read(name).steps))
    return room


def as_clicks(attempt: Attempt) -> list[dict[str, Any]]:
    """Drop the times. The end of a fault with a duration becomes an action of its own."""
    clicks = []
    for index, (at, action) in enumerate(attempt):
        click = dict(action)
        if duration := click.pop("for", None):
            click["name"] = f"fault-{index}"
            clicks.append((at + parse_duration(duration), {"end": click["name"]}))
        clicks.append((at, click))
    return [click for _, click in sorted(clicks, key=lambda item: item[0])]


def passes(room: Classroom, clicks: list[dict[str, Any]]) -> bool:
    room.handle({"op": "reset"})
    for click in clicks:
        answer = room.handle({"op": "end", "entry": click["end"]} if "end" in click else {"op": "act", "action": click})
        assert answer["ok"], answer["error"]
    return not any(room.check_goals())


@pytest.mark.parametrize("number", range(1, len(FILES) + 1))
def test_the_solution_passes_and_the_mistakes_fail(number: int) -> None:
    room = in_challenge(number)

    assert passes(room, as_clicks(room.challenge.solution))
    assert [mistake for mistake in room.challenge.mistakes if passes(room, as_clicks(mistake))] == []


@pytest.mark.parametrize(
    ("number", "plan", "is_right"),
    [
        (1, "{partition: m3, peers: [m1, m2]}, campaign: m3, end: partition", True),
        (2, "end: m3-down, {propose: m1, value: x=5}", True),
        (3, "partition: m1, {propose: m1, value: x=9}, campaign: m2, end: partition", True),
        (4, "crash: s3, {propose: s1, value: x=1}, end: crash, campaign: s3", True),
        (4, "partition: s3, {propose: s1, value: x=1}, crash: s1, end: partition, campaign: s3", True),
        (5, "promote: w3, demote: m1, crash: m1", True),
        (5, "promote: w1, crash: m1, promote: w2", False),
        (6, "{label: w3, labels: {disk: ssd}}, activate: w3", True),
        (7, ", ".join(f"{{scale: web, replicas: {count}}}" for count in (7, 8, 7, 6)), True),
        (8, "{scale: api, replicas: 2}, {update: api, image: 'api:2'}, {scale: api, replicas: 1}", True),
        (8, "{update: api, image: 'api:2'}, {scale: api, replicas: 2}", False),
        (9, "{partition: w1, port: 7946}, end: partition", True),
        (
            10,
            "{init_swarm: m3, force_new_cluster: true}, {scale: web, replicas: 7}, "
            "{scale: web, replicas: 8}, promote: w1, promote: w3",
            True,
        ),
        (11, "campaign: s2, end: s1-down, campaign: s1", False),
        (12, "{crash: s3, name: a}, end: a, {crash: s2, name: b}, end: b, {crash: s1, name: c}, end: c", True),
        (13, "partition: s2, {propose: s1, entries: 4}, end: partition", True),
        (13, "{propose: s1, entries: 4}, crash: s2, end: crash", False),
        (14, "{change_members: s1, add: s5}, {change_members: s1, drop: s3}", True),
        (15, "campaign: s3, partition: s3, campaign: s2, {propose: s2, value: x=1}, read: s3", True),
    ],
)
def test_another_plan_passes_only_if_it_is_right(number: int, plan: str, is_right: bool) -> None:
    clicks = parse_yaml(f"plan: [{plan}]", file="plan")[0]["plan"]

    assert passes(in_challenge(number), clicks) is is_right
