// Decodes a run's data from Python, and looks up the state at a given time and the text and causes of each event. Times
// are in microseconds. An event is identified by `seq`, its sequence number, which starts at 1. An "act" is a timeline
// entry: a fault, or an operator's command (a "step").

/** A value that changes over time. Each value holds from its own time until the next change. */
export class StepFunction {
  constructor(chunk) {
    this.times = [];
    this.values = [];
    this.extend(chunk);
  }

  /** Add a chunk of delta-encoded times and their values. It replaces everything from its first time on. */
  extend([deltas, values]) {
    this.times.length = this.values.length = bisectRight(this.times, deltas[0] - 1);
    let at = 0;
    for (const [i, delta] of deltas.entries()) this.put((at += delta), values[i]);
    return this;
  }

  put(time, value) {
    this.times.push(time);
    this.values.push(value);
  }

  at(time) {
    return this.values[Math.max(0, bisectRight(this.times, time) - 1)];
  }
}

/** Return how many of the sorted `numbers` are less than or equal to `limit`. */
export function bisectRight(numbers, limit) {
  let low = 0;
  let high = numbers.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (numbers[middle] <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}

function extendOrCreate(steps, chunk) {
  return steps ? steps.extend(chunk) : new StepFunction(chunk);
}

/** A node's step functions. `on` is its power state, and `running` is its number of running containers. */
const NODE_VALUES = ["on", "role", "term", "state", "availability", "running"];

function spareNode(name) {
  return { name, ...Object.fromEntries(NODE_VALUES.map((key) => [key, [[0], [""]]])) };
}

/** The data of a finished run (`swarmsim.analysis.web.data`), or of a live run that grows in chunks (`swarmsim.analysis.web.updates`). */
export class Model {
  /** `spare` names Raft servers that are running but do not appear in the trace until they join. */
  constructor(data = null, spare = /** @type {string[]} */ ([])) {
    this.spare = spare;
    this.end = data?.end ?? 0;
    this.raft = false; // true for a Raft-only cluster
    this.stall = 0; // how long a blocked connection between managers survives
    this.leader = new StepFunction([[0], [""]]);
    this.members = new StepFunction([[0], [[]]]);
    this.blocks = new StepFunction([[0], [[]]]); // the active partitions
    this.nodes = [];
    this.byName = new Map();
    // A service's `wanted` is its desired replica count over time, and `short` lists when it was under-replicated.
    // Only the report of a long run has `down`, the periods without any replica.
    // `held` is its record in the store: [id, mode, replicas, completions, iteration, image, ports, update state].
    this.services = [];
    this.tasks = [];
    this.tasksById = new Map();
    this.acts = [];
    this.timeouts = {}; // by `seq`, the text about the election timeout that led to the event
    this.at = []; // each event's time; this array and the next three are indexed by `seq - 1`
    this.kind = []; // the table that stores the fields of all events of this kind
    this.causeOffsets = []; // `seq` minus the cause's `seq`, or 0 if there is no cause
    this.rows = []; // the event's row in that table
    this.byKind = new Map();
    this.eventsOfTask = new Map();
    this.specs = new Map();
    // Only a finished run has these. Reports from older versions, which can be opened for comparison, lack some.
    this.story = (data?.story ?? []).map(([at, seq, who, words]) => ({ at, seq, who, words }));
    this.verdicts = data?.verdicts ?? [];
    this.marks = data?.marks ?? []; // where a server's log lost or replaced a committed entry
    this.refusals = data?.refusals ?? {}; // the docker CLI's errors for a missing daemon or leader
    // Each host's node objects in the store over time, the current one first. A row is [id, hostname, state,
    // availability, is a manager, engine version, is a Raft member].
    this.listed = Object.entries(data?.listed ?? {}).map(([name, rows]) => ({ name, rows: new StepFunction(rows) }));
    this.clients = data?.clients ?? [];
    this.via = data?.via ?? {}; // by `seq`, the distance back to a pipeline step between the event and its cause
    this.effects = data?.effects ?? {}; // by an act's `seq`, sentences about the effects of its partition
    this.network = new StepFunction(data?.network ?? [[0], [[]]]);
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
    const rank = (node) => order.get(node.name) ?? order.size;
    const unknown = this.spare.filter((name) => !data.nodes.some((node) => node.name === name));
    this.nodes = [...data.nodes, ...unknown.map(spareNode)].map((node) => this.readNode(node));
    this.nodes.sort((a, b) => rank(a) - rank(b));
    this.byName = new Map(this.nodes.map((node) => [node.name, node]));
    const services = new Map(this.services.map((service) => [service.name, service]));
    this.services = data.services.map((service) => {
      const merged = { ...services.get(service.name), name: service.name, short: service.short, down: service.down };
      for (const name of ["held", "serving", "wanted", "listed", "unreachable"])
        merged[name] = extendOrCreate(merged[name], service[name]);
      return merged;
    });
    for (const row of data.tasks) {
      const task = this.readTask(row, strings);
      const existing = this.tasksById.get(task.id);
      if (existing) Object.assign(existing, task, { others: existing.others });
      else {
        this.tasks.push(task);
        this.tasksById.set(task.id, task);
      }
    }
    const changed = new Set(data.acts.map((act) => act.seq));
    this.acts = [...this.acts.filter((act) => !changed.has(act.seq)), ...data.acts].sort((a, b) => a.seq - b.seq);
    this.taskBySeq = null;
  }

  readNode(node) {
    const merged = { log: [], ...this.byName.get(node.name), name: node.name, since: node.since, manager: node.manager };
    for (const name of NODE_VALUES) merged[name] = extendOrCreate(merged[name], node[name]);
    merged.emptyLog = extendOrCreate(merged.emptyLog, node.empty_log ?? [[0], [0]]); // spare servers and older reports lack it
    if (this.spare.includes(node.name)) {
      Object.assign(merged, { since: 0, manager: true });
      merged.on.values[0] = 1;
    }
    if (node.log) {
      merged.log = node.log.map(([first, last, term, start, until, applied, snapshot]) => ({
        first, last, term, start, until, applied, snapshot,
      }));
    }
    return merged;
  }

  /** Return the distinct task specs that a service has had up to `time`, as { template, image, at }, oldest first. */
  versions(service, time) {
    return (this.specs.get(service) ?? []).filter((spec) => spec.at <= time);
  }

  /** Return the number of the spec version that a task has, starting at 1. */
  version(task) {
    const template = this.field(Math.abs(task.changes[0]), "template");
    return Math.max(1, 1 + (this.specs.get(task.service) ?? []).findIndex((spec) => spec.template === template));
  }

  /**
   * Decode a task. `changes` lists the events that changed it, with a negative number for a removal. `others` lists its
   * other pipeline steps, delta-encoded.
   */
  readTask([id, service, generation, iteration, image, changes, container, others = []], strings) {
    const text = (number) => strings[number];
    const times = changes.map((seq) => this.time(Math.abs(seq)));
    const [deltas, hosts] = container;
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
      container: new StepFunction([deltas, hosts.map((host) => (host === "" ? "" : text(host)))]),
    };
  }

  /** Return the events of a task's steps through the pipeline, in order. */
  pipeline(task) {
    let seq = 0;
    return [...task.changes.map(Math.abs), ...task.others.map((delta) => (seq += delta))].sort((a, b) => a - b);
  }

  /** Return the task that an event belongs to, or undefined if it belongs to none or to several. */
  taskOf(seq) {
    if (!this.taskBySeq) {
      this.taskBySeq = new Map();
      for (const task of this.tasks) {
        for (const step of this.pipeline(task)) this.taskBySeq.set(step, this.taskBySeq.has(step) ? undefined : task);
      }
    }
    return this.taskBySeq.get(seq);
  }

  /** Return the task as the managers' store has it at `time`, or null if it is not in the store. */
  storedTask(task, time) {
    let last = bisectRight(task.times, time) - 1;
    if (last < 0 || task.changes[last] < 0) return null;
    const { name, now: state, desired, node, error, message } = this.fields(task.changes[last]);
    // `since` is the time of the first change that had the current status.
    while (last && this.hasSameStatus(Math.abs(task.changes[last - 1]), Math.abs(task.changes[last]))) last--;
    return { name, state, desired, node, error, message, since: task.times[last] };
  }

  /** Return whether two task events have the same status, ignoring the node and the desired state. */
  hasSameStatus(seq, otherSeq) {
    return ["now", "message", "error"].every((name) => this.field(seq, name) === this.field(otherSeq, name));
  }

  // ---- events ----

  readEvents({ at, kind, cause, values, kinds, stages = [] }, strings) {
    const tables = kinds.map(([name, sentence, ...fields], i) => ({
      name, sentence, fields, strings, values: values[i], count: 0, stage: stages[i] ?? "",
      columns: new Map(fields.map(([field], column) => [field, column])),
    }));
    const listFor = (map, key) => map.get(key) ?? map.set(key, []).get(key);
    let time = 0;
    at.forEach((delta, i) => {
      const table = tables[kind[i]];
      time += delta;
      this.at.push(time);
      const seq = this.at.length;
      this.kind.push(table);
      this.causeOffsets.push(cause[i]);
      this.rows.push(table.count++);
      listFor(this.byKind, table.name).push(seq);
      if (table.columns.has("task")) listFor(this.eventsOfTask, this.field(seq, "task")).push(seq);
      if (table.name !== "ServiceChanged") return;
      const { service, template, image } = this.fields(seq);
      const specs = listFor(this.specs, service);
      if (!specs.some((spec) => spec.template === template)) specs.push({ template, image: image ?? "", at: time });
    });
  }

  /** Return the events of one kind up to `time`. */
  ofKind(name, time) {
    const all = this.byKind.get(name) ?? [];
    return all.slice(0, bisectRight(all, this.lastSeq(time)));
  }

  get count() {
    return this.at.length;
  }

  time(seq) {
    return this.at[seq - 1];
  }

  cause(seq) {
    const offset = this.causeOffsets[seq - 1];
    return offset ? seq - offset : 0;
  }

  kindOf(seq) {
    return this.kind[seq - 1].name;
  }

  fields(seq) {
    return Object.fromEntries(this.kind[seq - 1].fields.map(([name]) => [name, this.field(seq, name)]));
  }

  /** Return a field of an event, or "" if the event has no such field. */
  field(seq, name) {
    const kind = this.kind[seq - 1];
    const column = kind.columns.get(name);
    if (column === undefined) return "";
    const value = kind.values[column][this.rows[seq - 1]];
    const isNumber = kind.fields[column][1];
    return isNumber ? value : kind.strings[value];
  }

  /** Return the node on which an event happened, or "" if the event names none. */
  host(seq) {
    return this.field(seq, "node");
  }

  /** Return the pipeline stage that caused an event, such as "scheduler", or "" if none did. */
  stage(seq) {
    return this.kind[seq - 1].stage;
  }

  /** Return the sentence that describes an event, without the stage as its subject. */
  predicate(seq) {
    return fillTemplate(this.kind[seq - 1].sentence, this.fields(seq));
  }

  describe(seq) {
    return this.stage(seq) ? `the ${this.stage(seq)} ${this.predicate(seq)}` : this.predicate(seq);
  }

  /** Return the event and its chain of causes as { seq, text }, latest first. Matches `swarmsim.analysis.report.chain`. */
  chain(seq) {
    const links = [];
    const add = (current) => links.push({ seq: current, text: this.describe(current) });
    for (let current = seq; current; current = this.cause(current)) {
      if (links.length) for (const text of this.effects[current] ?? []) links.push({ seq: current, text });
      add(current);
      if (current in this.via) add(current - this.via[current]);
      if (current in this.timeouts) links.push({ seq: current, text: this.timeouts[current] });
    }
    return links;
  }

  /** Return the last event at or before `time`, or 0 if there is none. */
  lastSeq(time) {
    return bisectRight(this.at, time);
  }

  // ---- the state at a given time ----

  /** Return whether a partition stops `from` from reaching `port` on `to`. Matches `swarmsim.trace.partitions`. */
  blocked(from, to, time, port = "2377") {
    const drops = ({ nodes, peers, inward, outward }, src, dst) =>
      (inward && nodes.includes(dst) && peers.includes(src)) || (outward && nodes.includes(src) && peers.includes(dst));
    const needsReplies = port === "2377" && !this.raft; // managers use TCP, which needs both directions
    const blocksRequests = (block) => port.startsWith(block.port) && drops(block, from, to);
    const blocksReplies = (block) => !block.port && drops(block, to, from);
    return this.blocks.at(time).some((block) => blocksRequests(block) || (needsReplies && blocksReplies(block)));
  }

  /** Return the faults that are active at `time`, excluding instantaneous ones. */
  faults(time) {
    return this.acts.filter((act) => !act.step && !act.once && act.at <= time && time < (act.until ?? Infinity));
  }

  /** Return the active faults that affect network links. */
  linkFaults(time) {
    return this.faults(time).filter((act) => act.peers);
  }

  node(node, time) {
    /** @type {Record<string, any>} */
    const values = { name: node.name };
    for (const name of NODE_VALUES) values[name] = node[name].at(time);
    return values;
  }

  /** Return a server's Raft log as ranges of indexes, each with its term and whether the server has applied it. */
  log(node, time) {
    const ranges = [];
    for (const span of node.log) {
      const lastsToTheEnd = span.until === this.end;
      if (span.start <= time && (time < span.until || lastsToTheEnd)) {
        const applied = span.applied !== null && span.applied <= time;
        ranges.push({ first: span.first, last: span.last, term: span.term, applied, snapshot: span.snapshot });
      }
    }
    return ranges.sort((a, b) => a.first - b.first);
  }
}

