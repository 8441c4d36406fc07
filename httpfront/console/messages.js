// The list of messages, newest first.

import { $, make } from "./page.js";
import { exact, objectOf } from "./server.js";

const maxRows = 500;

// addRow adds a row for an event. Successive updates and heartbeats share one row, so that they do
// not replace messages.
export function addRow({ kind, name, id, data, old }) {
  if (kind === "text") return addText(data, old);
  const list = $("events");
  const repeats = kind === "update" || kind === "quiet";
  const newest = list.firstElementChild;
  const same = repeats && newest?.dataset.name === name ? newest : undefined;
  const row = same ?? make("li", "event");
  const times = Number(same?.dataset.times ?? 0) + 1;
  Object.assign(row.dataset, { kind, name, id, times });
  if (repeats) row.ariaLive = "off"; // screen readers would read only these
  const head = make("p", "head");
  head.append(make("span", "name", name));
  if (times > 1) head.append(make("span", "muted", `×${times}`));
  if (id) head.append(make("span", "id muted", id));
  row.replaceChildren(timeOf(objectOf(data)?.timestamp, old), head, ...contents(kind, data));
  if (!same) list.prepend(row);
  while (list.childElementCount > maxRows) list.lastElementChild.remove();
  if (kind !== "quiet") $("empty").hidden = true;
}

const maxText = 1 << 20; // characters

// colours matches the codes with which programs colour their output in a terminal.
const colours = new RegExp(`${String.fromCharCode(27)}\\[[0-9;?]*[A-Za-z]`, "g");

// addText adds to the row with the text of a durable stream. While the end of the text is visible, it
// stays visible.
function addText(text, old) {
  const list = $("events");
  const follow = list.scrollHeight - list.scrollTop - list.clientHeight < 32;
  let row = list.querySelector('[data-kind="text"]');
  if (!row) {
    row = make("li", "event");
    row.dataset.kind = "text";
    row.append(make("time"), make("pre"));
    list.prepend(row);
  }
  const [time, pre] = row.children;
  time.replaceWith(timeOf(undefined, old));
  text = text.replace(colours, "");
  pre.append(text);
  row.size = (row.size ?? 0) + text.length;
  for (; row.size > maxText && pre.childNodes.length > 1; pre.firstChild.remove()) row.size -= pre.firstChild.length;
  if (follow) list.scrollTop = list.scrollHeight;
  $("empty").hidden = true;
}

export function clearRows(why) {
  $("events").replaceChildren();
  $("empty").textContent = why;
  $("empty").hidden = false;
}

// timeOf returns an element with the time of a message, or if it has none, the current time. The
// element is empty if an old message has no time.
export function timeOf(timestamp, old) {
  const published = dateOf(timestamp);
  if (old && !published) return make("time", "time");
  const at = published ?? new Date();
  const clock = at.toLocaleTimeString([], { hour12: false });
  const today = at.toDateString() === new Date().toDateString();
  const el = make("time", "time", today ? clock : `${at.toLocaleDateString()} ${clock}`);
  el.dateTime = at.toISOString();
  el.title = published ? `Published ${at.toISOString()}` : `Received ${at.toISOString()}`;
  return el;
}

// dateOf parses a timestamp of the server, or returns undefined. Date alone accepts almost any text.
function dateOf(timestamp) {
  const date = new Date(/^\d{4}-\d\d-\d\dT/.test(timestamp) ? timestamp : NaN);
  return Number.isNaN(date.getTime()) ? undefined : date;
}

// contents returns elements with the data in two forms: formatted and raw. The style sheet hides one
// of them.
export function contents(kind, data) {
  if (data === "") return [];
  const value = objectOf(data);
  const parts = [];
  if (value === undefined) {
    parts.push(make("pre", "nice", data));
  } else if (says[kind]) {
    parts.push(make("p", "nice text", says[kind](value)));
  } else {
    const { message, timestamp, ...rest } = exact(data);
    const plain = typeof message === "string" && message !== "";
    if (plain) parts.push(make("p", "nice text", message));
    if (!plain && message !== undefined) rest.message = message;
    if (timestamp !== undefined && !dateOf(timestamp)) rest.timestamp = timestamp; // otherwise the row shows it as its time
    if (Object.keys(rest).length > 0) parts.push(make("pre", "nice", textOf(rest)));
  }
  parts.forEach((el) => { el.dir = "auto"; });
  return [...parts, make("pre", "raw", data)];
}

export const plural = (n, what) => `${n} ${what}${n === 1 ? "" : "s"}`;

// textOf formats an object, on one line if it is short.
function textOf(value) {
  const line = JSON.stringify(value);
  return line.length > 60 ? JSON.stringify(value, null, 2) : line;
}

// says has sentences for the events that the server itself sends.
const says = {
  quiet: ({ connectionCount: n }) => (n === undefined ? "" : plural(n, "client")),
  gap: ({ lost, reason }) => `${plural(lost, "message")} missing here: ${
    reason === "slow" ? "this page was too slow for them" : "the room no longer keeps them"}.`,
  "token-expiring": ({ secondsLeft: n }) => `The token of this stream is valid for ${plural(n, "more second")}.`,
  "token-expired": () => "The token of this stream has expired.",
  replaced: () => "Another stream of the same user has replaced this one.",
  reset: ({ reason }) => `The room does not know the last message of this page (${reason}). All messages that it keeps follow.`,
};
