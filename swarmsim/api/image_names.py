"""Validates image references, and normalizes them as Docker's client does (github.com/distribution/reference).

The name is shortened to its familiar form (`docker.io/library/nginx` becomes `nginx`), and `:latest` is added if there
is neither a tag nor a digest.
"""

import re
from contextlib import suppress

_HUB = "docker.io"
_LABEL = r"[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?"  # one part of a domain name
_HOST = re.compile(rf"(?:{_LABEL}(?:\.{_LABEL})*|\[[a-fA-F0-9:]+\])(?::[0-9]+)?")  # `example.com` or `[::1]:5000`
_PART = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"  # `my-app` or `my_app.v2`
_PATH = re.compile(rf"{_PART}(?:/{_PART})*")  # `team/my-app`
_TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")
_DIGEST = re.compile(r"[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}")  # `ALGORITHM:HEX`
_IDENTIFIER = re.compile(r"(?:sha256:)?[a-f0-9]{64}")  # an image ID
_DIGEST_LENGTHS = {"sha256": 64, "sha384": 96, "sha512": 128}
_MAX_NAME = 255
_MAX_TEXT = 4096


def normalize_reference(text: str) -> str:
    """Return the reference as the client sends it, or raise `ValueError` with Docker's message if it is invalid."""
    if not text:
        raise ValueError("no image specified")
    if _IDENTIFIER.fullmatch(text):
        return text
    if len(text) > _MAX_TEXT:
        raise ValueError("invalid reference format")
    name, at_sign, digest = text.partition("@")
    name, colon, tag = split_tag(name)
    host, path = _split_registry(name)
    if path != path.lower() and _PATH.fullmatch(path.lower()) and _HOST.fullmatch(host):
        raise ValueError(f"invalid reference format: repository name ({path}) must be lowercase")
    has_bad_tag = colon and not _TAG.fullmatch(tag)
    has_bad_digest = at_sign and not _DIGEST.fullmatch(digest)
    if not _HOST.fullmatch(host) or not _PATH.fullmatch(path) or has_bad_tag or has_bad_digest:
        raise ValueError("invalid reference format")
    _check_digest(digest)
    name = path if host == _HUB else f"{host}/{path}"
    if len(name) > _MAX_NAME:
        raise ValueError(f"repository name must not be more than {_MAX_NAME} characters")
    if host == _HUB and path.count("/") == 1:
        name = name.removeprefix("library/")
    suffix = colon + tag + at_sign + digest
    return name + (suffix or ":latest")


def matches_reference(image: str, wanted: str) -> bool:
    """Return whether an image is the normalized reference `wanted`. A digest or tag that `wanted` lacks is ignored."""
    with suppress(ValueError):  # an invalid reference matches nothing
        image = normalize_reference(image)
    name, _, digest = image.partition("@")
    return wanted in (image, name, f"{split_tag(name)[0]}@{digest}")


def split_tag(name: str) -> tuple[str, str, str]:
    """Split a name into (name, colon, tag). Only a colon after the last slash starts a tag."""
    head, slash, last = name.rpartition("/")
    last, colon, tag = last.partition(":")
    return head + slash + last, colon, tag


def _split_registry(name: str) -> tuple[str, str]:
    """Split a name into (registry, path). The part before the first slash is a registry if it looks like a host."""
    host, slash, path = name.partition("/")
    looks_like_host = "." in host or ":" in host or host == "localhost" or host != host.lower()
    if not slash or not looks_like_host:
        host, path = _HUB, name
    if host not in (_HUB, "index.docker.io"):
        return host, path
    return _HUB, path if "/" in path else f"library/{path}"


def _check_digest(digest: str) -> None:
    if not digest:
        return
    algorithm, _, digits = digest.partition(":")
    if algorithm not in _DIGEST_LENGTHS:
        raise ValueError("unsupported digest algorithm")
    if digits != digits.lower():
        raise ValueError("invalid checksum digest format")
    if len(digits) != _DIGEST_LENGTHS[algorithm]:
        raise ValueError("invalid checksum digest length")
