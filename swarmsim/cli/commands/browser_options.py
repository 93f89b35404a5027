"""Defines the options of the commands that serve a page, and opens that page."""

from __future__ import annotations

from typing import Annotated

import typer

Port = Annotated[int, typer.Option(min=0, max=65_535, help="Port on this machine; 0 picks a free one.")]
Browser = Annotated[bool, typer.Option(help="Open the page in your browser.")]


def announce_page(message: str, address: str, browser: bool) -> None:
    import webbrowser

    print(message, flush=True)
    if browser:
        webbrowser.open(address)
