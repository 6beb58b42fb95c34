// Draws /page/history. It uses the helpers of app.js.
"use strict";

const GAP_MS = 25000; // points are 10 s apart; a longer step is time in which the agent recorded nothing

function svg(tag, attributes, ...children) {
  const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
  e.append(...children);
  return e;
}

// trace is an SVG path in a 100 by 100 box. Each run of known values starts with a move, and a single value is a dot.
function trace(points, key, from, top) {
  let last = -Infinity;
  return points.map(p => {
    const at = Date.parse(p.at), joined = at - last <= GAP_MS;
    last = p[key] === undefined ? -Infinity : at;
    if (p[key] === undefined) return "";
    const xy = `${(100 * (at - from) / (now - from)).toFixed(1)} ${(100 - 100 * p[key] / top).toFixed(1)}`;
    return joined ? `L${xy}` : `M${xy}h0`;
  }).join("");
}

// chart draws one or two lines, each given as [key, label], on an axis that starts at zero.
function chart(title, points, from, format, ...lines) {
  const values = lines.flatMap(([key]) => points.map(p => p[key])).filter(v => v !== undefined);
  const top = Math.max(0, ...values), newest = points.at(-1);
  const current = key => newest?.[key] !== undefined && now - Date.parse(newest.at) <= GAP_MS ? format(newest[key]) : "–";
  return el("figure",
    el("figcaption", el("strong", title), lines.map(([key, label], i) => el(`span.key.line${i}`, `${label} ${current(key)}`))),
    el("div.plot", el("div.axis.aside", el("span", top > 0 && format(top)), el("span", "0")), svg("svg", {viewBox: "0 0 100 100", preserveAspectRatio: "none", role: "img", "aria-label": title},
      ...lines.map(([key], i) => svg("path", {class: `line${i}`, d: trace(points, key, from, top || 1)})).reverse())),
    el("div.row.aside", el("span", `${span((now - from) / 1000)} ago`), el("span", values.length ? `peak ${format(top)}` : "no data yet"), el("span", "now")));
}

function charts(points) {
  // The axis grows to an hour, so that a new agent's few points fill it.
  const minutes = points.length ? Math.ceil((now - Date.parse(points[0].at)) / 60000) : 0;
  const from = now - 60000 * Math.min(60, Math.max(2, minutes));
  points = points.filter(p => Date.parse(p.at) >= from);
  show("charts", el("h2", "Last hour", el("span.aside", "all members")), el("div.plots",
    chart("Latency", points, from, duration, ["latency", "request"], ["fsync", "WAL fsync"]),
    chart("Requests", points, from, n => `${amount(n)}/s`, ["rate", "total"]),
    chart("Database", points, from, bytes, ["size", "size"], ["in_use", "in use"])));
}
