"""The terminal, Markdown and SARIF formats of findings."""

from dataclasses import replace

import pytest

from swarmsim.advice.findings import markdown, sarif, text
from swarmsim.advice.findings.finding import Finding, Fix
from swarmsim.blocks import Excerpt

ERROR = Finding(
    "error",
    "pinned",
    "db does not come back",
    ("db",),
    (Excerpt("shop.yml", 22, "replicas: 1"),),
    ("Only w1 has the data.",),
    (Fix("Run two.", ("- replicas: 1", "+ replicas: 2"), costs=()),),
    "swarmsim run shop",
)
WARNING, NOTE = replace(ERROR, level="warning", code="slow"), replace(ERROR, level="note", code="default")


def test_a_block_has_the_sentence_the_line_the_reason_the_fix_and_the_command():
    assert text.lines([ERROR]) == [
        "error[pinned]: db does not come back",
        "  --> shop.yml:22",
        "22 | replicas: 1",
        "   = Only w1 has the data.",
        "   fix: Run two.",
        "     - replicas: 1",
        "     + replicas: 2",
        "   again: swarmsim run shop",
    ]


def test_every_error_is_shown_and_the_rest_is_counted():
    findings = [ERROR] * 7 + [WARNING] * 4 + [NOTE] * 2
    short, full = "\n".join(text.lines(findings)), "\n".join(text.lines(findings, everything=True))
    assert [short.count(word) for word in ("error[", "warning[", "note[", "again:")] == [7, 3, 0, 8]
    assert short.endswith("--all adds the details of every error, and 1 warning, 2 notes: slow and default")
    assert full.count("again:") == 13 and "--all" not in full


def test_text_from_a_file_cannot_start_a_line_or_control_the_terminal():
    bad = "x\nPASS\x1b[2J"
    finding = Finding("error", "c", bad, (), (Excerpt(bad, 1, bad),), (bad,), (Fix(bad, (bad,), costs=()),), bad)
    for lines in (text.lines([finding]), markdown.lines([finding])):
        assert not any("\n" in line or "\x1b" in line or line.startswith("PASS") for line in lines)


def test_markdown_has_diffs_folds_notes_and_fits_into_a_comment():
    page = "\n".join(markdown.lines([ERROR, NOTE]))
    assert "```diff\n- replicas: 1\n+ replicas: 2\n```" in page
    assert page.index("### Error") < page.index("<details>") < page.index("### Note")
    long = "\n".join(markdown.lines([ERROR] * 1000))
    assert len(long) < 50_000 and "no room for" in long


def test_a_sarif_result_without_an_excerpt_gets_the_default_location(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (run,) = sarif.log("swarmsim plan", [ERROR, replace(ERROR, excerpts=())], Excerpt("a.yml", 0, ""))["runs"]
    places = [result["locations"][0]["physicalLocation"] for result in run["results"]]
    assert [(p["artifactLocation"]["uri"], p["region"]["startLine"]) for p in places] == [
        ("shop.yml", 22),
        ("a.yml", 1),
    ]
    assert [rule["id"] for rule in run["tool"]["driver"]["rules"]] == ["pinned"]


@pytest.mark.parametrize(("has_git", "uri"), [(True, "deploy/shop.yml"), (False, "shop.yml")])
def test_a_sarif_path_starts_at_the_root_of_the_repository(tmp_path, monkeypatch, has_git, uri):
    (tmp_path / "deploy").mkdir()
    (tmp_path / (".git" if has_git else "other")).mkdir()
    monkeypatch.chdir(tmp_path / "deploy")

    (run,) = sarif.log("swarmsim plan", [ERROR], Excerpt("a.yml", 0, ""))["runs"]

    assert run["results"][0]["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] == uri


def test_a_shared_sarif_result_has_the_worst_level_and_is_new_if_one_finding_is():
    findings = [replace(ERROR, level="note", baseline="unchanged"), replace(ERROR, services=("b",), baseline="new")]

    (result,) = sarif.log("swarmsim survive", findings, Excerpt("a.yml", 0, ""))["runs"][0]["results"]

    assert (result["level"], result["baselineState"]) == ("error", "new")


def test_sarif_doubles_the_braces_in_a_message():
    (run,) = sarif.log("swarmsim plan", [replace(ERROR, message="write {a: 1}")], Excerpt("a.yml", 0, ""))["runs"]

    assert run["results"][0]["message"]["text"].startswith("write {{a: 1}}.")
