"""The lab's programs: Debian 12 packages that are unpacked into a folder. Nothing is installed."""

import io
import subprocess
import tarfile
import tempfile
from pathlib import Path

from .engine import LabError

PACKAGES = (
    "docker.io", "containerd", "runc", "tini", "busybox-static", "iptables", "nftables", "libnftables1", "libnftnl11",
    "libip4tc2", "libip6tc2", "libnfnetlink0", "libnetfilter-conntrack3", "libxtables12", "libmnl0", "libjansson4",
    "libedit2", "libseccomp2", "libdevmapper1.02.1",
)  # fmt: skip


def unpack(folder: Path) -> None:
    """Download and unpack the packages. The folder appears only when it is complete."""
    folder.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=folder.parent) as temporary:
        root = Path(temporary, "root")
        try:
            subprocess.run(["apt-get", "download", *PACKAGES], cwd=temporary, check=True, capture_output=True)
            for package in Path(temporary).glob("*.deb"):
                subprocess.run(["dpkg", "-x", package, root], check=True, capture_output=True)
        except FileNotFoundError as error:
            raise LabError(f"the lab needs Debian 12: {error.filename} was not found") from None
        except subprocess.CalledProcessError as error:
            reason = error.stderr.decode(errors="replace").strip()
            raise LabError(f"the packages of Debian 12 could not be fetched; try `apt-get update`\n{reason}") from None
        for name in ("iptables", "ip6tables"):
            (root / "usr/sbin" / name).symlink_to("xtables-nft-multi")
        try:
            root.rename(folder)
        except OSError:
            if not folder.is_dir():  # otherwise another lab was faster
                raise


def environment(folder: Path, dockerd: Path) -> dict[str, str]:
    """Return the whole environment of the lab's processes, without the user's proxy and Docker settings."""
    libraries = sorted(folder.glob("**/lib/*-linux-gnu*"))
    programs = [dockerd.parent, folder / "usr/bin", folder / "usr/sbin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"]
    return {
        "PATH": ":".join(map(str, programs)),
        "LD_LIBRARY_PATH": ":".join(map(str, libraries)),
        "XTABLES_LIBDIR": ":".join(str(path / "xtables") for path in libraries),
        "DOCKER_SERVICE_PREFER_OFFLINE_IMAGE": "1",  # a stack file's registries cannot be reached
    }


def image(folder: Path) -> bytes:
    """Return the file system of the lab's only image as a tar archive: busybox, its commands and `app.sh`."""
    busybox = folder / "bin/busybox"
    commands = subprocess.run([busybox, "--list"], check=True, capture_output=True, text=True).stdout.split()
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.add(busybox, "bin/busybox")
        tar.add(Path(__file__).with_name("app.sh"), "bin/app")
        for command in commands:
            if command != "busybox":
                link = tarfile.TarInfo(f"bin/{command}")
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(link)
    return archive.getvalue()
