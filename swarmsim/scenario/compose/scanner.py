"""Adapts ruamel.yaml's scanner, which splits a text into tokens, to scenario files and to stack files."""

import re
from typing import Any, NoReturn

from ruamel.yaml.scanner import Scanner, ScannerError
from ruamel.yaml.tokens import DocumentEndToken, DocumentStartToken, TagToken

#: The maximum nesting depth of lists and mappings, after expanding aliases.
MAX_DEPTH = 64

_BREAKS = "\r\n\x85\u2028\u2029"
_SPACES = re.compile(" *")
_BLANKS = re.compile("[ \t]*")
_EMPTY_LINES = re.compile(f"[ {_BREAKS}]+")
#: go-yaml looks up to 512 bytes ahead for a comment, and then skips even the tabs that it refuses elsewhere.
_LINE_COMMENT = re.compile(f"[ \t]{{0,511}}#[^{_BREAKS}\0]*")
_COMMENTS = re.compile(f"#[^{_BREAKS}\0]*(?:[ \t\r\n]{{1,511}}#[^{_BREAKS}\0]*)*")
#: The start of a line after which a comment counts as being on a line of its own.
_INDENTATION = re.compile("(?:[-?: ]*-)?[ \t]*")
_ANCHOR = re.compile(rf"[&*][\w-]+(?=[ \t{_BREAKS}\0?:,\]}}%@`])", re.ASCII)
_URI = r"(?:[\w;/?:@&=+$,.!~*'()\[\]-]|%[0-9a-fA-F]{2})+"
_TAG = re.compile(rf"(?:!<({_URI})>|(!(?:[\w-]*!)?+)({_URI})|!)(?=[ \t{_BREAKS}\0])", re.ASCII)
_BLOCK_HEADER = re.compile("[-+][1-9]?|[1-9][-+]?")


class DepthError(Exception):
    """The scanner found too many open brackets. The argument is the line."""


class ScenarioScanner(Scanner):
    """A ruamel scanner that, like libyaml's scanner.c, treats tabs as spaces wherever no key can start."""

    def fetch_flow_collection_start(self, *args: Any, **kwargs: Any) -> None:
        # The scanner reads far ahead of the parser, and each token takes longer with every open bracket.
        if self.flow_level >= MAX_DEPTH:
            raise DepthError(self.reader.line + 1)
        super().fetch_flow_collection_start(*args, **kwargs)

    def scan_to_next_token(self) -> Any:
        while True:
            super().scan_to_next_token()
            if self.reader.peek() != "\t" or (self.allow_simple_key and not self.flow_level):
                return
            self.reader.forward()

    def scan_plain_spaces(self, indent: Any, start_mark: Any) -> Any:
        peek, length = self.reader.peek, 0
        while peek(length) in " \t":
            length += 1
        if length and peek(length) not in "\0\r\n\x85\u2028\u2029":
            blanks = self.reader.prefix(length)
            self.reader.forward(length)
            return [blanks]
        self.reader.forward(length)
        return super().scan_plain_spaces(indent, start_mark)


class StackScanner(ScenarioScanner):
    """Accepts what Docker's client accepts (gopkg.in/yaml.v3 scannerc.go), which is close to YAML 1.1."""

    ESCAPE_REPLACEMENTS = {k: v for k, v in Scanner.ESCAPE_REPLACEMENTS.items() if k != "/"} | {"'": "'"}

    def reset_scanner(self) -> None:
        super().reset_scanner()
        self.yaml_version = (1, 1)  # inside brackets, `?` and a leading `:` are never part of an unquoted value
        self.reader.forward = self.reader.forward_1_1

    def need_more_tokens(self) -> bool:
        """Stay two tokens ahead, so that a mistake at the start of a second document is an error."""
        return (len(self.tokens) < 3 and not self.done) or super().need_more_tokens()

    def fetch_document_end(self) -> None:
        """End the top-level mapping as `---` does, after which ruamel allows more text on the line."""
        self.fetch_document_indicator(DocumentStartToken if self.indent >= 0 else DocumentEndToken)

    def scan_to_next_token(self) -> None:
        reader = self.reader
        if not _INDENTATION.fullmatch(reader.buffer, reader.pointer - reader.column, reader.pointer):
            self._take(_LINE_COMMENT)
        while True:
            self._take(_SPACES if self.allow_simple_key and not self.flow_context else _BLANKS)
            self._take(_COMMENTS)
            if not self.scan_line_break():
                return
            if not self.flow_context:
                self.allow_simple_key = True

    def scan_plain_spaces(self, indent: Any, start_mark: Any) -> list[str]:
        blanks, breaks = self._take(_BLANKS), []
        while line_break := self.scan_line_break():
            breaks.append(line_break)
            self.allow_simple_key = True
            if self.check_document_start() or self.check_document_end():
                return []
            self._take(_SPACES)
            if self.reader.column < indent and self.reader.peek() == "\t":
                self._fail("tab in a plain scalar")
            self._take(_BLANKS)
        if not breaks:
            return [blanks] if blanks else []
        return (breaks[1:] or [" "]) if breaks[0] == "\n" else breaks

    def scan_flow_scalar(self, style: Any) -> Any:
        try:
            token = super().scan_flow_scalar(style)
            token.value.encode()
        except ValueError, OverflowError:  # a surrogate, or a code beyond Unicode
            self._fail("invalid Unicode")
        return token

    def scan_block_scalar_indicators(self, start_mark: Any) -> tuple[bool | None, int | None]:
        header = self._take(_BLOCK_HEADER)
        self._take(_BLANKS)
        return {"+": True, "-": False}.get(header.strip("123456789")), int(header.strip("+-") or 0) or None

    def scan_block_scalar_indentation(self) -> tuple[list[str], int, Any]:
        space = _EMPTY_LINES.match(self.reader.buffer, self.reader.pointer)
        indent = max(map(len, space[0].splitlines())) if space else 0
        breaks, end_mark = self.scan_block_scalar_breaks(indent)
        if self.reader.peek() == "\t":
            self._fail("tab in a block scalar")
        return breaks, indent, end_mark

    def scan_anchor(self, token_class: Any) -> Any:
        start = self.reader.get_mark()
        name = self._take(_ANCHOR) or self._fail("invalid anchor")
        return token_class(name[1:], start, self.reader.get_mark())

    def scan_tag(self) -> TagToken:
        start = self.reader.get_mark()
        tag = _TAG.match(self.reader.buffer, self.reader.pointer) or self._fail("invalid tag")
        self.reader.forward(len(tag[0]))
        return TagToken((tag[2], tag[1] or tag[3] or "!"), start, self.reader.get_mark())

    def scan_directive_name(self, start_mark: Any) -> Any:
        name = super().scan_directive_name(start_mark)
        return name if name in ("YAML", "TAG") else self._fail("unknown directive")

    def _take(self, pattern: re.Pattern[str]) -> str:
        """Consume and return the text that matches here, or "" if none does."""
        reader = self.reader
        match = pattern.match(reader.buffer, reader.pointer)
        if not match or not match[0]:
            return ""
        reader.forward(len(match[0]))
        return match[0]

    def _fail(self, problem: str) -> NoReturn:
        """Raise an error at this place. The reader finds its message and its fix by `problem`."""
        raise ScannerError(None, None, problem, self.reader.get_mark())
