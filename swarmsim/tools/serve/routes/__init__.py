"""The HTTP handlers of the Docker Engine API, grouped by topic. Read `reads.py` first, and then `writes.py`.

`../protocol.py` has what they share: parsing requests, API versions and error responses.
"""
