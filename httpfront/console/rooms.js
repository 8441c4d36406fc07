// The room or durable stream that the page shows, and the lists of both. The URL of the page has the
// room, so that people can share it and reload the page.

import { access } from "./access.js";
import { durableKind } from "./durable.js";
import { plural } from "./messages.js";
import { $, fill, make } from "./page.js";
import { ask } from "./server.js";

const defaultKind = "room";
const firstRoom = "lobby";

// place is the current room. The name is empty before the first room is chosen.
export const place = { room: "", kind: defaultKind };

// queryOf returns the query for a room, for the URL of this page and for requests.
export function queryOf({ room, kind }) {
  if (kind === durableKind) return new URLSearchParams({ stream: room });
  return new URLSearchParams(kind === defaultKind ? { room } : { room, kind });
}

export const isSame = (a, b) => a.room === b.room && a.kind === b.kind;

// readAddress reads the room from the URL of the page.
export function readAddress() {
  const query = new URLSearchParams(location.search);
  place.room = query.get("room") ?? query.get("stream") ?? "";
  place.kind = query.get("kind") || (query.has("stream") ? durableKind : defaultKind);
}

// goTo changes the query of the page, and so the room. The browser's Back button returns to the
// previous room.
export function goTo(query) {
  if (query !== location.search) history[place.room ? "pushState" : "replaceState"](null, "", query);
  readAddress();
}

// busiest returns the room with the most clients. The page shows it if its URL has no room.
export function busiest(rooms) {
  const awake = [...rooms].sort((a, b) => b.connectionCount - a.connectionCount || (b.room === firstRoom) - (a.room === firstRoom));
  return awake[0] ?? { room: firstRoom, kind: defaultKind };
}

const shown = 100; // maximum number of rooms in the list
const remembered = new Map(); // query -> room, for all rooms that the page has seen, awake or not
const note = "A room that nobody uses falls asleep and leaves this list. It keeps its messages. Enter its name to open it.";

let denied; // headers that have no right to the list

// refreshRooms loads and returns the rooms that are awake. It also loads the durable streams.
export async function refreshRooms() {
  refreshStreams();
  const as = access.headers;
  try {
    denied = undefined;
    const { rooms, next, kinds = [] } = JSON.parse(await ask(`rooms?limit=${shown}&cluster=true`));
    renderKinds([...kinds, ...rooms.map((info) => info.kind)]);
    renderRooms(rooms);
    $("rooms-note").textContent = next ? `This list has ${shown} of the rooms that are awake. Enter a name to open another room.` : note;
    return rooms;
  } catch (err) {
    if (err.status === 401 || err.status === 403) {
      denied = as;
      remembered.clear();
      renderRooms([]);
    }
    $("rooms-note").textContent = err.message;
    return [];
  }
}

// pollRooms loads the list, unless the server would refuse it again.
export function pollRooms() {
  if (!document.hidden && denied !== access.headers) refreshRooms();
}

// nameOf returns the name of a kind.
const nameOf = (kind) => (kind === durableKind ? "durable stream" : kind);

function renderRooms(awake) {
  const names = new Map(awake.map((info) => [String(queryOf(info)), info]));
  for (const [query, info] of names) remembered.set(query, info);
  const asleep = [...remembered].filter(([query]) => !names.has(query)).slice(-shown);
  fill($("rooms"), ...[...names, ...asleep].map(([query, info]) => {
    const row = rowOf(info);
    if (info.kind !== "room") row.append(make("span", "tag", info.kind));
    row.append(make("span", "muted", names.has(query) ? plural(info.connectionCount, "client") : "asleep"));
    row.classList.toggle("asleep", !names.has(query));
    return row;
  }));
  $("room-names").replaceChildren(...[...new Set(awake.map((info) => info.room))].map((room) => new Option("", room)));
}

// rowOf returns a row with a link to a room or a durable stream.
function rowOf(info) {
  const row = make("li");
  const link = make("a", "name", info.room);
  link.href = `?${queryOf(info)}`;
  if (isSame(info, place)) link.ariaCurrent = "page";
  row.append(link);
  return row;
}

let unlisted; // headers for which the server has no list of streams

// refreshStreams loads the durable streams whose paths begin with the text above the list.
export async function refreshStreams() {
  const as = access.headers;
  const prefix = $("prefix").value;
  let page = { streams: [] };
  try {
    if (unlisted !== as) page = JSON.parse(await ask(`streams?${new URLSearchParams({ prefix, limit: shown })}`));
  } catch (err) {
    if (![401, 403, 404].includes(err.status)) return;
    unlisted = as;
  }
  if (prefix !== $("prefix").value) return; // a later call shows the list
  const { streams, next } = page;
  $("durable").hidden = !prefix && streams.length === 0;
  fill($("streams"), ...streams.map(({ path }) => rowOf({ room: path, kind: durableKind })));
  $("streams-note").textContent = next ? `These are the first ${streams.length}. Enter the beginning of a path to see others.` : "";
}

// renderKinds fills the field for the kind of room.
export function renderKinds(more) {
  const select = $("kind");
  const kinds = [...new Set([...[...select.options].map((option) => option.value), place.kind, ...more, durableKind])].sort((a, b) => (b === defaultKind) - (a === defaultKind) || (a < b ? -1 : 1));
  if (kinds.length !== select.options.length) {
    const chosen = select.value || place.kind;
    select.replaceChildren(...kinds.map((kind) => new Option(nameOf(kind), kind)));
    select.value = chosen;
  }
}
