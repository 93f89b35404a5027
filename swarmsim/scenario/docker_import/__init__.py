"""Turns a real swarm into a scenario, for `swarmsim import` and `--nodes`. Read `convert.py` first.

`inspect_output.py` parses what Docker prints. `nodes.py` and `services.py` convert the objects, and `redaction.py`
keeps credentials out of the result. `error_text.py` keeps them out of Docker's errors. `nodes_file.py` reads only the
nodes, and `times.py` measures how long the containers take.
"""
