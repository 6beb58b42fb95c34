// Draws the identifiers, settings and figures at the bottom of the page. It uses the helpers of app.js.
"use strict";

const known = (value, format = String) => value ? format(value) : "–";
const onOff = on => on === undefined ? "unknown" : on ? "on" : "off";

function expiry(at) {
  const left = (Date.parse(at) - now) / 1000;
  return left > 0 ? `in ${span(left)}` : "expired";
}

function details({details: d, status: s, members}) {
  const tls = d.client_tls === d.peer_tls ? onOff(d.client_tls) : d.client_tls ? "clients only" : "peers only";
  const certificates = members.some(m => m.expires);
  show("details", el("h2", "Details"),
    el("dl.figures",
      figure("Cluster ID", known(d.cluster_id)),
      figure("Revision", known(d.revision, count)),
      figure("Keys", d.keys === undefined ? "–" : count(d.keys)),
      figure("Raft term", known(d.term)),
      figure("Leader changes, last hour", `${d.leader_changes}`),
      figure("quorate", d.version)),
    el("dl.figures",
      figure("TLS", tls),
      figure("etcd authentication", onOff(d.auth)),
      s.store_url && [figure("Backup encryption", onOff(d.encrypts)), figure("Backup signing", onOff(d.signs))],
      figure("Store", s.store_url || "none")),
    table(["Node", "Member ID", "quorate", "Raft index", "WAL fsync", "DB commit", "DB in use", "Free disk", certificates && "Certificate expires"],
      members.map(m => [m.label, known(m.member_id), known(m.quorate_version), known(m.index || m.last_heard?.raft_index, count),
        known(m.usage?.wal_fsync, duration), known(m.usage?.commit, duration),
        m.in_use ? `${bytes(m.in_use)} of ${bytes(m.db_size)}` : "–", known(m.free, bytes), certificates && known(m.expires, expiry)])));
}
