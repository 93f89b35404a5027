"""Converts single values to and from Docker's formats: times, durations, IDs, enums, keys and certificates."""

import base64
import hashlib
import json
import re
from collections.abc import Callable
from datetime import datetime, timedelta
from enum import IntEnum
from typing import Any

from ..values import Micros
from .shapes import InvalidJson, Json, read

#: Turns a simulated time into nanoseconds since 1970.
Clock = Callable[[Micros], int]


_KEY_PREFIX = "SWMKEY-1-"
_KEY_LENGTH = 43
_SIMULATED_KEY_LENGTH = 25
#: The certificate subject `CN=swarm-ca`, in DER.
_SUBJECT = b"0\x131\x110\x0f\x06\x03U\x04\x03\x13\x08swarm-ca"
#: The DER header of an ECDSA public key.
_P256 = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d03010703420004")
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\s]+)-----END CERTIFICATE-----")
_PLACEHOLDER_PREFIX = b"simulated root certificate "


def format_time(unix_ns: int) -> str:
    """Format a time as RFC 3339 in UTC, with nanoseconds and without trailing zeros."""
    seconds, nanos = divmod(unix_ns, 10**9)
    fraction = f".{nanos:09d}".rstrip("0") if nanos else ""
    return f"{(datetime(1970, 1, 1) + timedelta(seconds=seconds)).isoformat()}{fraction}Z"


def meta(obj: Any, clock: Clock) -> Json:
    """Return the metadata fields that every store object has."""
    return {
        "ID": obj.id,
        "Version": {"Index": obj.version},
        "CreatedAt": format_time(clock(obj.created_at)),
        "UpdatedAt": format_time(clock(obj.updated_at)),
    }


def omit_empty(**fields: Any) -> Json:
    """Return a dict of the fields that are not empty, like Go's `omitempty`."""
    return {key: value for key, value in fields.items() if value}


def nanos(duration: Micros | None) -> int | None:
    return None if duration is None else duration * 1000


def micros(duration: int | None) -> Any:
    """Convert nanoseconds to microseconds, rounding away from zero so that a tiny duration keeps its sign."""
    if duration is None:
        return None
    return duration // 1000 if duration < 0 else (duration + 999) // 1000


def enum_to_json(member: IntEnum) -> str:
    """Return Docker's spelling of an enum member, such as `on-failure` for ON_FAILURE."""
    return member.name.lower().replace("_", "-")


def enum_from_json[E: IntEnum](kind: type[E], text: str, error: str) -> E:
    """Return the member that Docker spells as `text`. In `error`, `{}` is the text and `{quoted}` the quoted text."""
    for candidate in kind:
        if enum_to_json(candidate) == text.lower():
            return candidate
    raise InvalidJson(error.format(text, quoted=json.dumps(text)))


def to_base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def from_base64(text: str) -> bytes:
    try:
        return base64.b64decode(text.replace("\r", "").replace("\n", ""), validate=True)
    except ValueError:
        raise InvalidJson("invalid JSON: illegal base64 data") from None


def hex_id(text: str) -> str:
    """Return 64 hex digits that depend only on the text, for the IDs of containers and local networks."""
    return hashlib.sha256(text.encode()).hexdigest()


def container_id(task_id: str) -> str:
    return hex_id(f"container {task_id}")


def unlock_key_to_json(key: str) -> str:
    """Format an unlock key, padding the simulator's 25 characters with a checksum to the real length of 43."""
    return _KEY_PREFIX + (key + hex_id(key))[:_KEY_LENGTH] if key else ""


def unlock_key_from_json(data: Any) -> str:
    """Convert the key in an unlock request to the short form, without a checksum, that a simulated node expects.

    Only a key with the right checksum is shortened. Any other text is returned in a form that the node will reject.
    """
    text: str = read(data, {"UnlockKey": str}, "UnlockRequest").get("UnlockKey", "")
    key = text.removeprefix(_KEY_PREFIX)[:_SIMULATED_KEY_LENGTH]
    unpadded_length = len(_KEY_PREFIX) + _SIMULATED_KEY_LENGTH
    if text == unlock_key_to_json(key):
        return text[:unpadded_length]
    # The node would accept the short form itself, which is not a complete key, so spoil it with an extra character.
    return text + "A" if len(text) == unpadded_length else text


def certificate(root: str) -> str:
    """Return a placeholder in PEM format for the root certificate with this name. It is not real X.509."""
    body = base64.encodebytes(_PLACEHOLDER_PREFIX + root.encode()).decode()
    return f"-----BEGIN CERTIFICATE-----\n{body}-----END CERTIFICATE-----\n"


def certificate_names(text: str) -> list[str]:
    """Return a name for each certificate in PEM text: the root's name for a placeholder, and otherwise a hash."""
    return [_certificate_name(from_base64("".join(body.split()))) for body in _CERTIFICATE.findall(text)]


def _certificate_name(content: bytes) -> str:
    if content.startswith(_PLACEHOLDER_PREFIX):
        return content.removeprefix(_PLACEHOLDER_PREFIX).decode(errors="replace")
    return f"root-{hashlib.sha256(content).hexdigest()[:25]}"


def tls_info(root: str) -> Json:
    return {
        "TrustRoot": certificate(root),
        "CertIssuerSubject": to_base64(_SUBJECT),
        "CertIssuerPublicKey": to_base64(_P256 + hashlib.sha512(root.encode()).digest()),
    }
