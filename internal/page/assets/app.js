// Draws /page/state once a second. Every value becomes a text node; none is parsed as HTML.
"use strict";

const STALE_SECONDS = 10; // of the agent's last round, or of a read of the store
const $ = id => document.getElementById(id);

// el("p.a.b", ...children) makes <p class="a b">. Empty and false children are left out.
function el(spec, ...children) {
  const [tag, ...classes] = spec.split(".");
  const e = document.createElement(tag);
  e.classList.add(...classes);
  e.append(...children.flat(Infinity).filter(Boolean));
  return e;
}

// show replaces only the children that differ, so that selected text survives an update.
function show(id, ...children) {
  const next = el("div", children);
  $(id).hidden = !next.hasChildNodes();
  patch($(id), next);
}

function patch(old, next) {
  const children = [...next.childNodes];
  children.forEach((child, i) => {
    const was = old.childNodes[i];
    if (was?.open && child.tagName === "DETAILS" && (old.tagName !== "LI" || was.firstChild.isEqualNode(child.firstChild))) child.open = true;
    if (!was) old.append(child);
    else if (was.isEqualNode(child)) return;
    else if (was.cloneNode().isEqualNode(child.cloneNode())) patch(was, child);
    else was.replaceWith(child);
  });
  while (old.childNodes.length > children.length) old.lastChild.remove();
}

const count = n => n.toLocaleString("en");
const amount = n => n < 10 ? `${+n.toFixed(n < 0.1 ? 2 : 1)}` : count(Math.round(n));
const duration = ns => ns < 1e9 ? `${amount(ns / 1e6)} ms` : `${amount(ns / 1e9)} s`;
const plural = (n, word) => `${count(n)} ${word}${n === 1 ? "" : "s"}`;
const capital = text => text.charAt(0).toUpperCase() + text.slice(1);
const sentence = text => text.startsWith("etcd") ? text : capital(text);

// pasteable completes a command, so that it reaches this cluster. A local one takes a node's own settings.
// Under TLS a command needs the operator's own certificate, which the page cannot name. On a node it finds everything.
function pasteable(command, local, agent) {
  if (agent) return `${agent.startsWith("http://") ? "" : "sudo "}${command} --agent=${agent.split("://")[1]}`;
  const asksAgent = !local && new RegExp(state.agent_command).test(command);
  if (asksAgent && state.agent.startsWith("http://")) return `${command} --agent=${state.agent.slice("http://".length)}`;
  return local || asksAgent || new RegExp(`${state.store_command}|${state.node_command}`).test(command) ? `sudo ${command}` : command;
}

