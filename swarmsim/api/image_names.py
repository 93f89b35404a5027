"""Validates image references, and normalizes them as Docker's client does (github.com/distribution/reference).

The name is shortened to its familiar form (`docker.io/library/nginx` becomes `nginx`), and `:latest` is added if there
is neither a tag nor a digest.
"""

from __future__ import annotations

import re

_HUB = "docker.io"
_LABEL = r"[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?"
_HOST = re.compile(rf"(?:{_LABEL}(?:\.{_LABEL})*|\[[a-fA-F0-9:]+\])(?::[0-9]+)?")
_PART = r"[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*"
_PATH = re.compile(rf"{_PART}(?:/{_PART})*")
_TAG = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_.-]{0,127}")
_DIGEST = re.compile(r"[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}")
_IDENTIFIER = re.compile(r"(?:sha256:)?[a-f0-9]{64}")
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
    name, at, digest = text.partition("@")
    name, colon, tag = _split_tag(name)
    host, path = _split_registry(name)
    if path != path.lower() and _PATH.fullmatch(path.lower()) and _HOST.fullmatch(host):
        raise ValueError(f"invalid reference format: repository name ({path}) must be lowercase")
    is_valid = _HOST.fullmatch(host) and _PATH.fullmatch(path) and (not colon or _TAG.fullmatch(tag))
    if not is_valid or (at and not _DIGEST.fullmatch(digest)):
        raise ValueError("invalid reference format")
    _check_digest(digest)
    if len(path if host == _HUB else f"{host}/{path}") > _MAX_NAME:
        raise ValueError(f"repository name must not be more than {_MAX_NAME} characters")
    familiar = path.removeprefix("library/") if host == _HUB and path.count("/") == 1 else path
    familiar = familiar if host == _HUB else f"{host}/{familiar}"
    suffix = colon + tag + at + digest
    return familiar + (suffix or ":latest")


def _split_tag(name: str) -> tuple[str, str, str]:
    """Split a name into (name, colon, tag). Only a colon after the last slash starts a tag."""
    head, slash, last = name.rpartition("/")
    last, colon, tag = last.partition(":")
    return head + slash + last, colon, tag


def _split_registry(name: str) -> tuple[str, str]:
    """Split a name into (registry, path). The part before the first slash is a registry if it looks like a host."""
    first, slash, rest = name.partition("/")
    if not slash or not (set(".:") & set(first) or first == "localhost" or first != first.lower()):
        first, rest = _HUB, name
    first = _HUB if first == "index.docker.io" else first
    return first, f"library/{rest}" if first == _HUB and "/" not in rest else rest


def _check_digest(digest: str) -> None:
    if not digest:
        return
    algorithm, _, digits = digest.partition(":")
    if algorithm not in _DIGEST_LENGTHS:
        raise ValueError("unsupported digest algorithm")
    if len(digits) != _DIGEST_LENGTHS[algorithm] or digits != digits.lower():
        raise ValueError(
            "invalid checksum digest length" if digits == digits.lower() else "invalid checksum digest format"
        )
