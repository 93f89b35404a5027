"""Lists the mechanical changes to a module's functions, and applies them to the running interpreter."""

import ast
import gc
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from hashlib import sha256
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any, NamedTuple

NEGATE, DROP, SHIFT = "negate", "drop", "shift"
_SHIFTED = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}
_DROPPABLE = (ast.Expr, ast.Assign, ast.AugAssign, ast.Delete, ast.Continue, ast.Break, ast.Return, ast.Raise)


class Mutation(NamedTuple):
    id: str  # a hash of the function's name and the text, so that it survives edits elsewhere in the file
    path: Path
    function: str
    operator: str
    text: str
    position: tuple[object, ...]

    def __str__(self) -> str:
        place = f"{self.path.parent.name}/{self.path.name}:{self.position[0]}"
        return f"{place} {self.function}: {self.operator} `{self.text[:110]}`"


def mutations_of(path: Path) -> Iterator[Mutation]:
    seen: Counter[str] = Counter()
    for top in ast.parse(path.read_text(encoding="utf-8")).body:
        for function in top.body if isinstance(top, ast.ClassDef) else [top]:
            if isinstance(function, ast.FunctionDef):
                for operator, node in _sites(function):
                    text = ast.unparse(node)
                    key = f"{path.parent.name}/{path.name} {function.name} {operator} {text}"
                    seen[key] += 1
                    id = sha256(f"{key} {seen[key]}".encode()).hexdigest()[:8]
                    yield Mutation(id, path, function.name, operator, text, _position(node))


def _sites(function: ast.FunctionDef) -> Iterator[tuple[str, ast.AST]]:
    for node in ast.walk(function):
        if isinstance(node, ast.If | ast.IfExp | ast.While):
            yield NEGATE, node.test
        elif isinstance(node, ast.comprehension):
            yield from ((NEGATE, test) for test in node.ifs)
        elif isinstance(node, ast.Compare) and type(node.ops[0]) in _SHIFTED:
            yield SHIFT, node
        elif isinstance(node, _DROPPABLE) and not _is_trivial(node, function):
            yield DROP, node


def _is_trivial(statement: ast.stmt, function: ast.FunctionDef) -> bool:
    """Return True for a docstring, and if dropping the statement would only leave a name or the result undefined."""
    if isinstance(statement, ast.Assign):
        names = [node for node in ast.walk(function) if isinstance(node, ast.Name) and type(node.ctx) is ast.Store]
        earlier = {name.id for name in names if name.lineno < statement.lineno}
        defined = {name.id for name in names if name.lineno == statement.lineno}
        return function.name == "__init__" or not defined <= earlier
    if isinstance(statement, ast.Expr):
        return isinstance(statement.value, ast.Constant)
    return isinstance(statement, ast.Return) and statement is function.body[-1]


def _position(node: Any) -> tuple[object, ...]:
    return node.lineno, node.col_offset, node.end_lineno, node.end_col_offset, type(node)


def apply(mutation: Mutation) -> None:
    """Change the running code. This cannot be undone, so call it in a child process."""

    def change(mutation: Mutation, node: Any) -> ast.AST:
        if mutation.operator == SHIFT:
            return ast.Compare(node.left, [_SHIFTED[type(node.ops[0])](), *node.ops[1:]], node.comparators)
        return ast.UnaryOp(ast.Not(), node) if mutation.operator == NEGATE else ast.Pass()

    _rewrite([mutation], change)


def count_hits(mutations: Sequence[Mutation]) -> Counter[str]:
    """Make the running code count how often each mutation would matter. A bound matters only for equal operands."""
    hits: Counter[str] = Counter()
    left: dict[str, object] = {}

    def probe(id: str, side: str, value: object) -> object:
        if side == "left":
            left[id] = value
        elif side != "right" or left[id] == value:
            hits[id] += 1
        return value

    def change(mutation: Mutation, node: Any) -> Any:
        def call(value: ast.expr, side: str = "") -> ast.Call:
            return ast.Call(ast.Name("_probe", ast.Load()), [ast.Constant(mutation.id), ast.Constant(side), value], [])

        if mutation.operator == SHIFT:
            node.left, node.comparators[0] = call(node.left, "left"), call(node.comparators[0], "right")
            return node
        return call(node) if mutation.operator == NEGATE else ast.If(call(ast.Constant(True)), [node], [])

    _rewrite(sorted(mutations, key=lambda mutation: mutation.operator != SHIFT), change, _probe=probe)
    return hits


def _rewrite(mutations: Sequence[Mutation], change: Callable[[Mutation, Any], ast.AST], **names: object) -> None:
    """Compile the changed modules, and give the new code to the existing functions, which others may have imported."""

    class Rewriter(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            changed = self.generic_visit(node)
            for mutation in by_position.get((path, _position(node)), ()) if hasattr(node, "lineno") else ():
                changed = ast.copy_location(change(mutation, changed), node)
            return changed

    by_position: dict[object, list[Mutation]] = {}
    for mutation in mutations:
        by_position.setdefault((mutation.path, mutation.position), []).append(mutation)
    codes = {}
    for path in {mutation.path for mutation in mutations}:
        tree = ast.fix_missing_locations(Rewriter().visit(ast.parse(path.read_text(encoding="utf-8"))))
        codes |= {_key(code): code for code in _nested(compile(tree, str(path), "exec", dont_inherit=True))}
    for function in gc.get_objects():
        if type(function) is FunctionType and (code := codes.get(_key(function.__code__))):
            # A method that has lost its call of `super` still has the cell for it.
            function.__code__ = code.replace(co_freevars=function.__code__.co_freevars)
            function.__globals__.update(names)


def _key(code: CodeType) -> tuple[str, str, int]:
    return code.co_filename, code.co_qualname, code.co_firstlineno


def _nested(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType) and "<" not in constant.co_qualname:
            yield constant
            yield from _nested(constant)