/** Replace each `{field}` in a sentence. A part in square brackets is dropped if any of its fields is empty. */
export function fillTemplate(sentence, fields) {
  const field = /\{(\w+)(?::(\w))?\}/g; // `{name}`, or `{name:s}` for a duration
  const template = sentence.replace(/\[([^\]]*)\]/g, (_, part) =>
    [...part.matchAll(field)].every(([, name]) => fields[name]) ? part : "",
  );
  return template.replace(field, (_, name, format) => (format === "s" ? formatSeconds(fields[name]) : String(fields[name] ?? "")));
}

export const HOUR = 3600e6;

/** Format microseconds like `16.4 s`, or in milliseconds if they would round to 0 s. */
export function formatSeconds(us) {
  if (us >= HOUR) return formatLongTime(Math.round(us / 1e5) * 1e5);
  if (us > 0 && us < 50_000) return `${Math.max(1, Math.round(us / 1000))} ms`;
  return `${(us / 1e6).toFixed(1).replace(/\.0$/, "")} s`;
}

/** Format a time like `16.400` followed by `unit` or, from an hour up, like `3d02h00m16.400s`. */
export function formatTime(us, unit = "") {
  if (us < HOUR) return (us / 1e6).toFixed(3) + unit;
  const date = new Date(Math.round(us / 1000));
  const days = Math.floor(date.getTime() / 86_400_000);
  const [hours, minutes, seconds] = date.toISOString().slice(11, -1).split(":");
  return `${days ? `${days}d` : ""}${hours}h${minutes}m${seconds}s`;
}

/** Format a time like `3 d 2 h 16.4 s`, without the parts that are 0. */
export function formatLongTime(us) {
  const parts = { d: Math.floor(us / HOUR / 24), h: Math.floor(us / HOUR) % 24, min: Math.floor(us / 60e6) % 60, s: (us % 60e6) / 1e6 };
  const texts = Object.entries(parts).flatMap(([unit, count]) => (count ? `${count} ${unit}` : []));
  return texts.join(" ") || "0";
}
