// @ts-check
// The debugger in a lab's animation: shows each call of the student's code, its output, and her attributes before and
// after it. `swarmsim.lab.call_log` records the calls. A value is a list of pieces of text: one for a simple value, or
// the opening bracket, the items and the closing bracket of a container.

import { find, h, patch } from "./dom.js";
import { bisectRight, formatTime } from "./model.js";

/** The list has this many calls on each side of the current one. */
const LISTED_CALLS = 40;
/** In a longer value, the items that the call has not changed are folded away. */
const MAX_UNFOLDED_LENGTH = 120;
/** Two of the values for `basis`, which says what the changes of a call are relative to. */
const [PREVIOUS_CALL, UNKNOWN_BASIS] = [0, 2];
/** @type {Record<string, (call: any) => boolean>} */
const CALL_FILTERS = {
  "all calls": () => true,
  "calls with changes": ({ changes }) => changes.length > 0,
  "calls that printed": ({ output }) => output.some((item) => item.length === 1),
  "calls with a breakpoint": ({ output }) => output.some((item) => item.length > 1),
};

/** Draw a value, and wrap in `tag` the pieces that `other` does not have at their place. */
function drawValue(pieces, other, tag) {
  if (pieces.length < 2) return other === pieces ? pieces : h(tag, null, pieces);
  const items = pieces.slice(1, -1);
  const otherItems = other.slice(1, -1);
  const kept = new Map();
  for (const item of otherItems) kept.set(item, (kept.get(item) ?? 0) + 1);
  const isNew = items.map((item) => (kept.set(item, (kept.get(item) ?? 0) - 1).get(item) ?? 0) < 0);
  const isReordered = other !== pieces && items.length === otherItems.length && !isNew.includes(true);
  const isMarked = (i) => isNew[i] || (isReordered && items[i] !== otherItems[i]);
  const draw = (item, i) => [i > 0 && ", ", isMarked(i) ? h(tag, null, item) : item];
  const whole = [pieces[0], items.map(draw), pieces.at(-1)];
  if (pieces.join().length <= MAX_UNFOLDED_LENGTH) return whole;
  const marked = items.flatMap((item, i) => (isMarked(i) ? [h("div", null, h(tag, null, item))] : []));
  const lines = items.map((item) => h("div", null, item));
  const count = `${items.length} ${items[0]?.startsWith("…") ? "lines" : items.length === 1 ? "item" : "items"}`;
  return [h("details", null, h("summary", null, `${pieces[0]}${count}${pieces.at(-1)}`), lines), marked];
}

function attributeTable(before, after) {
  const names = [...new Set([...after.keys(), ...before.keys()])];
  const hasChanged = (name) => before.get(name) !== after.get(name);
  const row = (name) => {
    const [old, current] = [before.get(name) ?? [], after.get(name) ?? []];
    const cell = (pieces, other, tag) =>
      h("td", null, pieces.length ? drawValue(pieces, other, tag) : h("i", null, "not set"));
    const cells = hasChanged(name)
      ? [cell(old, current, "del"), cell(current, old, "ins")]
      : h("td", { colspan: 2 }, drawValue(current, current, ""));
    return h("tr", { key: name, class: hasChanged(name) && "changed" }, h("th", { scope: "row" }, name), cells);
  };
  const headings = ["self.", "before", "after"].map((text) => h("th", { scope: "col" }, text));
  const sorted = [...names.filter(hasChanged), ...names.filter((name) => !hasChanged(name))];
  return h("table", null, h("thead", null, h("tr", null, headings)), h("tbody", null, sorted.map(row)));
}

export class CallPanel {
  /** @param {import("./page.js").Page} page */
  constructor(page, { rows, strings, failed }) {
    this.page = page;
    /** @type {string[]} */
    this.strings = strings;
    this.calls = rows.map(([at, node, text, basis, changes, output], index) => {
      return { index, at, node, text: strings[text], basis, changes, output };
    });
    /** @type {string[]} */
    this.nodes = [...new Set(this.calls.map(({ node }) => node))].sort();
    this.failed = this.calls[failed];
    /** The call that is shown while the cursor stays at `time`. Several calls can have the same time. */
    this.chosen = { call: this.failed, time: page.time };
    this.isOpen = false;
    /** @type {any} */
    this.current = undefined;
    this.node = "";
    this.filter = "all calls";
    this.matches = this.calls;
    this.times = this.calls.map(({ at }) => at);
    document.body.classList.add("has-calls");
    page.addEventListener("time", () => this.isOpen && this.current !== this.callAtCursor() && this.render());
    page.addEventListener("select", () => {
      if (this.nodes.includes(page.selected?.name)) this.setFilter(page.selected.name, this.filter);
    });
    page.keyBindings[","] = () => this.step(-1);
    page.keyBindings["."] = () => this.step(1);
    this.render();
  }

  callAtCursor() {
    const { call, time } = this.chosen;
    if (time === this.page.time && this.matches.includes(call)) return call;
    return this.matches[bisectRight(this.times, this.page.time) - 1];
  }

  matching(node, filter) {
    return this.calls.filter((call) => (!node || call.node === node) && CALL_FILTERS[filter](call));
  }

