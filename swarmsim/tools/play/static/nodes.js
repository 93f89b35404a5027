// @ts-check
// The dialog that adds and removes managers and workers, and sets their properties.

import { h } from "../../../analysis/web/static/dom.js";

/** @type {[string, string, string][]} The key, the heading and the placeholder of each property of a node. */
const NODE_COLUMNS = [
  ["name", "Name", ""],
  ["labels", "Labels", "e.g. disk=ssd, zone=a"],
  ["cpus", "CPUs", "default"],
  ["memory", "Memory", "default"],
  ["plugins", "Plugins", "e.g. log:loki"],
  ["platform", "Platform", "default"],
  ["engine_labels", "Labels (engine)", "e.g. os=flatcar"],
  ["generic_resources", "Resources", "e.g. gpu=2"],
];

const PROPERTIES = NODE_COLUMNS.slice(1).map(([key]) => key);

/**
 * Return what a new node takes from its peers: the items that they all have, and the most common CPUs, memory and
 * platform. It does not take the labels of a single peer, because they may say where data is.
 */
function sharedProperties(peers) {
  const itemsOf = (text = "") => text.split(",").map((item) => item.trim());
  const shared = (key) => {
    const texts = peers.map((peer) => peer[key]);
    const count = (text) => texts.filter((other) => other === text).length;
    if (["cpus", "memory", "platform"].includes(key)) return texts.sort((a, b) => count(b) - count(a))[0] ?? "";
    if (key.endsWith("labels") && peers.length < 2) return "";
    const items = itemsOf(texts[0]).filter((item) => texts.every((text) => itemsOf(text).includes(item)));
    return items.join(", ");
  };
  return Object.fromEntries(PROPERTIES.map((key) => [key, shared(key)]));
}

export class NodeEditor {
  /** @param {import("../../../analysis/web/static/live.js").LivePage} page */
  constructor(page) {
    this.page = page;
    /** @type {any[]} The nodes in the dialog. Each has a `key` that stays the same when its name is edited. */
    this.rows = [];
    /** @type {any[] | undefined} The nodes that the user last applied. A stack that she opens later runs on them. */
    this.applied = undefined;
    /** The properties that she has edited. The others are assumed anew for a later stack. */
    this.edited = new Set();
    this.keyCount = 0;
    this.dialogKey = "";
  }

  open() {
    this.rows = this.page.setup.nodes.map((node) => ({ ...node, key: ++this.keyCount }));
    this.dialogKey = `nodes ${this.keyCount}`;
    this.show();
  }

  add(role) {
    let number = 1;
    while (this.rows.some(({ name }) => name === role[0] + number)) number++;
    const peers = this.rows.filter((other) => other.role === role);
    const shared = sharedProperties(peers.length ? peers : this.rows);
    const row = { ...shared, name: role[0] + number, role, key: ++this.keyCount };
    const position = role === "manager" ? peers.length : this.rows.length;
    this.rows.splice(position, 0, row);
    this.show();
  }

  remove(row) {
    this.rows = this.rows.filter((other) => other !== row);
    this.show();
    this.page.actions.focusInDialog(`#add-${row.role}`);
  }

  show() {
    const heads = ["Role", ...NODE_COLUMNS.map(([, heading]) => heading)].map((text) => h("span", null, text));
    const rows = this.rows.map((row) => this.rowFields(row));
    const addButton = (role) =>
      h("button", { type: "button", id: `add-${role}`, onclick: () => this.add(role) }, `Add a ${role}`);
    const hint =
      "An added node starts like the others. The run is simulated again from the start with these nodes. To add a node while the swarm runs, use “More…”.";
    const body = [
      h("p.hint", null, hint),
      h("ul.nodes", null, h("li.heads", { "aria-hidden": "true" }, heads), rows),
      h("div.buttons", null, addButton("manager"), addButton("worker")),
    ];
    this.page.actions.openDialog("Nodes", body, "Apply", () => this.apply(), this.dialogKey);
  }

  rowFields(row) {
    const input = ([key, heading, placeholder]) => {
      const oninput = (event) => {
        row[key] = event.target.value;
        this.edited.add(key);
      };
      const label = `${heading} of ${row.name}`;
      return h("input", { "aria-label": label, value: row[key], placeholder, required: key === "name", oninput });
    };
    const remove = { type: "button", "aria-label": `Remove ${row.name}`, onclick: () => this.remove(row) };
    return h("li", { key: row.key }, h("span", null, row.role), NODE_COLUMNS.map(input), h("button", remove, "Remove"));
  }

  async apply() {
    const response = await this.page.change({ op: "nodes", nodes: this.rows }, false);
    if (!response.ok) return response;
    const keys = ["name", "role", ...this.edited];
    this.applied = this.page.setup.nodes.map((node) => Object.fromEntries(keys.map((key) => [key, node[key]])));
    this.page.notify(response.notes.join("\n"));
    return response;
  }
}
