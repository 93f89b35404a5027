"""Implements `--log FILE`: saves results as they arrive, so that an interrupted command can resume.

The file has one JSON object per line: a header that describes what was run and with which code, then one record per
run. Lines are only appended. A log for a different scenario, input files or components is rejected. A log from another
version of swarmsim is accepted and keeps its lines, but its runs are repeated below a new header. That version may have
had other defaults, such as other built-in services, examples or assumed nodes. An option that only changed such a
default can then go unnoticed, but no old result is used.

A log is often kept or shared, so it has no value of a variable that may be secret, and no fast hash of a file, which
may contain only a password.
"""

# Earlier releases wrote such values and hashes, and their headers still match. The first releases wrote the header
# `{"draws": ..., "explored": ...}`, without hashes. It counts as another version.

import hashlib
import json
from collections.abc import Callable, Hashable, Iterable, Iterator
from pathlib import Path
from typing import Any

from swarmsim.api.json_input import parse_json
from swarmsim.errors import SwarmsimError
from swarmsim.files import limited_lines
from swarmsim.scenario.files.hidden_values import with_placeholders
from .defaults import differs_only_in
from .fingerprint import NO_SOURCE, Fingerprint, source_version
from .record import RunRecord

Json = dict[str, Any]

_ADVICE = "name another file"
#: The name under which a header lists the hash of all hidden values, among the files.
_HIDDEN_VALUES = "the value of a variable"
#: The beginning of a slow hash.
_SLOW = "scrypt:"


