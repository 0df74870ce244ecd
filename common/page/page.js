// Keeps a live page current. The server has rendered it; this script takes over each part that changes, shows times in the
// reader's words, and says when the server is silent. Plain JavaScript, its types checked by `tsc` (tests/page).

const kReconnectMs = 1000;
const kSilentMs = 12_000; // the server sends a beat every 5 s
const kHungMs = 4_000; // facts older than that: its event loop stands still

/** Server's clock minus ours, in ms. */
let ahead = 0;
/** When the server was last heard, by performance.now(). */
let heardAt = performance.now();
/** Why what is shown may be out of date; "" if it is not. @type {string} */
let trouble = "";
/** The large lines as the server last showed them, while nobody vouches for them. @type {Map<Element, Element>} */
const doubted = new Map();
/** The title as the server last sent it, meanwhile. */
let knownTitle = "";
/** @type {EventSource | undefined} */
let source;
/** @type {number | undefined} */
let ticking;

/**
 * Makes the children of `shown` what those of `wanted` are, and keeps every element that can stay: focus, selection and
 * what the reader has unfolded survive.
 * @param {Node} shown
 * @param {Node} wanted
 */
function patchChildren(shown, wanted) {
  let at = shown.firstChild;
  for (const next of [...wanted.childNodes]) {
    if (at && at.nodeName === next.nodeName) {
      patchNode(at, next);
      at = at.nextSibling;
    } else {
      shown.insertBefore(document.importNode(next, true), at);
    }
  }
  while (at) {
    const gone = at;
    at = at.nextSibling;
    gone.parentNode?.removeChild(gone);
  }
}

/**
 * @param {Node} shown
 * @param {Node} wanted
 */
function patchNode(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  if (shown.tagName === "TIME" && sameTime(shown, wanted)) return; // showTimes() has written there
  for (const { name } of [...shown.attributes]) {
    if (!wanted.hasAttribute(name) && !(name === "open" && shown.tagName === "DETAILS")) shown.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  patchChildren(shown, wanted);
}

/**
 * @param {Element} a
 * @param {Element} b
 */
function sameTime(a, b) {
  return ["at", "since", "until", "ago"].every((kind) => a.getAttribute(`data-${kind}`) === b.getAttribute(`data-${kind}`));
}

/** "0.8 s", "42 s", "3 min", "2 h 5 min", "3 days". @param {number} ms */
function span(ms) {
  const seconds = Math.max(0, ms) / 1000;
  if (seconds < 10) return `${(Math.floor(seconds * 10) / 10).toFixed(1)} s`;
  if (seconds < 120) return `${Math.floor(seconds)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 120) return `${minutes} min`;
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${Math.floor(minutes / 1440)} days`;
}

/** @param {Date} date @param {number} age in ms */
function clock(date, age) {
  return age < 20 * 3_600_000 ? date.toLocaleTimeString([], { timeStyle: "medium" }) : date.toLocaleString();
}

/** Shows each <time> in words, and comes back when the first of them changes. */
function showTimes() {
  clearTimeout(ticking);
  const now = Date.now() + ahead;
  let next = Infinity;
  for (const time of document.querySelectorAll("time")) {
    const { at, since, until, ago } = time.dataset;
    const moment = Number(at ?? since ?? until ?? ago);
    const date = new Date(moment);
    const age = now - moment;
    time.title = date.toISOString(); // `holdfast backup restore --at` accepts this form.
    let text = clock(date, age);
    if (until !== undefined) {
      text = age < 0 ? `in ${span(-age)}` : "now";
      if (age < 0) next = Math.min(next, 100);
    } else if (since !== undefined || ago !== undefined) {
      text = since !== undefined ? `for ${span(age)}` : `${span(age)} ago`;
      next = Math.min(next, age < 10_000 ? 100 : age < 120_000 ? 1000 : 60_000);
    }
    if (time.textContent !== text) time.textContent = text;
  }
  if (next < Infinity && !document.hidden) ticking = setTimeout(showTimes, next);
}

/** Says at the top of the page why it may be out of date. @param {string} text "" if it is not */
function report(text) {
  if (text === trouble) return;
  trouble = text;
  const stale = /** @type {HTMLElement} */ (document.getElementById("stale"));
  stale.textContent = text;
  stale.hidden = text === "";
  document.body.classList.toggle("outdated", text !== "");
  if (text === "") trust();
  else doubt();
}

/** What the large line said was true when the server was last heard. It may be no more. */
function doubt() {
  const date = new Date(Date.now() + ahead - (performance.now() - heardAt));
  knownTitle ||= document.title;
  document.title = knownTitle.replace(/: [^:]*$/, ": unknown");
  for (const line of document.querySelectorAll(".now")) {
    const state = line.querySelector("strong");
    if (!state || doubted.has(line)) continue;
    doubted.set(line, /** @type {Element} */ (line.cloneNode(true)));
    line.className = "now unknown";
    state.textContent = "unknown";
    line.querySelector(".where")?.prepend("Last known: ");
    for (const gone of line.querySelectorAll(".since, .sign, .advice")) gone.remove();
    line.querySelector("h1")?.insertAdjacentHTML("afterend", '<p class="since"></p>');
    const since = line.querySelector(".since");
    if (since) since.textContent = `since ${clock(date, 0)}`;
  }
}

/** Shows the large lines again as they were. */
function trust() {
  for (const [line, known] of doubted) patchNode(line, known);
  doubted.clear();
  if (knownTitle) document.title = knownTitle;
  knownTitle = "";
}

/** @param {string} part @param {string} html */
function show(part, html) {
  if (part === "title") {
    document.title = html;
    knownTitle = "";
    return;
  }
  if (part === "now") trust();
  const shown = document.getElementById(part);
  if (shown) patchChildren(shown, new DOMParser().parseFromString(html, "text/html").body);
  showTimes();
}

function follow() {
  const path = document.body.dataset.live;
  if (!path || document.hidden || source) return;
  const opened = new EventSource(path);
  source = opened;
  opened.onmessage = ({ data }) => {
    heardAt = performance.now();
    const { part, html } = JSON.parse(data);
    show(part, html);
  };
  opened.addEventListener("beat", ({ data }) => {
    heardAt = performance.now();
    const beat = JSON.parse(data);
    ahead = beat.now - Date.now();
    report(beat.silent_ms > kHungMs ? `This process has been stalled for ${span(beat.silent_ms)}: the page is out of date` : "");
    showTimes();
  });
  opened.onerror = () => {
    report("The connection to the server is lost: this page is out of date");
    opened.close();
    source = undefined;
    setTimeout(returnToServer, kReconnectMs);
  };
}

/** Reloads if the server no longer has this page, or wants another password. */
async function returnToServer() {
  try {
    const answer = await fetch(document.body.dataset.live ?? "", { method: "HEAD", cache: "no-store" });
    if (answer.status === 404 || answer.status === 401) location.reload();
  } catch {
    // Not there yet: EventSource finds out as well.
  }
  follow();
}

// Nobody sees a hidden page, and browsers open only six connections to a server.
document.addEventListener("visibilitychange", () => {
  if (document.hidden) {
    source?.close();
    source = undefined;
    clearTimeout(ticking);
  } else {
    follow();
    showTimes();
  }
});

setInterval(() => {
  if (source && performance.now() - heardAt > kSilentMs) {
    report(`The server has not responded for ${span(performance.now() - heardAt)}`);
  }
}, 5000);

showTimes();
follow();
