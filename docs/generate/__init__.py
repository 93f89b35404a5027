"""Generates the pages in docs/reference from what the code declares. `make docs` runs it.

Each module in `pages/` has a function `page`, which yields the Markdown blocks of the page of the same name. The
pages are committed, so that they can be read in the repository and are installed with the package.
"""

from importlib import import_module
from pathlib import Path

FOLDER = Path(__file__).parents[1] / "reference"
NAMES = sorted(path.stem.replace("_", "-") for path in (Path(__file__).parent / "pages").glob("[a-z]*.py"))


def generate(name: str) -> str:
    blocks = import_module(f"{__name__}.pages.{name.replace('-', '_')}").page()
    notice = "<!-- Generated from the code by `make docs`. Do not edit. -->"
    return "\n\n".join(filter(None, [notice, *blocks])) + "\n"
