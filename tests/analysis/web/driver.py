"""Drives the system's Chromium with Playwright."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from playwright.sync_api import Browser, Page, expect, sync_playwright

from swarmsim.analysis.web.html import Extension
from .browser import SHARED_FLAGS, TIMEOUT, browser

LAPTOP, PHONE = {"width": 1366, "height": 768}, {"width": 390, "height": 844}
#: The live page, paused, with the page object as `window.page`.
PAUSED = Extension("openLive(httpTransport('api')).then((opened) => { window.page = opened; });")

expect.set_options(timeout=TIMEOUT * 1000)


@contextmanager
def chromium() -> Iterator[Browser]:
    path = browser()
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=path, args=SHARED_FLAGS)


def press(page: Page, label: str) -> None:
    """Click a button. If it is in the header's menu for saving and sharing, open the menu first."""
    if label in ("Save as a test", "Save…", "Share…"):
        page.click("#save-menu")
    page.get_by_role("button", name=label, exact=True).click()


@contextmanager
def tab(started: Browser, address: str, **settings: Any) -> Iterator[Page]:
    """Open a page at laptop size. Any console error, such as a security policy violation, fails the test."""
    errors: list[str] = []
    page = started.new_page(**{"viewport": LAPTOP, **settings})
    page.set_default_timeout(TIMEOUT * 1000)
    page.on("pageerror", lambda error: errors.append(str(error.stack)))
    page.on("console", lambda message: errors.append(message.text) if message.type == "error" else None)
    try:
        page.goto(address)
        yield page
    finally:
        first_errors = errors[:3]  # closing the page aborts its requests, which is not an error
        page.close()
        assert not first_errors, "\n".join(first_errors)
