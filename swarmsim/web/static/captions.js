// @ts-check
// Captions: the latest things that happened in a view, in the words of the lessons.

import { h } from "./dom.js";
import { after, clock, fill } from "./model.js";

const [MAX_CAPTIONS, MAX_CAPTION_SEARCH] = [2, 500];
const PLAIN_VERBS = {
  campaign: "time out",
  set_timer: "set the timer of",
  init_swarm: "create a swarm on",
  change_members: "change members through",
  join_token: "get the join token for a",
};
/** The kinds of events that get a caption in each view. */
const CAPTIONED = {
  raft: /^(Became(Candidate|Leader)|SteppedDown|Vote|SnapshotInstalled|HostStarted)/,
  cluster:
    /^(BecameLeader|SteppedDown|HeartbeatExpired|RestartScheduled|Container(Started|Exited)|RoleTaken|HostStarted)$/,
  pipeline: /^(ServiceChanged|TaskChanged|TaskNot|AssignmentsSent|ImagePulled|ContainerStarted)/,
  gossip: /^(Peer|HeartbeatExpired|ContainerStarted|HostStarted)/,
};
const CAPTIONS = {
  BecameCandidate: "{node} becomes a candidate[ in term {term}] and asks for votes",
  BecameLeader: "{node} has a majority and becomes the leader[ of term {term}]",
  VoteGranted: "{node} votes for {candidate}",
  SteppedDown: "{node} steps down as the leader",
  RestartScheduled: "the leader creates a new task for {name}",
};

/** A scenario's verb as a menu names it. */
export function plainVerb(verb) {
  return (PLAIN_VERBS[verb] ?? verb).replace(/ (of|on|through|for a)$/, "").replaceAll("_", " ");
}

/** A fault or a command without the keywords of scenario files. */
export function plainAct({ text }) {
  return text
    .replace(/^\w+/, (verb) => PLAIN_VERBS[verb] ?? verb.replaceAll("_", " "))
    .replace("x-sim", "with other simulated behaviour");
}

/** @param {import("./picture.js").Scene} scene */
function eventCaptions({ model, time, hides }, view) {
  const found = [];
  const last = model.last(time);
  for (let seq = last; seq > Math.max(0, last - MAX_CAPTION_SEARCH) && found.length < MAX_CAPTIONS; seq--) {
    const kind = model.kindOf(seq);
    if (!CAPTIONED[view].test(kind) || !model.time(seq)) continue;
    if (kind === "ContainerExited" && !model.byName.get(model.host(seq))?.on.at(model.time(seq))) continue;
    /** @type {Record<string, any>} */
    const fields = { ...model.fields(seq), ...(hides("terms") ? { term: "" } : {}) };
    const text = CAPTIONS[kind] ? fill(CAPTIONS[kind], fields) : model.said(seq).replace(/@sha256:\w+/g, "");
    if (fields.candidate !== fields.node || !fields.node) found.unshift({ at: model.time(seq), text });
  }
  return found;
}

/** @param {import("./picture.js").Scene} scene */
function actCaptions({ model, time }) {
  return model.acts.flatMap((act) => {
    if (act.at > time || act.kind === "set_timer") return [];
    const value = act.kind === "propose" && (model.field(act.seq, "detail") || "an entry");
    const asks = value ? `proposes ${value} to` : act.kind === "read" && "asks to read from";
    const text = asks ? `a client ${asks} ${act.nodes.join(", ")}` : plainAct(act);
    const isOver = (act.until ?? Infinity) <= time;
    const end = act.error ? `refused: ${text}` : act.peers && `repaired: ${text}`;
    return [{ at: act.at, text }, ...(isOver && end ? [{ at: act.until, text: end }] : [])];
  });
}

/** @param {import("./picture.js").Scene} scene */
function logCaptions({ model, recording, time }) {
  const latest = ({ times, values }, describe) => {
    const last = after(times, time) - 1;
    const text = model.raft && values[last] && describe(values[last]);
    return text ? [{ at: times[last], text }] : [];
  };
  return [
    ...latest(recording.overwrites, ({ server, index }) => `${server} replaces its entries from index ${index} on`),
    ...latest(
      recording.commits,
      ({ server, index, content }) => content && `${server} commits entry ${index}, ${content}`,
    ),
  ];
}

/**
 * The last captions of a step or a run, oldest first.
 * @param {import("./picture.js").Scene} scene
 */
export function captions(scene, view) {
  return [...actCaptions(scene), ...eventCaptions(scene, view), ...logCaptions(scene)]
    .filter(({ at }) => at >= scene.since)
    .sort((a, b) => a.at - b.at)
    .slice(-MAX_CAPTIONS)
    .map(({ at, text }) => h("p", { key: `${at} ${text}`, title: text }, h("span.when", null, `${clock(at)} s`), text));
}
