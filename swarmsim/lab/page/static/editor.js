// @ts-check
// Two editors with the same methods: CodeMirror, and a text area for as long as CodeMirror is not available.

/** Return one level of the text's indentation. Python rejects a mix of tabs and spaces. */
function indentationOf(text) {
  return /^(?:class|def) .*:.*\n(?:[ \t]*\n)*(\t| +)/m.exec(text)?.[1] ?? "    ";
}

export class PlainEditor {
  constructor(parent, onChange) {
    const area = (this.area = parent.appendChild(document.createElement("textarea")));
    Object.assign(area, { ariaLabel: "Code", spellcheck: false, wrap: "off", autocapitalize: "off" });
    area.oninput = () => {
      this.mark(0);
      onChange();
    };
    let previousKey = "";
    area.onkeydown = (event) => {
      const line = area.value.slice(0, area.selectionStart).split("\n").at(-1);
      const indents = previousKey !== "Escape" && area.selectionStart === area.selectionEnd;
      const inserted = { Tab: indents && indentationOf(area.value), Enter: `\n${line.match(/^\s*/)[0]}` }[event.key];
      previousKey = event.key;
      // Unlike an assignment, this command can be undone.
      if (inserted && !event.shiftKey && document.execCommand("insertText", false, inserted)) event.preventDefault();
    };
  }

  get text() {
    return this.area.value;
  }

  set text(text) {
    this.area.value = text;
    this.area.setSelectionRange(0, 0);
    this.mark(0);
  }

  /** Highlight a line and scroll to it. 0 removes the highlight. */
  mark(line) {
    const { area } = this;
    area.classList.toggle("mistake", line > 0);
    area.style.setProperty("--marked-line", line);
    if (line) area.scrollTop = line * parseFloat(getComputedStyle(area).lineHeight) - area.clientHeight / 2;
  }
}

/** Load CodeMirror, and return an editor that has taken the place of the plain one. */
export async function upgradeEditor(plain, onChange) {
  const parts = ["view", "state", "commands", "language", "lang-python"].map((name) => `codemirror-${name}`);
  const modules = ["codemirror", "lezer-highlight", ...parts].map((name) => import(`./editor/${name}.js`));
  const editor = new CodeMirrorEditor(Object.assign({}, ...(await Promise.all(modules))), onChange);
  const { area } = plain;
  const hadFocus = document.activeElement === area;
  editor.text = plain.text;
  editor.view.dispatch({ selection: { anchor: area.selectionStart, head: area.selectionEnd }, scrollIntoView: true });
  area.replaceWith(editor.view.dom);
  if (hadFocus) editor.view.focus();
  return editor;
}

/** Indent the rest of each wrapped line, so that the blocks stay visible in a narrow editor. */
function hangingIndents(Decoration, doc) {
  const ranges = [];
  for (let number = 1; number <= doc.lines; number++) {
    const { from, text } = doc.line(number);
    const width = Math.min(text.search(/[^ ]|$/) + 2, 26);
    const style = `padding-left: calc(6px + ${width}ch); text-indent: -${width}ch`;
    if (!text.includes("\t")) ranges.push(Decoration.line({ attributes: { style } }).range(from));
  }
  return Decoration.set(ranges);
}

class CodeMirrorEditor {
  /** @param {any} cm the exports of CodeMirror's packages */
  constructor(cm, onChange) {
    this.cm = cm;
    this.setMarks = cm.StateEffect.define();
    this.extensions = [
      cm.basicSetup,
      cm.python(),
      cm.keymap.of([cm.indentWithTab]),
      cm.syntaxHighlighting(cm.classHighlighter),
      cm.indentUnit.compute(["doc"], (state) => indentationOf(state.doc.toString())),
      cm.EditorView.lineWrapping,
      cm.EditorView.decorations.compute(["doc"], ({ doc }) => hangingIndents(cm.Decoration, doc)),
      cm.EditorView.contentAttributes.of({ "aria-label": "Code" }),
      cm.EditorView.updateListener.of((update) => update.docChanged && onChange()),
      cm.StateField.define({
        create: () => cm.Decoration.none,
        update: (marks, { effects, changes }) =>
          effects.find((effect) => effect.is(this.setMarks))?.value ?? marks.map(changes),
        provide: (field) => cm.EditorView.decorations.from(field),
      }),
    ];
    this.view = new cm.EditorView();
  }

  get text() {
    return this.view.state.doc.toString();
  }

  set text(doc) {
    this.view.setState(this.cm.EditorState.create({ doc, extensions: this.extensions }));
  }

  mark(line) {
    const { Decoration, EditorView } = this.cm;
    const { doc } = this.view.state;
    if (!line) return this.view.dispatch({ effects: this.setMarks.of(Decoration.none) });
    const { from } = doc.line(Math.min(line, doc.lines));
    const marks = Decoration.set(Decoration.line({ class: "mistake" }).range(from));
    this.view.dispatch({ effects: [this.setMarks.of(marks), EditorView.scrollIntoView(from, { y: "center" })] });
  }
}
