// @ts-check
// The pane with the student's code: the editor, and the buttons that download, upload and restore its text.

import { find, h, patch } from "../../../analysis/web/static/dom.js";
import { PlainEditor, upgradeEditor } from "./editor.js";
import { downloadText, readSource } from "./upload.js";
import { Versions } from "./versions.js";

const OTHER_TAB_MESSAGE = "Another tab has newer code for this lab. Both texts are kept under “Versions…”.";

/** Show a message until it is dismissed. An empty text removes the message. */
export function showMessage(text) {
  const close = h("button.close", { "aria-label": "Dismiss", onclick: () => showMessage("") }, "✕");
  patch(find("message"), text && h("p.note", null, text, close));
}

export class CodePane {
  constructor(host, lab, onChange) {
    this.host = host;
    this.lab = lab;
    this.fileName = `${lab.name}.py`;
    /** @type {any} */
    this.editor = null;
    this.marked = { line: 0, code: "" };
    this.versions = new Versions(host, lab.name, (problem) => {
      patch(find("unsaved"), problem && `Your code is not saved (${problem}). Download it before you leave.`);
      window.onbeforeunload = problem ? (event) => event.preventDefault() : null;
    });
    this.onEdit = () => {
      this.versions.save(this.text);
      onChange();
    };
  }

  get text() {
    return this.editor.text;
  }

  async open() {
    const { text, isLatest } = await this.versions.restore();
    this.editor = new PlainEditor(find("editor"), this.onEdit);
    this.editor.text = text ?? this.lab.skeleton;
    if (!isLatest) showMessage(OTHER_TAB_MESSAGE);
    this.versions.watchOtherTabs(() => showMessage(OTHER_TAB_MESSAGE));
    patch(find("file-name"), this.fileName);
    find("download").onclick = () => downloadText(this.fileName, this.text);
    find("upload").onclick = () => find("file").click();
    find("reset").onclick = () => this.replace(this.lab.skeleton, "the skeleton");
    find("versions").onclick = () => this.showVersions();
    find("file").onchange = ({ target }) => {
      if (target.files.length) this.upload(target.files[0]);
      target.value = ""; // so that the same file can be chosen again
    };
    find("editor").addEventListener("drop", (event) => this.onDrop(event), true);
    this.loadCodeMirror().catch((error) => {
      const reason = error.message.split("\n").slice(0, 2).join(" ");
      patch(find("editor-note"), `This is a plain editor, because CodeMirror could not be fetched: ${reason}.`);
    });
  }

  async loadCodeMirror() {
    patch(find("editor-note"), "Fetching the full editor. You can already type.");
    await this.host.ask("fetch-editor");
    this.editor = await upgradeEditor(this.editor, this.onEdit);
    patch(find("editor-note"), "");
    this.mark(this.marked);
  }

  /** Mark a line of `code`. If the text has changed since, its number may belong to another line, so mark none. */
  mark({ line, code }) {
    this.marked = { line, code };
    this.editor.mark(code === this.text ? line : 0);
  }

  onDrop(event) {
    if (!event.dataTransfer.files.length) return;
    event.preventDefault();
    event.stopPropagation();
    this.upload(event.dataTransfer.files[0]);
  }

  upload(file) {
    readSource(file).then(
      (text) => this.replace(text, file.name),
      (error) => showMessage(`${file.name} was not opened: ${error.message}.`),
    );
  }

  replace(text, description) {
    if (text === this.text) return showMessage(`The editor already has ${description}.`);
    const wasEdited = this.text !== this.lab.skeleton;
    showMessage(wasEdited ? `Opened ${description}. Your previous code is kept under “Versions…”.` : "");
    this.versions.startAnother();
    this.editor.text = text;
    this.onEdit();
  }

  async showVersions() {
    const items = (await this.versions.list()).map((version) => this.versionItem(version));
    const body = [
      h("h2", null, `Versions of ${this.fileName}`),
      h("p.hint", null, "Each visit, upload and reset starts a new version. They are stored only on this computer."),
      h("ol.rules", null, items.length ? items : h("li", null, "You have not changed the skeleton yet.")),
      h("footer", null, h("button", { type: "button", onclick: () => find("dialog").close() }, "Close")),
    ];
    patch(find("dialog"), h("form", null, body));
    find("dialog").showModal();
  }

  versionItem({ id, text, time }) {
    const date = new Date(time).toLocaleString();
    const open = () => {
      find("dialog").close();
      this.replace(text, `the version of ${date}`);
    };
    const remove = async () => {
      if (!window.confirm(`Delete the version of ${date}? This cannot be undone.`)) return;
      await this.versions.delete(id).catch((error) => showMessage(`The version was not deleted: ${error.message}.`));
      this.showVersions();
    };
    const size = text === this.lab.skeleton ? "the skeleton" : `${text.trimEnd().split("\n").length} lines`;
    const button = (label, onclick) => h("button", { type: "button", onclick }, label);
    return h(
      "li",
      { key: id },
      h("details", null, h("summary", null, `${date}, ${size}`), h("pre", null, text)),
      text === this.text ? h("span.hint", null, "in the editor") : [button("Open", open), button("Delete", remove)],
    );
  }
}
