// @ts-check
// The controls that change a live run: context menus in the picture, dialogs, and the lists of actions and branches. A
// "verb" is the keyword of a kind of action, such as `crash` or `scale`.

import { ActionForm } from "./action_form.js";
import { actionSentence, roundedTime } from "./action_text.js";
import { find, h, patch } from "./dom.js";
import { affectsLink } from "./ring.js";

const NO_LEADER = "Only a leader accepts values, and there is none right now.";

export class Actions {
  /** @param {import("./live.js").LivePage} page */
  constructor(page) {
    this.page = page;
    /** True if playback should resume when the menu or dialog closes. */
    this.resumeOnClose = false;
    /** The `data-pick` of the object whose menu was opened. It gets the focus back when the menu closes. */
    this.opener = "";
    this.branchCount = 0;
    this.proposalCount = 0;
    this.dialogCount = 0;
    this.dialogKey = null;
    this.form = new ActionForm(page);
    const on = (id, listener, type = "click") => find(id).addEventListener(type, listener);
    on("more", () => this.form.open());
    on("create", () => this.form.open("create"));
    on("rules", () => this.openRules());
    on("save", () => this.save());
    on("reset", () => page.change({ op: "reset" }));
    find("propose").onsubmit = (event) => {
      event.preventDefault();
      this.proposeToLeader();
    };
    on("propose", (event) => event.detail > 1 && event.target.matches("button") && event.preventDefault()); // a double click
    page.addEventListener("time", () => {
      if (find("notice").textContent.startsWith(NO_LEADER) && page.model.leader.at(page.time)) page.notify("");
    });
    // The `close` event arrives one frame late, when a menu or another dialog may already be open.
    on("dialog", () => find("menu").hidden && !find("dialog").open && this.closeMenu(true), "close");
    on("menu", (event) => this.moveFocus(event), "keydown");
    on("picture", () => !find("menu").hidden && !this.isOpening && page.dismiss());
    this.isOpening = false;
    // Pressing a message opens its menu on `pointerdown`. The click that follows must not close the menu.
    find("picture").addEventListener("pointerdown", () => (this.isOpening = false), true);
    this.bindSaveMenu();
  }

  /** The header's menu closes on a choice, on Esc, and when the pointer or the focus goes elsewhere. */
  bindSaveMenu() {
    const [button, menu] = [find("save-menu"), find("save-items")];
    const show = (isOpen) => {
      menu.hidden = !isOpen;
      button.setAttribute("aria-expanded", String(isOpen));
      if (isOpen) menu.querySelector("button:not([hidden])").focus();
    };
    const close = () => {
      show(false);
      button.focus();
    };
    button.onclick = () => show(menu.hidden);
    menu.addEventListener("click", close, true); // before the item's dialog notes where to return the focus
    menu.onkeydown = (event) => (event.key === "Escape" ? close() : this.moveFocus(event));
    for (const type of ["pointerdown", "focusin"])
      document.addEventListener(type, (event) => find("saving").contains(event.target) || show(false));
  }

  /** Show only the controls whose actions this simulation allows. */
  updateTools() {
    const { page } = this;
    const verbsByControl = {
      create: "create",
      propose: "propose",
      rules: "configure",
      save: "save",
      reset: "reset",
      timers: "set_timer",
    };
    for (const [id, verb] of Object.entries(verbsByControl)) find(id).hidden = !page.can(verb);
    find("more").hidden = !page.setup.verbs.some(({ verb }) => page.can(verb));
    find("asked").hidden = !page.setup.verbs.some(({ verb, via }) => via && page.can(verb));
    find("done-box").hidden = !page.can("undo");
    const disabledRules = page.setup.without ?? [];
    find("rules").textContent = disabledRules.length ? `Rules: ${disabledRules.length} off` : "Rules";
    find("rules").classList.toggle("warning", disabledRules.length > 0);
    find("via").onfocus = () => this.listManagers();
    find("via").onpointerdown = () => this.listManagers();
    this.listManagers();
    this.closeMenu(false);
  }

  listManagers() {
    const { model, time } = this.page;
    const managers = model.members.at(time).map((name) => h("option", { key: name }, name));
    patch(find("via"), [h("option", { value: "" }, "the leader"), managers]);
  }

  /** Return the `via` setting: the manager that receives commands. Without it, the first running manager is used. */
  viaSetting() {
    const via = find("via").value || this.page.model.leader.at(this.page.time);
    return via ? { via } : {};
  }

