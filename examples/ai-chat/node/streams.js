import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

export const streams = `${process.env.PARLOR ?? "http://127.0.0.1:8080"}/v1/stream`;

// open returns the address of a stream, which it creates if it is new.
export async function open(path, type = "text/plain") {
  const url = `${streams}/${path}`;
  await send(url, { method: "PUT", headers: { "Content-Type": type } });
  return url;
}

// write appends each token, and closes the stream. It ends early if somebody else closes or deletes the stream.
export async function write(url, tokens, type = "text/plain") {
  const writer = randomUUID(); // with a fixed name, the tokens of a second writer would count as repeated
  let n = 0;
  try {
    for await (const token of tokens) {
      if (token === "") continue;
      if (!(await append(url, token, writer, n, type)).ok) break;
      n++;
    }
  } finally {
    // As a producer, it does not close a stream that has replaced its own.
    await send(url, { method: "POST", headers: { ...numbered(writer, n), "Stream-Closed": "true" } });
  }
}

export const close = (url) => send(url, { method: "POST", headers: { "Stream-Closed": "true" } });

// append appends data, which is number n of its producer. The stream has it once, even if the
// request was repeated.
export function append(url, body, producer, n, type) {
  return send(url, { method: "POST", headers: { "Content-Type": type, ...numbered(producer, n) }, body });
}

const numbered = (producer, n) => ({ "Producer-Id": producer, "Producer-Epoch": 0, "Producer-Seq": n });

// read returns what is in the stream, and if it is live, also what comes until it is closed.
export async function* read(url, live) {
  for (let offset = "-1"; offset; ) {
    const { ok, text, headers } = await send(`${url}?offset=${offset}${live ? "&live=long-poll" : ""}`);
    if (!ok) throw new Error(`${url}: ${text}`);
    if (text) yield text;
    const end = headers.has("Stream-Closed") || (!live && headers.has("Stream-Up-To-Date"));
    offset = end ? null : headers.get("Stream-Next-Offset");
  }
}

// send repeats a request until the server is reachable and not overloaded. It throws if that can't help.
export async function send(url, options) {
  for (;;) {
    const answer = await fetch(url, options)
      .then(async (response) => ({ ok: response.ok, status: response.status, headers: response.headers, text: await response.text() }))
      .catch((error) => ({ status: 503, text: error.cause ?? error }));
    if (answer.ok || answer.status === 404 || answer.status === 409) return answer;
    const problem = `${url}: ${answer.status} ${answer.text}`;
    if (![408, 429, 502, 503, 504].includes(answer.status)) throw new Error(problem);
    console.error(problem);
    await sleep(1000);
  }
}
