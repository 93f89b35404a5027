// The data of a run, read back: values over time, the state at a moment, what an event says and what it came of.

/** A value over time. It is what it is from a time on, until the next. */
export class Steps {
  constructor(piece) {
    this.times = [];
    this.values = [];
    this.extend(piece);
  }

  /** The piece replaces everything from its first time on. */
  extend([deltas, values]) {
    this.times.length = this.values.length = after(this.times, deltas[0] - 1);
    let at = 0;
    for (const [i, delta] of deltas.entries()) this.put((at += delta), values[i]);
    return this;
  }

  put(time, value) {
    this.times.push(time);
    this.values.push(value);
  }

  at(time) {
    return this.values[Math.max(0, after(this.times, time) - 1)];
  }
}

/** How many of the ascending numbers are at most `limit`. */
export function after(numbers, limit) {
  let low = 0;
  let high = numbers.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numbers[middle] <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

function extended(steps, piece) {
  return steps ? steps.extend(piece) : new Steps(piece);
}

const NODE_VALUES = ["on", "role", "term", "state", "availability", "running"];

function spareNode(name) {
  return { name, ...Object.fromEntries(NODE_VALUES.map((key) => [key, [[0], [""]]])) };
}

/** A whole run (`swarmsim.web.data`), or a live one that grows piece by piece (`swarmsim.web.updates`). */
export class Model {
  /** `spare`: Raft servers that are running, but that the trace does not mention until they join. */
  constructor(data = null, spare = /** @type {string[]} */ ([])) {
    this.spare = spare;
    this.end = data?.end ?? 0;
    this.raft = false;
    this.stall = 0;
    this.leader = new Steps([[0], [""]]);
    this.members = new Steps([[0], [[]]]);
    this.blocks = new Steps([[0], [[]]]);
    this.nodes = [];
    this.byName = new Map();
    this.services = [];
    this.tasks = [];
    this.tasksById = new Map();
    this.acts = [];
    this.timeouts = {};
    this.at = [];
    this.kind = [];
    this.back = [];
    this.places = [];
    this.byKind = new Map();
    this.eventsOfTask = new Map();
    this.specs = new Map();
    // Only a whole run has these. Reports of older versions, which Compare can open, lack some.
    this.story = (data?.story ?? []).map(([at, seq, mark, words]) => ({ at, seq, mark, words }));
    this.verdicts = data?.verdicts ?? [];
    this.marks = data?.marks ?? []; // what is wrong in a server's log
    this.refusals = data?.refusals ?? {};
    this.listed = Object.entries(data?.listed ?? {}).map(([name, rows]) => ({ name, rows: new Steps(rows) }));
    this.clients = data?.clients ?? [];
    this.via = data?.via ?? {};
    this.effects = data?.effects ?? {};
    this.network = new Steps(data?.network ?? [[0], [[]]]);
    if (data) this.extend(data);
  }

  extend(data) {
    const { strings } = data;
    this.raft = data.raft;
    this.stall = data.stall;
    for (const name of ["leader", "members", "blocks"]) if (data[name]) this[name].extend(data[name]);
    this.readEvents(data.events, strings);
    for (const [seq, text] of Object.entries(data.timeouts ?? {})) this.timeouts[seq] = strings[text];
    const order = new Map(this.nodes.map((node, i) => [node.name, i]));
    const place = (node) => order.get(node.name) ?? order.size;
    const unknown = this.spare.filter((name) => !data.nodes.some((node) => node.name === name));
    this.nodes = [...data.nodes, ...unknown.map(spareNode)].map((node) => this.readNode(node)).sort((a, b) => place(a) - place(b));
    this.byName = new Map(this.nodes.map((node) => [node.name, node]));
    const services = new Map(this.services.map((service) => [service.name, service]));
    this.services = data.services.map((service) => {
      const out = { ...services.get(service.name), name: service.name, short: service.short };
      for (const name of ["held", "serving", "wanted", "listed", "unreachable"]) out[name] = extended(out[name], service[name]);
      return out;
    });
    for (const row of data.tasks) {
      const task = this.readTask(row, strings);
      const known = this.tasksById.get(task.id);
      if (known) Object.assign(known, task, { others: known.others });
      else {
        this.tasks.push(task);
        this.tasksById.set(task.id, task);
      }
    }
    const changed = new Set(data.acts.map((act) => act.seq));
    this.acts = [...this.acts.filter((act) => !changed.has(act.seq)), ...data.acts].sort((a, b) => a.seq - b.seq);
    this.owners = null;
  }

  readNode(node) {
    const out = { log: [], ...this.byName.get(node.name), name: node.name, since: node.since, manager: node.manager };
    for (const name of NODE_VALUES) out[name] = extended(out[name], node[name]);
    out.emptyLog = extended(out.emptyLog, node.empty_log ?? [[0], [0]]); // spare servers and older reports lack it
    if (this.spare.includes(node.name)) {
      Object.assign(out, { since: 0, manager: true });
      out.on.values[0] = 1;
    }
    if (node.log) {
      out.log = node.log.map(([first, last, term, start, until, applied, snapshot]) => ({
        first, last, term, start, until, applied, snapshot,
      }));
    }
    return out;
  }

  /** The different task specs that a service has had by then, as { template, image, at }, oldest first. */
  versions(service, time) {
    return (this.specs.get(service) ?? []).filter((spec) => spec.at <= time);
  }

  /** Which of them a task has, from 1. */
  version(task) {
    const template = this.field(Math.abs(task.changes[0]), "template");
    return Math.max(1, 1 + (this.specs.get(task.service) ?? []).findIndex((spec) => spec.template === template));
  }

  /** `changes`: the events that changed it, those that removed it with a minus. */
  readTask([id, service, generation, iteration, image, changes, container, others = []], strings) {
    const text = (number) => strings[number];
    const times = changes.map((seq) => this.time(Math.abs(seq)));
    return {
      id: text(id),
      service: text(service),
      generation,
      iteration,
      image: text(image),
      created: times[0],
      changes,
      others,
      times,
      container: new Steps([container[0], container[1].map((place) => (place === "" ? "" : text(place)))]),
    };
  }

  /** The events of a task's way through the stages, in order. */
  pipeline(task) {
    let seq = 0;
    return [...task.changes.map(Math.abs), ...task.others.map((delta) => (seq += delta))].sort((a, b) => a - b);
  }

  /** The task that an event is a step of; undefined if there is none, or if several tasks share the step. */
  taskOf(seq) {
    if (!this.owners) {
      this.owners = new Map();
      for (const task of this.tasks) {
        for (const step of this.pipeline(task)) this.owners.set(step, this.owners.has(step) ? undefined : task);
      }
    }
    return this.owners.get(seq);
  }

  /** What the store holds of a task; null where it holds nothing. */
  held(task, time) {
    let last = after(task.times, time) - 1;
    if (last < 0 || task.changes[last] < 0) return null;
    const { name, now: state, desired, node, error, message } = this.fields(task.changes[last]);
    while (last && this.sameStatus(...task.changes.slice(last - 1, last + 1).map(Math.abs))) last--;
    return { name, state, desired, node, error, message, since: task.times[last] };
  }

  /** Does the store say the same of two changes' tasks, beside where they are and what they shall be? */
  sameStatus(one, other) {
    return ["now", "message", "error"].every((name) => this.field(one, name) === this.field(other, name));
  }

  // ---- events: numbered from 1 ----

  readEvents({ at, kind, cause, values, kinds, stages = [] }, strings) {
    const read = kinds.map(([name, sentence, ...fields], i) => ({
      name, sentence, fields, strings, values: values[i], count: 0, stage: stages[i] ?? "",
      columns: new Map(fields.map(([field], column) => [field, column])),
    }));
    const listed = (map, key) => map.get(key) ?? map.set(key, []).get(key);
    let time = 0;
    at.forEach((delta, i) => {
      const own = read[kind[i]];
      const seq = this.at.push((time += delta));
      this.kind.push(own);
      this.back.push(cause[i]);
      this.places.push(own.count++);
      listed(this.byKind, own.name).push(seq);
      if (own.columns.has("task")) listed(this.eventsOfTask, this.field(seq, "task")).push(seq);
      if (own.name !== "ServiceChanged") return;
      const { service, template, image } = this.fields(seq);
      const specs = listed(this.specs, service);
      if (!specs.some((spec) => spec.template === template)) specs.push({ template, image: image ?? "", at: time });
    });
  }

  /** The events of one kind up to that time. */
  ofKind(name, time) {
    const all = this.byKind.get(name) ?? [];
    return all.slice(0, after(all, this.last(time)));
  }

  get count() {
    return this.at.length;
  }

  time(seq) {
    return this.at[seq - 1];
  }

  cause(seq) {
    const back = this.back[seq - 1];
    return back ? seq - back : 0;
  }

  kindOf(seq) {
    return this.kind[seq - 1].name;
  }

  fields(seq) {
    return Object.fromEntries(this.kind[seq - 1].fields.map(([name]) => [name, this.field(seq, name)]));
  }

  /** A field of an event; "": its kind has none of that name. */
  field(seq, name) {
    const kind = this.kind[seq - 1];
    const column = kind.columns.get(name);
    if (column === undefined) return "";
    const value = kind.values[column][this.places[seq - 1]];
    return kind.fields[column][1] ? value : kind.strings[value];
  }

  /** The node on which it happened; "": none is named. */
  host(seq) {
    return this.field(seq, "node");
  }

  /** The stage that caused an event; "" if none did. */
  stage(seq) {
    return this.kind[seq - 1].stage;
  }

  /** The sentence for an event, without the stage that is its subject. */
  predicate(seq) {
    return fill(this.kind[seq - 1].sentence, this.fields(seq));
  }

  said(seq) {
    return this.stage(seq) ? `the ${this.stage(seq)} ${this.predicate(seq)}` : this.predicate(seq);
  }

  /** The event and its causes as { seq, text }, latest first; the same links as in `swarmsim.report.chain`. */
  chain(seq) {
    const out = [];
    const add = (one) => out.push({ seq: one, text: this.said(one) });
    for (let one = seq; one; one = this.cause(one)) {
      if (out.length) for (const text of this.effects[one] ?? []) out.push({ seq: one, text });
      add(one);
      if (one in this.via) add(one - this.via[one]);
      if (one in this.timeouts) out.push({ seq: one, text: this.timeouts[one] });
    }
    return out;
  }

  /** The last event up to that time; 0: none. */
  last(time) {
    return after(this.at, time);
  }

  // ---- the state at a moment ----

  /** Does a partition keep one node from reaching that port on another? As in `swarmsim.history.reachability`. */
  blocked(from, to, time, port = "2377") {
    const drops = ({ nodes, peers, inward, outward }, src, dst) =>
      (inward && nodes.includes(dst) && peers.includes(src)) || (outward && nodes.includes(src) && peers.includes(dst));
    const needsReplies = port === "2377" && !this.raft;
    return this.blocks.at(time).some(
      (block) =>
        (port.startsWith(block.port) && drops(block, from, to)) || (needsReplies && !block.port && drops(block, to, from)),
    );
  }

  /** The lasting faults that are active. */
  faults(time) {
    return this.acts.filter((act) => !act.step && !act.once && act.at <= time && time < (act.until ?? Infinity));
  }

  /** Those of them that affect links. */
  linkFaults(time) {
    return this.faults(time).filter((act) => act.peers);
  }

  node(node, time) {
    /** @type {Record<string, any>} */
    const out = { name: node.name };
    for (const name of NODE_VALUES) out[name] = node[name].at(time);
    return out;
  }

  /** The entries of a server's log: index, term, whether the server has applied it. */
  log(node, time) {
    const out = [];
    for (const life of node.log) {
      if (life.start <= time && (time < life.until || (life.until === this.end && time >= this.end))) {
        const applied = life.applied !== null && life.applied <= time;
        out.push({ first: life.first, last: life.last, term: life.term, applied, snapshot: life.snapshot });
      }
    }
    return out.sort((a, b) => a.first - b.first);
  }
}

/** A sentence with its fields filled in; a part in brackets only where all of its fields say something. */
export function fill(sentence, fields) {
  const field = /\{(\w+)(?::(\w))?\}/g;
  const kept = sentence.replace(/\[([^\]]*)\]/g, (_, part) =>
    [...part.matchAll(field)].every(([, name]) => fields[name]) ? part : "",
  );
  return kept.replace(field, (_, name, form) => (form === "s" ? seconds(fields[name]) : String(fields[name] ?? "")));
}

/** `16.4 s`; milliseconds where a tenth of a second would say nothing. */
export function seconds(us) {
  if (us > 0 && us < 50_000) return `${Math.max(1, Math.round(us / 1000))} ms`;
  return `${(us / 1e6).toFixed(1).replace(/\.0$/, "")} s`;
}

export function clock(us) {
  return (us / 1e6).toFixed(3);
}
