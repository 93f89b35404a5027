"""Parses stack files and scenario files into plain data, and records the line of every key path.

A stack file follows the rules of Docker's client: see `scanner.py` for its syntax, and `scalars.py` for its types.
A scenario file has the syntax of YAML 1.2. It contains Compose keys, so it has Docker's types, except that a date stays
a string. A second document is an error in a scenario, whereas Docker ignores it.
A scenario's proposed Raft values are not Compose keys, and keep their spelling: `1.10` is not `1.1`.

A file is UTF-8, or UTF-16 with a byte order mark, which `>` in Windows PowerShell writes. `-` is the standard input.

Every defect in a file becomes a `Problem` with a line number, including duplicate keys, alias bombs, excessive depth or
size, and invalid bytes. Nodes are built from the parser's events without recursion.

Unlike Docker's errors, ours never quote a value, an anchor or a tag: an unquoted password can look like any of them.
"""

import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache, partial
from pathlib import Path
from typing import Any, NoReturn

from ruamel.yaml import YAML
from ruamel.yaml.error import MarkedYAMLError, YAMLError
from ruamel.yaml.events import (
    AliasEvent,
    DocumentEndEvent,
    DocumentStartEvent,
    MappingEndEvent,
    MappingStartEvent,
    ScalarEvent,
    SequenceEndEvent,
    SequenceStartEvent,
    StreamEndEvent,
)

from swarmsim.errors import Problem, ScenarioError
from swarmsim.files import (
    MAX_SOURCE_BYTES,
    OUTPUT_KINDS,
    UndecodableText,
    decode_text,
    decompressed_start,
    note_input,
    output_kind,
    read_start,
)
from swarmsim.text import key_without_value
from .scalars import YAML_TAG, Timestamp, resolve, resolve_in_stack
from .scanner import MAX_DEPTH, DepthError, ScenarioScanner, StackScanner
from .yaml_hints import with_yaml_hint

KeyPath = tuple[Any, ...]  # the keys and list indexes that lead to a value, such as ("services", "web", "ports", 0)
Lines = dict[KeyPath, int]
ProblemCallback = Callable[[KeyPath, str], None]  # gets the path and the message of a problem

MAX_BYTES = MAX_SOURCE_BYTES
#: The file name that means the standard input, as in Docker's client.
STANDARD_INPUT = "-"
#: The maximum number of nodes that aliases may add.
MAX_ALIASED = 50_000
#: The keys of a scenario that list proposed Raft values.
VALUE_LISTS = ("log", "committed")

_TOO_DEEP = f"nested more than {MAX_DEPTH} levels deep; reduce the nesting"
_NOT_MERGEABLE = "map merge requires map or sequence of maps as the value"
_SCALAR, _LIST, _MAP = range(3)
_MERGE = object()  # stands for the merge key `<<`
_NO_KEY = object()  # a mapping's next node is a key, not a value


class _Node:
    """A node of the document. `value` is a scalar, a list of (line, node), or a list of (key, line, node)."""

    __slots__ = ("key_lines", "kind", "line", "spelling", "value")

    def __init__(self, kind: int, line: int, value: Any, spelling: str = "") -> None:
        self.kind = kind
        self.line = line
        self.value = value
        self.spelling = spelling  # for an unquoted scalar other than null
        self.key_lines: dict[Any, int] | None = None  # for a mapping, to detect duplicate keys


def read_yaml(path: str | os.PathLike[str], *, version: str = "1.2") -> tuple[Any, Lines]:
    """Return a file's data and the line of each key path, or raise `ScenarioError`.

    `version` is "1.1" for a stack file and "1.2" for a scenario. The path `()` has the first line with content.
    """
    file = os.fspath(path)
    return parse_yaml(read_text(file), file=file, version=version)


def parse_yaml(text: str, *, file: str, version: str = "1.2") -> tuple[Any, Lines]:
    """Parse a string like `read_yaml`. `file` is the name to show in errors."""
    return _Reader(text, file, version).data(_document(text, file, version))


