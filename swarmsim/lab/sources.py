"""Finds the solution among the files that a student has handed in, and reads it.

A file in an archive has a path like any other, such as `eli.zip/src/raft.py`.
"""

import os
import re
from codecs import BOM_UTF8
from collections.abc import Container, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path

from swarmsim.files import MAX_SOURCE_BYTES, note_input, read_bytes, read_start
from .archives import Reader, is_archive, members, read_all

LABS = ("raft", "reconciler")
#: The most archives that are opened for one student, and the most Python files that are read to choose among them.
MAX_ARCHIVES, MAX_CANDIDATES = 10, 100
PYTHON_SUFFIXES = (".py", ".py.txt")
_TOOL_FOLDERS = ("__MACOSX", "__pycache__", "site-packages", "node_modules")
#: What venv, virtualenv, uv and conda create at the top of an environment, on any system, in lower case.
_ENVIRONMENT_PARTS = frozenset({
    "pyvenv.cfg", "cachedir.tag", "bin", "scripts", "lib", "lib64", "include", "share", "etc", "man",
    "conda-meta", "condabin", "compiler_compat", "dlls", "envs", "libexec", "library", "libs", "pkgs", "sbin", "shell",
    "ssl", "tools", "cwp.py",
})  # fmt: skip


def is_ignored(name: str) -> bool:
    """Return whether a file or folder was made by a tool, so that it is not worth a mention."""
    return name.startswith(".") or name in _TOOL_FOLDERS


def imported_lab(source: bytes) -> str | None:
    text = source.decode(errors="replace").replace("\0", "")  # UTF-16 has these
    match = re.search(rf"swarmsim\.lab(?:\.| import )({'|'.join(LABS)})\b", text)
    return match[1] if match else None


def _is_skeleton(source: bytes, lab: str) -> bool:
    """Return whether the file is empty, or differs from the handout only in white space, as after saving it."""
    skeleton = Path(__file__).with_name("handouts") / f"{lab}.py.txt"
    return source.removeprefix(BOM_UTF8).split() in ([], skeleton.read_bytes().split())


def cause_of(error: Exception) -> str:
    return str(getattr(error, "strerror", None) or error)


def read_source(file: str) -> bytes:
    """Read a file, a file in an archive, or the solution in an archive. Raise `OSError` or `ValueError`."""
    path = Path(file)
    archive = next((part for part in (path, *path.parents) if is_archive(part.name) and os.path.isfile(part)), None)
    if archive is None:
        return read_bytes(file, MAX_SOURCE_BYTES)
    files = StudentFiles(archive)
    if path == archive:
        path = files.solution(LABS)
    if path not in files.readers:
        raise ValueError(files.problems.get(archive, f"{archive} has no such Python file"))
    return files.read(path)


