"""Defines what a scenario may say. The package `sections` reads a file with these definitions.

Read `schema.py` first. `cluster_schema.py` and `network_and_raft.py` add the models of `cluster`, `properties.py` and
`vocabulary.py` list the known names, and `editor_schema.py` exports all of it for editors.

`time_refs.py` parses times such as `crash + 5s`, `selectors.py` parses targets such as `one of workers`, and
`repetition.py` and `runbooks.py` expand `times`, `parallel` and `for_each`. The results are in `resolved.py` and
`expectation.py`, and the errors in `problems.py`.
"""
