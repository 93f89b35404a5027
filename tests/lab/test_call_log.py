"""What a recorded run keeps of each call of a student's code."""

from collections import defaultdict, deque
from enum import Enum
from pathlib import Path
from typing import Any

import pytest

from swarmsim.lab import variables
from swarmsim.lab.check import StageJob, StageResult, check_stage
from swarmsim.lab.raft import Entry
from swarmsim.lab.variables import VariableFormatter, join
from .bugs import source

NEW_TERM = "self.current_term += 1"
STUDENT_CLASSES = """
def refuse(*arguments):
    raise SystemExit("the student's code was called")

class Hostile:
    __slots__ = ("kept", "empty", "__dict__")
    LIMIT = 3
    __repr__ = __str__ = __getattr__ = __eq__ = __iter__ = refuse
    computed = property(refuse)

class Items(list):
    __repr__ = __iter__ = __reversed__ = __len__ = __getitem__ = refuse

class Text(str):
    __repr__ = refuse
"""


def texts(instance: object) -> dict[str, str]:
    return {name: join(pieces, 10**9) for name, pieces in VariableFormatter().attributes(instance, ()).items()}


def hostile(**attributes: Any) -> Any:
    classes: dict[str, Any] = {"__name__": "submission"}
    exec(STUDENT_CLASSES, classes)
    instance = classes["Hostile"]()
    instance.kept = classes["Items"]([classes["Text"]("a")])
    vars(instance).update(attributes)
    return instance


def watch(folder: Path, code: str, lab: str = "raft", stage: str = "elections") -> StageResult:
    (folder / "mine.py").write_text(code, encoding="utf-8")
    return check_stage(StageJob(lab, str(folder / "mine.py"), stage, [1], explain=True, watch=True))


def test_slots_and_class_variables_are_shown_without_running_her_code() -> None:
    assert texts(hostile(listed=[hostile()], part=hostile())) == {
        "LIMIT": "3",
        "kept": "['a']",
        "listed": "[Hostile(LIMIT=3, kept=['a'])]",
        "part.LIMIT": "3",
        "part.kept": "['a']",
    }


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ({"b", "a"}, "{'a', 'b'}"),
        (set(), "set()"),
        (defaultdict(int, x=1), "{'x': 1}"),
        (deque([1.5, None]), "[1.5, None]"),
        (Entry(1, None), "Entry(term=1, command=None)"),
        (Enum("Role", "LEADER")(1), "Role.LEADER"),
        pytest.param(1 << 20_000, "<int of 20,001 bits>", id="huge"),
        (iter([1]), "<list_iterator>"),
    ],
)
def test_a_value_looks_like_python(value: Any, text: str) -> None:
    assert texts(hostile(value=value))["value"] == text


def test_a_cycle_ends() -> None:
    loop: list[Any] = []
    loop.append(loop)
    instance = hostile(loop=loop)
    instance.owner = instance

    assert (texts(instance)["loop"], texts(instance)["owner"]) == ("[<list>]", "<Hostile>")


def test_a_large_value_keeps_its_newest_items() -> None:
    wide: list[Any] = [0]
    for _ in range(50):
        wide = [wide] * 100
    shown = texts(hostile(numbers=list(range(100_000)), wide=wide, text="a" * 10**6 + "z"))

    assert shown["numbers"].startswith("[… 99,5")
    assert shown["numbers"].endswith("99998, 99999]")
    assert shown["text"].endswith("az'")
    assert sum(map(len, shown.values())) < 10_000


def test_a_long_run_shows_fewer_items_but_all_attributes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(variables, "RUN_VALUES", 0)
    shown = texts(hostile(numbers=list(range(100)), term=7))

    assert (shown["numbers"][:12], shown["term"]) == ("[… 91 more, ", "7")


def test_a_change_inside_a_tuple_is_seen() -> None:
    formatter, inner = VariableFormatter(), [1]
    value = [(0, inner)]
    formatter.pieces(value)
    inner.append(2)

    assert formatter.pieces(value) == ["[", "(0, [1, 2])", "]"]


def test_the_log_has_the_prints_breakpoints_and_changes_below_their_call(tmp_path: Path) -> None:
    added = "; print('one\\n0.000  two'); mine = [7]; breakpoint(); print('three', file=__import__('sys').stderr)"
    result = watch(tmp_path, source("raft", NEW_TERM, NEW_TERM + added))

    lines = result.log.partition(".on_timer('election')\n")[2].splitlines()
    assert result.state == "PASS"
    assert [line.removeprefix("    ") for line in lines[:8]] == [
        "print: one",
        "print: 0.000  two",
        "breakpoint: line 33 in on_timer",
        "breakpoint:   name = 'election'",
        "breakpoint:   mine = [7]",
        "print: three",
        "self.role: 'follower' -> 'candidate'",
        "self.current_term: 0 -> 1",
    ]


def test_a_call_that_raises_keeps_its_prints_and_changes(tmp_path: Path) -> None:
    result = watch(tmp_path, source("raft", NEW_TERM, "self.note = 1; print('\\ud800'); 1 / 0"))

    assert "    print: \\ud800\n" in result.log
    assert "    self.note: 1\n" in result.log


def test_a_run_that_is_too_long_keeps_the_attributes_after_its_mistake(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(variables, "RUN_VALUES", 5)
    result = watch(tmp_path, source("raft", NEW_TERM, "self.note = 1; 1 / 0"))

    assert "too long" in result.log
    assert result.log.partition("too long")[2].count("self.current_term") == 1
    assert "    self.note: 1\n" in result.log


def test_an_unchanged_long_log_has_the_same_text_each_time() -> None:
    formatter, log = VariableFormatter(), [Entry(term, None) for term in range(300)]

    assert formatter.pieces(log) == formatter.pieces(log) == ["[", *map(repr, log), "]"]


def test_the_reconciler_has_its_attributes_in_the_log(tmp_path: Path) -> None:
    code = source("reconciler").replace("nodes):\n", "nodes):\n        self.seen = len(tasks); print('hello')\n", 1)
    result = watch(tmp_path, code, "reconciler", "replicas")

    assert result.state == "PASS"
    assert "    print: hello\n    self.seen: 0\n" in result.log
