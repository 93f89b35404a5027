"""Turns the trace of a run into text. Read `page` first: it assembles the report that `swarmsim run` prints.

- Sections of that report: `timeline/`, `verdicts`, `outcomes`, `summary`, `requests`, and Docker's own `tables`.
- Explanations for `swarmsim why` and `--pipeline`: `why`, `causes`, `chain`, `pipeline` and `sentences`.
- Other output: `diff` compares two runs, `saved` stores a result in a trace file, and `recording` exports a trace.

The timeline is built in four steps. `collect` and `levels` select the facts to report (`notes`), `lines` groups them
into lines, `wording` and the `text_` modules write each line, and `columns` adds the state of each node.
"""
