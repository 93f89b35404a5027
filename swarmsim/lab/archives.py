"""Reads the files of a zip or tar archive into memory. Nothing is extracted, so no name in an archive reaches the disk.

Whatever is wrong with an archive is raised as a `ValueError`.
"""

import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from io import BytesIO
from typing import Any

#: The limit of an archive's size, which also applies to a tar archive after decompression, and of its number of files.
MAX_ARCHIVE_BYTES, MAX_MEMBERS = 128 << 20, 50_000
ARCHIVE_SUFFIXES = (".zip", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tbz2", ".tar.xz", ".txz")
#: The first bytes of a compressed file -> the module that reads it.
_COMPRESSIONS = {b"\x1f\x8b": "gzip", b"BZh": "bz2", b"\xfd7zXZ": "lzma"}

#: Returns the start of a file, up to the given number of bytes.
Reader = Callable[[int], bytes]


def is_archive(name: str) -> bool:
    return name.lower().endswith(ARCHIVE_SUFFIXES)


def read_all(read: Reader, limit: int) -> bytes:
    data = read(limit + 1)
    if len(data) > limit:
        raise ValueError(f"it is larger than the limit of {limit >> 20} MiB")
    return data


def members(read: Reader) -> dict[str, Reader | None]:
    """Return each file of an archive by its name. A link or a device has no reader."""
    data = read_all(read, MAX_ARCHIVE_BYTES)
    files = {}
    with _reporting_damage():
        for count, (name, reader) in enumerate(_members_by_content(data)):
            if count == MAX_MEMBERS:
                raise ValueError(f"it has more than the limit of {MAX_MEMBERS:,} files")
            files["/".join(part for part in name.replace("\\", "/").split("/") if part.strip("."))] = reader
    return files


def _members_by_content(data: bytes) -> Iterator[tuple[str, Reader | None]]:
    """Choose the format by the content, because a file's extension may be wrong.

    A tar file is tried first, because it starts with a file's name, which can look like any signature. A zip file is
    recognized by its end, and may start with a program that extracts it.
    """
    if _is_plain_tar(data):
        return _tar_members(data)
    for start, module in _COMPRESSIONS.items():
        if data.startswith(start):
            return _tar_members(read_all(import_module(module).open(BytesIO(data)).read, MAX_ARCHIVE_BYTES))
    return _zip_members(data)


def _is_plain_tar(data: bytes) -> bool:
    import tarfile

    try:
        tarfile.TarFile(fileobj=BytesIO(data))  # verifies the checksum of the first header
    except tarfile.ReadError:
        return False
    return True


def _zip_members(data: bytes) -> Iterator[tuple[str, Reader | None]]:
    import zipfile

    def read(member: zipfile.ZipInfo, size: int) -> bytes:
        if member.flag_bits & 1:
            raise ValueError("it is encrypted")
        # Python decompresses the other methods without a limit.
        if member.compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):
            raise ValueError("it is compressed with another method than Deflate")
        with _reporting_damage(), archive.open(member) as stream:
            return stream.read(size)

    archive = zipfile.ZipFile(BytesIO(data))
    for member in archive.infolist():
        if not member.is_dir():
            yield member.filename, None if stat.S_ISLNK(member.external_attr >> 16) else partial(read, member)


def _tar_members(data: bytes) -> Iterator[tuple[str, Reader | None]]:
    import tarfile

    def read(member: tarfile.TarInfo, size: int) -> bytes:
        with _reporting_damage():
            stream: Any = archive.extractfile(member)
            return bytes(stream.read(size))

    archive = tarfile.TarFile(fileobj=BytesIO(data))
    for member in archive:
        if not member.isdir():
            yield member.name, partial(read, member) if member.isfile() else None


@contextmanager
def _reporting_damage() -> Iterator[None]:
    try:
        yield
    except ValueError:
        raise
    except Exception as error:  # each format and compression has exceptions of its own
        raise ValueError(f"the archive is damaged, or is neither zip nor tar ({error})") from None
