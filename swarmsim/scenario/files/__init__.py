"""Finds, recognizes and writes scenario files.

Read `file_kinds.py` first. `discovery.py` searches the user's folders, and `shipped.py` finds swarmsim's own examples.
`header.py` and `stamp.py` handle the comments at the top of a file. `writer.py` saves a scenario, without the values
that `hidden_values.py` keeps out of every output.
"""
