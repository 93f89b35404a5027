// @ts-check
// The dialog behind “More…”: a list of all actions, and the form of the one that is chosen. The session describes each
// form in `setup.verbs` (see `swarmsim.tools.play.forms`).

import { h, inlineMarkup } from "./dom.js";
import { formatTime } from "./model.js";

/** The label of the field that names an action's target, by the kind of target. Any other kind is its own label. */
const TARGET_LABELS = { host: "new node", cluster: "target" };

export class ActionForm {
  /** @param {import("./live.js").LivePage} page */
  constructor(page) {
    this.page = page;
    /** The text entered in each form, which is kept until its action succeeds. */
    this.drafts = new Map();
    /** The verb that was last chosen from the list. */
    this.lastVerb = "";
    /** @type {Record<string, string[]>} The names that the fields suggest, by the kind of object. */
    this.names = {};
    /** @type {Map<string, (redraw: () => void) => { body: any, submit: () => any }>} Forms that replace a verb's own. */
    this.replacements = new Map();
    this.openCount = 0;
  }

  get offered() {
    return this.page.setup.verbs.filter(({ verb }) => this.page.can(verb));
  }

  /** Open the form of a verb, or else of the one that was last chosen. `defaults` has the text of some fields. */
  async open(verb = "", defaults = {}) {
    const response = await this.page.actions.requestForDialog({ op: "names" });
    if (!response) return;
    this.names = response.names;
    this.openCount++;
    const { offered } = this;
    this.show(offered.find((form) => form.verb === (verb || this.lastVerb)) ?? offered[0], defaults);
  }

  show(form, defaults = {}) {
    const { page, offered } = this;
    const option = ({ verb, title }) => h("option", { value: verb, selected: verb === form.verb }, title);
    const group = (label) => h("optgroup", { label }, offered.filter(({ topic }) => topic === label).map(option));
    const onchange = (event) => {
      this.lastVerb = event.target.value;
      this.show(offered.find(({ verb }) => verb === this.lastVerb));
      page.actions.showError("");
    };
    const topics = [...new Set(offered.map(({ topic }) => topic))];
    const replacement = this.replacements.get(form.verb);
    const { body, submit } = replacement?.(() => this.show(form)) ?? this.declaredForm(form, defaults);
    const parts = [
      h("label", null, h("span", null, "action"), h("select", { id: "verb", onchange }, topics.map(group))),
      h("p.hint", null, inlineMarkup(form.help)),
      h("div.fields", { key: form.verb }, body),
    ];
    const label = form.verb === "create" ? "Create" : "Apply";
    page.actions.openDialog(`Act at ${formatTime(page.time, " s")}`, parts, label, submit, `action ${this.openCount}`);
  }

  /** Return a field for each setting of a verb. Text that was typed there earlier takes priority over `defaults`. */
  declaredForm({ verb, target, target_field, fields, via }, defaults) {
    const { page } = this;
    const draftKey = JSON.stringify([verb, defaults]);
    const texts = this.drafts.get(draftKey) ?? defaults;
    const textsOf = (form) => Object.fromEntries(new FormData(form));
    const oninput = (event) => this.drafts.set(draftKey, textsOf(event.target.form));
    const emptyLabel = verb === "update" ? "(unchanged)" : "(default)";
    const field = (setting) => this.field(setting, texts[setting.name], emptyLabel, oninput);
    const [common, rare] = [false, true].map((isRare) => fields.filter((setting) => setting.rare === isRare));
    const example = target_field.suggests in this.names ? "" : target_field.example; // a real name is better
    const open = rare.some(({ name }) => texts[name]);
    const body = [
      field({ ...target_field, label: TARGET_LABELS[target] ?? target, example }),
      common.map(field),
      rare.length > 0 && h("details", { open }, h("summary", null, "More settings"), rare.map(field)),
    ];
    const submit = async (form) => {
      const submitted = { ...textsOf(form), ...(via ? page.actions.viaSetting() : {}) };
      const response = await page.change({ op: "act", verb, texts: submitted }, false);
      if (response.ok) this.drafts.delete(draftKey);
      return response;
    };
    return { body, submit };
  }

  field({ name, label = name, required, choices, example, help, suggests }, text, emptyLabel, oninput) {
    const names = this.names[suggests];
    const [helpId, list] = [`help-${name}`, names && `names-${name}`];
    const shared = { name, required, oninput, "aria-describedby": helpId };
    const option = (value) => h("option", { value, selected: value === text }, value || (!required && emptyLabel));
    const suggested = example || names?.[0];
    const placeholder = suggested && `e.g. ${suggested}`;
    const control = choices.length
      ? h("select", shared, ["", ...choices].map(option))
      : h("input", { ...shared, list, value: text, placeholder, autocomplete: "off" });
    const suggestions = names?.map((value) => h("option", { value }));
    return h(
      "div.field",
      null,
      h("label", null, h("span", null, label.replaceAll("_", " "), required && " *"), control),
      h("small", { id: helpId }, inlineMarkup(help)),
      list && h("datalist", { id: list }, suggestions),
    );
  }
}
