"""Drives the system's Chromium with Playwright, and serves live sessions to it."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import uvicorn
from playwright.sync_api import Browser, Page, sync_playwright

from swarmsim.play.server import HOST, app
from swarmsim.play.viewer import Viewer
from swarmsim.web.html import LOCAL, Extension

from .browser import browser

LAPTOP, PHONE = {"width": 1366, "height": 768}, {"width": 390, "height": 844}
#: The live page, paused, with the page object as `window.page`.
PAUSED = Extension("openLive(httpTransport('api')).then((opened) => { window.page = opened; });")


@contextmanager
def chromium() -> Iterator[Browser]:
    path = browser()
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=path)


@contextmanager
def tab(started: Browser, address: str, **settings: Any) -> Iterator[Page]:
    """A page at laptop size. Any error in its console, such as a violation of its policy, fails the test."""
    errors: list[str] = []
    page = started.new_page(**{"viewport": LAPTOP, **settings})
    page.set_default_timeout(20_000)
    page.on("pageerror", lambda error: errors.append(str(error.stack)))
    page.on("console", lambda message: errors.append(message.text) if message.type == "error" else None)
    try:
        page.goto(address)
        yield page
    finally:
        page.close()
        assert not errors, "\n".join(errors[:3])


@contextmanager
def served(session: Viewer, extension: Extension = LOCAL) -> Iterator[str]:
    """The address of the session's page."""
    with socket.socket() as listening:
        listening.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        listening.bind((HOST, 0))
        port = listening.getsockname()[1]
        config = uvicorn.Config(app(session, port, "secret", extension), log_level="error", lifespan="off")
        server = uvicorn.Server(config)
        thread = threading.Thread(target=server.run, kwargs={"sockets": [listening]})
        thread.start()
        while not server.started:
            time.sleep(0.01)
        try:
            yield f"http://{HOST}:{port}/secret/"
        finally:
            server.should_exit = True
            thread.join()