def line_in(lines: Lines) -> Callable[[KeyPath], int]:
    """Return a function that gives the line of a path or, if the path does not exist, of its closest parent."""
    return partial(_line_in, lines)


def _line_in(lines: Lines, path: KeyPath) -> int:
    while path and path not in lines:
        path = path[:-1]
    return lines.get(path, 1)


@lru_cache(maxsize=8)
def _document(text: str, file: str, version: str) -> _Node | None:
    """Parse a text, with caching, because a file is read to find its kind, to load it, and again for each seed."""
    return _Reader(text, file, version).document()


class _Reader:
    """A single-use parser for one text."""

    def __init__(self, text: str, file: str, version: str) -> None:
        assert version in ("1.1", "1.2"), version
        self.text = text
        self.file = file
        self.is_stack_file = version == "1.1"
        self.error_prefix = "yaml" if self.is_stack_file else "invalid YAML"
        self.lines: Lines = {}
        self._invalid_key: _Node | None = None
        self.node_count = 0

    def document(self) -> _Node | None:
        """Return the document's root node, or None if it is empty."""
        try:
            yaml = YAML(typ="safe", pure=True)
            yaml.Scanner = StackScanner if self.is_stack_file else ScenarioScanner
            return self._build(yaml.parse(self.text.removeprefix("\ufeff")))
        except DepthError as error:
            self._fail(error.args[0], _TOO_DEEP)
        except MarkedYAMLError as error:
            self._fail_on_syntax_error(error)
        except (YAMLError, ValueError, OverflowError, AssertionError, IndexError, AttributeError) as error:
            # ruamel reports an invalid character by its position. Garbage input can also crash its scanner.
            position = getattr(error, "position", None)
            line = self.text.count("\n", 0, position) + 1 if isinstance(position, int) else 0
            message = "control characters are not allowed" if line else "this cannot be read as YAML"
            self._fail(line, f"{self.error_prefix}: {message}; write plain UTF-8 text")

    def data(self, root: _Node | None) -> tuple[Any, Lines]:
        """Convert the nodes to fresh data that the caller may modify, and return it with the lines."""
        if root is None:
            self.lines[()] = 1
            return None, self.lines
        self.lines[()] = root.line
        return self._expand(root, (), 0), self.lines

    # -- events to nodes --
    def _build(self, events: Iterator[Any]) -> _Node | None:
        """Build the nodes of the first document and return its root, or None if there is none."""
        anchors: dict[str, _Node] = {}
        open_nodes: list[_Node] = []
        keys: list[Any] = []  # for each open node, the (key, line) whose value comes next, or _NO_KEY
        root: _Node | None = None
        for event in events:
            kind = type(event)
            if kind is ScalarEvent:
                node = self._scalar(event)
            elif kind is AliasEvent:
                target = anchors.get(event.anchor)
                if target is None:
                    hint = "define the anchor with & before this line, or quote values that start with *"
                    self._fail(event.start_mark.line + 1, f"yaml: unknown anchor '…' referenced; {hint}")
                if any(target is node for node in open_nodes):
                    message = "anchor '…' value contains itself"
                    self._fail(event.start_mark.line + 1, f"yaml: {message}; write the value without the alias")
                node = target
            elif kind is MappingStartEvent or kind is SequenceStartEvent:
                self._check_tag(event, ("map",) if kind is MappingStartEvent else ("seq",))
                node = _Node(_MAP if kind is MappingStartEvent else _LIST, event.start_mark.line + 1, [])
                if len(open_nodes) >= MAX_DEPTH:
                    self._fail(node.line, _TOO_DEEP)
            elif kind is MappingEndEvent or kind is SequenceEndEvent:
                self._check_key(open_nodes.pop())
                keys.pop()
                continue
            elif kind is DocumentEndEvent:
                self._check_no_more_documents(events)
                break
            elif kind is DocumentStartEvent:
                self._check_version(event)
                continue
            else:
                continue
            if event.anchor and kind is not AliasEvent:
                anchors[event.anchor] = node
            if open_nodes:
                self._attach(open_nodes[-1], keys, node, event)
            else:
                root = node
            if kind is MappingStartEvent or kind is SequenceStartEvent:
                open_nodes.append(node)
                keys.append(_NO_KEY)
        return root

    def _check_version(self, event: Any) -> None:
        """Reject any `%YAML` directive other than 1.1, as Docker's parser does."""
        if self.is_stack_file and event.version not in (None, (1, 1)):
            text = "yaml: found incompatible YAML document; remove the %YAML line"
            self._fail(event.start_mark.line + 1, text)

    def _attach(self, parent: _Node, keys: list[Any], node: _Node, event: Any) -> None:
        """Attach a node to its parent as a list item, a key, or a key's value."""
        if parent.kind == _LIST:
            parent.value.append((event.start_mark.line + 1, node))
        elif keys[-1] is _NO_KEY:
            keys[-1] = self._key(parent, node, event)
        else:
            key, line = keys[-1]
            if key is _MERGE and self.is_stack_file and node.kind == _LIST and isinstance(event, AliasEvent):
                self._fail(line, f"{_NOT_MERGEABLE}; write the list itself, as in <<: [*first, *second]")
            parent.value.append((key, line, node))
            keys[-1] = _NO_KEY

    def _key(self, parent: _Node, node: _Node, event: Any) -> tuple[Any, int]:
        line, is_alias = event.start_mark.line + 1, isinstance(event, AliasEvent)
        if node.kind != _SCALAR:
            self._invalid_key = node  # reported once the whole node has been read
            if is_alias:
                self._check_key(node)
            return None, line
        can_merge = not is_alias and (event.implicit[0] or event.tag == YAML_TAG + "merge")
        key = _MERGE if can_merge and event.value == "<<" else node.value
        has_tag = not is_alias and event.tag not in (None, "!", YAML_TAG + "str")
        if self.is_stack_file and key is not _MERGE and (has_tag or isinstance(key, Timestamp)):
            self._fail(line, "json: unsupported type: map[interface {}]interface {}; put the key in quotes")
        if parent.key_lines is None:
            parent.key_lines = {}
        # 1, 1.0 and True are the same key in Python, but three different keys in YAML.
        identity = key if isinstance(key, str) or key is _MERGE else (type(key), key)
        if self.is_stack_file:  # Docker compares how the keys are written
            identity = (AliasEvent, event.anchor) if is_alias else event.value
        first_line = parent.key_lines.setdefault(identity, line)
        # Detect a duplicate by its line or, if both are on the same line, by `key_lines` not having grown.
        if first_line != line or len(parent.key_lines) == len(parent.value):
            self._fail_on_duplicate("<<" if key is _MERGE else key, line, first_line)
        return key, line

    def _check_key(self, node: _Node) -> None:
        """Reject a list or mapping that is used as a key, as in an unquoted `hostname: {{.Node.Hostname}}`."""
        if node is self._invalid_key:
            hint = "use a string as the key, or quote values that start with {{"
            self._fail(node.line, f"{self.error_prefix}: invalid map key; {hint}")

    def _fail_on_duplicate(self, key: Any, line: int, first_line: int) -> NoReturn:
        shown = f'"{key_without_value(key)}"' if isinstance(key, str) else key
        text = f"line {line}: mapping key {shown} already defined at line {first_line}"
        self._fail(line, f"{'yaml: unmarshal errors' if self.is_stack_file else 'invalid YAML'}: {text}; write it once")

    def _check_no_more_documents(self, events: Iterator[Any]) -> None:
        """Reject a second document in a scenario. Docker never reads past the first document."""
        if self.is_stack_file:
            return
        line = 0
        for event in events:
            if isinstance(event, DocumentStartEvent):
                line = event.start_mark.line + 1
            elif line and not (isinstance(event, DocumentEndEvent | StreamEndEvent) or _is_empty(event)):
                self._fail(line, "a second YAML document starts here; a file can have only one, so remove the ---")

    # -- scalars --
    def _scalar(self, event: Any) -> _Node:
        line = event.start_mark.line + 1
        text = event.value
        self._check_tag(event, ("str", "int", "float", "bool", "null"))
        tag = "" if event.tag in (None, "!") else event.tag
        if tag == YAML_TAG + "str" or (event.style and not tag) or (event.tag == "!" and not self.is_stack_file):
            return _Node(_SCALAR, line, text)
        try:
            value = resolve_in_stack(text, tag) if self.is_stack_file else resolve(text)
        except ValueError:
            self._fail(line, "yaml: cannot decode the value as its tag says; remove the tag, or put both in quotes")
        return _Node(_SCALAR, line, value, "" if value is None else text)

    def _check_tag(self, event: Any, known: tuple[str, ...]) -> None:
        if self.is_stack_file or event.tag in (None, "!") or event.tag in [YAML_TAG + k for k in known]:
            return
        text = "a value that starts with ! has a tag, which is not supported; remove it, or put the value in quotes"
        self._fail(event.start_mark.line + 1, text)

    # -- nodes to data --
    def _expand(self, node: _Node, path: KeyPath, depth: int) -> Any:
        """Convert a node to plain data, copying aliases, resolving merge keys and filling `lines`."""
        if depth > MAX_DEPTH:
            self._fail(node.line, _TOO_DEEP)
        if node.kind == _SCALAR:
            return node.value
        lines, expand = self.lines, self._expand
        if node.kind == _MAP:
            data = {}
            pairs = self._merged(node, depth)
            for key, (line, child) in pairs.items():
                child_path = (*path, key)
                lines[child_path] = line
                data[key] = child.value if child.kind == _SCALAR else expand(child, child_path, depth + 1)
                if key == "value" and "propose" in pairs and not self.is_stack_file:
                    data[key] = child.spelling or data[key]
            self._count(len(data))
            return data
        items = []
        has_values = bool(path) and path[-1] in VALUE_LISTS and not self.is_stack_file
        for index, (line, child) in enumerate(node.value):
            child_path = (*path, index)
            lines[child_path] = line
            item = child.value if child.kind == _SCALAR else expand(child, child_path, depth + 1)
            items.append(child.spelling if has_values and child.spelling else item)
        self._count(len(items))
        return items

    def _merged(self, node: _Node, depth: int) -> dict[Any, tuple[int, _Node]]:
        """Resolve a mapping's `<<`. Its own keys win, then those of earlier sources (yaml.v3 decode.go, `merge`)."""
        pairs: dict[Any, tuple[int, _Node]] = {k: (line, child) for k, line, child in node.value if k is not _MERGE}
        for key, line, child in node.value:
            if key is _MERGE:
                for source_key, source_line, source in self._sources(child, line, depth):
                    pairs.setdefault(source_key, (source_line, source))
        return pairs

    def _sources(self, node: _Node, line: int, depth: int) -> Iterator[tuple[Any, int, _Node]]:
        """Yield the pairs that `<<` merges in, from the highest precedence to the lowest."""
        if depth > MAX_DEPTH:
            self._fail(line, _TOO_DEEP)
        maps = [item for _, item in node.value] if node.kind == _LIST else [node]
        for source in maps:
            if source.kind != _MAP:
                self._fail(line, f"{_NOT_MERGEABLE}; write <<: *name")
            self._count(len(source.value))
            yield from ((k, at, child) for k, at, child in source.value if k is not _MERGE)
            for key, at, child in source.value:
                if key is _MERGE:
                    yield from self._sources(child, at, depth + 1)

    def _count(self, nodes: int) -> None:
        """Count expanded nodes to detect alias bombs. Only aliases can make more nodes than the text has characters."""
        self.node_count += nodes
        if self.node_count > MAX_ALIASED + len(self.text):
            self._fail(0, "yaml: document contains excessive aliasing; use fewer aliases")

    # -- errors --
    def _fail(self, line: int, text: str) -> NoReturn:
        raise ScenarioError([with_yaml_hint(Problem(self.file, line, text), self.text)])

    def _fail_on_syntax_error(self, error: MarkedYAMLError) -> NoReturn:
        """Raise a ruamel syntax error with libyaml's message, which Docker shows, and a suggested fix."""
        problem, context = error.problem or "", error.context or ""
        mark = error.problem_mark or error.context_mark
        last_index = self.text.removesuffix("\n").count("\n")  # of the last line; ruamel counts lines from 0
        line = min(mark.line, last_index) + 1 if mark else 0
        start = error.context_mark.line + 1 if error.context_mark else line
        rows = ((text, fix) for pattern, text, fix in _SYNTAX_ERRORS if re.search(pattern, f"{context}: {problem}"))
        message, hint = next(rows, ("could not find what should be here", ""))
        prefix = f"yaml: line {line}" if self.is_stack_file else "invalid YAML"
        prose = _leading_prose_line(self.text)
        if prose and prose < line:
            self._fail(prose, f"{prefix}: {message}; line {prose} is text without a key, so comment it out with #")
        hint = hint.format(start=start) if hint else "compare this line with the one before it"
        self._fail(line, f"{prefix}: {message}; {hint}")


