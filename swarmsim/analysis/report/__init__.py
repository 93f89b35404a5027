"""Turns the trace of a run into text. Read `page` first: it assembles the report that `swarmsim run` prints.

- Sections of that report: `timeline/`, `summary`, `requests`, `outcomes` and `failures`. `--all` adds `verdicts` and
  Docker's own `tables`.
- Explanations for `swarmsim why` and `--pipeline`: `why`, `causes`, `chain`, `pipeline` and `sentences`.
- Other output: `diff` compares two runs, `saved` stores a result in a trace file, and `recording` exports a trace.
"""
