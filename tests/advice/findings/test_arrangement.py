"""How findings are ranked, joined and folded."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.advice.findings import markdown, sarif, text
from swarmsim.advice.findings.finding import Finding, Fix, Level, Rank, worst_first
from swarmsim.advice.findings.folding import folded_errors, folded_line, sections
from swarmsim.advice.findings.grouping import MAX_NAMES, groups, joined
from swarmsim.advice.findings.ranking import rank_of
from swarmsim.blocks import Excerpt
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.text import Predicate
from tests.scenario.workload.stacks import NAME, service, site

FAILS = Predicate("fails", "fail")
OTHERS = ["small", "tiny"]


def about(name: str, level: Level = "error", **fields: Any) -> Finding:
    return Finding(level, fields.pop("code", "rule"), f"{name} fails", (name,), **fields)


def test_findings_are_sorted_by_level_then_by_harm_and_the_folded_ones_last() -> None:
    ordered = [
        about("a", rank=Rank.DATABASE),
        about("b", rank=Rank.QUORUM),
        about("c", "warning", rank=Rank.REFUSED),
        about("d", "note"),
        about("e", rank=Rank.REFUSED, is_folded=True),
    ]
    assert worst_first(reversed(ordered)) == ordered
    assert [finding.fails for finding in ordered] == [True, True, False, False, False]


def test_the_harm_follows_from_the_rule_and_from_whether_an_outage_lasts() -> None:
    scenario = site(service("postgres:16", "rows:/var/lib/postgresql/data"))
    expected = {
        ("empty-volume", NAME, False): Rank.DATABASE,
        ("empty-volume", "removed", False): Rank.OTHER_DATA,
        ("pinned", NAME, False): Rank.SHORT_OUTAGE,
        ("pinned", NAME, True): Rank.LASTING_OUTAGE,
        ("no-start", NAME, False): Rank.LASTING_OUTAGE,
        ("no-rollback", NAME, True): Rank.BAD_RELEASE,
        ("orphaned", NAME, True): Rank.SURPRISE,
    }
    assert {key: rank_of(scenario, key[0], [key[1]], key[2]) for key in expected} == expected
    assert rank_of(scenario, "pinned", [NAME]) is Rank.SHORT_OUTAGE


@pytest.mark.parametrize(
    "other",
    [{"level": "note"}, {"code": "other"}, {"is_folded": True}, {"tried_on": (("a", None),)}, {"predicate": None}],
)
def test_only_findings_that_differ_in_nothing_but_their_service_form_a_group(other: dict[str, Any]) -> None:
    first, last = about("a", predicate=FAILS), about("c", predicate=FAILS)
    between = about("b", **{"predicate": FAILS, **other})
    assert groups([first, between, last]) == [[first, last], [between]]


def test_a_joined_finding_names_the_service_of_a_reason_or_fix_that_is_not_common() -> None:
    first = about("a", predicate=FAILS, details=("Both.", "Own."), fixes=(Fix("Pin a."),))
    second = about("b", predicate=FAILS, details=("Both.",), fixes=(Fix("Pin b."),))
    both = joined([first, second])
    assert (both.message, both.services, both.details) == ("a and b fail", ("a", "b"), ("Both.", "a: Own."))
    assert both.fixes == (Fix("Pin a.", label="fix for a"),)
    assert joined([first, replace(second, fixes=first.fixes)]).fixes == first.fixes
    assert joined([first, replace(second, services=("a",))]) == first


def test_a_joined_finding_has_all_services_but_quotes_only_the_first_ones() -> None:
    group = [about(f"s{n}", predicate=FAILS, excerpts=(Excerpt("a.yml", n, ""),)) for n in range(MAX_NAMES + 1)]
    assert (len(joined(group).services), len(joined(group).excerpts)) == (MAX_NAMES + 1, MAX_NAMES)


def test_no_heading_claims_a_shape_on_which_the_finding_is_milder() -> None:
    on_one = about("a", tried_on=(("small", "error"), ("tiny", "warning")))
    on_both = about("b", "warning", tried_on=(("small", "warning"), ("tiny", "warning")))
    folded = [on_one, on_both]
    assert sections(OTHERS, folded) == {"If you have small": [on_one], "If you have small or tiny": [on_both]}
    assert folded_errors(OTHERS, folded) == "1 error if you have small"
    assert folded_errors(OTHERS, [on_both]) == ""
    assert (sections(OTHERS, []), sections([], [])) == ({"If you have small or tiny": []}, {})


@pytest.mark.parametrize(
    ("levels", "stated", "named"),
    [
        (["error", "error", "warning", "note"], [0, 1], [0, 1, 2]),
        (["warning", "warning", "note"], [0], [0, 1]),
        (["note", "note"], [], [0, 1]),
    ],
)
def test_a_folded_line_states_every_error_or_else_the_worst_warning(
    levels: list[Level], stated: list[int], named: list[int]
) -> None:
    folded = [about(f"s{n}", level, code=f"rule{n}") for n, level in enumerate(levels)]
    line = folded_line("If", OTHERS, folded)
    assert [n for n, each in enumerate(folded) if each.message in line] == stated
    assert [n for n, each in enumerate(folded) if each.code in line] == named


@pytest.mark.parametrize(("likely", "is_stated"), [(None, True), ("note", True), ("warning", False)])
def test_a_folded_line_does_not_repeat_a_warning_of_the_likely_shape(likely: Level | None, is_stated: bool) -> None:
    finding = about("db", tried_on=(("likely", likely), ("small", "warning"), ("tiny", None)))
    line = folded_line("If", OTHERS, [finding])
    assert (finding.message in line) is is_stated
    assert [word in line for word in ("db", "tiny", "small", "likely")] == [True, True, False, False]


@pytest.mark.parametrize(
    ("code", "shape", "is_assumed"),
    [("two-writers", Shape.ONE_NODE, True), ("two-writers", Shape.SEVERAL, False), ("pinned", Shape.ONE_NODE, False)],
)
def test_only_two_writers_on_one_node_rest_on_separate_storage(code: str, shape: Shape, is_assumed: bool) -> None:
    finding = about("db", code=code, shapes=(shape,), tried_on=(("a", "error"), ("b", "note"), ("c", None)))
    (sentence,) = finding.explanation
    assert "on a and on b (as note), but not on c" in sentence
    assert ("storage" in sentence) is is_assumed


@pytest.mark.parametrize(("is_folded", "level"), [(False, "error"), (True, "warning")])
def test_a_folded_error_is_only_a_warning_in_sarif(is_folded: bool, level: str) -> None:
    finding = about("db", is_folded=is_folded, baseline="worse")
    (result,) = sarif.log("plan", [finding], Excerpt("a.yml", 1, ""))["runs"][0]["results"]
    assert (result["level"], result["baselineState"]) == (level, "updated")


@pytest.mark.parametrize(("problems", "levels"), [([], ["warning"]), (["No result."], ["error", "warning"])])
def test_a_problem_fails_the_sarif_run_but_a_caveat_does_not(problems: list[str], levels: list[str]) -> None:
    (call,) = sarif.log("plan", [], Excerpt("a.yml", 1, ""), problems, "Assumed.")["runs"][0]["invocations"]
    assert call["executionSuccessful"] == (not problems)
    assert [each["level"] for each in call["toolExecutionNotifications"]] == levels


def test_markdown_folds_the_warnings_that_the_terminal_only_counts() -> None:
    findings = [about("a"), *(about(f"s{n}", "warning") for n in range(text.MAX_WARNINGS + 1))]
    shown, _, folded = "\n".join(markdown.lines(findings)).partition("<details>")
    assert [each.message in shown for each in findings] == text.in_full(findings)
    assert folded.count("###") == 1


def test_a_markdown_section_is_kept_if_it_just_fits() -> None:
    section = markdown.lines([about("a")])
    size = len("\n".join(section)) + 1
    assert markdown.lines([about("a")], size) == section != markdown.lines([about("a")], size - 1)


@pytest.mark.parametrize(("plain", "code"), [("a", "`a`"), ("a`b", "`` a`b ``"), ("`a``", "``` `a`` ```")])
def test_the_fence_of_inline_code_is_longer_than_its_backticks(plain: str, code: str) -> None:
    assert markdown.code(plain) == code


def test_a_long_warning_about_a_file_is_cut_short_without_all() -> None:
    texts = ["word " * count for count in range(10, 150, 10)]
    full = [text.file_warning(each, everything=True) for each in texts]
    assert {text.MAX_WARNING_LINES, text.MAX_WARNING_LINES + 1} <= set(map(len, full))
    for each, lines in zip(texts, full, strict=True):
        short = text.file_warning(each, everything=False)
        assert len(short) == min(len(lines), text.MAX_WARNING_LINES)
        assert (short == lines) is (len(lines) <= text.MAX_WARNING_LINES)


@pytest.mark.parametrize(("level", "is_stated"), [("warning", False), (None, True)])
def test_a_warning_that_is_an_error_on_other_nodes_is_not_repeated(level: Level | None, is_stated: bool) -> None:
    error = about("web", is_folded=True, tried_on=(("one node", level), ("six nodes", "error")))

    assert (error.message in folded_line("If you have several nodes", ["six nodes"], [error])) == is_stated
