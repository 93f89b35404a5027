"""Keeps a student's progress in lessons and labs as files (see tools/play/static/progress.js).

Each item, such as a passed lesson or a stage's verdict, has its own file. So tabs and servers that save at once cannot
undo each other's work, and a damaged file costs one item.
"""

import json
import secrets
import threading
from hashlib import sha256
from pathlib import Path
from typing import Any

from pydantic import BaseModel

from swarmsim.api.json_input import parse_json
from swarmsim.files import read_bytes, replace_file


class _Item(BaseModel, extra="allow"):
    key: str
    saved: int  # milliseconds since 1970


class ProgressFolder:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self._lock = threading.Lock()

    def load(self) -> dict[str, Any]:
        """Return the `items`, and the names of the files that are `unreadable`."""
        items = {str(file): _read(file) for file in sorted(self.folder.glob("*.json"))}
        unreadable = [name for name, item in items.items() if item is None]
        return {"items": [item.model_dump() for item in items.values() if item], "unreadable": unreadable}

    def save(self, fields: dict[str, Any]) -> None:
        """Store an item, unless a later one with its key is stored. An unreadable file is kept under another name."""
        item = _Item.model_validate(fields)
        file = self.folder / f"{sha256(item.key.encode()).hexdigest()[:20]}.json"
        with self._lock:
            self.folder.mkdir(parents=True, exist_ok=True)
            stored = _read(file)
            if stored is None and file.exists():
                file.rename(file.with_suffix(f".{secrets.token_hex(4)}.damaged"))
            if stored is None or stored.saved <= item.saved:
                replace_file(file, [json.dumps(fields)])


def _read(file: Path) -> _Item | None:
    try:
        return _Item.model_validate(parse_json(read_bytes(file)))
    except OSError, ValueError, RecursionError:
        return None
