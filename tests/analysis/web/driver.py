"""Drives the system's Chromium with Playwright."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from urllib.parse import urlsplit

from playwright.sync_api import Browser, ConsoleMessage, Error, Page, expect, sync_playwright

from swarmsim.analysis.web.html import Extension
from .browser import SHARED_FLAGS, TIMEOUT, browser

LAPTOP, PHONE = {"width": 1366, "height": 768}, {"width": 390, "height": 844}
#: The live page, paused, with the page object as `window.page`.
PAUSED = Extension("openLive(httpTransport('api')).then((opened) => { window.page = opened; });")
#: The tabs of each browser that no test is using, each with the servers that it has visited.
_idle_tabs: dict[Browser, list[tuple[Page, set[str]]]] = {}

expect.set_options(timeout=TIMEOUT * 1000)


@contextmanager
def chromium() -> Iterator[Browser]:
    path = browser()
    with sync_playwright() as playwright:
        started = playwright.chromium.launch(executable_path=path, args=SHARED_FLAGS)
        try:
            yield started
        finally:
            _idle_tabs.pop(started, None)


def minimize(page: Page) -> None:
    """Stop Chromium from painting its tabs and toolbar. The page stays visible, and still gets its frames."""
    devtools = page.context.new_cdp_session(page)
    window = devtools.send("Browser.getWindowForTarget")["windowId"]
    devtools.send("Browser.setWindowBounds", {"windowId": window, "bounds": {"windowState": "minimized"}})
    devtools.detach()


def press(page: Page, label: str) -> None:
    """Click a button. If it is in the header's menu for saving and sharing, open the menu first."""
    if label in ("Save as a test", "Save…", "Share…"):
        page.click("#save-menu")
    page.get_by_role("button", name=label, exact=True).click()


@contextmanager
def tab(
    started: Browser, address: str, viewport: Any = LAPTOP, reduced_motion: Any = "no-preference"
) -> Iterator[Page]:
    """Open a page with empty storage. Any console error, such as a security policy violation, fails the test.

    Opening a tab costs more than most tests, so tabs are used again. To add listeners or scripts, which would outlast
    the test, start at "about:blank": that tab is new, and is closed afterwards.
    """
    errors: list[str] = []

    def on_error(error: Error) -> None:
        errors.append(str(error.stack))

    def on_console(message: ConsoleMessage) -> None:
        if message.type == "error":
            errors.append(message.text)

    page, servers = _take_tab(started, address)
    page.set_default_timeout(TIMEOUT * 1000)
    if page.viewport_size != viewport:
        page.set_viewport_size(viewport)
    minimize(page)  # a resize restores the window
    page.emulate_media(color_scheme="light", reduced_motion=reduced_motion)
    page.on("pageerror", on_error)
    page.on("console", on_console)
    is_reusable = False
    try:
        page.goto(address)
        yield page
        is_reusable = address != "about:blank" and page.context.pages == [page]
    finally:
        page.remove_listener("pageerror", on_error)  # leaving the page aborts its requests, which is not an error
        page.remove_listener("console", on_console)
        if is_reusable:
            _clear_tab(page)
            _idle_tabs.setdefault(started, []).append((page, servers))
        else:
            page.close()
        assert not errors, "\n".join(errors[:3])


def _take_tab(started: Browser, address: str) -> tuple[Page, set[str]]:
    """Return a tab that has never visited the address's server, and so has stored nothing for it."""
    if address != "about:blank" and (idle := _idle_tabs.get(started)):
        page, servers = idle.pop()
        server = urlsplit(address).netloc
        if not server or server not in servers:
            return page, servers
        page.close()
    page, visited = started.new_page(viewport=LAPTOP), set[str]()
    page.on("framenavigated", lambda frame: visited.add(urlsplit(frame.url).netloc))
    return page, visited


def _clear_tab(page: Page) -> None:
    if page.url.startswith("file:"):  # all files share one storage
        page.evaluate("localStorage.clear(); sessionStorage.clear()")
    page.goto("about:blank")
    page.unroute_all()
    page.mouse.move(-1, -1)
