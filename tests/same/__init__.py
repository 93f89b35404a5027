"""Compares the behaviour of the working tree with that of a commit: `make same BASE=commit`.

Both get the same inputs, which come from the working tree:

- `run` gets every shipped scenario, and 200 cases from the generators of `tests/laws`;
- `plan`, `survive` and `why` get what the tests in `tests/smoke` give them.

Exit codes, both output streams and all written files are compared, and with them digests and JSON. Wall-clock times,
the version and the source's location are left out.

`cases` writes the inputs, `record` runs them with one source tree, and `__main__` prints the differences. The outputs
of the commit are kept in `build/same` for as long as the inputs stay the same.
"""
