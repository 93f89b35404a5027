// @ts-check
// The dialog that adds and removes managers and workers, and sets their properties.

import { find, h } from "../../../analysis/web/static/dom.js";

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

export class NodeEditor {
  /** @param {import("../../../analysis/web/static/live.js").LivePage} page */
  constructor(page) {
    this.page = page;
    /** @type {any[]} The nodes in the dialog. Each has a `key` that stays the same when its name is edited. */
    this.rows = [];
    /** @type {any[] | undefined} The nodes that the user last applied. A stack that she opens later runs on them. */
    this.applied = undefined;
    this.keyCount = 0;
    this.dialogKey = "";
  }

  open() {
    this.rows = this.page.setup.nodes.map((node) => ({ ...node, key: ++this.keyCount }));
    this.dialogKey = `nodes ${this.keyCount}`;
    this.show();
  }

  /** Add a node that is like the others. */
  async add(role) {
    let number = 1;
    while (this.rows.some(({ name }) => name === role[0] + number)) number++;
    const row = { name: role[0] + number, role, key: ++this.keyCount };
    const position = role === "manager" ? this.rows.filter((other) => other.role === role).length : this.rows.length;
    const nodes = [...this.rows, row];
    this.rows.splice(position, 0, row);
    const { node } = await this.page.request({ op: "new_node", nodes });
    Object.assign(row, { ...node, ...row });
    if (find("dialog").open && this.page.actions.dialogKey === this.dialogKey) this.show();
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
      const oninput = (event) => (row[key] = event.target.value);
      const label = `${heading} of ${row.name}`;
      return h("input", { "aria-label": label, value: row[key], placeholder, required: key === "name", oninput });
    };
    const remove = { type: "button", "aria-label": `Remove ${row.name}`, onclick: () => this.remove(row) };
    return h("li", { key: row.key }, h("span", null, row.role), NODE_COLUMNS.map(input), h("button", remove, "Remove"));
  }

  async apply() {
    const response = await this.page.change({ op: "nodes", nodes: this.rows }, false);
    if (!response.ok) return response;
    this.applied = this.page.setup.nodes;
    this.page.notify(response.notes.join("\n"));
    return response;
  }
}
