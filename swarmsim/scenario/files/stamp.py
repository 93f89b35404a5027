"""Reads and writes the comment that records a saved file's kind and release (docs/formats.md#saved-files).

    # Saved by swarmsim 0.6.0: session. Result PASS. Digest 670d90ba3a88.

The stamp is a comment instead of a key, so that Docker and earlier releases can still read the file.
"""

import re
from typing import NamedTuple

from swarmsim.version import __version__
from ..earlier_files import OLD_SESSION

SESSION = "session"

_LEADING_COMMENTS = re.compile(r"(\s*#.*\n|---\s*\n)*")
_STAMP = re.compile(r"^# Saved by swarmsim (\S+): (\w+)\.(?: Result (\w+)\.)?", re.MULTILINE)
_DIGEST = re.compile(r"\. Digest ([0-9a-f]{12})\.")


class Stamp(NamedTuple):
    #: `session` for a recorded live simulation, `scenario` for any other scenario, `override` or `times`.
    kind: str = "scenario"
    #: Empty for a session that names no release.
    release: str = __version__
    #: PASS, FAIL or UNKNOWN: the result of a session when it was saved. Empty if the file does not say.
    state: str = ""
    #: The beginning of a session's digest. Empty if the file does not say.
    digest: str = ""

    @property
    def comment(self) -> str:
        """The text of the comment, without the `#`."""
        result = f" Result {self.state}. Digest {self.digest[:12]}." if self.digest else ""
        return f"Saved by swarmsim {self.release}: {self.kind}.{result}"

    def is_same_run(self, digest: str) -> bool:
        return bool(self.digest) and digest.startswith(self.digest)

    def release_note(self, digest: str) -> str:
        """Return a note for a failed run's report if another release saved the file, and otherwise ""."""
        if self.release == __version__:
            return ""
        saved = f"swarmsim {self.release}" if self.release else "an earlier release, which it does not name"
        changes = "`swarmsim docs changelog` lists what has changed"
        effect = "the run still has the recorded digest" if self.is_same_run(digest) else changes
        return f"this {self.kind} was saved by {saved}, and this is {__version__}; {effect}"


def read_stamp(text: str, has_live_entries: bool) -> Stamp | None:
    """Parse the stamp in the comments at the top of a file. Return None if swarmsim did not save the file."""
    top = match[0] if (match := _LEADING_COMMENTS.match(text)) else ""
    digest = match[1] if (match := _DIGEST.search(top)) else ""
    if match := _STAMP.search(top):
        release, kind, state = match.groups(default="")
        return Stamp(kind, release, state, digest)
    return Stamp(SESSION, release="", digest=digest) if has_live_entries or OLD_SESSION.search(top) else None
