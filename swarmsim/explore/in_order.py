"""Moved to `batch/`; only `search.py` still imports it from here."""

from ..batch.in_order import DIED, InOrder

__all__ = ["DIED", "InOrder"]
