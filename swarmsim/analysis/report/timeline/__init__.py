"""The timeline section of the terminal report. Read `collect.py` first.

The timeline is built in four steps. `collect` and `levels` select the facts to report (`notes`), `lines` groups them
into lines, `wording` and the `text_` modules write each line, and `table` adds the state of each node.
Without `--all`, `folding` leaves out some rows of a long timeline.
"""
