"""A swarm to break by hand, in a browser: `swarmsim play [FILE]` (docs/viewer.md#play).

A run is its scenario, its seed and its entries. So whoever acts at a moment adds an entry to the timeline, and the run
is made again; whoever goes back and acts there drops what was done by hand later. What was played is a scenario file
at any time, and `swarmsim run` repeats it byte for byte.

    session    what was done so far, and the run that it gives
    server     the page of that run, with a form to act: on this machine only
"""
