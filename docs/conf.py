"""Sphinx settings for `make docs`. The pages are plain Markdown, and docs/index.md gives the navigation."""

import shutil
from pathlib import Path

from sphinx.application import Sphinx

from swarmsim.cli.commands.docs import index
from swarmsim.version import __version__

ROOT = Path(__file__).resolve().parents[1]

project = "swarmsim"
release = __version__
extensions = ["myst_parser"]
root_doc = "README"
include_patterns = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs/*.md", "docs/reference/*.md"]
exclude_patterns = [".*", "build", "node_modules", "swarmsim", "tests"]  # only to save the time of listing them

myst_heading_anchors = 4  # the same anchors as on GitHub
smartquotes = False  # it would turn the -- of an option into a dash
highlight_language = "text"

html_theme = "furo"
html_title = f"swarmsim {__version__}"
html_static_path = html_css_files = ["manual.css"]
html_show_copyright = False
html_copy_source = False


def add_navigation(app: Sphinx, name: str, source: list[str]) -> None:
    if name == root_doc:
        source[0] += "\n```{toctree}\n:hidden:\n\ndocs/index\n```\n"
        for audience, pages in index().items():
            entries = "\n".join(f"{page.title} <{page.path.relative_to(ROOT).with_suffix('')}>" for page in pages)
            source[0] += f"\n```{{toctree}}\n:hidden:\n:caption: {audience}\n\n{entries}\n```\n"


def add_start_page(app: Sphinx, error: Exception | None) -> None:
    if error is None:
        shutil.copyfile(app.outdir / f"{root_doc}.html", app.outdir / "index.html")


def setup(app: Sphinx) -> None:
    app.connect("source-read", add_navigation)
    app.connect("build-finished", add_start_page)
