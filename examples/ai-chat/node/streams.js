import { setTimeout as sleep } from "node:timers/promises";

export const streams = `${process.env.PARLOR ?? "http://127.0.0.1:8080"}/v1/stream`;

// open returns the address of a stream, which it creates if it is new.
export async function open(path, type = "text/plain") {
  const url = `${streams}/${path}`;
  await send(url, { method: "PUT", headers: { "Content-Type": type } });
  return url;
}

// write appends each token, and closes the stream. It ends early if somebody else closes the stream.
export async function write(url, tokens, type = "text/plain") {
  let n = 0;
  try {
    for await (const token of tokens) {
      if (token !== "" && !(await append(url, token, "writer", n++, type)).ok) break;
    }
  } finally {
    await close(url);
  }
}

export const close = (url) => send(url, { method: "POST", headers: { "Stream-Closed": "true" } });

// append appends data, which is number n of its producer. The stream has it once, even if the
// request was repeated.
export function append(url, body, producer, n, type) {
  const headers = { "Content-Type": type, "Producer-Id": producer, "Producer-Epoch": 0, "Producer-Seq": n };
  return send(url, { method: "POST", headers, body });
}

// read returns what is in the stream, and if it is live, also what comes until it is closed.
export async function* read(url, live) {
  for (let offset = "-1"; offset; ) {
    const { text, headers } = await send(`${url}?offset=${offset}${live ? "&live=long-poll" : ""}`);
    if (text) yield text;
    const end = headers.has("Stream-Closed") || (!live && headers.has("Stream-Up-To-Date"));
    offset = end ? null : headers.get("Stream-Next-Offset");
  }
}

// send repeats a request until the server is reachable and not overloaded.
export async function send(url, options) {
  for (;;) {
    try {
      const response = await fetch(url, options);
      const { ok, status, headers } = response;
      const text = await response.text();
      if (ok || status === 404 || status === 409) return { ok, status, headers, text };
      console.error(`${url}: ${status} ${text}`);
    } catch (error) {
      console.error(`${url}: ${error.cause ?? error}`);
    }
    await sleep(1000);
  }
}