def _is_empty(event: Any) -> bool:
    return isinstance(event, ScalarEvent) and event.value == "" and event.implicit[0]


def _leading_prose_line(text: str) -> int:
    """Return the line number of prose that was written above the YAML, or 0."""
    for number, line in enumerate(text.splitlines(), 1):
        content = line.strip()
        if content and content[0] not in "#%" and content != "---":
            looks_like_yaml = ":" in content or content[0] in "-{[\"'&!|>?"
            return 0 if looks_like_yaml else number
    return 0


_BAD_START = "found character that cannot start any token"
_ANCHOR_HINT = "name anchors with only a to z, A to Z, digits, _ and -, and quote values that start with & or *"
_NO_TABS = "indent with spaces, not with tabs"
#: Each row has a pattern for ruamel's context and problem, libyaml's message for the same error, and a suggested fix.
_SYNTAX_ERRORS = [
    (r"tab in a plain", "found a tab character that violates indentation", _NO_TABS),
    (r"tab in a block", "found a tab character where an indentation space is expected", _NO_TABS),
    (r"invalid Unicode", "found invalid Unicode character escape code", "write the character itself"),
    (r"found character '\\t'", _BAD_START, _NO_TABS),
    (r"found character '%'", _BAD_START, "quote values that start with %"),
    (r"flow sequence.*got '\?'", "did not find expected ',' or ']'", "quote values that contain ?"),
    (r"flow mapping.*got '\?'", "did not find expected ',' or '}'", "quote values that contain ?"),
    (r"flow node.*found ':'", "did not find expected node content", "quote values that start with :"),
    (r"unknown escape character '/'", "found unknown escape character", "write / without the backslash"),
    (r"found character '", _BAD_START, "quote values that start with this character"),
    (
        r"flow sequence.*(expected ',' or '\]'|end of stream|<stream end>)",
        "did not find expected ',' or ']'",
        "close the [ of line {start}, or separate the items with commas",
    ),
    (
        r"flow mapping.*(expected ',' or '\}'|end of stream|<stream end>)",
        "did not find expected ',' or '}'",
        "close the {{ of line {start}, or separate the items with commas",
    ),
    (r"unknown escape character", "found unknown escape character", "write \\\\ for a backslash, or use single quotes"),
    (r"node content", "did not find expected node content", "quote values that start with a bracket or comma"),
    (r"flow node", "did not find expected node content", "close the bracket of line {start}"),
    (
        r"mapping values are not allowed",
        "mapping values are not allowed in this context",
        "quote values that contain `: `, or fix the indentation",
    ),
    (r"quoted scalar", "found unexpected end of stream", "close the quotation mark of line {start}"),
    (r"block mapping: expected <block end>", "did not find expected key", "fix the indentation of this line"),
    (
        r"block (collection|sequence): expected <block end>",
        "did not find expected '-' indicator",
        "fix the indentation of this line",
    ),
    (r"simple key", "could not find expected ':'", "write key: value"),
    (r"block scalar", "did not find expected comment or line break", "quote values that start with > or |"),
    (r"document start", "did not find expected <document start>", "fix the indentation of this line"),
    (r"(anchor|alias)", "did not find expected alphabetic or numeric character", _ANCHOR_HINT),
    (r"\btag\b|URI", "found an invalid tag", "quote values that start with !"),
    (r"directive", "found an invalid directive", "quote lines that start with %"),
]