  setFilter(node, filter) {
    [this.node, this.filter] = [node, filter];
    this.matches = this.matching(node, filter);
    this.times = this.matches.map(({ at }) => at);
    this.render();
  }

  /** Filter the calls, and move the cursor to the nearest one. */
  jumpTo(node, filter) {
    this.setFilter(node, filter);
    this.choose(this.callAtCursor() ?? this.matches[0]);
  }

  choose(call) {
    if (!call) return;
    this.chosen = { call, time: call.at };
    this.page.stop();
    this.page.go(call.at);
    this.setOpen(true);
  }

  step(direction) {
    this.choose(this.matches[this.matches.indexOf(this.callAtCursor()) + direction]);
  }

  setOpen(isOpen) {
    this.isOpen = isOpen;
    document.body.classList.toggle("shows-calls", isOpen);
    this.render();
    document.dispatchEvent(new CustomEvent("calls-toggled", { detail: isOpen })); // the labs' page makes room
  }

  /** Return the attributes of the call's node before and after it. An unchanged value is the same array in both. */
  attributesAround(call) {
    let [before, after] = [new Map(), new Map()];
    for (const earlier of this.calls.slice(0, call.index + 1)) {
      if (earlier.node !== call.node) continue;
      if (earlier.basis !== PREVIOUS_CALL) after = new Map();
      if (earlier === call) before = new Map(after);
      for (const [nameIndex, start, removedCount, ...added] of earlier.changes) {
        const name = this.strings[nameIndex];
        const pieces = (after.get(name) ?? []).toSpliced(start, removedCount, ...added.map((i) => this.strings[i]));
        if (pieces.length) after.set(name, pieces);
        else after.delete(name);
      }
    }
    return [call.basis === UNKNOWN_BASIS ? after : before, after];
  }

  drawOutput({ output }, showsVariables) {
    return output.map((item) => {
      const [text, variables] = item.map((i) => this.strings[i]);
      if (variables === undefined) return h("samp.printed", null, text);
      return h(
        "samp.breakpoint",
        null,
        h("b", null, `breakpoint at ${text}`),
        showsVariables && `\n${variables || "no local variables"}`,
      );
    });
  }

  drawBar(position) {
    const { isOpen, failed, matches } = this;
    const option = (value, text) => h("option", { value }, text);
    const select = (id, label, options, onchange) => h("select", { id, "aria-label": label, onchange }, options);
    const nodes = ["", ...this.nodes].map((name) => option(name, name || "all servers"));
    const filters = Object.keys(CALL_FILTERS).map((name) =>
      option(name, `${name} (${this.matching(this.node, name).length})`),
    );
    const stepButton = (label, title, direction) =>
      h("button", { title, disabled: !matches[position + direction], onclick: () => this.step(direction) }, label);
    const showMistake = () => {
      this.setFilter("", "all calls");
      this.choose(failed);
    };
    return h(
      "header",
      null,
      h(
        "button",
        { "aria-expanded": String(isOpen), onclick: () => this.setOpen(!isOpen) },
        "Your variables and prints",
      ),
      isOpen && [
        stepButton("‹ Previous call", "Key: ,", -1),
        stepButton("Next call ›", "Key: .", 1),
        select("call-node", "Server", nodes, ({ target }) => this.jumpTo(target.value, this.filter)),
        select("call-filter", "Calls", filters, ({ target }) => this.jumpTo(this.node, target.value)),
        failed && h("button.warning", { onclick: showMistake }, "Go to the mistake"),
      ],
    );
  }

  render() {
    const call = (this.current = this.callAtCursor());
    const position = this.matches.indexOf(call);
    const item = (listed) =>
      h(
        "li",
        { key: listed.index, "aria-current": listed === call && "true", onclick: () => this.choose(listed) },
        h(
          "p",
          { class: listed === this.failed && "bad" },
          h("span.when", null, formatTime(listed.at)),
          " ",
          listed.text,
        ),
        this.drawOutput(listed, false),
      );
    const listed = this.matches.slice(Math.max(0, position - LISTED_CALLS), position + LISTED_CALLS);
    const describe = () => [
      h("p", null, h("span.when", null, `${formatTime(call.at, " s")} `), h("b", null, call.text)),
      this.drawOutput(call, true),
      call.basis === UNKNOWN_BASIS &&
        h("p.hint", null, "This late in a long run, only the attributes after a mistake are recorded."),
      attributeTable(...this.attributesAround(call)),
    ];
    const hint = this.matches.length ? "The first such call comes later." : "This run has no such call.";
    patch(find("calls"), [
      this.drawBar(position),
      this.isOpen && [
        h("ol", { id: "call-list", tabindex: 0, "aria-label": "Calls of your code" }, listed.map(item)),
        h("div", { id: "call", tabindex: 0 }, call ? describe() : h("p.hint", null, hint)),
      ],
    ]);
    if (!this.isOpen) return;
    find("call-node").value = this.node;
    find("call-filter").value = this.filter;
    const [list, current] = [find("call-list"), find("calls").querySelector("[aria-current]")];
    if (current) list.scrollTop = current.offsetTop - list.clientHeight / 2;
  }
}
