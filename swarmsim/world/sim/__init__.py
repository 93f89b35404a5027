"""The simulated world: hosts, network, disks and container engines. It uses SimPy and implements no protocol.

Read `driver` first. It runs each *machine* (protocol code without I/O) as a SimPy process, with its timers and calls.
`host` starts and crashes machines. `network` and `links` carry messages, `peers` restores connections between managers,
`disk` stores synced writes, `engine` runs containers, and `rng` provides named random streams.

Simulated time passes on links (by default 200 us to 1 ms per packet), in fsyncs (1 to 3 ms, fitted to recordings of a
real cluster in which a proposal takes 5 to 7 ms), in timers, and while containers are pulled, started or stopped.
"""