# ---- bytes -----------------------------------------------------------------------------------------------


#: The content of the standard input as the only item, once this process or its parent has read it.
_PIPED: list[bytes] = []


def standard_input(limit: int = MAX_BYTES) -> bytes:
    """Return the whole standard input. It is cached, because a file is read more than once."""
    if not _PIPED:
        _PIPED.append(sys.stdin.buffer.read(limit + 1))
    return _PIPED[0]


def set_standard_input(data: bytes) -> None:
    """Set the cached standard input in a worker process, which cannot read its parent's."""
    _PIPED[:] = [data]


#: The content of each pipe that `read_pipe` has read, and the folder from which its relative paths start.
_PIPES: dict[str, tuple[bytes, Path]] = {}


def read_pipe(file: str, limit: int, folder: Path) -> None:
    """If the file is a pipe, as the shell's `<(…)` is, keep its content for `read_text` in this process."""
    with suppress(OSError):  # `read_text` reports it
        if Path(file).is_fifo():
            _PIPES[file] = read_start(file, limit + 1), folder


def base_folder(file: str) -> Path:
    """Return the folder from which the relative paths in a file start."""
    return _PIPES[file][1] if file in _PIPES else Path(file).parent


def read_text(file: str, limit: int = MAX_BYTES) -> str:
    """Return the text of a file. Raise `ScenarioError` for every reason why it cannot be read."""

    def fail(text: str, line: int = 0) -> NoReturn:
        raise ScenarioError([Problem(file, line, text)])

    note_input(file)
    try:
        path = Path(file)
        if file == STANDARD_INPUT:
            data = standard_input(limit)
            size = len(data)
        elif file in _PIPES and path.is_fifo():
            data, _ = _PIPES[file]
            size = len(data)
        elif path.is_dir():
            fail("is a folder; name a file in it")
        elif path.exists() and not path.is_file():
            fail("is not a regular file; name a YAML file")
        else:
            size = path.stat().st_size
            # Of a file that is too large, read only enough to tell what it is.
            data = read_start(path, size if MAX_BYTES < size <= limit else MAX_BYTES)
    except FileNotFoundError:
        fail("no such file; check the path")
    except (OSError, ValueError) as error:
        fail(f"cannot be read ({getattr(error, 'strerror', None) or error}); check the path and its permissions")
    kind = output_kind(_beginning(data))
    if kind is not None:
        hint = "open it with `swarmsim replay` or `swarmsim why`" if kind == "trace" else "name a YAML file instead"
        fail(f"this is {OUTPUT_KINDS[kind]}, not a scenario or a stack file; {hint}")
    if size > limit:
        fail(f"larger than the limit of {limit >> 20} MiB; shorten or split it")
    try:
        return decode_text(data)
    except UndecodableText as error:
        fail(str(error), error.line)


def _beginning(data: bytes) -> str:
    """Return the start of a file as text, decompressing it if it is gzipped, as traces often are."""
    return decode_text(decompressed_start(data, 8192)[:8192], "ignore")
