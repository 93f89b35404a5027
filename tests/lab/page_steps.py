"""What a student does on the labs' page. The tests of the static site and of `swarmsim learn` share these steps."""

from pathlib import Path

from playwright.sync_api import Page, expect

from swarmsim.lab.check import check_stage, student_job
from . import bugs

NEW_TERM = "self.current_term += 1"


def press(page: Page, label: str) -> None:
    page.get_by_role("button", name=label, exact=True).click()


def choose_file(page: Page, content: bytes) -> None:
    expect(page.locator("#check")).to_be_enabled()
    page.set_input_files("#file", {"name": "mine.py", "mimeType": "text/plain", "buffer": content})


def upload(page: Page, code: str) -> None:
    choose_file(page, code.encode())
    while not page.evaluate("code => Object.values(localStorage).some(v => JSON.parse(v).text === code)", code):
        page.wait_for_timeout(20)


def start_check(page: Page, stage: str, seeds: str) -> None:
    page.select_option("#chosen-stage", stage)
    page.fill("#seeds", seeds)
    press(page, "Check")


def check_like_the_command_line(page: Page, lab: str, code: str, stage: str, runs: int) -> str:
    upload(page, code)
    start_check(page, stage, f"1..{runs}")
    Path(f"{lab}.py").write_text(code, encoding="utf-8")
    result = check_stage(student_job(lab, f"{lab}.py", stage, range(1, runs + 1)))

    expect(page.locator("#status")).to_contain_text(stage)
    partial_pass = result.partial.capitalize() if result.state == "PASS" else ""
    assert page.inner_text("#status") == (f"{partial_pass} in {stage}" if partial_pass else f"{result.state} {stage}")
    assert page.inner_text("#stages [aria-pressed=true] small").startswith(
        partial_pass or f"{result.passed} of {result.runs} runs pass"
    )
    report = page.locator("#report :is(.bad, pre:not(.warnings))").all_text_contents()
    assert "\n".join(report) == "\n".join(result.reasons)
    assert result.log.endswith(page.text_content("#log") or "no log")
    expect(page.frame_locator("#animation iframe").locator("#picture")).to_contain_text("m1")
    if result.state == "FAIL":
        press(page, f"Show line {result.line}")
        expect(page.locator(".cm-line.mistake")).to_have_text(code.split("\n")[result.line - 1])
    return result.state


def solve_raft(page: Page) -> None:
    stage, right, wrong = bugs.RAFT["votes twice in a term"]
    assert check_like_the_command_line(page, "raft", bugs.source("raft", right, wrong), stage, 10) == "FAIL"
    solution = bugs.source("raft", NEW_TERM, f"{NEW_TERM}; print('<b>vote for me')")
    for stage in ("elections", "replication"):
        assert check_like_the_command_line(page, "raft", solution, stage, 2) == "PASS"

    press(page, "Playground")
    press(page, "Run my code")
    playground = page.frame_locator("#playground iframe")
    playground.locator("#picture", has_text="m1").wait_for()
    playground.locator("#speed").select_option("1")
    expect(playground.locator("#prints")).to_contain_text("<b>vote for me")

    upload(page, bugs.source("raft", "self.values, self.sessions = {}, {}", "while True: pass"))
    playground.locator("#reset").click()
    expect(page.locator(".cm-line.mistake")).to_have_text("while True: pass")


def solve_reconciler(page: Page) -> None:
    page.get_by_role("link", name="Reconciler").click()
    expect(page.locator("#file-name")).to_have_text("reconciler.py")
    stage, right, wrong = bugs.RECONCILER["starting tasks not counted"]
    assert check_like_the_command_line(page, "reconciler", bugs.source("reconciler", right, wrong), stage, 2) == "FAIL"
    assert check_like_the_command_line(page, "reconciler", bugs.source("reconciler"), stage, 2) == "PASS"


def stop_endless_loops(page: Page) -> None:
    upload(page, bugs.source("raft", NEW_TERM, "while True: self.role = self.role"))
    start_check(page, "elections", "1")
    expect(page.locator("#report")).to_contain_text("in on_timer: while True: self.role = self.role")
    expect(page.locator("#editor .mistake")).to_be_visible()

    press(page, "Stop")  # while the same loop runs again, to shrink the scenario

    expect(page.locator("#status")).to_have_text("Stopped")
    upload(page, bugs.source("raft"))
    press(page, "Check")
    expect(page.locator("#status")).to_have_text("Seed 1 passes in elections")
