"""Keeps the versions of a student's code as files (see static/versions.js).

A browser has separate storage for each port, and `swarmsim learn` gets another port each time.
"""

import re
from pathlib import Path
from typing import Any

from swarmsim.errors import SwarmsimError
from swarmsim.files import read_bytes
from swarmsim.text import describe_value

_ID = re.compile(r"[a-z]+-[0-9a-z]{1,32}")


class VersionFolder:
    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def load(self) -> list[dict[str, Any]]:
        return [
            {"id": file.stem, "text": read_bytes(file).decode(errors="replace"), "time": file.stat().st_mtime * 1000}
            for file in sorted(self.folder.glob("*.py"))
            if _ID.fullmatch(file.stem)
        ]

    def save(self, version: str, text: str) -> None:
        file = self._file(version)
        self.folder.mkdir(parents=True, exist_ok=True)
        unfinished = file.with_suffix(".tmp")
        unfinished.write_text(text, "utf-8", "replace")
        unfinished.replace(file)

    def delete(self, version: str) -> None:
        self._file(version).unlink(missing_ok=True)

    def _file(self, version: str) -> Path:
        if not _ID.fullmatch(version):
            raise SwarmsimError(f"{describe_value(version)} is not the ID of a version")
        return self.folder / f"{version}.py"
