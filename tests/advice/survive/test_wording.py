"""A finding is a sentence with its line and its fix, the common ones wait for `--all`, and jobs are not judged."""

from pathlib import Path

import pytest

from swarmsim.advice.findings import kinds
from swarmsim.advice.survive import sentences
from swarmsim.api.findings import Cause
from swarmsim.scenario.survival.failure_cases import KINDS
from tests.advice.survive.conftest import Survive, on

SMALL = "--managers 1 --workers 1"


def test_every_cause_and_every_kind_of_failure_has_its_words() -> None:
    assert {name for name, kind in kinds.KINDS.items() if kind.help} == set(Cause)
    assert {kind.prefix for kind in KINDS} <= set(sentences._WHEN)


def test_services_that_differ_only_in_their_times_share_a_sentence_in_the_plural(survive: Survive) -> None:
    pinned = {"volumes": ["store:/data"], **on("node.hostname == w1")}

    lost = survive({"a": pinned, "b": pinned | {"volumes": ["/srv/data:/data"]}}, f"{SMALL} --failure gone:w1")
    updated = survive({"a": {}, "b": {"x-sim": {"start": "9s"}}}, f"{SMALL} --failure update")

    assert lost.headlines == ["warning[pinned]: a and b do not come back if their node is lost"]
    assert "warning[stop-first]: a and b are down for up to " in updated.text


def test_a_finding_says_what_happens_quotes_the_line_and_measures_the_fix(survive: Survive) -> None:
    db = {"volumes": ["store:/data"], **on("node.hostname == w1")}

    out = survive({"db": db}, "--managers 1 --workers 2 --failure gone:w1")

    assert out.headlines == ["warning[pinned]: db does not come back if its node is lost"]
    assert "| constraints: [node.hostname == w1] = The constraints allow only w1" in out.text
    assert "manual fix: Use shared storage, remove the constraint. Then db " in out.text
    assert out.lines[-1].startswith("PASS: 1 warning; db stays down if its node is lost · ")


def test_a_finding_about_data_quotes_the_volume_that_has_it(survive: Survive) -> None:
    out = survive({"db": {"volumes": ["/etc/localtime:/etc/localtime:ro", "store:/data"]}}, f"{SMALL} --failure update")

    assert "| - store:/data" in out.text and "localtime" not in out.text


@pytest.mark.usefixtures("without_fixes")
def test_a_docker_default_is_a_note(survive: Survive) -> None:
    stack = {"web": {"ports": ["80:80"]}, "worker": {}}

    short, full = survive(stack, SMALL), survive(stack, f"{SMALL} --all")

    assert "note[no-rollback]: web and worker stay down" in full.text
    assert "warning[stop-first]: web is down" in short.text
    assert "note[no-healthcheck]" not in short.text and "no-healthcheck" in short.text.partition("--all adds")[2]
    assert "note[no-healthcheck]" in full.text and "note[stop-first]: worker is down" in full.text
    assert short.lines[-1].partition(" · ")[0] == full.lines[-1].partition(" · ")[0]


@pytest.mark.parametrize(("keys", "is_judged"), [({}, False), ({"x-sim": {"role": "stateless"}}, True)])
def test_a_job_is_not_judged_in_any_format(keys: dict[str, object], is_judged: bool, survive: Survive) -> None:
    job = {"command": "app migrate", "deploy": {"restart_policy": {"condition": "none"}}, **keys}

    out = survive({"migrate": job}, "--managers 1 --workers 0 --failure reboots --html out.html --markdown out.md")

    for text in (out.text, *(Path(f"out.{kind}").read_text() for kind in ("json", "html", "md"))):
        assert ("down forever" in text, "not judged" in text) == (is_judged, not is_judged)
    assert (out.data["failures"][0]["worst"] is None) == is_judged


def test_every_finding_of_the_example_has_a_line_and_a_fix(survive: Survive) -> None:
    blocks = "\n".join(survive("shop", "--all").lines).split("\n\n")
    findings = [" ".join(block.split()) for block in blocks if block.startswith(("warning[", "note["))]

    assert findings
    assert not [text for text in findings if "--> shop.yml:" not in text or not (" Then " in text or "advice" in text)]
