// @ts-check
// Gets the user's file into the playground: dropped, picked or pasted. Its text goes only to the page's own session.

import { find, h } from "../../../analysis/web/static/dom.js";
import { loadTypedTexts, readStorage, removeStorage, saveTypedTexts, writeStorage } from "./storage.js";

const PLAYGROUND_EXAMPLES = [
  { example: "raft", title: "Raft", text: "Five servers, slowed down so that you can follow every message." },
  { example: "swarm", title: "A swarm", text: "Three managers, three workers and a service." },
];
/** A larger file is not even read. The session has a lower limit of its own. */
const MAX_FILE_BYTES = 400_000;
const DRAFT_KEY = "swarmsim-draft";
const INSPECT_DELAY_MS = 300; // after the last key
const NOT_A_STACK = {
  variables: /** @type {[string, string][]} */ ([]),
  name: "",
  is_stack: false,
  is_new_version: false,
};

/** Decode a file as UTF-8, or as UTF-16 if it starts with that byte order mark. */
async function readText(file) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[String(bytes.slice(0, 2))] ?? "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}

export class Opening {
  /** @param {import("./playground.js").Playground} playground */
  constructor(playground) {
    this.playground = playground;
    this.page = playground.page;
    /** The text in the editor. It is kept when the dialog closes or the text is rejected. */
    this.draft = "";
    this.fileName = "";
    /** @type {string[] | undefined} The services of that file, by which another stack in the editor is recognized. */
    this.fileServices = undefined;
    /** The name that the user gave to the stack. Without one, it is named after its file. */
    this.name = "";
    /** Every text that was edited in this tab. Opening an example or a link replaces only the draft. */
    this.typedTexts = loadTypedTexts("scenarios");
    /** The index of the typed text that is in the editor, or -1. */
    this.editedIndex = -1;
    /** What the session found in the draft. */
    this.found = NOT_A_STACK;
    /** @type {Map<string, string>} The values that the user gave to variables. */
    this.values = new Map();
    this.prunes = false;
    this.inspectTimer = 0;
    this.openCount = 0;
    /** Draws the dialog that has the editor again. */
    this.redraw = () => {};
    this.page.actions.form.replacements.set("deploy", (redraw) => {
      this.redraw = redraw;
      return { body: [this.editor(), this.pruneBox()], submit: () => this.deploy() };
    });
    this.listenForFiles();
  }

