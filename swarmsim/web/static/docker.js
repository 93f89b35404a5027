// Docker's tables at a moment: `docker node ls`, `docker service ls`, `docker service ps`, in its columns and words.

const ERROR_LENGTH = 30;

/** Why docker has no answer; "" where it has one. */
export function refusal(model, time) {
  if (!askedManager(model, time)) return model.refusals.daemon;
  return model.leader.at(time) ? "" : model.refusals.leader;
}

/** The first manager that is up, in the order of the store's nodes; with `member`, the first that is in the Raft group. */
function askedManager(model, time, member = false) {
  for (const { name, rows } of model.listed) {
    const [present] = rows.at(time);
    const node = model.nodes.find((one) => one.name === name);
    if (present && present[4] && (!member || present[6]) && node && node.on.at(time)) return name;
  }
  return "";
}

export function nodeLs(model, time) {
  const said = refusal(model, time);
  if (said) return said;
  const asked = askedManager(model, time, true);
  const rows = [];
  for (const { name, rows: listed } of [...model.listed].sort((a, b) => natural(a.name, b.name))) {
    listed.at(time).forEach(([id, hostname, state, availability, , engine, member], i) => {
      const status = !member ? "" : i ? "Unreachable" : managerStatus(model, name, time);
      const star = !i && name === asked ? "*" : " ";
      rows.push([`${id} ${star}`, hostname, capital(state), capital(availability), status, engine]);
    });
  }
  return table(["ID", "HOSTNAME", "STATUS", "AVAILABILITY", "MANAGER STATUS", "ENGINE VERSION"], rows);
}

export function managerStatus(model, name, time) {
  const leader = model.leader.at(time);
  if (name === leader) return "Leader";
  const node = model.nodes.find((one) => one.name === name);
  if (!node) return "Unreachable"; // a newcomer that has not told its host's name yet
  const listens = node.role.at(time) || node.emptyLog.at(time);
  return !node.on.at(time) || !listens || cutOff(model, leader, name, time) ? "Unreachable" : "Reachable";
}

/** Is the leader's connection to the member still backing off, or blocked for longer than a stream is kept? */
function cutOff(model, leader, member, time) {
  for (const seq of model.ofKind("ConnectionDelayed", time)) {
    const { node, peer, wait } = model.fields(seq);
    if (node === leader && peer === member && model.time(seq) + wait > time) return true;
  }
  const since = time - model.stall;
  const times = [since, ...model.blocks.times.filter((at) => at > since && at <= time)];
  return since >= 0 && times.every((at) => model.blocked(leader, member, at));
}

export function serviceLs(model, time) {
  const said = refusal(model, time);
  if (said) return said;
  const kept = model.services.filter((service) => service.held.at(time));
  const rows = kept
    .sort((a, b) => natural(a.name, b.name))
    .map((service) => {
      const [id, mode, , , , image, ports] = service.held.at(time);
      return [id.slice(0, 12), service.name, mode.replace("-", " "), replicas(model, service, time), withoutDigest(image), ports];
    });
  return table(["ID", "NAME", "MODE", "REPLICAS", "IMAGE", "PORTS"], rows);
}

/** `12/12`; of jobs `2/2 (3/5 completed)`. */
export function replicas(model, service, time) {
  const [, mode, wanted, completions, iteration] = service.held.at(time);
  if (mode === "replicated") return `${service.listed.at(time)}/${wanted}`;
  const held = tasksOf(model, service.name, time);
  if (mode === "global") return `${service.listed.at(time)}/${held.filter((one) => one.desired === "RUNNING").length}`;
  const present = held.filter((one) => one.task.iteration === iteration);
  const done = present.filter((one) => one.state === "COMPLETE").length;
  const running = present.filter((one) => one.state === "RUNNING").length;
  const open = present.filter((one) => one.desired === "COMPLETE" && one.state !== "COMPLETE").length;
  const [now, total] = mode === "replicated-job" ? [wanted, completions] : [open, done + open];
  return `${running}/${now} (${done}/${total} completed)`;
}

/** The service's tasks in the store, as docker sorts them: by name, the newest first. */
export function tasksOf(model, service, time) {
  const found = [];
  for (const task of model.tasks) {
    if (task.service !== service) continue;
    const held = model.held(task, time);
    if (held) found.push({ task, ...held });
  }
  return found.sort(
    (a, b) =>
      natural(a.name, b.name) || b.task.created - a.task.created || b.task.generation - a.task.generation,
  );
}

/** Docker shows no digest where there is a tag. */
function withoutDigest(image) {
  const name = image.split("@")[0];
  return name.split("/").at(-1).includes(":") ? name : image;
}

export function servicePs(model, service, time) {
  const said = refusal(model, time);
  if (said) return said;
  const known = model.services.find((one) => one.name === service);
  if (!known || !known.held.at(time)) return `no such service: ${service}`;
  let before = "";
  const rows = tasksOf(model, service, time).map(({ task, name, state, desired, node, error, since }) => {
    const shown = name === before ? ` \\_ ${name}` : name;
    before = name;
    const age = humanDuration(time - since).toLowerCase();
    return [task.id.slice(0, 12), shown, withoutDigest(task.image), node, capital(desired), `${capital(state)} ${age} ago`, cut(error), ""];
  });
  return table(["ID", "NAME", "IMAGE", "NODE", "DESIRED STATE", "CURRENT STATE", "ERROR", "PORTS"], rows);
}

function cut(error) {
  if (!error) return "";
  return `"${error.length <= ERROR_LENGTH ? error : `${error.slice(0, ERROR_LENGTH - 1)}…`}"`;
}

/** Cells at least 10 wide, three blanks apart. */
function table(heads, rows) {
  const all = [heads, ...rows];
  const widths = heads.map((_, i) => Math.max(10, ...all.map((row) => row[i].length + 3)));
  return all.map((row) => row.map((cell, i) => cell.padEnd(widths[i])).join("").trimEnd()).join("\n");
}

function capital(word) {
  return word.charAt(0) + word.slice(1).toLowerCase();
}

/** github.com/docker/go-units `HumanDuration`. */
export function humanDuration(us) {
  const seconds = Math.floor(us / 1e6);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor((us + 1.8e9) / 3.6e9);
  if (seconds < 1) return "Less than a second";
  if (seconds === 1) return "1 second";
  if (seconds < 60) return `${seconds} seconds`;
  if (minutes === 1) return "About a minute";
  if (minutes < 60) return `${minutes} minutes`;
  if (hours === 1) return "About an hour";
  if (hours < 48) return `${hours} hours`;
  if (hours < 24 * 14) return `${Math.floor(hours / 24)} days`;
  if (hours < 24 * 60) return `${Math.floor(hours / 168)} weeks`;
  if (hours < 24 * 730) return `${Math.floor(hours / 720)} months`;
  return `${Math.floor(us / 3.6e9 / 8760)} years`;
}

/** `web.2` before `web.10`. */
export function natural(a, b) {
  const x = a.match(/\d+|\D+/g) ?? [];
  const y = b.match(/\d+|\D+/g) ?? [];
  for (let i = 0; i < Math.min(x.length, y.length); i++) {
    const numbers = /^\d/.test(x[i]) && /^\d/.test(y[i]);
    const order = numbers ? Number(x[i]) - Number(y[i]) : x[i] < y[i] ? -1 : x[i] > y[i] ? 1 : 0;
    if (order) return order;
  }
  return x.length - y.length;
}