  reportRejection(act) {
    const { model } = this.page;
    const recipient = model.field(act.seq, "via");
    const leader = model.leader.at(model.end);
    // A node leaves through its own engine, so asking the leader would not help.
    const missedLeader = leader && recipient && recipient !== leader && model.field(act.seq, "verb") !== "leave";
    const hint = missedLeader ? ` ${recipient} was asked, but ${leader} is the leader now.` : "";
    this.page.notify(`“${act.text}” was refused: ${act.error.replace(/\.?$/, ".")}${hint}`, true);
  }

  // ---- menus ----

  /** Return the menu items for an object in the picture, as [verb, label, handler]. */
  menuItems(selection) {
    const { page } = this;
    const { model, time } = page;
    const action = (label, entry) => [Object.keys(entry)[0], label, () => page.act(entry)];
    const command = (label, entry) => action(label, { ...entry, ...this.viaSetting() });
    const form = (verb, label, texts) => [verb, label, () => this.form.open(verb, texts)];
    const activeFaults = model.faults(time).filter((act) => act.kind !== "change_address"); // it cannot be ended
    const endFaultItem = (label) => (act) => ["end", label(act), () => page.change({ op: "end", entry: act.entry })];
    const { kind, name, a, b, id } = selection;
    if (kind === "link") {
      const faults = activeFaults.filter((act) => act.peers && affectsLink(act, a, b));
      if (faults.length) return faults.map(endFaultItem((act) => `Repair: end “${act.text}”`));
      return [
        action("Cut this link", { partition: a, peers: b }),
        action(`Cut only ${a} → ${b}`, { partition: a, peers: b, direction: "out" }),
        action(`Cut only ${b} → ${a}`, { partition: a, peers: b, direction: "in" }),
        form("delay", "Slow it down…", { delay: a, peers: b }),
      ];
    }
    if (kind === "message") {
      const { src, dst, protocol } = page.recording.messages[id];
      const onSameLink = page.recording
        .inFlight(protocol, time + 1)
        .filter((message) => message.src === src && message.dst === dst);
      const position = onSameLink.findIndex((message) => message.id === id) + 1;
      const settings = { ...(protocol === "raft" ? {} : { protocol }), ...(position > 1 ? { position } : {}) };
      return position ? [action("Drop this message", { drop_message: src, peers: dst, ...settings })] : [];
    }
    if (kind === "task") {
      const task = model.tasksById.get(id);
      if (!task.container.at(time)) return [];
      return [action("Kill its container", { kill: model.storedTask(task, time)?.name })];
    }
    if (kind === "service") {
      const [, , , , , image] = model.services.find((service) => service.name === name).held.at(time);
      return [
        form("update", "Update…", { update: name, image: image.split("@")[0] }),
        form("scale", "Scale…", { scale: name }),
        command("Roll back", { rollback: name }),
        command("Remove", { remove: name }),
      ];
    }
    if (kind !== "node") return [];
    // `role` is "L" for the leader, and "" if the node does not run Raft. `state` is "" if it is not in the swarm.
    const { on, role, state, availability } = model.node(model.byName.get(name), time);
    const leader = model.leader.at(time);
    const isMember = model.members.at(time).includes(name);
    const nodeFaults = activeFaults.filter((act) => act.nodes.includes(name));
    const isIsolated = nodeFaults.some((act) => act.kind === "partition" && act.peers.length > 1);
    const endLabel = (act) => {
      const others = act.nodes.length > 1 ? ` ${act.nodes.join(", ")}` : "";
      if (act.off) return `Restart${others}`;
      return act.kind === "partition" && isIsolated ? `Reconnect${others}` : `End “${act.text}”`;
    };
    return [
      ...nodeFaults.map(endFaultItem(endLabel)),
      on && action("Crash", { crash: name }),
      on && role && role !== "L" && action("Time out now", { campaign: name }),
      on && role === "L" && ["propose", "Propose a value", () => this.propose(name)],
      on && role && action("Read from it", { read: name }),
      leader && isMember && action("Remove from the members", { change_members: leader, drop: name }),
      leader && !isMember && action("Add to the members", { change_members: leader, add: name }),
      !isIsolated && action("Cut off from all others", { partition: name }),
      state && availability === "ACTIVE" && command("Drain", { drain: name }),
      state && availability !== "ACTIVE" && command("Activate", { activate: name }),
      state && isMember && command("Demote to worker", { demote: name }),
      state && !isMember && command("Promote to manager", { promote: name }),
      !state && !model.members.at(time).length && action("Create a swarm here", { init_swarm: name }),
      !state && command("Join as a worker", { join: name }),
      !state && command("Join as a manager", { join: name, as: "manager" }),
    ].filter(Boolean);
  }

