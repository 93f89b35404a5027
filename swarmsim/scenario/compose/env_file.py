"""Reads `env_file:` files (docker/cli opts `ParseEnvFile`) and other side files, which are files that a stack names.

Each line is NAME=VALUE, and quotes are part of the value. `#` starts a comment. A NAME without a value takes its value
from the scenario's `env:`, and is dropped if it has none. A size limit prevents reading from a device forever.
"""

import re
from codecs import BOM_UTF8
from collections.abc import Iterator, Mapping
from pathlib import Path

from swarmsim.errors import Problem, ScenarioError
from swarmsim.files import (
    MAX_SOURCE_BYTES,
    FileTooLarge,
    UndecodableText,
    decode_text,
    encoding_of,
    note_input,
    read_bytes,
)

#: The hint for a missing side file.
MISSING_FILE_HINT = "check the path, or treat missing files as empty with --stand-in or stack: {stand_in: true}"


def read_side_file(path: Path) -> bytes:
    """Read a side file. Raise `FileTooLarge`, or else `FileNotFoundError` or `ValueError` with Docker's message."""
    note_input(path)
    try:
        if path.is_dir():
            raise ValueError(f"read {path}: is a directory")
        if path.exists() and not path.is_file():
            raise ValueError(f"open {path}: is not a regular file")
        return read_bytes(path, MAX_SOURCE_BYTES)  # neither Docker's client nor a manager accepts more
    except FileTooLarge:
        raise
    except FileNotFoundError:
        raise FileNotFoundError(f"open {path}: no such file or directory") from None
    except OSError as error:
        raise ValueError(f"open {path}: {(error.strerror or str(error)).lower()}") from None


def parse(data: bytes, env: Mapping[str, str]) -> dict[str, str | None]:
    """Return the variables of an env file, in order. Raise `ValueError` with Docker's message, but without values."""
    return {name: value for _, name, value in _variables(data, env)}


def _variables(data: bytes, env: Mapping[str, str]) -> Iterator[tuple[int, str, str]]:
    """Yield the line number, name and value of each variable."""
    for number, raw in enumerate(data.removeprefix(BOM_UTF8).split(b"\n"), 1):
        try:
            line = raw.removesuffix(b"\r").decode("utf-8").lstrip()
        except UnicodeDecodeError:
            hint = " (the file is UTF-16; save it as UTF-8)" if encoding_of(data) == "utf-16" else ""
            raise ValueError(f"invalid utf8 bytes at line {number}{hint}") from None
        if not line or line.startswith("#"):
            continue
        name, equals, value = line.partition("=")
        if not name:
            raise ValueError(f"no variable name on line {number}")
        if any(letter.isspace() for letter in name):
            raise ValueError(f"variable on line {number} contains whitespaces")  # the "name" may be a part of a value
        if equals:
            yield number, name, value
        elif name in env:
            yield number, name, env[name]


def shell_variables(file: str) -> dict[str, tuple[str, str]]:
    """Read a file that a shell would source, such as `.env`. Return each variable's value and its `FILE:LINE`.

    As in a shell, `export` and the quotes around a value are removed.
    """
    try:
        data = decode_text(read_side_file(Path(file))).encode()
        if broken := re.search(rb"(?m)^(.*?)\r+[^\r\n]", data):  # a carriage return that no line feed follows
            text = "the line ends with a carriage return instead of a line feed"
            line = data.count(b"\n", 0, broken.start()) + 1
            raise ScenarioError([Problem(file, line, f"{text}; save the file with LF line endings")])
        data = re.sub(rb"(?m)^[ \t]*export[ \t]+", b"", data)
        return {name: (_unquoted(value), f"{file}:{line}") for line, name, value in _variables(data, {})}
    except FileTooLarge as error:
        raise ScenarioError([Problem(file, 0, str(error.strerror))]) from None
    except UndecodableText as error:
        raise ScenarioError([Problem(file, error.line, str(error))]) from None
    except (ValueError, OSError) as error:
        raise ScenarioError([Problem(file, 0, f"{error}; write lines such as TAG=1.4")]) from None


def _unquoted(value: str) -> str:
    value = value.strip()
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value
