"""The swarm's certificate authority, or CA (SwarmKit ca/). Read `authority` first.

Every manager is able to sign certificates, but only the leader does. Keys and bytes are not modelled: a certificate is
just its owner, role, validity period and signing root. All traffic between hosts uses mutual TLS, so a node without
a certificate from this swarm can only request one. `access` has these rules, and `node.guard` applies them.

When a connection is opened, each end checks the other's root, validity period and role, and whether its node was
removed. A rejected node gets Docker's error message. An open connection stays open after its certificates expire.
Certificates cannot be malformed, and a node has either all of its certificate files or none.

On the leader, `authority` checks join tokens, issues and renews certificates (also after a promotion or demotion) and
serves the unlock key. `rotation` replaces the root, and `signing` chooses the signer. On each node, `tokens` parses
join tokens, `root` creates a new swarm's root, and `renewal` decides when to renew a certificate.
"""

from .authority import Authority

__all__ = ["Authority"]
