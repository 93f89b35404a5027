// The data of a run, read back: values over time, the state at a moment, what an event says and what it came of.

/** A value over time. It is what it is from a time on, until the next. */
export class Steps {
  constructor([deltas, values]) {
    let at = 0;
    this.times = deltas.map((delta) => (at += delta));
    this.values = values;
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

export class Model {
  constructor(data) {
    this.end = data.end;
    this.raft = data.raft;
    this.leader = new Steps(data.leader);
    this.strings = data.strings;
    this.acts = data.acts;
    this.story = data.story.map(([at, seq, mark, words]) => ({ at, seq, mark, words }));
    this.verdicts = data.verdicts;
    this.marks = data.marks; // what is wrong in a server's log
    this.refusals = data.refusals;
    this.nodes = data.nodes.map((node) => this.readNode(node));
    this.listed = Object.entries(data.listed).map(([name, rows]) => ({ name, rows: new Steps(rows) }));
    this.services = data.services.map((service) => ({
      name: service.name,
      held: new Steps(service.held),
      serving: new Steps(service.serving),
      wanted: new Steps(service.wanted),
      listed: new Steps(service.listed),
      short: service.short,
    }));
    this.clients = data.clients;
    this.readEvents(data.events);
    this.via = data.via ?? {}; // the defaults are for reports of older versions, which Compare can open
    this.timeouts = data.timeouts ?? {};
    this.effects = data.effects ?? {};
    this.network = new Steps(data.network ?? [[0], [[[], []]]]);
    this.gossip = new Map(Object.entries(data.gossip ?? {}).map(([name, beliefs]) => [name, new Steps(beliefs)]));
    this.stall = data.stall;
    this.tasks = data.tasks.map((task) => this.readTask(task));
    this.moments = [...new Set(this.at)];
  }

  readNode(node) {
    const out = { name: node.name, since: node.since, manager: node.manager };
    for (const name of ["on", "role", "term", "state", "availability", "disturbed", "running"]) {
      out[name] = new Steps(node[name]);
    }
    out.doing = node.doing ? new Steps(node.doing) : new Steps([[0], [[0, 0, 0, 0, 0]]]);
    out.log = node.log.map(([first, last, term, start, until, applied, snapshot]) => ({
      first, last, term, start, until, applied, snapshot,
    }));
    return out;
  }

  /** `changes`: the events that changed it, those that removed it with a minus. */
  readTask([id, service, generation, iteration, image, changes, container, others = []]) {
    const text = (number) => this.strings[number];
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

  readEvents({ at, kind, cause, values, kinds, stages = [] }) {
    let time = 0;
    this.at = at.map((delta) => (time += delta));
    this.kind = kind;
    this.back = cause;
    this.values = values;
    this.kinds = kinds.map(([name, sentence, ...fields], i) => ({
      name, sentence, fields, stage: stages[i] ?? "", columns: new Map(fields.map(([field], column) => [field, column])),
    }));
    const counts = kinds.map(() => 0);
    this.places = kind.map((number) => counts[number]++);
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
    return this.kinds[this.kind[seq - 1]].name;
  }

  fields(seq) {
    return Object.fromEntries(this.kinds[this.kind[seq - 1]].fields.map(([name]) => [name, this.field(seq, name)]));
  }

  /** A field of an event; "": its kind has none of that name. */
  field(seq, name) {
    const kind = this.kind[seq - 1];
    const column = this.kinds[kind].columns.get(name);
    if (column === undefined) return "";
    const value = this.values[kind][column][this.places[seq - 1]];
    return this.kinds[kind].fields[column][1] ? value : this.strings[value];
  }

  /** The node on which it happened; "": none is named. */
  host(seq) {
    return this.field(seq, "node");
  }

  /** What came of an event on another node by way of messages, as (cause, event), from one time until another. */
  *messages(from, until) {
    for (let seq = after(this.at, from - 1) + 1; seq <= this.count && this.time(seq) <= until; seq++) {
      const cause = this.cause(seq);
      if (cause && this.host(cause) && this.host(seq) && this.host(cause) !== this.host(seq)) yield [cause, seq];
    }
  }

  /** The stage that caused an event; "" if none did. */
  stage(seq) {
    return this.kinds[this.kind[seq - 1]].stage;
  }

  /** The sentence for an event, without the stage that is its subject. */
  predicate(seq) {
    return fill(this.kinds[this.kind[seq - 1]].sentence, this.fields(seq));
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
      if (one in this.timeouts) out.push({ seq: one, text: this.strings[this.timeouts[one]] });
    }
    return out;
  }

  /** The last event up to that time; 0: none. */
  last(time) {
    return after(this.at, time);
  }

  // ---- the state at a moment ----

  /** Does a partition keep one manager from connecting to another? */
  blocked(from, to, time) {
    return this.network.at(time)[1].some(([a, b]) => a === from && b === to);
  }

  node(node, time) {
    const out = { name: node.name };
    for (const name of ["on", "role", "term", "state", "availability", "disturbed", "running", "doing"]) {
      out[name] = node[name].at(time);
    }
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
