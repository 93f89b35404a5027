"""Adds the corrected entry, or else candidates, to the errors of a scenario (docs/running.md#errors).

The loader imports this package only for a scenario that it has rejected, so nothing here can make a file valid. A
*part* is what is corrected as a whole: an entry, an expectation, a service, or another top-level key.

    offers        loads the rewritten parts, and decides what each error shows; read it first
    rewrites      turns a wrong part into what its author meant, with the words in `language/hints.py`
    event_counts  turns guesses such as `never` and `restarts` into counts of events
    keywords      lists the declared words among which `compose/candidates.py` searches
    lines         writes a part as YAML, and finds the lines of the file that it replaces
"""
