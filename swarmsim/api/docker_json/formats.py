"""Docker's formats for single values: times, durations, IDs, enumerations, keys and certificates."""

from __future__ import annotations

import base64
import hashlib
import json
import re
from collections.abc import Callable
from datetime import datetime, timedelta
from enum import IntEnum
from typing import Any, TypeVar

from ..values import Micros
from .shapes import InvalidJson, Json, read

#: Turns a simulated time into nanoseconds since 1970.
Clock = Callable[[Micros], int]

E = TypeVar("E", bound=IntEnum)

_KEY_PREFIX = "SWMKEY-1-"
_KEY_LENGTH = 43
#: The subject `CN=swarm-ca`, and the header of an ECDSA public key, in DER.
_SUBJECT = b"0\x131\x110\x0f\x06\x03U\x04\x03\x13\x08swarm-ca"
_P256 = bytes.fromhex("3059301306072a8648ce3d020106082a8648ce3d03010703420004")
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----([A-Za-z0-9+/=\s]+)-----END CERTIFICATE-----")
_SIMULATED = b"simulated root certificate "


def format_time(unix_ns: int) -> str:
    """RFC 3339 in UTC, with nanoseconds and without trailing zeros."""
    seconds, nanos = divmod(unix_ns, 10**9)
    fraction = f".{nanos:09d}".rstrip("0") if nanos else ""
    return f"{(datetime(1970, 1, 1) + timedelta(seconds=seconds)).isoformat()}{fraction}Z"


def meta(obj: Any, clock: Clock) -> Json:
    """The fields with which every object of the store begins."""
    return {
        "ID": obj.id,
        "Version": {"Index": obj.version},
        "CreatedAt": format_time(clock(obj.created_at)),
        "UpdatedAt": format_time(clock(obj.updated_at)),
    }


def given(**fields: Any) -> Json:
    """The fields that are not empty."""
    return {key: value for key, value in fields.items() if value}


def nanos(duration: Micros | None) -> int | None:
    return None if duration is None else duration * 1000


def micros(duration: int | None) -> Any:
    """Rounds away from zero, so that validation still sees that a tiny duration is positive or negative."""
    if duration is None:
        return None
    return duration // 1000 if duration < 0 else -(-duration // 1000)


def word(member: IntEnum) -> str:
    """`on-failure` for ON_FAILURE."""
    return member.name.lower().replace("_", "-")


def member(kind: type[E], text: str, error: str) -> E:
    """The member that Docker calls `text`. In `error`, `{}` is the text and `{quoted}` the text in quotes."""
    for one in kind:
        if word(one) == text.lower():
            return one
    raise InvalidJson(error.format(text, quoted=json.dumps(text)))


def to_base64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def from_base64(text: str) -> bytes:
    try:
        return base64.b64decode(text.replace("\r", "").replace("\n", ""), validate=True)
    except ValueError:
        raise InvalidJson("invalid JSON: illegal base64 data") from None


def hex_id(text: str) -> str:
    """64 hexadecimal digits that depend only on the text, as in the IDs of containers and local networks."""
    return hashlib.sha256(text.encode()).hexdigest()


def container_id(task_id: str) -> str:
    return hex_id(f"container {task_id}")


def unlock_key_to_json(key: str) -> str:
    """A real key has 43 characters. The simulator's has 25, so a checksum fills the rest."""
    return _KEY_PREFIX + (key + hex_id(key))[:_KEY_LENGTH] if key else ""


def unlock_key_from_json(data: Any) -> str:
    """The key in an unlock request, in the form that a simulated node accepts. The node refuses a wrong one."""
    text: str = read(data, {"UnlockKey": str}, "UnlockRequest").get("UnlockKey", "")
    key = text.removeprefix(_KEY_PREFIX)[:25]
    if text == unlock_key_to_json(key):
        return text[: len(_KEY_PREFIX) + 25]
    # The first 25 characters alone must not unlock the node.
    return text + "A" * (len(text) == len(_KEY_PREFIX) + 25)


def certificate(root: str) -> str:
    """PEM text that stands for the root certificate of that name. It is not a real X.509 certificate."""
    body = base64.encodebytes(_SIMULATED + root.encode()).decode()
    return f"-----BEGIN CERTIFICATE-----\n{body}-----END CERTIFICATE-----\n"


def certificate_names(text: str) -> list[str]:
    """A name for each certificate in PEM text: the root's own name if `certificate` wrote it."""
    contents = [from_base64("".join(body.split())) for body in _CERTIFICATE.findall(text)]
    return [
        one.removeprefix(_SIMULATED).decode(errors="replace")
        if one.startswith(_SIMULATED)
        else f"root-{hashlib.sha256(one).hexdigest()[:25]}"
        for one in contents
    ]


def tls_info(root: str) -> Json:
    return {
        "TrustRoot": certificate(root),
        "CertIssuerSubject": to_base64(_SUBJECT),
        "CertIssuerPublicKey": to_base64(_P256 + hashlib.sha512(root.encode()).digest()),
    }
