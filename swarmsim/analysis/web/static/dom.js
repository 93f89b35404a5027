// @ts-check
// A small virtual DOM: describes elements as objects, and updates the page to match. Text is never parsed as HTML.

const SVG_NAMESPACE = "http://www.w3.org/2000/svg";
/** Matches Markdown's bold text, code, italics or links. `split` puts the matches at the odd indexes. */
const INLINE_MARKUP =
  /(\*\*[^*]+\*\*|`[^`]+`|(?<![\w*])\*[^\s*](?:[^*`]*[^\s*])?\*(?![\w*])|\[[^[\]]+\]\((?:https?:\/\/|lab\.html#)[^\s)]+\))/;

/**
 * @typedef {{ tag: string, attributes: Record<string, any>, children: Child[] }} VirtualNode
 * @typedef {VirtualNode | string} Child
 */

/** @type {WeakMap<Node, Child>} The description from which each DOM node was last rendered. */
const renderedFrom = new WeakMap();

/**
 * Describe an element, as in `h("p.hint", { title: "x" }, "text")`. Attributes that start with `on` are event handlers,
 * `style` is an object, and `key` identifies the element among its siblings. Children that are false, null or "" are
 * omitted.
 * @param {string} selector
 * @param {Record<string, any> | null} attributes
 * @param {...any} children
 * @returns {VirtualNode}
 */
export function h(selector, attributes = null, ...children) {
  const [tag, ...classes] = selector.split(".");
  const className = [...classes, attributes?.class].filter(Boolean).join(" ");
  const nonEmpty = children.flat(3).filter((child) => child || child === 0);
  return {
    tag,
    attributes: { ...attributes, class: className || undefined },
    children: nonEmpty.map((child) => (typeof child === "object" ? child : String(child))),
  };
}

/** Let a line break after `(` and `=`, so that code and values in a narrow place need not break inside a word. */
export function breakable(text) {
  return text.split(/(?<=[(=])/).flatMap((part, i) => (i ? [h("wbr"), part] : part));
}

/**
 * Update the children of `parent` to match `children`. Existing elements are reused, which keeps focus and scrolling.
 * @param {Element} parent
 * @param {any} children
 */
export function patch(parent, children) {
  patchChildren(parent, h("", null, children).children);
}

/**
 * @param {Element} parent
 * @param {Child[]} children
 */
function patchChildren(parent, children) {
  const existing = new Map();
  const oldIdentity = siblingIdGenerator();
  for (const node of parent.childNodes) existing.set(oldIdentity(renderedFrom.get(node)), node);
  const newIdentity = siblingIdGenerator();
  const nodes = children.map((child) => {
    const identity = newIdentity(child);
    const node = existing.get(identity) ?? createNode(parent, child);
    existing.delete(identity);
    updateNode(node, child);
    return node;
  });
  // `node.remove()` would not do: in a form, an input named `remove` hides that method.
  for (const node of existing.values()) parent.removeChild(node);
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** Return a function that gives each sibling an ID, made of its tag, its key and a count of earlier duplicates. */
function siblingIdGenerator() {
  const counts = new Map();
  /** @param {Child | undefined} child */
  return (child) => {
    const name = typeof child === "object" ? `${child.tag} ${child.attributes.key ?? ""}` : typeof child;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return `${name} ${counts.get(name)}`;
  };
}

/**
 * @param {Element} parent
 * @param {Child} child
 */
function createNode(parent, child) {
  if (typeof child === "string") return document.createTextNode("");
  const isSvg = child.tag === "svg" || parent instanceof SVGElement;
  return isSvg ? document.createElementNS(SVG_NAMESPACE, child.tag) : document.createElement(child.tag);
}

/**
 * @param {any} node
 * @param {Child} child
 */
function updateNode(node, child) {
  const previous = renderedFrom.get(node);
  if (previous === child) return;
  renderedFrom.set(node, child);
  if (typeof child === "string") {
    node.data = child;
    return;
  }
  const old = typeof previous === "object" ? previous.attributes : {};
  for (const name of Object.keys({ ...old, ...child.attributes })) {
    const value = child.attributes[name];
    if (value === old[name] || name === "key") continue;
    if (name.startsWith("on")) node[name] = value ?? null;
    else if (name === "style")
      for (const key in { ...old.style, ...value }) node.style.setProperty(key, value?.[key] ?? "");
    else if (value === undefined || value === null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? "" : value);
  }
  patchChildren(node, child.children);
}

/**
 * Return an element that is known to exist in the page's template.
 * @param {string} id
 * @returns {any}
 */
export function find(id) {
  return document.getElementById(id);
}

/** Create an empty element, for the few parts of the page that `patch` does not manage. */
export function make(tag, className = "") {
  return Object.assign(document.createElement(tag), { className });
}

/** Render `**bold**`, `*italic*`, `` `code` `` and links, and keep each number on one line with its unit. */
export function inlineMarkup(text) {
  const renderPiece = (piece, i) => {
    if (i % 2 === 0) return piece.replace(/(\d)\s(m?s|[MG]iB)\b/g, "$1\u00a0$2");
    if (piece.startsWith("**")) return h("b", null, piece.slice(2, -2));
    if (piece[0] === "*") return h("em", null, piece.slice(1, -1));
    if (piece[0] === "[") {
      const [label, href] = piece.slice(1, -1).split("](");
      return h("a", { href, target: "_blank", rel: "noopener noreferrer" }, label);
    }
    const tokens = piece.slice(1, -1).split(/(\s+)/); // prevents line breaks at the hyphens of an option
    const words = tokens.map((token, index) => (index % 2 ? token : h("span.word", null, token)));
    return h("code", null, words);
  };
  return text.split(INLINE_MARKUP).map(renderPiece);
}

/** Render paragraphs separated by blank lines, and lists whose items start with `-`, `*` or `1.`. */
export function blockMarkup(text) {
  return text.split(/\n\s*\n/).flatMap((block) => {
    // `parts` alternates between an item's marker and its text.
    const [intro, ...parts] = block.split(/^[ \t]*([-*]|\d{1,2}\.) /m);
    // A sentence may wrap before a number, so only `1.` starts a numbered list.
    if (parts.length && !/^([-*]|1\.)$/.test(parts[0])) return h("p", null, inlineMarkup(block));
    const items = parts.filter((_, i) => i % 2).map((item) => h("li", null, inlineMarkup(item.trim())));
    return [
      intro.trim() && h("p", null, inlineMarkup(intro)),
      items.length > 0 && h(parts[0] === "1." ? "ol.listed" : "ul.listed", null, items),
    ];
  });
}

export function prefersReducedMotion() {
  return window.matchMedia("(prefers-reduced-motion: reduce)").matches;
}
