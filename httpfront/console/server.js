// Requests to the server, and parsing of JSON.

import { access } from "./access.js";

const inDoubt = " The message may have arrived. Publish it again: it is delivered only once.";

// exact parses JSON and, if the browser supports it, keeps numbers exactly as they are written.
export function exact(text) {
  if (!JSON.rawJSON) return JSON.parse(text);
  return JSON.parse(text, (_, value, context) => (typeof value === "number" ? JSON.rawJSON(context.source) : value));
}

// objectOf returns the JSON object in a text, or undefined.
export function objectOf(text) {
  try {
    const value = JSON.parse(text);
    return value !== null && typeof value === "object" && !Array.isArray(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

// ask sends a request, with the token if there is one, and returns the text of the answer. If the
// server refuses it, ask throws an error with the server's message and the status.
export async function ask(path, options) {
  const as = access.headers;
  let response, text;
  try {
    response = await fetch(path, { cache: "no-store", ...options, headers: { ...options?.headers, ...as } });
    text = await response.text();
  } catch {
    throw new Error(`The server does not answer.${options?.method === "POST" ? inDoubt : ""}`);
  }
  const why = response.ok ? "" : refusal(response, text);
  if (!options?.optional) access.update(as, response.status, why); // the page works without optional answers
  if (response.ok) return text;
  throw Object.assign(new Error(why), { status: response.status });
}

export function refusal(response, text) {
  try {
    const { error, message, outcome } = JSON.parse(text);
    const what = outcome === "unknown" ? inDoubt : outcome ? " It will not be delivered." : "";
    return `${message}${what} (${response.status} ${error})`;
  } catch {
    return `The server answered ${response.status}.`;
  }
}
