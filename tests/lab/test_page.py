"""The labs' page in `swarmsim learn`, without npm. tests/analysis/web/test_site.py tests it in the static site."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path

import pytest
from playwright.sync_api import expect

from swarmsim.analysis.web.html import bundle_script
from swarmsim.errors import SwarmsimError
from swarmsim.lab import check
from swarmsim.lab.calls import HandlerCall
from swarmsim.lab.page.versions import VersionFolder
from swarmsim.lab.raft_rules import RULES
from swarmsim.lab.rules import Severity
from swarmsim.lab.submission import LabFailure, LabOutcome
from swarmsim.scenario.files.shipped import FOLDER
from swarmsim.tools.play import downloads
from tests.analysis.web.driver import chromium, tab
from . import bugs
from .page_steps import NEW_TERM, choose_file, press, start_check, stop_endless_loops, upload

#: Runs swarmsim with workers that share their imports. Otherwise, each load of the page would import the lab again.
WITH_PRELOADED_WORKERS = """
import multiprocessing, runpy
context = multiprocessing.get_context("forkserver")
context.set_forkserver_preload(["swarmsim.lab.page.processes", "swarmsim.lab.raft_run", "swarmsim.lab.reconciler_run"])
multiprocessing.get_context = lambda method=None: context
runpy.run_module("swarmsim", run_name="__main__")
"""


def test_a_preview_comes_with_the_first_failure_and_does_not_change_the_result(tmp_path):
    file = tmp_path / "raft.py"
    file.write_text(bugs.source("raft", "self.current_term += 1", "self.log[0]"))
    job = check.StageJob("raft", str(file), "elections", [1, 2], explain=True)

    first, second, result = check.check_in_steps(job, previews=True)

    assert (first.preview.line, second.preview) == (result.line, None)
    assert result == check.check_stage(job)


def test_the_report_prefers_the_most_frequent_rule_that_a_call_breaks():
    call = HandlerCall("m1", 0, "on_timer", ())
    without_call, rare, common = [rule for rule in RULES if rule.severity is Severity.SAFETY][:3]
    failures = [LabFailure(without_call, "")] * 3 + [LabFailure(rule, "", 0, call) for rule in (rare, common, common)]
    tally = check._Tally()
    for seed, failure in enumerate(failures):
        tally.add(seed, LabOutcome(failure, [], broken=[failure]), counts=True)

    assert tally.most_helpful_rule() is common


def test_a_package_with_another_checksum_is_refused(tmp_path, monkeypatch):
    package = downloads.NpmPackage("@an/editor", "1.0.0", "AAAA")
    monkeypatch.setattr("shutil.which", str)
    monkeypatch.setattr(downloads, "run_tool", lambda *_: package.archive(tmp_path).write_bytes(b"other"))

    with pytest.raises(SwarmsimError, match="unexpected checksum"):
        downloads.fetch_packages([package], tmp_path)


def test_a_version_stays_in_its_folder(tmp_path):
    with pytest.raises(SwarmsimError, match="not the ID"):
        VersionFolder(tmp_path / "labs").save("../raft-1", "")


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return tmp_path_factory.mktemp("home")


@pytest.fixture
def address(shared_server, home):
    """The address of a server on which no test has left its progress."""
    for file in home.glob("swarmsim/labs/progress/*"):
        file.unlink()
    return shared_server


@pytest.fixture(scope="module")
def shared_server(home):
    with learn(home, "-c", WITH_PRELOADED_WORKERS) as address:
        yield address


@contextmanager
def learn(home, *python_options):
    env = os.environ | dict.fromkeys(("PATH", "XDG_DATA_HOME", "XDG_CACHE_HOME"), str(home))
    command = [sys.executable, *python_options, "learn", FOLDER / "scenarios/lessons/01-elections.yaml", "--no-browser"]
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as server:
        try:
            yield re.search(r"http\S+", server.stdout.readline())[0]
        finally:
            server.terminate()


@pytest.fixture(scope="module")
def started():
    with chromium() as browser:
        yield browser


@pytest.mark.slow
def test_code_that_exits_or_loops_does_not_affect_the_server(started, tmp_path):
    with learn(tmp_path, "-m", "swarmsim") as address, tab(started, address) as page:
        expect(page.get_by_role("link", name="Labs")).to_have_count(1)
        page.get_by_role("link", name="Labs").click()
        expect(page.locator("#editor-note")).to_contain_text("npm is not installed")
        upload(page, "import os; os._exit(0)")
        press(page, "Check")
        expect(page.locator("#message")).to_contain_text("its process has ended")
        stop_endless_loops(page)


@pytest.mark.slow
def test_code_runs_only_after_a_click_on_this_page(address, started, tmp_path):
    ran = tmp_path / "ran"
    with tab(started, f"{address}lab.html#lab=reconciler&stage=2&seeds=5") as page:
        upload(page, f"open({str(ran)!r}, 'w')")
        page.reload()
        press(page, "Playground")
        expect(page.locator("#status")).to_be_empty()
        assert (page.input_value("#chosen-stage"), ran.exists()) == ("dead-node", False)
        assert page.request.post(f"{address}lab/start-worker", data="[]", headers={"Origin": "null"}).status == 403
        assert page.request.post(f"{address}../lab/start-worker", data="[]").status == 404

        start_check(page, "replicas", "1")
        expect(page.locator("#status")).to_have_text("FAIL replicas")
        assert ran.exists()


@pytest.mark.slow
def test_no_reload_upload_reset_or_second_tab_loses_code(address, started):
    with tab(started, f"{address}lab.html") as page:
        page.fill("textarea", "# first tab")
        with page.expect_popup() as opened:
            page.evaluate("window.open(location.href)")
        opened.value.fill("textarea", "# second tab")
        expect(page.locator("#message")).to_contain_text("Another tab")
        page.reload()
        expect(page.locator("textarea")).to_have_value("# first tab")
        upload(page, "# uploaded")
        with page.expect_response(lambda response: "My Raft" in (response.request.post_data or "")):
            press(page, "Reset")

    with tab(started, f"{address}lab.html") as page:  # with empty storage, as on another port
        expect(page.locator("#check")).to_be_enabled()
        for text in ("# first tab", "# second tab", "# uploaded"):
            press(page, "Versions…")
            page.locator("dialog li", has_text=text).get_by_role("button", name="Open").click()
            expect(page.locator("textarea")).to_have_value(text)


@pytest.mark.slow
def test_an_upload_is_read_as_editors_save_it(address, started):
    with tab(started, f"{address}lab.html") as page:
        for encoding in ("utf-8-sig", "utf-16", "cp1252"):
            code = f"def f():\n\treturn 'Zoë in {encoding}'\n"
            choose_file(page, code.replace("\n", "\r\n").encode(encoding))
            expect(page.locator("textarea")).to_have_value(code)
        choose_file(page, b"PK\3\4\0")
        expect(page.locator("#message")).to_contain_text("not a text file")

        with page.expect_download() as download:
            press(page, "Download")
        assert Path(download.value.path()).read_bytes() == code.encode()


@pytest.mark.slow
def test_the_raft_view_asks_for_more_copies_only_if_they_would_commit_the_entry(started):
    state = {"role": "leader", "term": 2, "last": 1, "voters": list("abc"), "votes": {}, "progress": {"b": [1]}}
    cases = [
        (1, {}, "is from term 1, so counting its copies must not commit it"),
        (2, {}, "A majority has entry 1"),
        (2, {"progress": {"b": [0], "outsider": [1]}}, "knows of 1 copy and needs 2 of 3"),
        (2, {"joint": [list("abc"), list("ade")]}, "2 old and 1 new copies and needs 2 of 3 old and 2 of 3 new"),
    ]
    script = bundle_script(("recording.js", "view_raft.js"), "return whyUncommitted(...values);")
    with tab(started, "about:blank") as page:
        for term, changes, reason in cases:
            leader = {"name": "a", "state": state | changes}
            assert reason in page.evaluate(f"(values) => {{{script}}}", [{"term": term}, leader])


def checked(page, code, stage, seeds, state):
    """Check the code, and return the frame of its animation."""
    upload(page, code)
    start_check(page, stage, seeds)
    expect(page.locator("#status")).to_have_text(re.compile(rf"{state} {stage}|pass(es)? in {stage}"))
    expect(page.locator("#report h2.bad")).to_have_count(int(state != "PASS"))
    return page.frame_locator("#animation iframe")


@pytest.mark.slow
def test_a_call_is_shown_with_its_prints_its_breakpoint_and_its_changes(address, started):
    code = bugs.source("raft", NEW_TERM, f"{NEW_TERM}; self.odd = mine = '<i>'; print('<b>hi'); breakpoint()")
    with tab(started, f"{address}lab.html") as page:
        frame = checked(page, code, "elections", "1", "PASS")
        frame.locator("#time").fill("0")
        frame.get_by_role("button", name="Your variables and prints").click()
        frame.locator("#call-filter").select_option("calls that printed")

        expect(frame.locator("#call .printed")).to_have_text("<b>hi")
        expect(frame.locator("#call .breakpoint")).to_contain_text("mine = '<i>'")
        expect(frame.locator("#call .changed", has_text="current_term").locator("del, ins")).to_have_text(["0", "1"])
        expect(frame.locator("#call .changed", has_text="odd").locator("td")).to_have_text(["not set", "'<i>'"])
        first_call = frame.locator("#call > p").inner_text()
        assert frame.locator("#now").inner_text() in first_call

        node = re.search(r"m\d", first_call)[0]
        frame.locator("#call-filter").select_option("all calls")
        frame.locator("#call-node").select_option(node)
        frame.get_by_role("button", name="Next call").click()
        expect(frame.locator("#call > p")).to_contain_text(f"{node}.on_message")
        expect(frame.locator("#call tr:not(.changed)", has_text="odd").locator("td")).to_have_text("'<i>'")

        press(page, "Log")
        page.select_option("#log-kind", "print")
        page.fill("#log-filter", node)
        assert {line.split(maxsplit=1)[1] for line in page.text_content("#log").splitlines()} == {f"{node}  <b>hi"}


@pytest.mark.slow
def test_the_report_and_the_commands_in_the_logs_are_not_cut_off(address, started):
    cut_off = "elements => elements.filter(e => e.scrollHeight > e.clientHeight + 2 || e.scrollWidth > e.clientWidth)"
    with tab(started, f"{address}lab.html") as page:
        frame = checked(page, bugs.source("raft", "command.number > number", "True"), "key-value", "1..5", "FAIL")
        expect(frame.locator("#why")).to_contain_text("retries")
        assert page.locator("#report, #report pre").evaluate_all(cut_off) == []

        frame = checked(page, bugs.source("raft") + "# correct", "key-value", "1", "PASS")
        frame.locator("#time").press("End")
        expect(frame.locator("td .entry span", has_text="+=").first).to_be_visible()
        assert frame.locator("td .entry span").evaluate_all(cut_off) == []


@pytest.mark.slow
def test_adjacent_terms_differ_in_color(started):
    terms = [1, 7, 13, 14, 20, 21]
    rows = [["log", index, "m1", index, [[term, ""]]] for index, term in enumerate(terms, 1)]
    code = "const log = new Recording(null); log.extend(values); return values.terms.map((t) => log.termColor(t));"
    script = bundle_script(("model.js", "recording.js"), code)
    with tab(started, "about:blank") as page:
        colors = page.evaluate(f"(values) => {{{script}}}", {"rows": rows, "terms": terms})

    assert all(first != second for first, second in pairwise(colors))


@pytest.mark.slow
def test_a_verdict_is_kept_for_the_same_code_and_the_same_checker(address, started):
    with tab(started, f"{address}lab.html") as page:
        checked(page, bugs.source("raft", NEW_TERM, "self.log[0]"), "elections", "1..2", "FAIL")
        report, stage = page.text_content("#report pre"), page.locator("#stages button").first
        page.reload()
        expect(page.locator("#status")).to_have_text("FAIL elections")
        expect(stage.locator("small")).to_have_text("0 of 6 runs pass")  # with four directed cases
        assert page.text_content("#report pre") == report

        page.fill("textarea", "# changed")
        expect(page.locator("#status")).to_contain_text("older code")
        page.reload()
        expect(stage).to_contain_text("older code")
        expect(page.locator("#status")).to_be_empty()

        key = "swarmsim-verdict-raft-elections"
        page.evaluate("key => localStorage[key] = JSON.stringify({...JSON.parse(localStorage[key]), checker: 1})", key)
        page.reload()
        expect(stage).to_contain_text("not checked")


@pytest.mark.slow
def test_verdicts_make_way_for_code_in_a_full_storage(address, started):
    fill = """() => {
      for (let size = 1 << 22, i = 0; size; i++) try { localStorage[i] = "1".repeat(size); } catch { size >>= 1; }
    }"""
    with tab(started, f"{address}lab.html") as page:
        code = bugs.source("raft") + "# in a full storage"
        checked(page, bugs.source("raft", NEW_TERM, "self.log[0]"), "elections", "1", "FAIL")
        upload(page, code)
        page.evaluate(fill)
        page.fill("textarea", code + "!" * 100)

        assert page.evaluate("Object.values(localStorage).some((value) => value.includes('!'.repeat(100)))")
        start_check(page, "replication", "1")
        expect(page.locator("#status")).to_have_text("Seed 1 passes in replication")


@pytest.mark.slow
def test_the_optional_stage_is_checked_only_if_it_is_chosen(address, started):
    with tab(started, f"{address}lab.html") as page:
        upload(page, bugs.source("raft_snapshot"))
        start_check(page, "", "1")
        expect(page.locator("#status")).to_have_text("Seed 1 passes in 4 of 4 stages")
        expect(page.locator("#stages button", has_text="snapshots (optional)")).to_contain_text("not checked")

        start_check(page, "snapshots", "1")
        expect(page.locator("#status")).to_have_text("Seed 1 passes in snapshots")
        frame = page.frame_locator("#animation iframe")
        frame.locator("#time").press("End")
        expect(frame.locator(".entry.snapshot").first).to_contain_text("to index")


@pytest.mark.slow
def test_a_stage_that_passes_shows_its_warnings(address, started):
    code = bugs.source("raft", "self.send(sender, AppendEntriesReply(self.current_term, False))", "pass")
    with tab(started, f"{address}lab.html") as page:
        checked(page, code, "elections", "1..10", "PASS")

        expect(page.locator("#report .warnings")).to_contain_text("warning: ")


@pytest.mark.slow
def test_a_short_range_of_seeds_has_the_directed_cases_of_the_command(address, started, tmp_path):
    code = bugs.source("reconciler", 'task.state == "running", task.image == service.image', "-task.slot")
    (tmp_path / "mine.py").write_text(code)
    (result,) = check.check("reconciler", str(tmp_path / "mine.py"), ["replicas"], range(1, 4), 1, watch=False)
    assert (result.state, result.passed) == ("FAIL", 3)

    with tab(started, f"{address}lab.html#lab=reconciler") as page:
        frame = checked(page, code, "replicas", "1..3", "FAIL")
        expect(page.locator("#stages [aria-pressed=true] small")).to_have_text(f"3 of {result.runs} runs pass")
        expect(frame.locator("#why")).to_contain_text("m1.reconcile(")
        # Without permission to break inside words, each line still fits.
        frame.locator("#why a").evaluate_all("all => all.forEach((a) => { a.style.overflowWrap = 'normal'; })")
        assert frame.locator("#why").evaluate("list => list.scrollWidth <= list.clientWidth")

        checked(page, code, "replicas", "2", "PASS")  # a single seed repeats one run


@pytest.mark.slow
def test_only_the_whole_check_passes_a_stage(address, started):
    with tab(started, f"{address}lab.html#lab=reconciler") as page:
        stage = page.locator("#stages button").first
        checked(page, bugs.source("reconciler"), "replicas", "3", "PASS")
        expect(page.locator("#report h2")).to_have_text("Seed 3 passes")
        expect(stage).to_have_text("1 replicasSeed 3 passes")
        expect(page.locator("#stages .good, #report .good")).to_have_count(0)
        page.reload()
        expect(stage).to_contain_text("not checked")

        start_check(page, "replicas", "")
        expect(page.locator("#report h2")).to_have_text("This stage passes")
        start_check(page, "replicas", "3")
        expect(page.locator("#report h2")).to_have_text("Seed 3 passes")
        expect(stage).to_contain_text("PASS50 of 50")
        page.reload()
        expect(page.locator("#status")).to_have_text("PASS replicas")
