"""Lists the possible mistakes of a source file, and plants them in the functions that are loaded."""

import ast
import operator
from collections import Counter
from collections.abc import Iterator, Mapping
from copy import copy
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any, NamedTuple

_SHIFTED = {ast.Lt: ast.LtE, ast.LtE: ast.Lt, ast.Gt: ast.GtE, ast.GtE: ast.Gt}
_NEGATED = {ast.Eq: ast.NotEq, ast.Is: ast.IsNot, ast.In: ast.NotIn}
_WRONG_OPERATORS = _SHIFTED | _NEGATED | {negated: plain for plain, negated in _NEGATED.items()}
_OPERATORS = {"Lt": operator.lt, "LtE": operator.le, "Gt": operator.gt, "GtE": operator.ge}


class Mistake(NamedTuple):
    name: str  # the function and the change, which stay the same when lines move
    node: ast.expr
    wrong: ast.expr


class Probe:
    """Notes the mistakes that would have changed a value."""

    def __init__(self) -> None:
        self.noted: set[str] = set()
        self.reach = self.noted.add

    def compare(self, name: str, kind: str, left: Any, right: Any) -> Any:
        if left == right:
            self.noted.add(name)
        return _OPERATORS[kind](left, right)

    def last_operand(self, name: str, neutral: bool, value: Any) -> Any:
        if value is not neutral:
            self.noted.add(name)
        return value


class SourceFile:
    """Call `plant` or `add_probes` only once, because they change the syntax tree."""

    def __init__(self, path: Path, functions: list[FunctionType]) -> None:
        self.path, self._filename = path, str(path.resolve())
        self._tree = ast.parse(path.read_text(encoding="utf-8"))
        self._functions = [function for function in functions if function.__code__.co_filename == self._filename]
        self._places = {code: place for place, code in self._compile().items()}
        self.mistakes: list[Mistake] = []
        counts = Counter[str]()
        for function, statement in _nodes_in_functions(self._tree, ""):
            for change, node, wrong in _changes(statement):
                name = f"{path.stem}.{function}: {change}"
                counts[name] += 1
                self.mistakes.append(Mistake(name if counts[name] == 1 else f"{name} #{counts[name]}", node, wrong))

    def plant(self, mistake: Mistake) -> None:
        # The dead branch keeps the function's free variables, without which its code could not be replaced.
        self._replace({mistake.node: ast.IfExp(ast.Constant(True), mistake.wrong, mistake.node)})

    def add_probes(self, probe: Probe) -> None:
        for function in self._functions:
            function.__globals__["__probe__"] = probe
        self._tree = _Prober(self.mistakes).visit(self._tree)
        self._replace({})

    def _replace(self, nodes: Mapping[ast.AST, ast.AST]) -> None:
        self._tree = ast.fix_missing_locations(_Replacer(nodes).visit(self._tree))
        compiled = self._compile()
        for function in self._functions:
            function.__code__ = compiled.get(self._places[function.__code__], function.__code__)

    def _compile(self) -> dict[tuple[str, int, int], CodeType]:
        """Return the code of each function by its name, its line, and its position in that line."""
        by_place, counts = {}, Counter[tuple[str, int]]()
        codes = [compile(self._tree, self._filename, "exec", dont_inherit=True)]
        for code in codes:
            codes.extend(constant for constant in code.co_consts if isinstance(constant, CodeType))
            line = code.co_qualname, code.co_firstlineno
            counts[line] += 1
            by_place[*line, counts[line]] = code
        return by_place


def _nodes_in_functions(node: ast.AST, function: str) -> Iterator[tuple[str, ast.AST]]:
    if isinstance(node, ast.Assert):
        return
    if function:
        yield function, node
    elif isinstance(node, ast.FunctionDef | ast.Lambda):
        function = getattr(node, "name", "lambda")
    for child in ast.iter_child_nodes(node):
        yield from _nodes_in_functions(child, function)


def _changes(node: ast.AST) -> Iterator[tuple[str, ast.expr, ast.expr]]:
    """Yield a description, the expression, and its wrong form."""
    if isinstance(node, ast.Compare):
        for position, right in enumerate(node.ops):
            wrong = copy(node)
            wrong.ops = list(node.ops)
            wrong.ops[position] = _WRONG_OPERATORS[type(right)]()
            yield f"write `{ast.unparse(wrong)}`", node, wrong
    elif isinstance(node, ast.BoolOp):
        *kept, last = node.values
        shorter = ast.BoolOp(node.op, kept) if len(kept) > 1 else kept[0]
        yield f"drop `{type(node.op).__name__.lower()} {ast.unparse(last)}`", node, shorter
    elif isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
        yield f"delete `{ast.unparse(node)}`", node.value, ast.Constant(None)


class _Replacer(ast.NodeTransformer):
    def __init__(self, nodes: Mapping[ast.AST, ast.AST]) -> None:
        self._nodes = nodes

    def visit(self, node: ast.AST) -> Any:
        return self._nodes.get(node) or self.generic_visit(node)


class _Prober(ast.NodeTransformer):
    def __init__(self, mistakes: list[Mistake]) -> None:
        self._names: dict[ast.AST, list[ast.Constant]] = {}
        for mistake in mistakes:
            self._names.setdefault(mistake.node, []).append(ast.Constant(mistake.name))

    def visit(self, node: Any) -> Any:
        self.generic_visit(node)
        if node not in self._names:
            return node
        names = self._names[node]
        if isinstance(node, ast.BoolOp):
            neutral = ast.Constant(isinstance(node.op, ast.And))
            node.values[-1] = _call_probe("last_operand", *names, neutral, node.values[-1])
            return node
        if isinstance(node, ast.Compare) and len(node.ops) == 1 and type(node.ops[0]) in _SHIFTED:
            kind = ast.Constant(type(node.ops[0]).__name__)
            return _call_probe("compare", *names, kind, node.left, *node.comparators)
        return ast.BoolOp(ast.Or(), [*(_call_probe("reach", name) for name in names), node])


def _call_probe(method: str, *arguments: ast.expr) -> ast.Call:
    return ast.Call(ast.Attribute(ast.Name("__probe__", ast.Load()), method, ast.Load()), list(arguments), [])
