"""Property tests of the laws that verdicts obey (docs/checks.md). Each compares verdicts with each other."""
