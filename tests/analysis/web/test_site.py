"""`swarmsim site`: the build, and the built site in Chromium."""

import fcntl
import gc
import re
import threading
from collections.abc import Callable, Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, expect

import swarmsim
from swarmsim.cli import app
from swarmsim.lab.page import files
from swarmsim.scenario.files.shipped import FOLDER
from swarmsim.tools.play import site
from tests.lab import page_steps
from .driver import chromium, press, tab

STACK = """\
services:
  web: {image: "web:${TAG:?set the tag}"}
"""


def test_the_site_has_the_versions_that_are_tested() -> None:
    assert set(site.PACKAGES) <= set((FOLDER / "constraints.txt").read_text(encoding="utf-8").split())


def test_a_folder_with_other_files_is_left_alone(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "index.html").write_text("mine", encoding="utf-8")

    assert app.main(["site", str(tmp_path)]) == 2
    assert "is not empty" in capsys.readouterr().err
    assert [path.read_text(encoding="utf-8") for path in tmp_path.iterdir()] == ["mine"]


def test_without_npm_nothing_is_written(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))

    assert (
        app.main(["site", str(tmp_path / "site"), "--lessons", str(FOLDER / "scenarios/lessons/01-elections.yaml")])
        == 2
    )
    assert "needs Node.js and npm" in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_a_rebuild_replaces_only_the_files_of_the_site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(site, "_build_runtime", lambda *_: {})
    monkeypatch.setattr(files, "SITE_PART", files.SITE_PART._replace(build=lambda *_: {}))
    command = ["site", str(tmp_path), "--lessons", str(FOLDER / "scenarios/lessons/01-elections.yaml")]
    assert app.main(command) == 0
    page = (tmp_path / "index.html").read_bytes()
    (tmp_path / "index.html").write_bytes(b"outdated")
    (tmp_path / "CNAME").write_bytes(b"mine")

    assert app.main(command) == 0

    assert ((tmp_path / "index.html").read_bytes(), (tmp_path / "CNAME").read_bytes()) == (page, b"mine")


class Quiet(SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module")
def root(tmp_path_factory: pytest.TempPathFactory, worker_id: str) -> Path:
    """A folder with a real build in `course`. Building is slow, so all processes of a test run share one."""
    own = tmp_path_factory.getbasetemp()
    shared = own if worker_id == "master" else own.parent
    folder = shared / "site-host"
    with (shared / "site.lock").open("wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not folder.exists():
            unfinished = tmp_path_factory.mktemp("host")
            assert app.main(["site", str(unfinished / "course")]) == 0
            unfinished.rename(folder)
    return folder


@pytest.fixture(scope="module")
def address(root: Path) -> Iterator[str]:
    """The address of the site, which is served from a subfolder."""
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(Quiet, directory=root)) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}/course/"
        server.shutdown()


@pytest.fixture(scope="module")
def started() -> Iterator[Browser]:
    with chromium() as browser:
        yield browser


@pytest.mark.slow
def test_the_site_plays_a_lesson_and_has_the_digest_of_cpython(address: str, started: Browser, tmp_path: Path) -> None:
    requested: list[str] = []
    with tab(started, "about:blank", reduced_motion="reduce") as page:
        page.context.on("request", lambda request: requested.append(request.url))
        page.goto(f"{address}#lesson=07-reconciliation")
        page.locator(".choice").first.click()
        page.locator(".result-text p").first.wait_for()
        page.get_by_role("button", name="Challenge:").click()
        for label in ("Check", "Show a solution"):
            page.get_by_role("button", name=label, exact=True).click()
        page.locator(".goals .good").nth(1).wait_for()

        page.get_by_role("button", name="Playground").click()
        page.get_by_role("button", name="A swarm").click()
        page.get_by_role("button", name="Open…").click()
        page.fill("textarea", (FOLDER / "scenarios/worker-crash.yaml").read_text(encoding="utf-8") + "seed: 7\n")
        page.get_by_role("button", name="Run", exact=True).click()
        page.locator("dialog").wait_for(state="hidden")
        page.select_option("#speed", "50")
        page.click("#play")
        page.locator("#now", has_text=re.compile(r"^([6-9]\d|\d{3,})\.")).wait_for()
        press(page, "Save…")
        saved, dialog_text = page.locator("dialog pre").inner_text(), page.locator("dialog").inner_text()

    (tmp_path / "saved.yaml").write_text(saved, encoding="utf-8")
    result = swarmsim.run(tmp_path / "saved.yaml")
    assert (result.seed, result.ended_at >= 60_000_000) == (7, True)
    assert f"with the digest {result.digest[:12]}" in dialog_text
    assert f"{address}pyodide/pyodide.asm.wasm" in requested
    assert [url for url in requested if not url.startswith(address)] == []


