"""Keeps credentials out of the text that `swarmsim import` copies from a real swarm.

By default, only the labels that the simulation reads are copied. If the user asks to keep more, credentials are
detected heuristically: by a value that is also in one of the service's environment variables, or by their context.

The labels that stay by default are those of the stack and of `x-sim`; the routes of reverse proxies, with a value only
if it is a host name, port or switch; and node labels that place a service, name a zone, or have one short word as their
value. Variables keep only their names, and health checks their times. Secrets and configs become `external`. Log and
volume drivers keep only harmless options, such as `max-size` and `type`.
"""

import re
from collections.abc import Iterable, Mapping, Sequence

REDACTED = "REDACTED"

#: Matches the end of the name of a variable, option or label whose value is a credential.
_CREDENTIAL = (
    r"(?:passw(?:or)?d|passphrase|secret|token|credentials?|requirepass|masterauth|auth\.users|basic\.users"
    r"|(?:api|access|secret|private|master|auth|license|encryption)[-_]?key|(?<![a-z])(?:pass|pwd|auth))"
)
#: A looser test for names whose value might be a credential. It also matches an empty name (`^$`).
_SUSPICIOUS_NAME = "pass|pwd|secret|token|key|auth|credential|^$"

# The arguments of a command are joined with NUL, so that one pattern covers both the list form and the shell form.
_GAP = r"[\s\0]"
_ARGUMENT_START = r"(?<![^\0])"  # at the start of the text, or after a NUL
_WORD_START = r"(?<![^\s\0])"  # also after whitespace
_OPTION = rf"-[\w.-]{{0,60}}?{_CREDENTIAL}"  # such as --db-password
#: Rejects a value that is a path or a shell variable, because those only refer to a credential.
_NO_REFERENCE = r"""(?!["']?(?:/|\$[a-z_{(]))"""
_VALUE = rf"""{_NO_REFERENCE}(?:(?<=\0)[^\0]+|"[^"\0]*"|'[^'\0]*'|[^\s\0]+)"""  # an argument, quoted text or a word
_ARGUMENTS = rf"\b[^;&|]{{0,300}}?{_GAP}"  # any other arguments of the same shell command
#: Group 1 of each pattern is kept, and the rest of the match, X in the examples, is replaced.
_PATTERNS = [
    rf"({_ARGUMENT_START}{_OPTION}=){_NO_REFERENCE}[^\0]+",  # --password=X, as a whole argument
    rf"""({_CREDENTIAL}["']?(?:=|: ?)){_VALUE}""",  # password=X or "password": X
    rf"({_WORD_START}{_OPTION}{_GAP}+)(?!-){_VALUE}",  # --password X
    rf"""(authorization: ?(?:bearer|basic|token) +){_NO_REFERENCE}[^\s\0"']+""",  # Authorization: Bearer X
    rf"(\b(?:mysql|mariadb|mongo)[\w-]*{_ARGUMENTS}(?-i:-p){_GAP}?)(?!-){_VALUE}",  # mysql -pX, but not -P
    rf"(\b(?:redis|valkey|keydb)-cli{_ARGUMENTS}-a{_GAP}+){_VALUE}",  # redis-cli -a X
    rf"(\bcurl{_ARGUMENTS}(?:-u|--user){_GAP}+){_VALUE}",  # curl -u X
    r"(://[^\s\0/:@]{0,200}:)[^\s\0/]{1,500}(?=@)",  # the password in a URL
    r"(https?://)[^\s\0/:@]{1,500}(?=@)",  # a token in place of the user
    r"()\$(?:2[abxy]|apr1)\$[^\s\0,]+",  # a password hash from htpasswd
]

#: swarmsim's and Docker's own labels are always copied. A reverse proxy's labels keep only harmless values.
_OWN_LABEL = r"com\.docker\.stack\.(namespace|image)|x-sim(\..*)?|swarmsim\.spec"
_PROXY_LABEL = (
    r"traefik\.(?i:.*(enable|swarm|\.rule|\.port)|(docker|swarm)\..*|.*\.loadbalancer\.stick.*)|"
    r"caddy(_\d+)?|com\.df\.service(Domain|Path)(\.\d+)?"
)
_HARMLESS = r"(?i:true|false)|\d{1,5}|Host\(`[a-z0-9.-]+`\)"


def needed_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Return the labels that affect the simulation."""
    proxy = {name: text for name, text in labels.items() if re.fullmatch(_PROXY_LABEL, name)}
    own = {name: text for name, text in labels.items() if re.fullmatch(_OWN_LABEL, name)}
    return own | {name: text if re.fullmatch(_HARMLESS, text) else "" for name, text in proxy.items()}


def is_plain(name: str, text: str) -> bool:
    """Return True if a label's value is a short word or number, and its name does not suggest a credential."""
    return bool(re.fullmatch(r"[a-z]{0,10}|\d{1,3}", text)) and not re.search(_SUSPICIOUS_NAME, name, re.IGNORECASE)


def needed_options(options: Mapping[str, str]) -> dict[str, str]:
    """Return the network driver options that belong to Docker's own drivers."""
    return {name: text for name, text in options.items() if name.startswith(("encrypted", "com.docker.network."))}


class Redactor:
    """A filter that replaces likely credentials in text. `env` has the service's variables as NAME=VALUE."""

    def __init__(self, env: Iterable[str] = ()) -> None:
        pairs = (variable.partition("=") for variable in env)
        secrets = (value for name, _, value in pairs if _may_be_secret(name, value))
        self._secrets = sorted(secrets, key=len, reverse=True)  # longest first, because one may contain another
        self.has_redacted = False

    def text(self, text: str) -> str:
        cleaned = text
        for value in self._secrets:
            cleaned = cleaned.replace(value, REDACTED)
        for pattern in _PATTERNS:
            cleaned = re.sub(pattern, rf"\1{REDACTED}", cleaned, flags=re.IGNORECASE)
        self.has_redacted |= cleaned != text
        return cleaned

    def command(self, arguments: Sequence[str]) -> list[str]:
        return self.text("\0".join(arguments)).split("\0")

    def labels(self, labels: Mapping[str, str]) -> dict[str, str]:
        return {name: self._label(name, text) for name, text in labels.items()}

    def _label(self, name: str, text: str) -> str:
        if name.startswith(("com.docker.stack.", "x-sim")) or text in ("", "true", "false"):
            return text
        if re.search(f"{_CREDENTIAL}$", name, re.IGNORECASE) and not text.startswith("/"):
            self.has_redacted = True
            return REDACTED
        return self.text(text)


def _may_be_secret(name: str, value: str) -> bool:
    """Guess whether a value is secret. Short or plain values match by chance, so they need a suspicious name."""
    if len(value) < 4 or value.startswith("/") or value.lower() in ("true", "false"):
        return False
    if re.search(_SUSPICIOUS_NAME, name, re.IGNORECASE):
        return True
    return len(value) >= 8 and not value.isalpha()
