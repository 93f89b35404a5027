"""Builds the static site: the lessons, the playground and `survive`, running in Pyodide (docs/lessons.md).

index.html, survive.html   the two pages, each with its code and style
opening-N.json             the first answer of each lesson, so that it appears before Python has started
worker.js, pyodide/        the Python interpreter, from npm
modules.zip                swarmsim and its pure-Python dependencies, as bytecode
files.zip                  files that must be unpacked: the compiled `pydantic_core`, and the lessons

The build fetches pinned versions of Pyodide, CodeMirror (lab/page/static/codemirror.txt) and the dependencies from the
registries that npm and pip use, and verifies the checksums of the first two. Node runs Pyodide once to compile the
bytecode, which shortens the start. licenses.txt lists the contents. A rebuild replaces the site's own files and keeps
all others.
"""

import json
import shutil
import sys
import zipfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from string import Template
from tempfile import TemporaryDirectory
from typing import NamedTuple

from swarmsim.analysis.web.html import bundle_script, csp_hash, embed_json, live_page, read_static
from swarmsim.errors import SwarmsimError
from swarmsim.files import read_bytes
from swarmsim.scenario.compose.reader import read_text
from swarmsim.scenario.files.shipped import FOLDER
from .classroom import Classroom, extension
from .downloads import NpmPackage, fetch_packages, run_tool
from .lessons import Lesson, load_lesson
from .pasted import external_references
from .playground import static

PYODIDE = "314.0.8"
PYODIDE_SHA512 = "74Wq1kXOC+CCEzAfxuRAO701nAcCMLjf8NrwvWpu8S41dVMXwXmLQ05dYB+F4e46AdnGo0oq7YHSVUpHsoarLQ=="
PYODIDE_FILES = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "pyodide-lock.json", "python_stdlib.zip")
PLATFORM = ("--python-version", "3.14", "--platform", "pyemscripten_2026_0_wasm32")
#: The same versions as in constraints.txt. The site draws no figures and has no command line.
PACKAGES = (
    "annotated-types==0.9.0",
    "networkx==3.7",
    "pydantic==2.14.4",
    "pydantic_core==2.50.5",
    "ruamel.yaml==0.19.1",
    "simpy==4.1.2",
    "typing-inspection==0.4.5",
    "typing_extensions==4.16.0",
)
#: Lists the files of a site. A folder that is not empty is overwritten only if it has this file.
MANIFEST = "swarmsim-site.json"
LICENSES = "licenses.txt"
POLICY = "connect-src 'self'; worker-src 'self'"

Files = dict[str, bytes]


class SitePart(NamedTuple):
    """A page that a higher layer adds to the site."""

    link: str  # a JavaScript expression for the link in the lessons' header
    build: Callable[[Path, Callable[[str], None]], Files]  # takes a temporary folder and a function that reports


def build(
    folder: Path, lessons: Mapping[str, str], report: Callable[[str], None], parts: Sequence[SitePart] = ()
) -> int:
    """Write the site and return its size in bytes. Nothing is written unless everything could be built."""
    previous = _previous_files(folder)
    files = pages([_load_standalone(file) for file in lessons.values()], [part.link for part in parts])
    with TemporaryDirectory(prefix="swarmsim-site-") as work:
        files |= _build_runtime(Path(work), lessons, report)
        for part in parts:
            added = part.build(Path(work), report)
            files |= added | {LICENSES: files.get(LICENSES, b"") + added.get(LICENSES, b"")}
    for name in files:
        if name not in previous and (folder / name).exists():
            raise SwarmsimError(f"{folder / name}: already exists and is not overwritten; move it away")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / MANIFEST).write_text(json.dumps({"files": sorted({*previous, *files})}, indent=1), encoding="utf-8")
        for name, content in files.items():
            (folder / name).parent.mkdir(exist_ok=True)
            (folder / name).write_bytes(content)
    except OSError as error:
        raise SwarmsimError(f"{error.filename or folder}: cannot be written: {error.strerror}") from None
    return sum(map(len, files.values()))


def _previous_files(folder: Path) -> list[str]:
    if folder.exists() and not folder.is_dir():
        raise SwarmsimError(f"{folder}: is a file, not a folder")
    try:
        return [str(name) for name in json.loads(read_bytes(folder / MANIFEST))["files"]]
    except OSError, ValueError, KeyError, TypeError:
        if folder.is_dir() and any(not path.name.startswith(".") for path in folder.iterdir()):
            raise SwarmsimError(f"{folder}: is not empty and holds no earlier site; name a new folder") from None
        return []


def _load_standalone(file: str) -> Lesson:
    """Load a lesson, and reject it if it needs other files, which the site would not have."""
    lesson = load_lesson(file)
    scenarios = [step.scenario for step in lesson.steps] + ([lesson.challenge.scenario] if lesson.challenge else [])
    for scenario in scenarios:
        for path in external_references(scenario.data):
            raise SwarmsimError(f"{file}: `{path[-1]}` needs another file, so this lesson cannot be part of a site")
    return lesson