  openMenu(selection, event, wasPlaying) {
    const menu = find("menu");
    const items = this.menuItems(selection).filter(([verb]) => this.page.can(verb));
    this.resumeOnClose ||= wasPlaying;
    this.isOpening = true;
    menu.hidden = !items.length || !event;
    if (menu.hidden) return;
    this.opener = Object.values(selection).join(" ");
    const item = ([, label, run]) => {
      const onclick = async () => {
        menu.hidden = true;
        this.focusOpener();
        this.page.notify("");
        await run();
        if (!find("dialog").open) this.page.dismiss();
      };
      return h("button", { key: label, role: "menuitem", onclick }, label);
    };
    patch(menu, items.map(item));
    const frame = menu.offsetParent.getBoundingClientRect();
    const target = event.target.getBoundingClientRect();
    // A keyboard event has no position, so use the center of its target.
    const x = event.clientX || target.x + target.width / 2;
    const y = event.clientX ? event.clientY : target.y + target.height / 2;
    let left = x - frame.x + 24;
    if (left + menu.offsetWidth > frame.width) left = left - 48 - menu.offsetWidth; // open to the left instead
    menu.style.left = `${Math.max(4, left)}px`;
    menu.style.top = `${Math.max(4, Math.min(y - frame.y - 10, frame.height - menu.offsetHeight - 4))}px`;
    menu.firstChild.focus({ preventScroll: true });
  }

  closeMenu(mayResume) {
    const focused = document.activeElement;
    if (focused === document.body || find("menu").contains(focused)) this.focusOpener();
    this.opener = "";
    find("menu").hidden = true;
    if (mayResume && this.resumeOnClose) this.page.play();
    if (mayResume || this.page.playing) this.resumeOnClose = false;
  }

  /** Look the object up again, because an action may have replaced its element. */
  focusOpener() {
    find("picture")
      .querySelector(`[data-pick="${CSS.escape(this.opener)}"]`)
      ?.focus({ preventScroll: true });
  }

  moveFocus(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const items = [...event.currentTarget.querySelectorAll("button:not([hidden])")];
    items.at((items.indexOf(event.target) + step) % items.length).focus();
  }

  // ---- proposing ----

  async propose(server) {
    const input = find("value");
    const typed = input.value;
    const value = typed.trim() || input.placeholder;
    if (!typed.trim()) {
      this.proposalCount++;
      input.placeholder = `x=${this.proposalCount + 1}`;
    }
    const { ok } = await this.page.act({ propose: server, value });
    if (ok && input.value === typed) input.value = "";
  }

  proposeToLeader() {
    const { page } = this;
    const leader = page.model.leader.at(page.time);
    page.notify(leader ? "" : NO_LEADER);
    if (leader) this.propose(leader);
  }

  // ---- dialogs ----

  /**
   * Open a form. `submit` receives the form and returns the session's response. An error leaves the form open. A form
   * that is opened again with the same `key` keeps its elements, and so the focus and the error.
   */
  openDialog(title, body, label, submit, key = "") {
    const onsubmit = async (event) => {
      event.preventDefault();
      const form = event.target;
      const button = form.querySelector(".primary");
      button.disabled = true; // prevents a second submission while the response is pending
      const response = await submit(form);
      button.disabled = false;
      if (!form.isConnected) return;
      if (response.ok) find("dialog").close();
      else this.showError(response.error);
    };
    const dialog = find("dialog");
    const isRedrawn = dialog.open && key === this.dialogKey;
    const error = isRedrawn ? dialog.querySelector(".error")?.textContent : "";
    const parts = [body, h("p.error", { role: "alert" }, error)];
    this.showDialog({ onsubmit, key }, title, parts, h("button.primary", null, label));
  }

  focusInDialog(selector) {
    find("dialog").querySelector(selector)?.focus();
  }

  showError(text) {
    const line = find("dialog").querySelector(".error");
    patch(line, text);
    if (text) line.scrollIntoView({ block: "nearest" });
  }

  /** Open a dialog that has nothing to submit. */
  openList(title, body) {
    this.showDialog({ class: "list" }, title, body, null);
  }

  /** Show a dialog, and pause playback until it closes. */
  showDialog(attributes, title, body, button, closeLabel = "Close") {
    const dialog = find("dialog");
    this.resumeOnClose ||= this.page.playing && this.page.stopAt === Infinity;
    this.page.stop();
    const close = h("button", { type: "button", onclick: () => dialog.close() }, closeLabel);
    const parts = [h("h2", { id: "dialog-title" }, title), body, h("footer", null, close, button)];
    this.dialogKey = attributes.key || ++this.dialogCount;
    patch(dialog, h("form", { ...attributes, key: this.dialogKey }, ...parts));
    if (!dialog.open) dialog.showModal();
  }

