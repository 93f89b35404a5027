"""Recognizes the text that Docker prints for people: its tables, `inspect --pretty` and `docker info`.

Such text seldom holds a cause, and its errors are cut off, so it is never read. A paste may have lost its header and
its alignment, and may be quoted or have prose around it.
"""

import re

_GAP = r"[ \t|]+"
_STATE = "New|Pending|Assigned|Accepted|Preparing|Ready|Starting|Running|Complete|Shutdown|Failed|Rejected|Orphaned"
_SIGNS = re.compile(
    "|".join(
        (
            rf"\bID{_GAP}(?:HOSTNAME{_GAP}STATUS|NAME{_GAP}(?:MODE|REPLICAS|IMAGE|SERVICE|DRIVER))\b",
            rf"\bDESIRED STATE{_GAP}(?:CURRENT|LAST) STATE\b",
            rf"\b(?:Ready|Running|Shutdown){_GAP}(?:{_STATE}) (?:\d+|about an?|less than a) \w+ ago\b",
            rf"\b(?:replicated|global)(?: job)?{_GAP}\d+/\d+",
            rf"\b(?:Ready|Down|Unknown){_GAP}(?:Active|Drain|Pause)\b",
            r"\bID:\s+\w{25}\s+(?:Labels|Hostname|Name):",
            r"(?m:^[> ]*Swarm: (?:active|pending|locked|error)\b)",
            r"Error response from daemon: .{0,80}The swarm does not have a leader",
        )
    )
)
_MAX_LENGTH = 1 << 16


def is_pasted_output(text: str) -> bool:
    """Return whether the text has such output. Call this only for a text that could not be read in another way."""
    uncommented = re.sub(r"(?m)^[ \t]*#.*", "", text[:_MAX_LENGTH])
    return bool(_SIGNS.search(uncommented))
