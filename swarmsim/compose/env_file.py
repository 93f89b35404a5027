"""Files of variables, `env_file:` (docker/cli opts `ParseEnvFile`), and side files in general.

A line is NAME=VALUE, kept raw (quotes and all); `#` begins a comment; a bare NAME takes the value of `env:`, and is
dropped where there is none. Side files are read with a limit, so that no device is read for ever.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from ..errors import Problem, ScenarioError
from ..files import note_input

#: More than this neither the client nor the manager would take.
MAX_BYTES = 1 << 20
#: Where a file that a stack names is missing.
WRITE_INSTEAD = "check the path, or treat missing files as empty with --stand-in or stack: {stand_in: true}"


def read_side_file(path: Path) -> bytes:
    """The bytes of a file that a stack names; raises `ValueError` in Docker's words."""
    note_input(path)
    try:
        if path.is_dir():
            raise ValueError(f"read {path}: is a directory")
        if path.exists() and not path.is_file():
            raise ValueError(f"open {path}: is not a regular file")
        with path.open("rb") as stream:
            data = stream.read(MAX_BYTES + 1)
    except FileNotFoundError:
        raise FileNotFoundError(f"open {path}: no such file or directory") from None
    except OSError as error:
        raise ValueError(f"open {path}: {(error.strerror or str(error)).lower()}") from None
    if len(data) > MAX_BYTES:
        raise ValueError(f"read {path}: more than {MAX_BYTES >> 20} MiB")
    return data


def parse(data: bytes, env: Mapping[str, str]) -> dict[str, str | None]:
    """The variables of a file, in its order; raises `ValueError` in Docker's words."""
    found: dict[str, str | None] = {}
    for number, raw in enumerate(data.removeprefix(b"\xef\xbb\xbf").split(b"\n"), 1):
        try:
            line = raw.removesuffix(b"\r").decode("utf-8").lstrip()
        except UnicodeDecodeError:
            raise ValueError(f"invalid utf8 bytes at line {number}") from None
        if not line or line.startswith("#"):
            continue
        name, equals, value = line.partition("=")
        if not name:
            raise ValueError(f"no variable name on line '{line[:60]}'")
        if any(letter.isspace() for letter in name):
            raise ValueError(f"variable '{name[:60]}' contains whitespaces")
        if equals:
            found[name] = value
        elif name in env:
            found[name] = env[name]
    return found


def shell_variables(file: str) -> dict[str, str]:
    """The variables of a file that people source before they deploy, `.env`: quotes around a value are the shell's."""
    try:
        found = parse(read_side_file(Path(file)), {})
    except (ValueError, OSError) as error:
        raise ScenarioError([Problem(file, 0, f"{error}; write lines such as TAG=1.4")]) from None
    return {name.removeprefix("export "): _unquoted(value or "") for name, value in found.items()}


def _unquoted(value: str) -> str:
    value = value.strip()
    return value[1:-1] if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'" else value
