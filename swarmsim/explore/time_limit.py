"""Moved to `batch/`; only `search.py` still imports it from here."""

from ..batch.time_limit import limited

__all__ = ["limited"]