  listenForFiles() {
    const hasFiles = (event) => event.dataTransfer.types.includes("Files");
    document.addEventListener("dragover", (event) => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      document.body.classList.add("dropping");
    });
    document.addEventListener("dragleave", () => document.body.classList.remove("dropping"));
    document.addEventListener("drop", async (event) => {
      if (!hasFiles(event)) return;
      event.preventDefault();
      document.body.classList.remove("dropping");
      if (await this.readFile(event.dataTransfer?.files ?? [])) this.useDraft();
    });
    document.addEventListener("paste", (event) => {
      const text = event.clipboardData?.getData("text") ?? "";
      const isInField = event.target instanceof Element && event.target.closest("input, textarea, dialog");
      if (isInField || !text.includes(":")) return;
      this.setDraft(text);
      this.useDraft();
    });
  }

  // ---- the draft ----

  get isOpen() {
    return find("dialog").open && Boolean(find("scenario"));
  }

  get request() {
    const variables = Object.fromEntries([...this.values].filter(([, value]) => value));
    return { text: this.draft, file: this.fileName, name: this.name, variables };
  }

  setDraft(text, fileName = "") {
    this.draft = text;
    if (!fileName || fileName !== this.fileName) this.name = "";
    this.fileName = fileName;
    this.fileServices = undefined;
    this.editedIndex = this.typedTexts.indexOf(text);
    this.found = NOT_A_STACK;
    if (!this.isOpen) return;
    find("scenario").value = text;
    if (find("stack-name")) find("stack-name").value = this.name;
    this.showError("");
    this.redraw();
  }

  /** Keep the draft for a reload of the present run, which would otherwise show the file that the run began with. */
  saveDraft() {
    writeStorage("sessionStorage", DRAFT_KEY, { ...this.request, address: this.playground.savedAs });
  }

  restoreDraft() {
    const saved = readStorage("sessionStorage", DRAFT_KEY);
    if (saved?.address !== this.playground.savedAs) return;
    this.setDraft(saved.text, saved.file);
    this.name = saved.name;
    this.values = new Map(Object.entries(saved.variables));
  }

  forgetSavedDraft() {
    removeStorage("sessionStorage", DRAFT_KEY);
  }

  onInput(text) {
    if (this.editedIndex < 0) this.editedIndex = this.typedTexts.length;
    this.draft = this.typedTexts[this.editedIndex] = text;
    saveTypedTexts("scenarios", this.typedTexts);
    this.saveDraft();
    this.showError("");
    clearTimeout(this.inspectTimer);
    this.inspectTimer = setTimeout(() => this.inspect(), INSPECT_DELAY_MS);
  }

  /** Make a file the draft. Return whether it could be read. */
  async readFile(files) {
    const [file] = files;
    let error = files.length === 1 ? "" : "Open one file at a time.";
    if (!error && !file.size) error = `${file.name} is empty.`;
    if (!error && file.size > MAX_FILE_BYTES) error = `${file.name} is too large for a stack file or a scenario.`;
    try {
      if (!error) this.setDraft(await readText(file), file.name);
    } catch {
      error = `${file.name} cannot be read. Is it a folder?`;
    }
    if (this.isOpen) this.page.actions.showError(error);
    else this.page.notify(error, true);
    return !error;
  }

  /** Ask the session what the draft is, and show its variables. */
  async inspect() {
    const { draft } = this;
    const response = await this.page.request({ op: "inspect", ...this.request });
    if (draft !== this.draft || !response.ok) return response;
    this.fileServices ??= response.services;
    const remaining = this.fileServices?.filter((name) => response.services?.includes(name)) ?? [];
    if (this.fileName && response.is_stack && 2 * remaining.length < (this.fileServices?.length ?? 0)) {
      this.fileName = ""; // the text is no version of that file any more
      return this.inspect();
    }
    this.found = response;
    if (this.isOpen) this.redraw();
    return response;
  }

  /** Deploy a new version of the running stack, and run any other file. Ask first if that would discard something. */
  async useDraft() {
    this.saveDraft();
    let response = await this.inspect();
    const mustAsk = this.isOpen || this.page.setup.place || this.page.journal.done.length > 0;
    if (response.ok && response.is_new_version && !this.isOpen && !this.page.setup.place)
      response = await this.deploy();
    else if (response.ok && !mustAsk) response = await this.run();
    else if (!this.isOpen) this.open();
    if (response.ok) return;
    if (!this.isOpen) this.open();
    this.showError(response.error);
  }

  async run() {
    if (this.isOpen) await this.inspect(); // the text may have been replaced a moment ago
    const nodes = this.playground.nodeEditor.applied;
    return this.markLine(await this.playground.run({ ...this.request, nodes }));
  }

  async deploy() {
    const { page } = this;
    this.saveDraft();
    const response = await page.change({ op: "deploy", ...this.request, prune: this.prunes }, false);
    if (!response.ok) return this.markLine(response);
    page.notify([`The deploy of ${this.fileName || "the stack"} was sent to the swarm.`, ...response.notes].join("\n"));
    this.playground.playUnlessReduced();
    return response;
  }

  showError(error) {
    this.page.actions.showError(error);
    this.markLine({ error });
  }

  /** Select the line of the editor that an error names. Return the response. */
  markLine(response) {
    const number = Number(/^line (\d+): /m.exec(response.error ?? "")?.[1]);
    if (!number || !this.isOpen) return response;
    const editor = find("scenario");
    const lines = editor.value.split("\n");
    const start = lines.slice(0, number - 1).reduce((length, line) => length + line.length + 1, 0);
    editor.focus();
    editor.setSelectionRange(start, start + (lines[number - 1] ?? "").length);
    editor.scrollTop = ((number - 1) / lines.length) * editor.scrollHeight - editor.clientHeight / 2;
    return response;
  }

  // ---- the dialog ----

  open() {
    this.openCount++;
    this.redraw = () => this.show();
    this.show();
    if (this.draft) this.inspect();
  }

  show() {
    const { page, found } = this;
    const canDeploy = found.is_stack && page.can("deploy") && !page.setup.place;
    const deploy = async () => {
      const response = await this.deploy();
      if (response.ok) find("dialog").close();
      else page.actions.showError(response.error);
    };
    const losesActions = !page.setup.place && page.journal.done.length > 0;
    const body = [
      h("div.examples", null, this.choiceButtons()),
      this.editor(),
      found.is_stack && this.nameField(),
      losesActions && h("p.hint", null, "Run starts a new swarm, without your actions so far."),
      canDeploy &&
        h("div.buttons", null, h("button", { type: "button", onclick: deploy }, "Deploy to the running swarm")),
    ];
    page.actions.openDialog("Open a stack or a scenario", body, "Run", () => this.run(), `open ${this.openCount}`);
  }

  editor() {
    const onchange = async (event) => {
      const isRead = await this.readFile(event.target.files);
      event.target.value = ""; // so that the same file can be picked again after it has been edited
      if (isRead) this.useDraft();
    };
    const oninput = (event) => this.onInput(event.target.value);
    const field = { id: "scenario", "aria-label": "Text of the file", rows: 12, spellcheck: "false", oninput };
    const pick = h("button", { type: "button", onclick: () => find("picker").click() }, "Pick a file…");
    return [
      h("p", { key: "how" }, pick, " or drop it on the page, or paste its text. It stays on this computer."),
      h("input", { id: "picker", type: "file", hidden: true, onchange }),
      h("textarea", { ...field, autofocus: true, required: true }, this.draft),
      this.found.variables.length > 0 && this.variableFields(),
    ];
  }

  nameField() {
    const oninput = (event) => (this.name = event.target.value);
    const field = { id: "stack-name", value: this.name, placeholder: this.found.name, autocomplete: "off", oninput };
    return h("label.variable", { key: "name" }, h("span", null, "Stack name"), h("input", field));
  }

  variableFields() {
    const field = ([name, standIn]) => {
      const oninput = (event) => this.values.set(name, event.target.value);
      const placeholder = standIn ? `stand-in: ${standIn}` : "the file's default";
      const input = h("input", { value: this.values.get(name), placeholder, autocomplete: "off", oninput });
      return h("label.variable", { key: name }, h("span", null, name), input);
    };
    return h("fieldset", null, h("legend", null, "Variables"), this.found.variables.map(field));
  }

  pruneBox() {
    const onchange = (event) => (this.prunes = event.target.checked);
    const box = h("input", { type: "checkbox", checked: this.prunes, onchange });
    return h("label.rule", null, box, "Remove services that are no longer in the file");
  }

  /** Return buttons for the examples, and for the typed texts that are not in the editor. */
  choiceButtons() {
    const item = (title, text, onclick) =>
      h("button.item", { type: "button", onclick }, h("span", null, h("b", null, title), h("small", null, text)));
    const examples = PLAYGROUND_EXAMPLES.map(({ example, title, text }) =>
      item(title, text, () => {
        this.page.actions.leaveDialog();
        this.playground.replace({ example });
      }),
    );
    const typed = this.typedTexts.map((text, i) => {
      if (i === this.editedIndex || !text.trim()) return null;
      return item(`Your text ${i + 1}`, text.trim().slice(0, 70), () => {
        this.setDraft(text);
        this.inspect();
      });
    });
    return [...examples, ...typed];
  }
}
