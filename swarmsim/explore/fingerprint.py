"""Moved to `batch/`; only `search.py` still imports it from here."""

from ..batch.fingerprint import Load, fingerprint

__all__ = ["Load", "fingerprint"]