// prose is for an agent's sentences, in which backticks mark code.
const prose = (text = "") => text.split(/`([^`]+)`/).map((part, i) => i % 2 ? el("code", pasteable(part)) : part);

function bytes(n) {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  let i = 0;
  for (; n >= 1024 && i < units.length - 1; i++) n /= 1024;
  return `${+n.toFixed(n < 10 ? 1 : 0)} ${units[i]}`;
}

function span(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 120) return `${s} s`;
  if (s < 7200) return `${Math.floor(s / 60)} min`;
  return s < 172800 ? `${Math.floor(s / 3600)} h` : `${Math.floor(s / 86400)} days`;
}

// Ages count from the agent's clock, so a wrong clock in the browser does not change them.
let now = 0;
const ago = at => `${span((now - Date.parse(at)) / 1000)} ago`;
const stamp = at => new Date(at).toISOString().slice(0, 19).replace("T", " ");
const clock = at => stamp(at).slice(0, 10) === stamp(now).slice(0, 10) ? stamp(at).slice(11) : stamp(at);

const figure = (label, value) => el("div", el("dt", label), el("dd", value));
const note = (tone, ...text) => el(`p.note.${tone}`, text.map(part => typeof part === "string" ? prose(part) : part));

// table shows each row as a block of labelled cells on a narrow screen. A column whose cells are false is left out.
function table(heads, rows) {
  const labelled = (cell, i) => (cell.dataset.label = heads[i], cell);
  const row = (tag, cells) => el("tr", cells.map((c, i) => c !== false && labelled(el(tag, c), i)));
  return el("div.wide", el("table", row("th", heads), rows.map(cells => row("td", cells))));
}

function bar(tone, fraction) {
  const fill = el("span");
  fill.style.width = `${Math.min(100, 100 * fraction).toFixed(1)}%`;
  return el(`div.bar.${tone}`, fill);
}

function canLose(kind, spread) {
  return spread && (spread.can_lose ? `It can lose any ${kind}.` : `It cannot lose ${kind} ${spread.critical.join(" or ")}.`);
}

const runningVoter = n => ["voter", "leader"].includes(n.role) && (n.vouched || !["silent", "down", "stalled", "not checked"].includes(n.health));

// headline puts the backups first, for a cluster that someone else runs.
function headline({headline: h}) {
  $("headline").className = h?.tone ?? "";
  show("headline", h && [
    el("h1", capital(h.verdict)),
    h.cause && note(h.tone, capital(h.cause)),
    h.restore && el("p", capital(h.restore), ".", h.loss && ` A restore ${h.loss}.`)]);
  const pair = $("backups").parentNode, next = $(h ? "members" : "details");
  if (pair.nextElementSibling !== next) next.before(pair);
}

function health({status: s, since, warnings}) {
  const tone = {healthy: "good", degraded: "warn"}[s.state] || "bad";
  const tolerance = tone === "bad" ? "As far as this agent can see, the cluster cannot serve requests."
    : s.backup_only && !s.quorum_proven ? "Quorum is not checked."
    : s.unchecked_voters ? `The cluster has quorum. Not checked: ${plural(s.unchecked_voters, "voter")}.`
    : s.failure_tolerance > 0 ? `The cluster can lose ${plural(s.failure_tolerance, "voter")} and keep quorum.`
    : "The next voter failure loses quorum.";
  $("health").className = tone;
  show("health",
    el("div.verdict",
      s.backup_only ? el("h2", `Cluster: ${s.state}`) : el("h1", capital(s.state)),
      tone !== "good" && since && el("p.since", capital(since)),
      el("p", [tolerance, canLose("zone", s.zones), canLose("region", s.regions)].filter(Boolean).join(" ")),
      s.stores && el("p.muted", `Store ${s.stores.store}, copy ${s.stores.copy}.`,
        s.stores.copy_lag !== undefined && ` The copy is ${Math.round(s.stores.copy_lag / 1e9)} s behind.`),
      s.lock && note("warn", `${s.lock.holder} paused maintenance until ${clock(s.lock.expires)} UTC: ${s.lock.reason}`),
      s.tls_conversion && note("warn", `Converting to TLS, stage ${s.tls_conversion.stage}. Clients may still connect in plain text; quorate status lists them.`),
      warnings?.map(text => note("warn", sentence(text)))),
    el("dl.figures",
      tone === "bad" ? figure("Running voters", `${s.nodes.filter(runningVoter).length} of ${s.voters}`)
        : figure("Healthy voters", `${s.healthy_voters + s.vouched_voters} of ${s.voters}`),
      figure("Can lose", tone === "bad" || s.unchecked_voters ? "–" : `${s.failure_tolerance}`),
      figure("Leader", s.leader || "–"),
      figure("Epoch", `${s.epoch || "–"}`)));
}

// commandLine wraps between words only, so that no flag is split.
const commandLine = text => el("pre", text.split(" ").map((word, i) => [i > 0 && " ", el("span", word)]));

// nextStep highlights the first safe action of the most urgent finding, and plays down those that can lose data.
function nextStep({actions}, isUrgent) {
  const first = isUrgent && actions.find(a => !a.risky);
  return actions.map(a => el(a === first ? "div.action.first" : a.risky ? "div.action.risky" : "div.action",
    el("p", prose(a.text)), a.error && el("p.detail", prose(a.error)), a.command && commandLine(pasteable(a.command, a.local, a.agent))));
}

function finding(f, index, total) {
  const section = f.next.section;
  return el("article.finding",
    el("div.title", el("h2", total > 1 && `${index + 1}. `, f.summary), f.code && el("code", f.code)),
    f.details?.map(text => el("p.detail", prose(text))),
    f.effect && [el("h3", "What it means"), el("p", f.effect)],
    el("h3", "Next step"), nextStep(f.next, index === 0),
    el("p.muted", "Runbook: ", Object.assign(el("a", section.replace(/.*\/|\.md/g, "")), {href: "page/" + section})));
}

function findings({findings: all, status, node}) {
  const drawn = all.map((f, i) => finding(f, i, all.length));
  const onNode = drawn.some(f => f.textContent.includes("sudo quorate "));
  $("findings").className = status.state === "no quorum" ? "bad" : "warn";
  show("findings", drawn, onNode && el("p.muted", `Run commands with sudo on a node, such as ${node}.`));
}

function roll({status: {roll: r}, members}) {
  const turns = members.filter(m => m.turn);
  const done = turns.filter(m => m.turn === "done").length;
  const words = {waits: ["waiting", "info"], restarts: ["restarting", "warn"], done: ["done", "good"], failed: ["failed", "bad"]};
  show("roll", r && [
    el("h2", `Rolling ${r.kind}`, r.to && ` to etcd ${r.to}`, r.state !== "open" && ` ${r.state}`),
    el("p", `Ordered by ${r.ordered_by}`, r.reason && `: ${r.reason}`),
    r.why && note("bad", r.why),
    turns.length > 0 && [
      bar("good", done / turns.length),
      el("p.turns", el("span.muted", `${done} of ${turns.length} done`),
        turns.map(m => el(`span.pill.${words[m.turn][1]}`, `${m.name}: ${words[m.turn][0]}`)))]]);
}

// pageLink is the node's address, as a link to its own status page if that is another one.
// A browser that sees this page without TLS, through `quorate status --web`, has no certificate for it.
function pageLink({address, agent_url: url}) {
  const opens = location.protocol === "https:" ? /^https?:\/\// : /^http:\/\//;
  return opens.test(url) && url !== state.agent ? Object.assign(el("a", address), {href: url + "/", title: "This node's status page"}) : address;
}

// waiting is a member that runs on its data, and lacks only the others.
const waiting = m => m.health === "no leader" && !m.damage && !m.peer_rejects;

function member(m) {
  const heard = m.health !== "silent";
  const tone = ["idle", "not checked"].includes(m.health) ? "info" : m.health === "healthy" ? (m.ails || m.alarms ? "warn" : "good") : m.vouched || waiting(m) ? "warn" : "bad";
  const used = m.quota > 0 ? m.db_size / m.quota : 0;
  return el(`article.member.${tone}`,
    el("div.title", el("h4", m.label), el(m.role === "leader" ? "span.role.leader" : "span.role", m.role),
      el(`span.pill.${tone}`, !heard ? "unresponsive" : waiting(m) ? "running, no leader" : m.health)),
    el("p.muted", pageLink(m), m.etcd_version && ` · etcd ${m.etcd_version}`),
    m.db_size > 0 && [
      el("div.row",
        el("span", `DB ${bytes(m.db_size)}`, m.quota > 0 && el("span.muted", ` of ${bytes(m.quota)}`)),
        el("span", el("span.muted", "lag "), m.knows_lag ? m.raft_index_lag.toLocaleString("en") : "–")),
      m.quota > 0 && bar(used > 0.9 ? "bad" : used > 0.75 ? "warn" : "good", used)],
    m.heard && el("p", capital(m.heard)),
    el("p.doing", prose(m.doing)),
    m.problems?.map(text => note("bad", text)),
    m.advice && note("info", el("strong", "Next: "), m.advice));
}

function members({members: all}) {
  const zones = [...new Set(all.map(m => m.zone))].sort();
  show("members", el("h2", "Members"), el("div.zones", zones.map(zone =>
    el(zones.length > 1 ? "div.zone" : "div.zone.only",
      (zone || zones.length > 1) && el("h3", zone ? `Zone ${zone}` : "Zone unknown"),
      el("div.cards", all.filter(m => m.zone === zone).map(m => member(m)))))));
}

// timeline draws the restorable range, and a mark for each snapshot in it.
function timeline(range, snapshots) {
  const from = Date.parse(range.from), length = Math.max(1, Date.parse(range.to) - from);
  const marks = snapshots.filter(s => Date.parse(s.at) > from - 1000).map(s => {
    const mark = el("span");
    mark.style.left = `${Math.min(100, 100 * Math.max(0, Date.parse(s.at) - from) / length).toFixed(1)}%`;
    return mark;
  });
  return [
    el("p", "Any moment in this range can be restored:"),
    el("div.timeline", marks),
    el("div.row", el("span", bound(range.from)), el("span", bound(range.to)))];
}

// bound keeps the fraction of a second that the agent could not round away.
const bound = at => at.replace("T", " ").replace("Z", "");

function restorable(store, all, d) {
  return [
    store.range ? [timeline(store.range, all), store.current && unshipped(d.unshipped)]
      : el("p", !all.length ? "There is no snapshot yet."
        : store.reported ? "No stored log follows the newest snapshot." : "No leader has reported yet what can be restored."),
    (store.others || []).map(text => el("p.muted", `Restorable: ${text}`)),
    store.outdated && el("p.muted", `The leader last reported this ${ago(store.reported)}.`),
    (store.gaps || []).map(text => note("warn", capital(text)))];
}

// unshipped explains why the range does not reach the present.
function unshipped(age) {
  if (age === undefined) return null;
  return age > 0 ? el(age > 10e9 ? "p.note.warn" : "p.muted", `Writes of the last ${amount(Math.max(0.1, age / 1e9))} s are not in the store yet.`)
    : el("p.muted", "Every write is in the store. The range ends at the last one.");
}

function backups({store, status: s, details: d, headline: h}) {
  if (!store) return show("backups", el("h2", "Backups"), el("p.muted", "This cluster has no store, so it has no backups. Set ", el("code", "--store"), "."));
  const trouble = store.error || store.waiting > STALE_SECONDS && `no answer for ${span(store.waiting)}`;
  const all = store.snapshots || [], shown = all.slice(0, 5);
  show("backups", el("h2", "Backups", el("span.aside", store.read_at && `store read ${ago(store.read_at)}`)),
    trouble && note("warn", store.read_at ? "This list is stale. " : "", `Cannot read the store: ${trouble}`),
    store.unreadable > 0 && note("bad", `Unreadable: ${plural(store.unreadable, "snapshot")}.`),
    !store.read_at ? !trouble && el("p.muted", "Reading the store…") : [
      restorable(store, all, h ? s : d),
      el("dl.figures",
        figure("Snapshots", `${all.length}`),
        figure("Newest", all.length ? ago(all[0].at) : "–"),
        figure("Restore test", store.test ? `passed ${ago(store.test.at)}` : "none passed yet")),
      all.length > 0 && el("table",
        el("tr", ["Taken (UTC)", "Revision", "Size", ""].map(h => el("th", h))),
        shown.map(b => el("tr", el("td", clock(b.at)), el("td", `${b.revision}`), el("td", bytes(b.size)),
          el("td", b.tested && el("span.pill.good", "tested"), b.epoch !== s.epoch && el("span.pill.info", `epoch ${b.epoch}`))))),
      all.length > shown.length && el("p.muted", `${all.length - shown.length} more, back to ${stamp(all.at(-1).at)} UTC`)]);
}

function events({events: all}) {
  show("events", el("h2", "Recent events", el("span.aside", "UTC")),
    el("ol", all.map(e => el(`li.${e.tone}`, el("time", clock(e.at)),
      e.more ? el("details", el("summary", e.text), el("p.muted", e.more)) : el("span", e.text)))));
}

let state = null, received = 0, failure = "";

// ownName is the cluster's name, unless that is the default, which only repeats the product's.
const ownName = () => state.status.cluster === "quorate" ? "" : state.status.cluster;

function freshness() {
  const silent = (performance.now() - received) / 1000;
  let why = "";
  if (!state) why = failure && `The agent does not answer (${failure}).`;
  else if (failure) why = `Stale: the agent on ${state.node} does not answer (${failure}). This data is ${span(silent + state.age)} old. Try another node's page.`;
  else if (state.age > STALE_SECONDS) why = `Stale: the agent on ${state.node} is busy, and last looked at the cluster ${span(state.age)} ago.`;
  show("stale", why);
  document.body.classList.toggle("stale", why !== "");
  if (!state) return;
  $("live").textContent = `${why ? "stale" : "live"} · seen from ${state.node}`;
  document.title = `${state.status.cluster}: ${why ? "stale" : state.headline?.verdict ?? state.status.state}${ownName() && " · quorate"}`;
}

async function get(path) {
  const answer = await fetch(path, {signal: AbortSignal.timeout(5000)});
  if (!answer.ok) throw new Error(`HTTP ${answer.status}`);
  return answer.json();
}

const cause = e => e.name === "TimeoutError" ? "timeout" : e.name === "TypeError" ? "no connection" : e.message;

// follow draws a slower part every 5 s, while the page is visible and live.
async function follow(path, draw, failed) {
  const due = state && !failure && !document.hidden;
  const answer = due && await get(path).catch(e => failed(cause(e)));
  setTimeout(follow, due ? 5000 : 250, path, draw, failed);
  if (answer) draw(answer);
}

async function poll() {
  try {
    state = await get("page/state");
    received = performance.now();
    failure = "";
  } catch (e) {
    failure = cause(e);
  }
  setTimeout(poll, document.hidden ? 5000 : 1000);
  freshness();
  if (failure) return;
  now = Date.parse(state.status.at);
  $("cluster").textContent = ownName();
  for (const draw of [headline, health, findings, roll, members, backups, events, details]) draw(state);
  document.querySelector("main").hidden = false;
}

poll();
follow("page/history", charts, () => {}); // the last charts stay, and the page turns stale
follow("v1/top", load, loadFailed);
