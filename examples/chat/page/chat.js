// The page receives all events through one EventSource, and requests the earlier messages. It shows
// what others have written as text, never as HTML.
import { add, divide, empty, note } from "./messages.js";
import { send } from "./outbox.js";

const $ = (id) => document.getElementById(id);
const timeout = 45_000; // ms; the server sends at least one event every 15 s

let room, name;
let lastId = ""; // id of the newest event that the room keeps
let watchdog; // opens a new stream if there are no events
const people = new Set();

// --- Receiving ------------------------------------------------------------

function listen() {
  const query = new URLSearchParams({ kind: "chat", room, client: name, heartbeat: "event" });
  if (lastId) query.set("lastEventId", lastId); // a new EventSource does not know it
  const stream = new EventSource(`/connect?${query}`);
  setState("connecting", "Connecting…");

  // alive restarts the watchdog. Without it, the page would not notice a network that is gone.
  const alive = () => {
    clearTimeout(watchdog);
    watchdog = setTimeout(() => restart(stream, 0), timeout);
  };
  const on = (event, handle) => stream.addEventListener(event, (e) => {
    alive();
    lastId = e.lastEventId;
    handle?.(e.data && JSON.parse(e.data));
  });
  on("said", (message) => add(message, message.from === name));
  on("joined", (who) => {
    note(`${who.name} joined`);
    updatePeople(() => people.add(who.name));
  });
  on("left", (who) => {
    note(`${who.name} left`);
    updatePeople(() => people.delete(who.name));
  });
  // The whole list may arrive before earlier events. This does no harm, because a set has each
  // name only once.
  on("people", (all) => updatePeople(() => {
    people.clear();
    all.people.forEach((one) => people.add(one));
  }));
  on("gap", (gap) => {
    divide(`You missed ${gap.lost === 1 ? "1 event" : `${gap.lost} events`}. The messages that the room still has follow.`);
    catchUp();
  });
  on("reset", () => {
    // All events that the room keeps follow, and the page may show others.
    empty();
    divide("The room starts again here.");
    catchUp();
  });
  on("heartbeat");

  stream.onopen = () => {
    alive();
    setState("open", "Connected");
  };
  stream.onerror = () => {
    setState("waiting", "Connection lost, reconnecting…");
    // The browser reconnects by itself, but not after an error status, for example of a proxy.
    if (stream.readyState === EventSource.CLOSED) restart(stream, 2000 + 3000 * Math.random());
  };
}

function restart(stream, wait) {
  clearTimeout(watchdog);
  stream.close();
  watchdog = setTimeout(listen, wait);
}

// catchUp shows the messages that the room has stored. These are more than the stream repeats.
async function catchUp() {
  try {
    const response = await fetch(`/rooms/${room}/fetch/messages?kind=chat`);
    if (!response.ok) return;
    for (const message of (await response.json()).messages) add(message, message.from === name);
  } catch {
    // There is no connection. The stream repeats the newest messages later.
  }
}

// --- Showing --------------------------------------------------------------

function setState(state, text) {
  $("state").dataset.state = state;
  $("state").textContent = text;
}

// updatePeople changes the list of people and shows it.
function updatePeople(change) {
  change();
  $("count").textContent = people.size === 1 ? "1 person" : `${people.size} people`;
  $("people").replaceChildren(...[...people].sort().map((who) => {
    const item = document.createElement("li");
    item.textContent = who === name ? `${who} (you)` : who;
    return item;
  }));
}

// --- Joining and leaving --------------------------------------------------

function join() {
  room = $("room").value;
  name = $("name").value;
  sessionStorage.setItem("name", name); // only for this tab, because another tab may have another name
  history.replaceState(null, "", `?${new URLSearchParams({ room })}`);
  document.title = `${room} · Chat`;
  $("title").textContent = room;
  $("join").hidden = true;
  $("chat").hidden = false;
  $("text").focus();
  listen();
  catchUp();
}

$("join").addEventListener("submit", (event) => {
  event.preventDefault();
  join();
});
$("say").addEventListener("submit", (event) => {
  event.preventDefault();
  send(room, { from: name, message: $("text").value });
  $("text").value = "";
});
$("leave").addEventListener("click", () => {
  sessionStorage.removeItem("name");
  location.reload();
});

$("room").value = new URLSearchParams(location.search).get("room") ?? $("room").value;
$("name").value = sessionStorage.getItem("name") ?? "";
if ($("name").value !== "" && $("join").checkValidity()) join();
