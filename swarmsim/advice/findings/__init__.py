"""Formats the findings of `plan` and `survive`, so that both commands look the same. Read `finding.py` first."""
