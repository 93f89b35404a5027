"""Moved to `batch/`; only `search.py` still imports it from here."""

from ..batch.log import Log

__all__ = ["Log"]
