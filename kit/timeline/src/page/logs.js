// The log of each server at one moment, replayed from the events.

const LOG_KINDS = new Set(["start", "save", "entries", "commit", "apply", "snapshot", "install", "boot"]);
const logEvents = events.filter((event) => LOG_KINDS.has(event.kind));

const emptyLog = () => ({ terms: new Map(), last: 0, base: 0, commit: 0, applied: 0 });

/** Changes a log as an event says. */
function replay(log, { kind, fields }) {
  if (kind === "save" || kind === "start" || kind === "entries") {
    const { first = fields.index, last = fields.index, term } = fields;
    // New entries replace everything from their first index on.
    for (let at = last + 1; at <= log.last; at++) log.terms.delete(at);
    for (let at = first; at <= last; at++) log.terms.set(at, term);
    log.last = last;
  } else if (kind === "commit") {
    log.commit = fields.index;
  } else if (kind === "apply") {
    log.applied = fields.index;
  } else if (kind === "snapshot" || kind === "install") {
    log.base = fields.index;
    log.terms.set(fields.index, fields.term);
    log.last = Math.max(log.last, fields.index);
    if (kind === "install") log.commit = log.applied = Math.max(log.applied, fields.index);
  } else if (kind === "boot") {
    log.commit = log.applied = log.base;
  }
}

/** Returns the log of each server at a moment. */
function logsAt(t) {
  const logs = new Map();
  for (const event of logEvents) {
    if (event.t > t) break;
    const server = event.kind === "boot" ? event.fields.peer : event.server;
    if (server === null) continue;
    if (!logs.has(server)) logs.set(server, emptyLog());
    replay(logs.get(server), event);
  }
  return logs;
}

/** Splits a log into runs of entries that look alike. Each index in `singles` is a run of its own. */
function runsOf(log, singles) {
  const runs = [];
  for (let at = 1; at <= log.last; at++) {
    const term = log.terms.get(at);
    const look = { term, isInSnapshot: at <= log.base, isCommitted: at <= log.commit, isApplied: at <= log.applied };
    const run = runs.at(-1);
    const isAlike = run && Object.keys(look).every((name) => run[name] === look[name]);
    if (isAlike && !singles.includes(at) && !singles.includes(at - 1)) run.last = at;
    else runs.push({ first: at, last: at, ...look });
  }
  return runs;
}

/**
 * Returns the index that a failure is about: the first one that these servers commit with two
 * terms, or the one that a server applies at the moment of the failure.
 */
function faultyIndex(ids) {
  const terms = new Map();
  for (const { t, kind, server, fields: { index, term } } of logEvents) {
    if (kind !== "commit" && kind !== "apply" || !ids.includes(server)) continue;
    const known = terms.get(index) ?? term;
    if (known !== (term ?? known) || kind === "apply" && Math.abs(t - failedAt) < 1e4) return index;
    terms.set(index, known);
  }
}

/** Returns the member of a list of spans that contains a moment. */
const spanAt = (spans, t) => spans.findLast((span) => span.from <= t && t <= span.to);
