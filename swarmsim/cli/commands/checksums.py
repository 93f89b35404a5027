"""Ends each report file that has a verdict with the name of its command, and a checksum of everything before that.

That shows later which command wrote a file, and whether anybody has edited it. A JSON report gets a last key, SARIF
gets a property, and the other formats get a comment.
"""

import hashlib
from contextvars import ContextVar

from swarmsim.files import Chunks, read_bytes

_COMMENT = "<!-- swarmsim checksum {} -->\n"
#: The formats of reports that have a verdict, each with the text that carries the checksum.
ENDINGS = {
    "json": ',\n  "checksum": "{}"\n}}\n',
    "sarif": ',\n  "properties": {{"checksum": "{}"}}\n}}\n',
    **dict.fromkeys(("junit", "markdown", "html"), _COMMENT),
}
#: The name of the running command, or "" if it judges nothing.
judging_command: ContextVar[str] = ContextVar("judging_command", default="")


def with_checksum(kind: str, chunks: Chunks) -> Chunks:
    """Add the checksum if the output, of a kind in `replaceable.NAMES`, is such a report."""
    format_name, command = kind.rsplit(maxsplit=1)[-1], judging_command.get()
    if not command or format_name not in ENDINGS:
        return chunks
    body = b"".join(each if isinstance(each, bytes) else each.encode("utf-8", "backslashreplace") for each in chunks)
    body = body.rstrip()
    body = body + b"\n" if ENDINGS[format_name] == _COMMENT else body.removesuffix(b"}").rstrip()
    return [body, _ending(body, command, format_name)]


def is_unedited_report(path: str, command: str, format_name: str) -> bool:
    """Return whether the file is still exactly what the command wrote. Reports of 0.5.0 and before cannot show that."""
    data = read_bytes(path, 1 << 30)
    body = data[: -len(_ending(b"", command, format_name))]
    return data.endswith(_ending(body, command, format_name))


def _ending(body: bytes, command: str, format_name: str) -> bytes:
    return ENDINGS[format_name].format(f"{command}: {hashlib.sha256(body).hexdigest()[:16]}").encode()
