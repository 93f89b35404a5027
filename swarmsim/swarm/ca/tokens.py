"""Parses a join token on the joining node, before it contacts a manager (SwarmKit ca/config.go `ParseJoinToken`).

The format is `SWMTKN-1-<root digest>-<secret>` or `SWMTKN-2-<FIPS: 0 or 1>-<root digest>-<secret>`. The digest lets a
node trust the first manager that it contacts: that manager's root certificate must have the same digest.
"""

import re
from typing import NamedTuple

from swarmsim.errors import EngineError

DIGEST_LENGTH = 50
SECRET_LENGTH = 25
#: The number of dash-separated parts in a token, by version.
PARTS_BY_VERSION = {"1": 4, "2": 5}

INVALID_TOKEN = "invalid join token"
FINGERPRINT_MISMATCH = "remote CA does not match fingerprint."


class ParsedJoinToken(NamedTuple):
    digest: str
    secret: str
    fips: bool = False


def parse_join_token(token: str) -> ParsedJoinToken:
    """Parse a token, or raise `EngineError` if it is malformed."""
    prefix, _, rest = token.partition("-")
    version, _, _ = rest.partition("-")
    parts = token.split("-")
    if prefix != "SWMTKN" or len(parts) != PARTS_BY_VERSION.get(version):
        raise EngineError(INVALID_TOKEN)
    fips = parts[2] if version == "2" else "0"
    digest, secret = parts[-2:]
    if fips not in ("0", "1") or len(digest) != DIGEST_LENGTH or len(secret) != SECRET_LENGTH:
        raise EngineError(INVALID_TOKEN)
    return ParsedJoinToken(digest, secret, fips == "1")


def check_fingerprint(token: ParsedJoinToken, digest: str) -> None:
    """Raise `EngineError` unless the root's digest matches the token (ca/certificates.go `DownloadRootCA`)."""
    if token.digest != digest:
        raise EngineError(f"{FINGERPRINT_MISMATCH} Expected: {_as_hex(token.digest)}", "Unknown")


def _as_hex(digest: str) -> str:
    """Convert a join token's digest from base 36 to hexadecimal."""
    return f"{int(digest, 36) % 2**256:064x}" if re.fullmatch("[0-9a-zA-Z]+", digest) else digest
