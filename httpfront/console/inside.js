// What the room has inside, requests to its code, and the nodes of the cluster.

/**
 * Page is what these parts need of the rest of the console.
 * @typedef {object} Page
 * @property {{headers: Record<string, string>}} access
 * @property {{room: string, kind: string}} place
 * @property {(place: Page["place"]) => boolean} isDurable
 * @property {(path: string, options: {optional: boolean}) => Promise<string>} ask
 * @property {(tag: string, className?: string, text?: string) => HTMLElement} make
 * @property {(el: HTMLElement, ...children: HTMLElement[]) => void} fill
 *
 * @typedef {object} Inspection
 * @property {string} owner
 * @property {string[]} replicas
 * @property {{name: string, at: string, failures?: number}[]} alarms
 * @property {{name: string, running: boolean}[]} work
 * @property {{id: string, user?: string, client?: string, node: string}[]} subscribers
 * @property {{key: string, text?: string, base64?: string}[]} values
 * @property {boolean} [moreValues]
 *
 * @typedef {object} Members
 * @property {unknown} cluster
 * @property {{name: string, state: string, zone?: string, leader?: boolean, problem?: string}[]} members
 * @property {{name: string, awaited?: boolean}[]} [absent]
 */

/** @param {string} id */
const element = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
const valueOf = (id) => /** @type {HTMLInputElement} */ (element(id)).value;

/**
 * insideOf returns the functions that fill these parts of the page.
 * @param {Page} page
 */
export function insideOf({ access, place, isDurable, ask, make, fill }) {
  /** @type {Record<string, string> | undefined} */
  let denied; // headers that have no right to the list of nodes

  /**
   * urlOf returns the URL of a path below the current room.
   * @param {string} path may have a query
   */
  function urlOf(path) {
    return `rooms/${encodeURIComponent(place.room)}/${path}${path.includes("?") ? "&" : "?"}${new URLSearchParams({ kind: place.kind })}`;
  }

  /** @type {(name: string, text: string) => HTMLElement} */
  const row = (name, text) => {
    const li = make("li");
    li.append(make("span", "name", name), make("span", "muted", text));
    return li;
  };

  // refreshInside loads what the room has, while that part of the page is open.
  async function refreshInside() {
    const part = /** @type {HTMLDetailsElement} */ (element("inside"));
    part.hidden = isDurable(place);
    if (!part.open || part.hidden) return;
    const url = urlOf("inspect");
    /** @type {HTMLElement[]} */
    let rows = [];
    let note = "";
    try {
      /** @type {Inspection} */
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
      note = /** @type {Error} */ (err).message;
    }
    if (url !== urlOf("inspect")) return; // another room is open by now
    fill(element("inside-list"), ...rows);
    element("inside-note").textContent = note;
  }

  // sendRequest sends the request of the form to the room's code, and shows the answer.
  async function sendRequest() {
    const method = valueOf("request-method");
    const body = method === "GET" ? "" : valueOf("request-body");
    const headers = { ...access.headers, ...(/^\s*[[{]/.test(body) && { "Content-Type": "application/json" }) };
    try {
      const url = urlOf(`fetch/${valueOf("request-path").trim().replace(/^\//, "")}`);
      const response = await fetch(url, { method, headers, body: body || undefined, cache: "no-store" });
      element("request-answer").textContent = `${response.status}\n${await response.text()}`;
    } catch {
      element("request-answer").textContent = "The server does not answer.";
    }
    refreshInside();
  }

  // refreshNodes loads the nodes. A single server has no such list.
  async function refreshNodes() {
    const as = access.headers;
    if (denied === as) return;
    try {
      /** @type {Members} */
      const { cluster, members, absent = [] } = JSON.parse(await ask("members", { optional: true }));
      const away = new Set(absent.map((node) => node.name));
      element("nodes").hidden = !cluster;
      fill(element("node-list"),
        ...members.filter((m) => !away.has(m.name)).map((m) => row(m.name, [m.state, m.zone, m.leader && "leader", m.problem].filter(Boolean).join(", "))),
        ...absent.map((node) => row(node.name, node.awaited ? "absent, and rooms wait for it" : "absent")));
    } catch (err) {
      const { status } = /** @type {{status?: number}} */ (err);
      if (status === 401 || status === 403) denied = as;
      element("nodes").hidden = true;
    }
  }

  return { refreshInside, refreshNodes, sendRequest };
}
