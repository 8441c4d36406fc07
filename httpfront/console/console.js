// The start of the console. It connects the page's elements with the modules, and uses only the
// server's public routes.

import { access, showAccess, useToken } from "./access.js";
import { showCode } from "./code.js";
import { bytesBefore, isDurable } from "./durable.js";
import { insideOf } from "./inside.js";
import { addRow, clearRows, plural } from "./messages.js";
import { $, fill, make } from "./page.js";
import { publish } from "./publish.js";
import { busiest, goTo, place, pollRooms, queryOf, readAddress, refreshRooms, refreshStreams, renderKinds } from "./rooms.js";
import { ask, objectOf } from "./server.js";
import { stream } from "./stream.js";

const { refreshInside, refreshNodes, sendRequest } = insideOf({ access, place, isDurable, ask, make, fill });

const pollEvery = 5_000; // ms between two requests for the list of rooms

const statuses = {
  idle: () => "Not connected",
  connecting: () => "Connecting…",
  open: () => "Connected",
  waiting: (seconds) => `Connection lost. Trying again in ${seconds} s`,
  closed: () => "Closed: nothing can be appended any more",
  missing: () => "There is no such stream yet. What you append creates it.",
  failed: (why) => why,
};

const connected = new Set(["connecting", "open", "waiting"]);

stream.report = {
  status(state, detail) {
    const el = $("status");
    const text = statuses[state](detail);
    if (el.dataset.state !== state) {
      if (state === "open") refreshRooms(); // the room is awake now
      if (state !== "open" && state !== "closed") $("connections").textContent = "";
      $("disconnect").textContent = connected.has(state) ? "Disconnect" : "Connect";
    }
    el.dataset.state = state;
    if (el.textContent !== text) el.textContent = text;
  },
  event(event) {
    const count = event.name === "update" ? objectOf(event.data)?.connectionCount : undefined;
    if (count !== undefined) $("connections").textContent = plural(count, "client");
    if (event.kind === "quiet" && event.name === "control") {
      if (!$("connections").textContent) showCode(); // now the type is known
      $("connections").textContent = `${stream.type}, ${plural(bytesBefore(event.id), "byte")}`;
    }
    if (event.kind === "skipped") return clearRows(event.data);
    if (event.kind === "message") showCode(event.name);
    addRow(event);
  },
};

access.report = (state, detail) => {
  showAccess(state, detail);
  showCode();
};

// show opens the room in the URL of the page.
function show() {
  document.title = `${place.room} · Parlor`;
  $("room").value = place.room;
  renderKinds([]);
  $("kind").value = place.kind;
  const durable = isDurable(place);
  $("publish").textContent = durable ? "Append" : "Publish";
  $("code-title").textContent = durable ? "Use this durable stream" : "Use this room";
  $("publish-event").hidden = $("publish-event").labels[0].hidden = durable;
  clearRows(durable ? "Nothing yet. What is appended appears here at once." : "No messages yet. Publish one: it appears here at once.");
  showCode();
  stream.open(place);
  $("request-answer").textContent = "";
  refreshInside();
}

// reload loads everything again after a change of the token, which may show more or less.
function reload() {
  stream.resume();
  refreshRooms();
  refreshNodes();
  refreshInside();
}

// onLink opens a room or a durable stream of a list.
function onLink(event) {
  const link = event.target.closest("a");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return; // the browser opens another tab or window
  event.preventDefault();
  goTo(link.search);
  show();
}

function onSubmit(id, run) {
  $(id).addEventListener("submit", (event) => {
    event.preventDefault();
    run();
  });
}

onSubmit("room-form", () => {
  goTo(`?${queryOf({ room: $("room").value.trim(), kind: $("kind").value })}`);
  show();
});
onSubmit("publish-form", () => publish(false));
onSubmit("request-form", sendRequest);
$("inside").addEventListener("toggle", refreshInside);
onSubmit("token-form", () => {
  if (useToken()) reload();
});
$("rooms").addEventListener("click", onLink);
$("streams").addEventListener("click", onLink);
$("prefix").addEventListener("input", refreshStreams);
$("publish-text").addEventListener("click", () => publish(true));
$("publish-body").addEventListener("keydown", (event) => {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  $("publish-form").requestSubmit();
});
$("token-forget").addEventListener("click", () => {
  access.forget();
  reload();
});
$("disconnect").addEventListener("click", () => {
  if ($("disconnect").textContent === "Connect") stream.resume();
  else stream.close();
});
$("clear").addEventListener("click", () => clearRows("Cleared. New messages appear here."));
$("details").addEventListener("change", (event) => document.body.classList.toggle("details", event.target.checked));
addEventListener("popstate", () => {
  readAddress();
  show();
});
addEventListener("pagehide", () => stream.pause());
addEventListener("pageshow", (event) => {
  if (event.persisted) stream.resume(); // the browser kept the page, but not its connection
});
setInterval(() => {
  pollRooms();
  if (document.hidden) return;
  refreshNodes();
  refreshInside();
}, pollEvery);

ask("health").then((text) => {
  const { node, version } = JSON.parse(text);
  $("node").textContent = node ? `${node} · ${version}` : version;
}, () => {}); // the page also works without this text

readAddress();
const awake = await refreshRooms();
if (awake.length > 0) refreshNodes(); // otherwise the first poll loads them
if (!place.room) goTo(`?${queryOf(busiest(awake))}`);
show();
