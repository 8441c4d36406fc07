// What the room has inside, requests to its code, and the nodes of the cluster.

import { access } from "./access.js";
import { isDurable } from "./durable.js";
import { $, fill, make } from "./page.js";
import { place } from "./rooms.js";
import { ask } from "./server.js";

// urlOf returns the URL of a path below the current room. The path may have a query.
function urlOf(path) {
  return `rooms/${encodeURIComponent(place.room)}/${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams({ kind: place.kind })}`;
}

function row(name, text) {
  const li = make("li");
  li.append(make("span", "name", name), make("span", "muted", text));
  return li;
}

// refreshInside loads what the room has, while that part of the page is open.
export async function refreshInside() {
  $("inside").hidden = isDurable(place);
  if (!$("inside").open || $("inside").hidden) return;
  const url = urlOf("inspect");
  let rows = [];
  let note = "";
  try {
    const room = JSON.parse(await ask(url, { optional: true }));
    rows = [
      row("owner", room.owner),
      row("replicas", room.replicas.join(", ")),
      ...room.alarms.map((a) => row(`alarm ${a.name}`, `${new Date(a.at).toLocaleString()}${a.failures ? `, failed ${a.failures} times` : ""}`)),
      ...room.work.map((w) => row(`work ${w.name}`, w.running ? "runs" : "waits to be resumed")),
      ...room.subscribers.map((s) => row(`subscriber ${s.user ?? s.client ?? s.id}`, `at ${s.node}`)),
      ...room.values.map((v) => row(v.key, v.base64 ? `base64 ${v.base64}` : v.text ?? "")),
    ];
    if (room.moreValues) note = "These are the first values. parlor room shows the others.";
  } catch (err) {
    note = err.message;
  }
  if (url !== urlOf("inspect")) return; // another room is open by now
  fill($("inside-list"), ...rows);
  $("inside-note").textContent = note;
}

// sendRequest sends the request of the form to the room's code, and shows the answer.
export async function sendRequest() {
  const method = $("request-method").value;
  const body = method === "GET" ? "" : $("request-body").value;
  const headers = { ...access.headers, ...(/^\s*[[{]/.test(body) && { "Content-Type": "application/json" }) };
  try {
    const url = urlOf(`fetch/${$("request-path").value.trim().replace(/^\//, "")}`);
    const response = await fetch(url, { method, headers, body: body || undefined, cache: "no-store" });
    $("request-answer").textContent = `${response.status}\n${await response.text()}`;
  } catch {
    $("request-answer").textContent = "The server does not answer.";
  }
  refreshInside();
}

let denied; // headers that have no right to the list of nodes

// refreshNodes loads the nodes. A single server has no such list.
export async function refreshNodes() {
  const as = access.headers;
  if (denied === as) return;
  try {
    const { cluster, members, absent = [] } = JSON.parse(await ask("members", { optional: true }));
    const away = new Set(absent.map((node) => node.name));
    $("nodes").hidden = !cluster;
    fill($("node-list"),
      ...members.filter((m) => !away.has(m.name)).map((m) => row(m.name, [m.state, m.zone, m.leader && "leader", m.problem].filter(Boolean).join(", "))),
      ...absent.map((node) => row(node.name, node.awaited ? "absent, and rooms wait for it" : "absent")));
  } catch (err) {
    if (err.status === 401 || err.status === 403) denied = as;
    $("nodes").hidden = true;
  }
}
