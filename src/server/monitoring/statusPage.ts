/**
 * The page for people at `/`: members, roles, lag, throughput and the last events of a node.
 *
 * The page holds no data, so it needs no token. Its script reads `/status` and `/metrics`, asks for a token if they
 * need one, and keeps it in memory. It loads nothing from elsewhere, and shows everything as text.
 */
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { createHash } from "node:crypto"

const style = `
body { font: 15px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 50rem; padding: 0 1rem; color: #222; background: #fff }
h1 { font-size: 1.4rem } h2 { font-size: 1.1rem; margin-top: 2rem }
table { border-collapse: collapse; width: 100% } th, td { text-align: left; padding: .3rem .6rem; border-bottom: 1px solid #ccc }
td, li, dd { overflow-wrap: anywhere } dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1rem } dd { margin: 0 }
#problem { color: #a00 } [hidden] { display: none }
@media (prefers-color-scheme: dark) { body { color: #ddd; background: #181818 } th, td { border-color: #444 } #problem { color: #f88 } }
`

const script = `
const element = (id) => document.getElementById(id)
const cell = (name, text) => Object.assign(document.createElement(name), { textContent: String(text) })
const row = (texts) => { const tr = document.createElement("tr"); tr.append(...texts.map((text) => cell("td", text))); return tr }
let token
let before
const ask = async (path) => {
  const answer = await fetch(path, { headers: token === undefined ? {} : { authorization: "Bearer " + token }, cache: "no-store" })
  if (answer.status === 401) throw new TypeError("token")
  if (!answer.ok) throw new Error(path + " answered " + answer.status)
  return answer
}
const sumOf = (metrics, name) => metrics.split("\\n").filter((line) => line.startsWith(name))
  .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" "))), 0)
const show = (status, metrics) => {
  const now = { at: performance.now(), entries: status.commitIndex, requests: sumOf(metrics, "synod_http_requests_total") }
  const rate = (name) => before === undefined ? "-" : Math.max(0, (now[name] - before[name]) * 1000 / (now.at - before.at)).toFixed(1)
  document.title = status.node + ": " + status.role
  const facts = {
    node: status.node, role: status.role, leader: status.leader ?? "none", term: status.term,
    "committed log entries": status.commitIndex, "not applied yet": status.lag,
    "log entries a second": rate("entries"), "HTTP requests a second": rate("requests")
  }
  element("facts").replaceChildren(...Object.entries(facts).flatMap(([name, value]) => [cell("dt", name), cell("dd", value)]))
  element("members").replaceChildren(...status.members.map(({ lag, node, role }) =>
    row([node, node === status.leader ? "leader" : role, node === status.node ? status.lag : lag ?? "-"])))
  element("note").hidden = status.role === "leader"
  element("events").replaceChildren(...(status.events ?? []).toReversed().map(({ message, time }) => cell("li", time + "  " + message)))
  element("problem").textContent = status.problem ?? ""
  before = now
}
const refresh = async () => {
  try {
    const [status, metrics] = await Promise.all([ask("/status"), ask("/metrics")])
    show(await status.json(), await metrics.text())
    element("access").hidden = true
    element("content").hidden = false
  } catch (error) {
    const needsToken = error instanceof TypeError && error.message === "token"
    element("access").hidden = !needsToken
    element("content").hidden = needsToken
    element("problem").textContent = needsToken ? (token === undefined ? "" : "This token is not valid.") : "No answer: " + error.message
    if (needsToken) return
  }
  setTimeout(refresh, 2000)
}
element("access").addEventListener("submit", (event) => { event.preventDefault(); token = element("token").value.trim(); void refresh() })
void refresh()
`

export const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Synod node</title>
<style>${style}</style>
<h1>Synod node</h1>
<p id="problem" role="status"></p>
<form id="access" hidden>
<label>Token <input id="token" type="password" autocomplete="off" required></label> <button>Show</button>
</form>
<div id="content" hidden>
<dl id="facts"></dl>
<h2>Members</h2>
<table><thead><tr><th>Member</th><th>Role</th><th>Log entries behind</th></tr></thead><tbody id="members"></tbody></table>
<p id="note">Only the leader knows how far the others are.</p>
<h2>Last events</h2>
<ul id="events"></ul>
<p><a href="/docs">HTTP API</a></p>
</div>
<noscript>This page needs JavaScript. <code>synod admin status</code> shows the same.</noscript>
<script>${script}</script>
</html>
`

const hashOf = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`

const headers = {
  "cache-control": "no-store",
  "content-security-policy": `default-src 'none'; connect-src 'self'; form-action 'none'; frame-ancestors 'none'; ` +
    `base-uri 'none'; script-src ${hashOf(script)}; style-src ${hashOf(style)}`,
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff"
}

export const response = HttpServerResponse.text(page, { contentType: "text/html; charset=utf-8", headers })

/** Whether a request is for this page. */
export const isPage = (method: string, url: string): boolean =>
  (method === "GET" || method === "HEAD") && /^\/(\?|$)/.test(url)
