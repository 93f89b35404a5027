"""Finds the submissions in a class's folder. Each file or folder in it belongs to one student."""

import os
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from swarmsim.api.grouping import group_pairs
from swarmsim.errors import InputError
from swarmsim.files import MAX_SOURCE_BYTES, read_start
from ..archives import ARCHIVE_SUFFIXES
from ..sources import PYTHON_SUFFIXES, StudentFiles, cause_of, imported_lab, is_ignored

#: Students hand these in, but they cannot be graded. Other files, such as a PDF, are taken as the teacher's.
_UNSUPPORTED_SUFFIXES = (".rar", ".7z", ".gz", ".bz2", ".xz", ".zst", ".ipynb", ".pyc")
_SUPPORTED_SUFFIXES = (*PYTHON_SUFFIXES, *ARCHIVE_SUFFIXES)


@dataclass
class Entry:
    """What one student has handed in."""

    name: str  # of the file or folder
    student: str  # the name in the gradebook, which no other entry has
    file: str  # the path of the solution, or of the entry if it has none
    source: bytes = b""
    problem: str = ""  # why it cannot be graded
    notes: list[str] = field(default_factory=list)


def find_entries(folder: str, lab: str, is_single: bool = False) -> tuple[list[Entry], list[Path]]:
    """Return the submissions and the skipped files. With `is_single`, the folder itself is the only submission."""
    if not os.path.isdir(folder):
        raise InputError(f"{folder}: is not a folder")
    if is_single:
        return [_entry(Path(folder), folder, Path(folder).resolve().name, lab)], []
    try:
        paths = [path for path in sorted(Path(folder).iterdir()) if not is_ignored(path.name)]
    except OSError as error:
        raise InputError(f"{folder}: cannot be read: {error.strerror}") from None
    paths_by_student = group_pairs((student, path) for path in paths if (student := _student(path)))
    entries = [entry for student, own in paths_by_student.items() for entry in _entries_of(student, own, lab)]
    if not entries:
        raise InputError(f"{folder}: has no submissions; each is a file NAME.py, a folder or an archive")
    return sorted(entries, key=lambda entry: entry.name), [path for path in paths if not _student(path)]


def _student(path: Path) -> str | None:
    if path.name.startswith("__"):
        return None
    if os.path.isdir(path):
        return path.name
    suffixes = (*_SUPPORTED_SUFFIXES, *_UNSUPPORTED_SUFFIXES)
    if suffix := next((suffix for suffix in suffixes if path.name.lower().endswith(suffix)), None):
        return path.name[: -len(suffix)]
    if path.suffix.lower() in ("", ".txt") and os.path.isfile(path):
        with suppress(OSError):
            if imported_lab(read_start(path, MAX_SOURCE_BYTES)):
                return path.stem
    student, separator, _ = path.name.partition(".py.")  # such as ada.py.bak
    return student if separator else None


def _is_supported(path: Path) -> bool:
    return os.path.isdir(path) or path.name.lower().endswith(_SUPPORTED_SUFFIXES)


def _entries_of(student: str, paths: list[Path], lab: str) -> list[Entry]:
    """Return a student's entries. If she has several, the teacher must choose, so each keeps its full name."""
    chosen = list(filter(_is_supported, paths)) or paths[:1]
    entries = [_entry(path, path.name, student if len(chosen) == 1 else path.name, lab) for path in chosen]
    for entry in entries:
        for other in paths:
            if other.name != entry.name:
                treatment = "is graded separately" if other in chosen else "is skipped"
                entry.notes.append(f"{student} also handed in {other.name}, which {treatment}")
    return entries


def _entry(path: Path, name: str, student: str, lab: str) -> Entry:
    entry = Entry(name, student, str(path))
    if os.path.islink(path):
        entry.notes.append(f"{path} is a symbolic link to {os.readlink(path)}")
    if not _is_supported(path):
        entry.problem = f"{path} is not graded: its extension is neither .py nor that of a zip or tar archive"
        return entry
    files = StudentFiles(path)
    try:
        solution = files.solution([lab])
        entry.file = str(solution)
        if others := [other for other in files.paths if other != solution]:
            entry.notes.append(f"chose {files.describe([solution])}, and skipped {files.describe(others)}")
        entry.source = files.read(solution)
    except (OSError, ValueError) as error:
        entry.problem = f"{entry.file} is not graded: {cause_of(error)}"
    return entry