class RunLog[R: RunRecord]:
    """The log file of one command.

    `subject` describes what is run, as JSON data, and `written_subject` is the same without secrets. `defaults` has the
    parts of it that swarmsim has supplied. `key` identifies the run that a record belongs to. `encode` and `decode`
    convert between a record and a JSON object, which must not have the key `log`.
    """

    def __init__(
        self,
        path: str,
        command: str,
        subject: Any,
        inputs: Fingerprint,
        *,
        written_subject: Any,
        defaults: Any,
        key: Callable[[R], Hashable],
        encode: Callable[[R], Json],
        decode: Callable[[Json], R],
    ) -> None:
        self.path = path
        self.reused = 0  # how many results were taken from the file instead of being run
        self.outdated: list[Json] = []  # raw records from other versions of swarmsim
        self._key, self._encode, self._defaults = key, encode, defaults
        self._records: dict[Hashable, R] = {}
        for name, digest in inputs.modules.items():
            if digest == NO_SOURCE:
                raise SwarmsimError(f"{path}: a log cannot detect changes in `{name}`; move your code to a .py file")
        self._plain_subject = json.loads(json.dumps(subject, default=str))
        self._plain_inputs = inputs
        written, earlier = (json.dumps(with_placeholders(each), default=str) for each in (written_subject, subject))
        self._subjects = written, earlier, json.dumps(self._plain_subject)  # the forms in all releases
        self._header: Json = {
            "log": command,
            "swarmsim": source_version(),
            "subject": json.loads(written),
            "inputs": self._slow_inputs(written)._asdict(),
        }
        is_current = False  # the last header was written by this version of swarmsim
        for number, line in self._read_lines():
            try:
                if number == 1 or "log" in line:
                    is_current = self._is_current(line)
                elif is_current:
                    record = decode(line)
                    self._records[key(record)] = record
                else:
                    self.outdated.append(line)
            except LookupError, TypeError, ValueError:
                raise self._damage_error(number) from None
        self._append("" if is_current else json.dumps(self._header) + "\n")  # even appending "" checks for write access

    def get(self, key: Hashable) -> R | None:
        """Return the record that the file had for this run, if any."""
        return self._records.get(key)

    def save_new(self, results: Iterable[R]) -> Iterator[R]:
        """Yield the results, saving the new ones. A run whose process died is not saved, so it is retried later."""
        for record in results:
            if self._key(record) in self._records:
                self.reused += 1
            elif not record.worker_died:
                self._append(json.dumps(self._encode(record)) + "\n")
            yield record

    def _slow_inputs(self, written: str) -> Fingerprint:
        """Return the hashes for a header with this subject. They also cover the values that it leaves out."""
        files = dict(self._plain_inputs.files)
        if json.loads(written) != self._plain_subject:
            files[_HIDDEN_VALUES] = json.dumps(self._plain_subject)
        hashes = {name: _slow_hash(text, written + name) for name, text in files.items()}
        return self._plain_inputs._replace(files=hashes)

    def _is_current(self, header: Json) -> bool:
        """Return whether this version of swarmsim wrote the header. Raise if it describes different runs."""
        is_first_format = "log" not in header
        command, subject = ("explore", header["explored"]) if is_first_format else (header["log"], header["subject"])
        if command != self._header["log"]:
            raise SwarmsimError(f"{self.path}: is a log of `swarmsim {command}`; {_ADVICE}")
        if is_first_format:
            self._check_subject(_without_cluster(subject), [_without_cluster(self._plain_subject)], self._defaults)
            return False
        is_current: bool = header["swarmsim"] == self._header["swarmsim"]
        stored = Fingerprint(**header["inputs"])
        is_slow = any(digest.startswith(_SLOW) for digest in stored.files.values())
        own = self._slow_inputs(json.dumps(subject)) if is_slow else self._plain_inputs
        # The examples that come with swarmsim may have changed with it.
        excused = set() if is_current else own.files.keys() & stored.files.keys() & self._plain_inputs.shipped_files()
        if json.dumps(subject) not in self._subjects:  # as text, because the order matters
            # If an example's scenario file is unchanged, only options can have caused the difference.
            is_unchanged = any(name.endswith(".yaml") and stored.files[name] == own.files[name] for name in excused)
            forms = [] if is_current else [json.loads(text) for text in self._subjects]
            self._check_subject(subject, forms, {} if is_unchanged else self._defaults)
            excused.add(_HIDDEN_VALUES)  # that hash covers the defaults too
        if changed := [name for name in stored.differences(own) if name not in excused]:
            raise SwarmsimError(f"{self.path}: was written before a change to {', '.join(changed)}; {_ADVICE}")
        return is_current

    def _check_subject(self, stored: Any, forms: Iterable[Any], defaults: Any) -> None:
        if not any(differs_only_in(defaults, stored, form) for form in forms):
            raise SwarmsimError(f"{self.path}: was written for another scenario or other options; {_ADVICE}")

    def _read_lines(self) -> Iterator[tuple[int, Json]]:
        """Yield each line's number and JSON object. Truncate a last record that was only partly written."""
        try:
            with Path(self.path).open("rb") as file:
                text, size = b"\n", 0
                for number, text in enumerate(limited_lines(file), 1):
                    line = _parse_line(text)
                    if line is not None:
                        yield number, line
                    elif number > 1 and not text.endswith(b"\n"):
                        break  # the last record is incomplete
                    elif number == 1 or text.strip():
                        raise self._damage_error(number)
                    size += len(text)
            if not text.endswith(b"\n"):
                with Path(self.path).open("r+b") as writable:
                    writable.truncate(size)
                self._append("\n" if line is not None else "")
        except FileNotFoundError:
            return
        except OSError as error:
            raise SwarmsimError(f"{self.path}: cannot be used as a log: {error.strerror}") from None

    def _damage_error(self, number: int) -> SwarmsimError:
        if number == 1:
            return SwarmsimError(f"{self.path}: is not a swarmsim log; {_ADVICE}")
        return SwarmsimError(f"{self.path}:{number}: this line of the log is damaged; {_ADVICE}")

    def _append(self, text: str) -> None:
        try:
            with Path(self.path).open("ab") as file:
                file.write(text.encode())
        except OSError as error:
            raise SwarmsimError(f"{self.path}: cannot be written: {error.strerror}") from None


def _slow_hash(text: str, salt: str) -> str:
    """Return a salted hash that makes it expensive to guess the text."""
    return _SLOW + hashlib.scrypt(text.encode(), salt=salt.encode(errors="replace"), n=1 << 14, r=8, p=1, dklen=8).hex()


def _without_cluster(subject: Any) -> Any:
    """Drop the assumed cluster of a stack file, because the first releases assumed different node labels."""
    if isinstance(subject, dict) and "stack" in subject:
        return {key: value for key, value in subject.items() if key != "cluster"}
    return subject


def _parse_line(text: bytes) -> Json | None:
    try:
        line = parse_json(text)
    except ValueError, RecursionError:
        return None
    return line if isinstance(line, dict) else None