def pages(lessons: Sequence[Lesson], links: Sequence[str] = ()) -> Files:
    """Return the site's files that can be built without downloading anything."""
    start = "\n".join([static("python.js"), static("site.js"), f"openSite(LESSONS, [{', '.join(links)}]);"])
    texts = {"index.html": live_page(extension(lessons, start, POLICY)), "survive.html": _survive_page()}
    for number, lesson in enumerate(lessons, 1):
        texts[f"opening-{number}.json"] = Classroom({lesson.name: lesson.file}).handle_json('{"op": "open"}')
    return {name: text.encode() for name, text in {**texts, "worker.js": static("worker.js")}.items()}


def _survive_page() -> str:
    example = embed_json(read_text(str(FOLDER / "scenarios" / "shop.yml")))
    modules = map(static, ("python.js", "storage.js", "survive.js"))
    code = bundle_script(("dom.js",), "\n".join([*modules, f"openSurvive({example});"]))
    style = read_static("style.css") + static("survive.css")
    # The page of the worst run is opened from a blob, so it inherits this policy.
    scripts = f"{csp_hash(code)} {csp_hash(bundle_script())}"
    styles = f"{csp_hash(style)} {csp_hash(read_static('style.css') + read_static('picture.css'))}"
    policy = f"default-src 'none'; script-src {scripts}; style-src {styles}; worker-src 'self'; "
    policy += "base-uri 'none'; form-action 'none'"
    return Template(static("survive.html")).substitute(policy=policy, style=style, script=code)


# ---- Python for the browser ----------------------------------------------------------------------------------


def _build_runtime(work: Path, lessons: Mapping[str, str], report: Callable[[str], None]) -> Files:
    npm, node = shutil.which("npm"), shutil.which("node")
    if npm is None or node is None:
        advice = "install Node.js 26 or newer"
        raise SwarmsimError(f"building a site needs Node.js and npm, to fetch and run Pyodide; {advice}")
    report(f"fetching Pyodide {PYODIDE} with npm")
    pyodide = _fetch_pyodide(work)
    report(f"fetching {len(PACKAGES)} Python packages with pip")
    packages = work / "packages"
    options = ["--quiet", "--no-deps", "--no-compile", "--only-binary", ":all:", "--target", str(packages), *PLATFORM]
    run_tool("pip", [sys.executable, "-m", "pip", "install", *options, *PACKAGES], work)

    report("compiling them to bytecode")
    package_files = dict(_files_in(packages))
    swarmsim_files = dict(_files_in(Path(__file__).parents[2], "swarmsim/"))
    unpacked = {name: package_files.pop(name) for name in list(package_files) if name.startswith("pydantic_core/")}
    sources = package_files | swarmsim_files
    modules = {name: data for name, data in sources.items() if name.endswith((".py", ".toml")) and _is_needed(name)}
    # HTML reports need the viewer's files.
    modules |= {name: data for name, data in swarmsim_files.items() if name.startswith("swarmsim/analysis/web/static/")}
    unpacked |= {f"lessons/{name}.yaml": read_text(file).encode() for name, file in lessons.items()}
    _zip(work / "sources.zip", modules)
    _zip(work / "files.zip", unpacked)
    (work / "compile.mjs").write_text(static("compile.mjs"), encoding="utf-8")
    archives = ["sources.zip", "modules.zip", str(pyodide / "python_stdlib.zip"), "python_stdlib.zip"]
    run_tool("node", [node, "compile.mjs", str(pyodide), *archives], work)
    shutil.copyfile(work / "python_stdlib.zip", pyodide / "python_stdlib.zip")

    files = {f"pyodide/{name}": (pyodide / name).read_bytes() for name in PYODIDE_FILES}
    files |= {name: (work / name).read_bytes() for name in ("modules.zip", "files.zip")}
    return files | {LICENSES: _licenses(package_files)}


def _is_needed(name: str) -> bool:
    return "/tests/" not in name and not name.startswith(("swarmsim/shipped/", "swarmsim/cli/", "pydantic/v1/"))


def _fetch_pyodide(work: Path) -> Path:
    package, folder = NpmPackage("pyodide", PYODIDE, PYODIDE_SHA512), work / "pyodide"
    fetch_packages([package], work)
    folder.mkdir()
    for name in PYODIDE_FILES:
        (folder / name).write_bytes(package.read(work, name))
    return folder


def _files_in(folder: Path, prefix: str = "") -> Iterator[tuple[str, bytes]]:
    for path in sorted(folder.rglob("*")):
        if path.is_file() and "__pycache__" not in path.parts:
            yield prefix + path.relative_to(folder).as_posix(), path.read_bytes()


def _zip(path: Path, files: Files) -> None:
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name), content, zipfile.ZIP_DEFLATED)


def _licenses(packages: Files) -> bytes:
    head = (
        "This site contains swarmsim (Apache License 2.0), Pyodide (Mozilla Public License 2.0; its source is at\n"
        "github.com/pyodide/pyodide), Python (PSF License), and the packages whose licenses follow.\n"
    )
    names = [name for name in packages if ".dist-info/" in name and "LICENSE" in name.upper()]
    return head.encode() + b"".join(f"\n==== {name} ====\n\n".encode() + packages[name] for name in names)
