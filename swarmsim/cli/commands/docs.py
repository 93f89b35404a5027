"""`swarmsim docs`: print the manual in the terminal.

The section "Documentation" of README.md is the manual's only index. The site (docs/conf.py) is built from it, too.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Annotated, NamedTuple

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.shipped import FOLDER

#: A Markdown link to a page, such as `[Running](docs/running.md#exit-codes)`. The groups are its title and its file.
_LINK = re.compile(r"\[([^\]]+)\]\(([^)#]+\.md)(?:#[^)]*)?\)")


class ManualPage(NamedTuple):
    kind: str  # Tutorial, How-to or Reference
    title: str
    path: Path

    @property
    def name(self) -> str:
        return self.path.stem.lower()


def index() -> dict[str, list[ManualPage]]:
    """Return the pages for each audience. In README.md, an audience is a heading with a list item per kind of page."""
    section = (FOLDER / "README.md").read_text(encoding="utf-8").partition("\n## Documentation\n")[2]
    audiences = {}
    for part in section.split("\n### ")[1:]:
        audience, *items = part.split("\n- ")
        audiences[audience.strip()] = [
            ManualPage(item.partition(":")[0], " ".join(title.split()), FOLDER / target)
            for item in items
            for title, target in _LINK.findall(item)
        ]
    return audiences


def aliases() -> dict[str, Path]:
    """Map old page names to their new files. An old page is a file outside the index with one link to the new page."""
    indexed = {page.path for pages in index().values() for page in pages}
    return {
        path.stem: path.with_name(target)
        for path in sorted(set((FOLDER / "docs").glob("*.md")) - indexed)
        for _, target in _LINK.findall(path.read_text(encoding="utf-8"))[:1]
    }


def docs(page: Annotated[str, typer.Argument(metavar="PAGE", help="Such as running or scenarios.")] = "") -> int:
    """Print a page of the manual, or list the pages."""
    audiences = index()
    paths = {entry.name: entry.path for pages in audiences.values() for entry in pages}
    if page:
        # Also accepts a link such as `running.md`.
        path = (aliases() | paths).get(Path(page).name.lower().removesuffix(".md"))
        if path is None:
            raise SwarmsimError(f"there is no page `{page}`; choose from {', '.join(sorted(paths))}")
        print(path.read_text(encoding="utf-8"), end="")
        return 0
    width = max(map(len, paths))
    for audience, pages in audiences.items():
        print(audience)
        for entry in pages:
            print(f"  swarmsim docs {entry.name:<{width}}  {entry.kind}: {entry.title}")
    return 0
