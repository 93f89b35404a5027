"""Builds lab.html, the page in its playground's frame, and the other files that the static site needs for them."""

from collections.abc import Callable
from hashlib import sha256
from pathlib import Path
from string import Template

from markdown_it import MarkdownIt

from swarmsim.analysis.web.html import bundle_script, csp_hash, embed_json, live_page, read_static
from swarmsim.tools.play.playground import static
from swarmsim.tools.play.site import LICENSES, POLICY, Files, SitePart
from swarmsim.version import __version__
from ..check import lab_named
from ..playground import extension
from . import codemirror

TITLES = {"raft": "Raft", "reconciler": "Reconciler"}
LINK = 'h("a", { href: "lab.html" }, "Labs")'
#: Each module comes after those that it imports.
MODULES = (
    "hosts.js",
    "verdicts.js",
    "versions.js",
    "editor.js",
    "upload.js",
    "code.js",
    "frames.js",
    "check.js",
    "results.js",
    "log.js",
    "lab.js",
)


def _read(path: str) -> str:
    return (Path(__file__).parents[1] / path).read_text(encoding="utf-8")


def _checker_version() -> str:
    """Identify the code that gives the verdicts, also between releases."""
    sources = b"".join(file.read_bytes() for file in sorted(Path(__file__).parents[1].glob("*.py")))
    return f"{__version__} {sha256(sources).hexdigest()[:12]}"


def lab_page(host: str) -> str:
    """Return lab.html. `host` names one of the objects in hosts.js."""
    markdown = MarkdownIt("js-default")  # has tables, and escapes HTML
    labs = [
        {
            "name": name,
            "title": title,
            "stages": lab_named(name).all_stages,
            "optional": list(lab_named(name).optional_stages),
            "checker": _checker_version(),
            "skeleton": _read(f"handouts/{name}.py.txt"),
            "handout": markdown.render(_read(f"handouts/{name}.md")),
        }
        for name, title in TITLES.items()
    ]
    modules = [*map(static, ("python.js", "storage.js", "progress.js")), *(_read(f"page/static/{n}") for n in MODULES)]
    code = bundle_script(("dom.js",), "\n".join([*modules, f"openLab({embed_json(labs)}, {host});"]))
    # An animation is opened from a blob, so it inherits this policy. CodeMirror generates its style.
    policy = f"default-src 'none'; script-src 'self' {csp_hash(code)} {csp_hash(bundle_script())}; {POLICY}; "
    policy += "style-src 'unsafe-inline'; img-src data:; frame-src 'self' blob:; base-uri 'none'; form-action 'none'"
    return Template(_read("page/static/lab.html")).substitute(
        policy=policy,
        style=read_static("style.css") + _read("page/static/lab.css"),
        frame_style=_read("page/static/frame.css"),
        script=code,
    )


def playground_page() -> str:
    return live_page(extension("window.frameElement.transport", "connect-src 'none'"))


def _site_files(work: Path, report: Callable[[str], None]) -> Files:
    report("fetching CodeMirror with npm")
    pages = {"lab.html": lab_page("STATIC_HOST").encode(), "lab-playground.html": playground_page().encode()}
    return pages | codemirror.fetch_modules(work) | {LICENSES: codemirror.licenses(work)}


SITE_PART = SitePart(LINK, _site_files)