class StudentFiles:
    """The files in a folder or an archive, or a single file. Links inside it are not followed."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.paths: list[Path] = []  # of all files, except the archives that could be opened
        self.readers: dict[Path, Reader] = {}  # for the Python files
        self.problems: dict[Path, str] = {}  # why a file or folder is not read
        self._archive_count = 0
        if os.path.isdir(root):
            self._add_folder()
        else:
            self._add(root, partial(_read_input, root) if os.path.isfile(root) else None, depth=0)

    def read(self, path: Path) -> bytes:
        return read_all(self.readers[path], MAX_SOURCE_BYTES)

    def solution(self, labs: Sequence[str]) -> Path:
        """Return the outermost file with a lab's name, or else the only one that imports it, or the only Python file.

        Raise a `ValueError` that names the files, if there is none or several that differ.
        """
        names = [f"{lab}.py" for lab in labs]
        if not self.readers:
            others = f", only {self.describe(self.paths)}" if self.paths else ""
            raise ValueError(self.problems.get(self.root, f"it has no {' or '.join(names)} or other .py file{others}"))
        paths = self._without_skeletons(labs)
        named = [path for path in paths if path.name in names]
        named = named or [path for path in paths if path.name.lower() in names]
        depth = min((len(path.parts) for path in named), default=0)
        candidates = [path for path in named if len(path.parts) == depth] or paths
        if 1 < len(candidates) <= MAX_CANDIDATES:
            sources = {path: self._read_if_possible(path) for path in candidates}
            candidates = [path for path in candidates if imported_lab(sources[path]) in labs] or candidates
            if len({sources[path] for path in candidates}) == 1:
                return candidates[0]
        if len(candidates) > 1:
            raise ValueError(f"several files could be the solution: {self.describe(candidates)}; keep one of them")
        return candidates[0]

    def describe(self, paths: Sequence[Path]) -> str:
        """List files for a message, each with its problem. Python files come first, because the list may be cut."""
        shown = sorted(paths, key=lambda path: path not in self.readers and path not in self.problems)[:10]
        names = [
            path.relative_to(self.root).as_posix() + (f" ({self.problems[path]})" if path in self.problems else "")
            for path in shown
        ]
        return ", ".join(names) + (f" and {len(paths) - len(shown)} more" if len(paths) > len(shown) else "")

    def _without_skeletons(self, labs: Sequence[str]) -> list[Path]:
        """Return the Python files. Leave out the untouched skeletons if another file imports the lab."""
        if not 1 < len(self.readers) <= MAX_CANDIDATES:
            return list(self.readers)
        sources = {path: self._read_if_possible(path) for path in self.readers}
        changed = [path for path, source in sources.items() if not any(_is_skeleton(source, lab) for lab in labs)]
        if any(imported_lab(sources[path]) in labs for path in changed):
            return changed
        return list(self.readers)

    def _read_if_possible(self, path: Path) -> bytes:
        try:
            return self.read(path)
        except (OSError, ValueError) as error:
            self.problems[path] = cause_of(error)
            return b""

    def _add_folder(self) -> None:
        def on_error(error: OSError) -> None:
            self._skip(Path(error.filename), cause_of(error))

        files: dict[str, Reader | None] = {}
        for parent, folders, names in os.walk(self.root, onerror=on_error):
            folders[:] = [name for name in folders if not is_ignored(name)]
            for path in (Path(parent, name) for name in (*names, *folders)):
                if os.path.islink(path) or not os.path.isdir(path):
                    is_regular = os.path.isfile(path) and not os.path.islink(path)
                    files[path.relative_to(self.root).as_posix()] = partial(_read_input, path) if is_regular else None
        self._add_all(self.root, files, depth=0)

    def _add_all(self, parent: Path, files: Mapping[str, Reader | None], depth: int) -> None:
        for name in sorted(_own_files(files)):
            self._add(parent / name, files[name], depth)

    def _add(self, path: Path, read: Reader | None, depth: int) -> None:
        """Add a file that is inside `depth` archives."""
        if read is None:
            self._skip(path, "it is a link or a special file, and is not followed")
        elif not is_archive(path.name):
            self.paths.append(path)
            if path.name.lower().endswith(PYTHON_SUFFIXES):
                self.readers[path] = read
        elif depth == 2:
            self._skip(path, "it is inside two other archives")
        elif self._archive_count == MAX_ARCHIVES:
            self._skip(path, f"only {MAX_ARCHIVES} archives are opened")
        else:
            self._archive_count += 1
            try:
                self._add_all(path, members(read), depth + 1)
            except (OSError, ValueError) as error:
                self._skip(path, cause_of(error))

    def _skip(self, path: Path, problem: str) -> None:
        self.paths.append(path)
        self.problems[path] = problem


def _own_files(names: Iterable[str]) -> list[str]:
    """Leave out the files of tools and of virtual environments.

    After `python -m venv .`, the student's files are beside the environment's, and may even share a folder such as
    `lib` with them. A file in there counts if it has a lab's name, and there is no other Python file.
    """
    names = [name for name in names if name and not any(map(is_ignored, name.split("/")))]
    markers = (re.fullmatch(r"(.*/|)(pyvenv\.cfg|conda-meta/[^/]+)", name) for name in names)
    environments = {marker[1] for marker in markers if marker}
    own = [name for name in names if not _is_part_of_environment(name, environments)]
    if any(name.lower().endswith(PYTHON_SUFFIXES) for name in own):
        return own
    lab_files = [f"{lab}.py" for lab in LABS]
    return own + [name for name in names if name.rpartition("/")[2].lower() in lab_files]


def _is_part_of_environment(name: str, environments: Container[str]) -> bool:
    """`environments` has the folders of the environments, each with a final slash, or "" for the top."""
    folder = ""
    for part in name.split("/"):
        if folder in environments and part.lower() in _ENVIRONMENT_PARTS:
            return True
        folder += f"{part}/"
    return False


def _read_input(path: Path, size: int) -> bytes:
    note_input(path)
    return read_start(path, size)
