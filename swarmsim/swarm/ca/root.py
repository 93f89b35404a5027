"""Creates the root CA of a new swarm, named after the host that runs `docker swarm init`."""

from swarmsim.api.objects import RootCa
from swarmsim.api.specs import RootCertificate


def first_root(host: str) -> RootCa:
    """Create the root (SwarmKit ca/certificates.go `CreateRootCA`). Certificates and keys are modelled as names."""
    return RootCa(RootCertificate(f"root-{host}", f"key-{host}"), f"key-{host}")
