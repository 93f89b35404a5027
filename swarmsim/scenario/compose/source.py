"""Represents one input of a stack, either a stack file or a scenario's inline sections, and collects its problems.

After parsing, all code works on plain data and key paths such as `("services", "web", "image")`. A `Source` knows the
line of each path, the folder that its file names are relative to, and its schema version.
"""

import numbers
import os
import re
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from swarmsim.errors import Problem, ScenarioError
from swarmsim.text import printable, without_secrets
from .reader import KeyPath, line_in, read_yaml
from .scanner import MAX_DEPTH
from .schema import NEWEST_MINOR

LineLookup = Callable[[KeyPath], int]


class Source:
    """The parsed data of one input. `base` is the folder against which the file names in it are resolved.

    Without a `base`, no file is read, and each env, secret and config file counts as empty.
    """

    def __init__(self, file: str, data: Any, line: LineLookup, base: Path | None, *, inline: bool = False) -> None:
        self.file = file
        self.data = data
        self.line = line
        self.base = base
        self.inline = inline
        self.minor: int | None = NEWEST_MINOR  # N of version 3.N, or None if the version is not supported
        self.problems: list[Problem] = []
        self.unset_hints: dict[KeyPath, str] = {}  # path of a value with an unset variable -> hint on how to set it
        #: The `x-sim` keys that an option has added. Docker never sees them, so any version of the file allows them.
        self.added_extensions: set[KeyPath] = set()
        self._seen: set[Problem] = set()

    @classmethod
    def of_file(cls, file: str, base: Path) -> Source:
        """Read a stack file with Docker's YAML rules."""
        data, lines = read_yaml(file, version="1.1")
        source = cls(file, data, line_in(lines), base)
        if not isinstance(data, Mapping):
            source.report((), "top-level object must be a mapping; write services: {web: {image: nginx}}")
        return source

    @classmethod
    def of_content(cls, content: Mapping[str, Any], file: str, line: LineLookup) -> Source:
        """Build a source from the `content` of a stack file, which a scenario carries instead of naming the file."""
        source = cls.of_sections(content, file, line, None)
        source.inline = False
        return source

    @classmethod
    def of_sections(cls, sections: Mapping[str, Any], file: str, line: LineLookup | None, base: Path | None) -> Source:
        """Build a source from sections that come from a scenario file or from Python."""
        source = cls(file, {}, line or (lambda path: 0), base, inline=True)
        source.data = {key: source._plain(value, (key,)) for key, value in sections.items()}
        return source

    def _plain(self, value: Any, path: KeyPath) -> Any:
        """Convert Python values, such as tuples and paths, to the types that parsing YAML would give."""
        if value is None or isinstance(value, str | bool | int):
            return value
        if len(path) > MAX_DEPTH:
            self.report(path, f"nested more than {MAX_DEPTH} levels deep; reduce the nesting")
        elif isinstance(value, Mapping):
            return {key: self._plain(item, (*path, key)) for key, item in value.items()}
        elif isinstance(value, list | tuple):
            return [self._plain(item, (*path, index)) for index, item in enumerate(value)]
        elif isinstance(value, numbers.Integral):
            return int(value)
        elif isinstance(value, numbers.Real):
            return float(value)
        elif isinstance(value, os.PathLike):
            return os.fspath(value)
        else:
            hint = "write a string, number, list or mapping"
            self.report(path, f"a {type(value).__name__} is not supported here; {hint}")
        return None

    def report(self, path: KeyPath, text: str, offer: str = "") -> None:
        """Record a problem at `path`, as a single line. Duplicates are ignored."""
        text = without_secrets(text, self.data, path)
        # Replace the hint if an unset variable is the likely cause, unless the message already names that variable.
        if path in self.unset_hints and "required variable" not in text:
            text = f"{text.rpartition('; ')[0] or text}; {self.unset_hints[path]}"
        problem = Problem(self.file, self.line(path), _one_line(text), path, offer)
        if problem not in self._seen:
            self._seen.add(problem)
            self.problems.append(problem)

    def clear_problems(self) -> None:
        """Discard the problems, after they have been reported."""
        self.problems, self._seen = [], set()

    def depth(self, path: KeyPath) -> int:
        """Return how many leading keys of `path` exist in the data."""
        data = self.data
        for depth, step in enumerate(path):
            in_list = isinstance(data, list) and isinstance(step, int) and 0 <= step < len(data)
            in_mapping = isinstance(data, Mapping) and step in data
            if not (in_list or in_mapping):
                return depth
            data = data[step]
        return len(path)


#: Longer runs of non-space characters are shortened in messages, because a name can be as long as the whole file.
_LONG_TOKEN = re.compile(r"\S{160,}")


def _one_line(text: str) -> str:
    text = printable(text).replace("\n", "\\n").replace("\t", "\\t")
    return _LONG_TOKEN.sub(lambda match: f"{match[0][:100]}...", text)


def raise_problems(sources: Sequence[Source]) -> None:
    """Raise `ScenarioError` if any of the sources has a problem."""
    problems = [problem for source in sources for problem in source.problems]
    if problems:
        raise ScenarioError(problems)
