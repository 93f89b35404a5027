"""Generates small stack files whose YAML is unusual: scalars, anchors, tags, escapes, tabs and comments."""

import random

_WORDS = ("a", "b1", "http://h/p", "é", "--x", "1", " ", " ")
_SIGNS = (*"?:,[]{}#&*!|>'\"%@`-=<~.\\/\t", ": ", " #", "? ", "- ", "\u00a0", "\ufeff", "\x85", "\u2028", "---")
_ESCAPES = (*"0abtnvfre \t\"'/\\N_LPqd.\n", "x41", "xe9", "x4", "u00e9", "ud83d", "ude00", "U0001F600", "U00110000")
_TYPED = (
    "true", "True", "yes", "on", "~", "null", "", "<<", "=", "0", "-0", "010", "08", "0o17", "0x1F", "0X_f", "0b11",
    "1_000", "+1", "1.0", "1.10", "1.", ".5", ".5_0", "._5", "-.5", "1e3", "1e21", "1e-7", "1e999", ".inf", "-.inf",
    ".nan", "22:22", "9223372036854775808", "99999999999999999999", "2020-01-02", "2020-1-2", "2020-13-01",
    "2020-01-02T03:04:05Z", "2020-01-02t3:4:5.250Z", "2020-01-02 03:04:05", "2020-01-02T03:04:05", "aGk=",
    "2020-01-02T03:04:05+02:00", "2020-01-02T25:04:05Z",
)  # fmt: skip
_TAGS = (
    "!", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!binary", "!!timestamp", "!!map", "!!seq", "!!set",
    "!reset", "!a.b!c", "!a!b", "!a#b", "!!", "!<tag:yaml.org,2002:str>", "!<x>",
)  # fmt: skip
_GAPS = ("", "", " ", "  ", "\t", " \t", "      ", "        ", "        \t", "         ", "\t\t")
_STARTS = (
    "---\n", "--- # c\n", "---\t\n", "...\n", "%YAML 1.1\n---\n", "%YAML 1.1 # c\n---\n", "%YAML 1.2\n---\n",
    "%FOO x\n---\n", "%TAG ! tag:x,2000:\n---\n", "\ufeff", "\n\t\n", "# c\n\t# d\n", "--- !!map\n", "--- &r\n",
)  # fmt: skip
_ENDS = ("...\n", "... x\n", "...\n@\n", "---\n", "---\n@\n", "---\na: [\n", "---\na: b\nc: @\n", "\t", "\t\n", "]\n")
#: The places of a value. Each has the indentation of `_GAPS`.
_PLACES = (
    "    environment:\n      A: VALUE\n      Z: z\n",
    "    environment: {A: VALUE, Z: z}\n",
    "    command:\n      - VALUE\n      - z\n",
    "    command: [a, VALUE]\n",
    "    command: [VALUE , z]\n",
    "    labels:\n      VALUE: z\n",
    "    labels:\n      A: VALUE\n",
    "    hostname: VALUE\n",
    "x-a:\n      b: VALUE\n",
    "x-a: [VALUE]\n",
)
_MERGES = ("*m", "[*m, *n]", "*l", "[*l]", "{C: c}", "[]", "~", "*s", "[*m, {C: c}]", "[{C: c}, c]", "{<<: *l}")
_KEYS = ("<<", "<<", "<<", '"<<"', "!!merge <<", "! <<", "? <<\n      ", "A", "'A'", "*s ", "*s", "1", "~", "")


def stack_text(seed: int) -> str:
    """Return a stack file with the service `web`, which may or may not be valid."""
    rng = random.Random(seed)
    head = "services:\n  web:\n    image: web:1\n"
    kind = rng.choice([_plain, _plain, _quoted, _block, _typed, _typed, _tagged, _anchors, _comments, _merges, None])
    if kind is None:
        return rng.choice(["", *_STARTS]) + head + rng.choice(["", *_ENDS])
    if kind in (_anchors, _comments, _merges):
        text = kind(rng).replace("HEAD", head)
    else:
        text = head + rng.choice(_PLACES).replace("VALUE", kind(rng))
    return text.replace("\n", "\r\n") if rng.random() < 0.1 else text


def _pieces(rng: random.Random, unusual: tuple[str, ...]) -> str:
    breaks = tuple(f"{rng.choice(_GAPS[:5])}\n{gap}" for gap in _GAPS)
    return "".join(rng.choice(rng.choice([_WORDS, _WORDS, unusual, unusual, breaks])) for _ in range(rng.randint(1, 4)))


def _plain(rng: random.Random) -> str:
    return _pieces(rng, _SIGNS)


def _quoted(rng: random.Random) -> str:
    quote = rng.choice('""\'')
    text = _pieces(rng, rng.choice([_SIGNS, *[tuple(f"\\{escape}" for escape in _ESCAPES)] * 3]))
    return quote + text + quote + rng.choice(["", "", "", "#c", "\t# c", ":"])


def _block(rng: random.Random) -> str:
    header = rng.choice("|>") + rng.choice(["", "", "-", "+", "2", "1-", "+2", "0"])
    header += rng.choice(["", "", "", " ", "\t", "#c", " # c", "\t# c", " x"])
    indents = (*_GAPS, *["        "] * 12)
    lines = (rng.choice(indents) + rng.choice(["", "a", "b c ", "# d"]) for _ in range(rng.randint(0, 4)))
    return "\n".join([header, *lines])


def _typed(rng: random.Random) -> str:
    return rng.choice(_TYPED)


def _tagged(rng: random.Random) -> str:
    value = rng.choice([_typed(rng), _typed(rng), "'1'", "a", "[a]", "{a: b}", "a!"])
    return rng.choice(_TAGS) + rng.choice("   \t") + value


def _anchors(rng: random.Random) -> str:
    name = "".join(rng.choice(rng.choice([("a", "B", "1", "_", "-")] * 3 + [("é", *_SIGNS)])) for _ in range(2))
    use = rng.choice(_PLACES).replace("VALUE", f"*{name}" + rng.choice(["", "", " ", "\t", ":", "#c"]))
    return f"x-base: &{name}" + rng.choice([" v", " v", "\tv", "\n  v", ":v", " !!str v", ""]) + f"\nHEAD{use}"


def _comments(rng: random.Random) -> str:
    lines = ["HEAD    command:", "      -", "        a", '      - "b"', "      - [c]"[: rng.choice([7, 7, 0])]]
    lines += ["    environment:", "      ? A", "      : b", "      C: d", "    hostname: 'h'"]
    at = rng.randrange(len(lines))
    lines[at] += rng.choice(["", "", " # c", "\t# c", "\t"])
    for _ in range(rng.randint(1, 3)):
        lines[at] += "\n" + rng.choice([*_GAPS, " " * rng.randint(505, 512) + "\t"]) + rng.choice(["# d", "# d", ""])
    return "\n".join(lines) + "\n"


def _merges(rng: random.Random) -> str:
    keys = [rng.choice(_KEYS) for _ in range(rng.randint(1, 2))]
    pairs = "".join(f"      {key}: {rng.choice(_MERGES) if '<<' in key else 'v'}\n" for key in keys)
    return f"x-m: &m {{A: m}}\nx-n: &n {{A: n, B: n}}\nx-l: &l [*m]\nx-s: &s A\nHEAD    environment:\n{pairs}"
