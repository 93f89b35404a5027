"""A swarm to break by hand, in a browser: `swarmsim play [FILE]` (docs/viewer.md#play).

The run is a `runner.live.Simulation`. An action at an earlier time replays the run up to that time, and drops the
actions that came later. What was played can be saved as a scenario file at any time, and `swarmsim run` repeats it
byte for byte.

    session    what was done so far, and the run that it gives
    server     the page of that run, with a form to act: on this machine only
"""
