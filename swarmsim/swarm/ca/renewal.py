"""Decides when a node renews its certificate, and whether a node can start with the certificate that it has.

Follows SwarmKit's ca/renewer.go `calculateRandomExpiry` and ca/config.go `LoadSecurityConfig`.
"""

from random import Random

from swarmsim.errors import EngineError
from swarmsim.machine import SECOND, Micros

#: Go's crypto/x509 has one message for an expired certificate and for one that is not valid yet.
OUT_OF_DATE = "x509: certificate has expired or is not yet valid"

MINUTE: Micros = 60 * SECOND
#: A certificate is valid from one hour before it is signed (ca/certificates.go `CertBackdate`).
BACKDATE: Micros = 3_600 * SECOND


def renewal_at(valid_from: Micros, valid_until: Micros, rng: Random) -> Micros:
    """Return a random whole minute in [50 %, 80 %) of the validity period, so that nodes renew at different times."""
    minutes = (valid_until - valid_from) // MINUTE
    earliest, latest = minutes // 2, minutes * 8 // 10
    minute = earliest + rng.randrange(latest - earliest) if latest > earliest else earliest
    return valid_from + minute * MINUTE


def check_validity(valid_from: Micros, valid_until: Micros, now: Micros, allow_expired: bool = False) -> None:
    """Raise `EngineError` unless the certificate of a starting node is valid now.

    `allow_expired` is used when forcing a new cluster. A certificate that is not valid yet is always rejected.
    """
    if now < valid_from or (now > valid_until and not allow_expired):
        raise EngineError(OUT_OF_DATE)
