"""Runs of months and years, with faults at a rate."""
