"""Defines the options of the commands that serve a page, and opens that page."""

from pathlib import Path
from typing import Annotated

import typer

Port = Annotated[int, typer.Option(min=0, max=65_535, help="Port on this machine; 0 picks a free one.")]
Browser = Annotated[bool, typer.Option(help="Open the page in your browser.")]
#: The seconds that a browser has to start and read the file that redirects it.
REDIRECT_LIFETIME = 60


def announce_page(message: str, address: str, browser: bool) -> None:
    """Print the message, and open the page through a file that only this user can read.

    The address is a key, and other users can see a browser's command line.
    """
    import atexit
    import html
    import tempfile
    import threading
    import webbrowser

    print(message, flush=True)
    if not browser:
        return
    print("If your browser does not show the page, paste this address into it.", flush=True)
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", prefix="swarmsim-", suffix=".html", delete=False) as file:
        file.write(f'<!doctype html><meta http-equiv="refresh" content="0; url={html.escape(address)}">')
    path = Path(file.name)
    remove = atexit.register(lambda: path.unlink(missing_ok=True))
    timer = threading.Timer(REDIRECT_LIFETIME, remove)
    timer.daemon = True
    timer.start()
    webbrowser.open(path.as_uri())
