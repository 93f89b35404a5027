"""`swarmsim docs`: print the manual in the terminal.

docs/index.md is the manual's only index. The site (docs/conf.py) is built from it, too.
"""

import re
from pathlib import Path
from typing import Annotated, NamedTuple

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.files.shipped import FOLDER

INDEX = FOLDER / "docs" / "index.md"
#: A Markdown link to a page, such as `[Running](running.md#exit-codes)`. The groups are its title and its file.
_LINK = re.compile(r"\[([^\]]+)\]\(([^)#]+\.md)(?:#[^)]*)?\)")


class ManualPage(NamedTuple):
    kind: str  # such as Start here, How-to or Reference
    title: str
    path: Path

    @property
    def name(self) -> str:
        return f"reference/{self.path.stem}" if self.path.parent.name == "reference" else self.path.stem.lower()


def index() -> dict[str, list[ManualPage]]:
    """Return the pages for each audience. In the index, an audience is a heading with a list item per kind of page."""
    text = INDEX.read_text(encoding="utf-8")
    audiences = {}
    for part in text.split("\n## ")[1:]:
        audience, *items = part.split("\n- ")
        audiences[audience.strip()] = [
            ManualPage(item.partition(":")[0], " ".join(title.split()), (INDEX.parent / target).resolve())
            for item in items
            for title, target in _LINK.findall(item)
        ]
    return audiences


def reference_sections(page: str) -> dict[str, str]:
    """Return the text of each entry on a page of the reference. An entry's heading is its name in backticks."""
    text = (FOLDER / "docs" / "reference" / f"{page}.md").read_text(encoding="utf-8")
    return dict(re.findall(r"(?ms)^##+ `([^`\n]+)`\n\n(.*?)\s*(?=^###? |\Z)", text))


def _other_sources(topic: str) -> str:
    """Return the start of a hint if lessons or notebooks have the topic in their names, and otherwise ""."""
    lessons = [name for name in reference_sections("lessons") if name[0].isdigit()]
    sources = [f"`swarmsim learn {name}`" for name in lessons if f"-{topic}" in name]
    for path in sorted(FOLDER.glob("notebooks/*.ipynb")):
        if f"-{topic}" in f"-{path.stem}":
            sources.append(f"the notebook {path.name} (`swarmsim docs notebooks`)")
    return f"see {' and '.join(sources)}, or " if sources and topic else ""


def docs(page: Annotated[str, typer.Argument(metavar="PAGE", help="Such as running or reference/faults.")] = "") -> int:
    """Print a page of the manual, or list the pages."""
    audiences = index()
    paths = {entry.name: entry.path for pages in audiences.values() for entry in pages} | {"index": INDEX}
    if page:
        link = Path(page.lower().partition("#")[0].removesuffix(".md"))  # such as docs/running.md#errors
        name = link.name
        path = paths.get(f"{link.parent.name}/{name}") or paths.get(name) or paths.get(f"reference/{name}")
        if path is None:
            raise SwarmsimError(
                f"there is no page `{page}`; {_other_sources(name)}choose from {', '.join(sorted(paths))}"
            )
        print(path.read_text(encoding="utf-8"), end="")
        return 0
    width = max(map(len, paths))
    for audience, pages in audiences.items():
        print(audience)
        for entry in pages:
            print(f"  swarmsim docs {entry.name:<{width}}  {entry.kind}: {entry.title}")
    return 0
