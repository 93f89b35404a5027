"""Formats the findings of `plan` and `survive`, so that both commands look the same. Read `diagnostic.py` first."""