@pytest.mark.slow
def test_the_site_keeps_the_progress_of_two_tabs_in_the_browser(address: str, started: Browser) -> None:
    with started.new_context(reduced_motion="reduce") as window:
        pages = [window.new_page(), window.new_page()]
        for page, place in zip(pages, ("01-elections&step=2", "07-reconciliation"), strict=True):
            page.goto(f"{address}#lesson={place}")
            expect(page.locator(".choice").first).to_be_enabled()
        for page in pages:
            page.locator(".choice").first.click()
            expect(page.locator(".result-text")).not_to_be_empty()

        for page in pages:
            page.reload()
            expect(page.locator(".steps .done")).to_have_count(1)


@pytest.mark.slow
def test_the_first_lesson_appears_without_python(address: str, started: Browser) -> None:
    with tab(started, "about:blank") as page:
        page.route("**/worker.js", lambda route: route.fulfill(body="", content_type="text/javascript"))
        page.goto(address)

        expect(page.locator("#picture")).to_contain_text("follower")
        expect(page.locator(".lesson h2")).to_have_text("Five servers and no leader")
        expect(page.locator("#loading")).to_have_text("Starting the simulator…")


@pytest.mark.slow
def test_pasted_stack_gets_the_same_report_as_the_survive_command(
    address: str, started: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("stack.yml").write_text(STACK, encoding="utf-8")
    as_page = ["--html", "report.html"]  # a page also has the fixes of notes, which take further runs
    app.main(["survive", "stack.yml", "--stand-in", "--seeds", "1", "--env", "TAG=2", "--jobs", "1", *as_page])
    printed = capsys.readouterr().out

    with tab(started, f"{address}survive.html") as page:
        page.fill("#stack", STACK)
        page.click("#run")
        page.locator("#error", has_text=re.compile("stack.yml:2: .*TAG")).wait_for()
        expect(page.locator("#stack")).to_have_value(STACK)

        page.get_by_role("button", name="Use an example").click()
        page.reload()
        expect(page.locator("#stack")).to_have_value(STACK)

        page.get_by_text("Cluster size and variables").click()
        page.fill("#variables", "TAG=2")
        page.click("#run")
        shown = page.locator("#report pre").text_content() or ""
        expect(page.locator("#report table").first).to_contain_text("is down for")
        with page.expect_popup() as opened:
            page.get_by_role("link", name="Play the worst run").click()
        expect(opened.value.locator("#picture .service")).to_contain_text("web")

    def comparable(text: str) -> list[str]:
        """Remove the elapsed time, and ignore the order of options in the command."""
        return [" ".join(sorted(line.split())) for line in re.sub(r"runs in [\d.]+ s", "", text).strip().splitlines()]

    assert "no-rollback" in shown
    assert comparable(shown) == comparable(printed)


@pytest.mark.slow
@pytest.mark.parametrize("steps", [page_steps.solve_raft, page_steps.solve_reconciler])
def test_a_lab_needs_no_other_host_and_has_the_verdicts_of_the_command_line(
    steps: Callable[[Page], None], address: str, started: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    gc.collect()  # or collecting the garbage of earlier tests can use up a solution's time limit
    requested: list[str] = []
    with tab(started, "about:blank") as page:
        page.context.on("request", lambda request: requested.append(request.url))
        page.goto(f"{address}lab.html")
        page.locator(".cm-editor").wait_for()
        steps(page)
        assert "==== @codemirror/view" in page.request.get(f"{address}licenses.txt").text()

    assert [url for url in requested if not url.startswith((address, "blob:"))] == []


@pytest.mark.slow
def test_the_header_links_to_the_labs_once(address: str, started: Browser) -> None:
    with tab(started, address) as page:
        expect(page.get_by_role("link", name="Labs")).to_have_count(1)


@pytest.mark.slow
def test_the_lab_works_after_an_endless_loop(address: str, started: Browser) -> None:
    with tab(started, f"{address}lab.html") as page:
        page_steps.stop_endless_loops(page)