  /** Close the dialog without resuming playback, because another simulation is about to be shown. */
  leaveDialog() {
    this.resumeOnClose = false;
    find("dialog").close();
  }

  openRules() {
    const { page } = this;
    const { rules, without, unset, heartbeats } = page.setup;
    const checkbox = (name, value, checked, title, text) => {
      const caption = h("span", null, h("b", null, title), h("small", null, text));
      return h("label.rule", null, h("input", { type: "checkbox", name, value, checked }), caption);
    };
    const ruleBox = ([name, text]) => checkbox("rule", name, ![...without, ...unset].includes(name), name, text);
    const hint =
      "The ticked rules are in force. Untick one to see what it is for. The run is simulated again from the start, with your actions.";
    const heartbeatHint = "Otherwise they are skipped while nothing can fail. This changes the run's random timing.";
    const body = [
      h("p.hint", null, hint),
      h("div.rules", null, rules.map(ruleBox)),
      checkbox("heartbeats", "on", heartbeats, "Send every heartbeat and probe", heartbeatHint),
    ];
    this.openDialog("Rules", body, "Apply", (form) => {
      const formData = new FormData(form);
      const request = { op: "configure", rules: formData.getAll("rule"), heartbeats: formData.has("heartbeats") };
      return page.change(request, false);
    });
  }

  /** Pause, and send a request whose answer a dialog will show. Return null after an error, which is reported. */
  async requestForDialog(request) {
    const { page } = this;
    this.resumeOnClose ||= page.playing;
    page.stop();
    const response = await page.request(request);
    page.show();
    if (!response.ok) page.notify(response.error, true);
    return response.ok ? response : null;
  }

  async save() {
    const saved = await this.requestForDialog({ op: "save" });
    const effect = `repeats this run, with the digest ${saved?.digest.slice(0, 12)}.`;
    if (saved) this.offerFile("Save as a scenario", saved, effect);
  }

  /** Show a file, and the `effect` of the command that runs it, with a button that downloads it. */
  offerFile(title, { file, name, command }, effect, more = []) {
    const body = [
      h("pre", { tabindex: 0 }, file),
      ...more,
      h("p", null, "In the folder of the download, ", h("code", null, command), " ", effect),
    ];
    this.openDialog(title, body, `Download ${name}`, () => {
      const link = document.createElement("a");
      link.href = URL.createObjectURL(new Blob([file], { type: "application/yaml" }));
      link.download = name;
      link.click();
      this.page.notify(`To run it: ${command}`);
      return { ok: true };
    });
  }

  // ---- lists ----

  renderHistory(actions, branches) {
    const { page } = this;
    const { revision } = page; // the buttons must refer to the revision that is shown now
    const button = (label, op, index) => h("button", { onclick: () => page.change({ op, index, revision }) }, label);
    const verbs = page.setup.verbs.map(({ verb }) => verb);
    const sentence = (action) => actionSentence(action, verbs);
    const endText = ({ entry, text }) => {
      const fault = page.model.acts.find((act) => act.entry === entry);
      if (!fault) return text;
      return fault.off ? `Restart ${fault.nodes.join(", ")}` : `End “${fault.text}”`;
    };
    const inOrder = actions
      .map((action, index) => ({ ...action, index, text: action.ends ? endText(action) : sentence(action.action) }))
      .sort((a, b) => a.at - b.at || Number(!a.ends) - Number(!b.ends)); // a fault ends first in its microsecond
    const actionItems = inOrder.map(({ at, text, index }) =>
      h(
        "li",
        { key: `action ${index}` },
        h("a.when", { href: `#t=${at / 1e6}` }, roundedTime(at)),
        h("span", { title: text }, text),
        button("Undo", "undo", index),
      ),
    );
    const branchItems = branches.map(({ count, now, last_action }, index) => {
      const last = last_action ? sentence(last_action) : "End a fault";
      const text = `${count} ${count === 1 ? "action" : "actions"}, up to ${roundedTime(now)}. Last: ${last}`;
      return h(
        "li.branch",
        { key: `branch ${index}` },
        h("b", null, "Branch"),
        h("span", { title: text }, text),
        button("Restore", "restore", index),
      );
    });
    const hint = "Click something in the picture to act on it. To try something else, go back in time and act there.";
    const [newestBranch, ...olderBranches] = branchItems.reverse();
    const items = [newestBranch, ...actionItems.reverse(), ...olderBranches].filter(Boolean);
    patch(find("done"), items.length ? items : h("li.hint", null, hint));
    if (branches.length > this.branchCount && page.position)
      page.notify("The previous run is kept as a branch. You can restore it under “Your actions”.");
    this.branchCount = branches.length;
  }
}
