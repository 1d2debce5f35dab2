/** The page at `/`, in a browser. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Http from "node:http"
import type { AddressInfo } from "node:net"
import { Tokens } from "synod/cluster/http/tokens"
import * as NodeId from "synod/core/NodeId"
import { EventLog } from "synod/server/monitoring/eventLog"
import { chromium, skipped, visit } from "../lab/explorer/chromium.js"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"
import { serve } from "./serverSupport.js"

const tokens = [{ name: "probe", token: "probe-probe-probe", grants: [] }]

const hostile = NodeId.make(`<img/src=x/onerror=document.title="run">`)

it.live("the page needs no token, holds no data, and may load nothing", () =>
  quiet(Effect.gen(function*() {
    const { ask } = yield* serveStore({}, { tokens: Result.getOrThrow(Tokens.parse(JSON.stringify(tokens))) })
    const page = yield* ask("GET", "/")
    assert.strictEqual(page.status, 200)
    assert.include(page.headers.get("content-security-policy"), "default-src 'none'; connect-src 'self'")
    assert.notMatch(page.text, /(src|href)="(?!\/docs")/)
    assert.strictEqual((yield* ask("POST", "/")).status, 401)
    assert.strictEqual((yield* ask("GET", "/status")).status, 401)
  })))

describe.skipIf(chromium === undefined)(`the status page in Chromium${skipped}`, () => {
  it.live("shows the members and their lag, and escapes names", () =>
    quiet(Effect.gen(function*() {
      const { control, port } = yield* serve()
      control.status = {
        ...control.status,
        members: [...control.status.members, { node: hostile, role: "learner" }],
        problem: `<b>no majority</b>`
      }
      const { console, dom } = yield* Effect.promise(() => visit(`http://127.0.0.1:${port}/`))
      assert.deepEqual(console, [])
      assert.include(dom, "<title>a: leader</title>")
      assert.include(dom, "<td>b</td><td>voter</td><td>3</td>")
      assert.include(dom, `<td>&lt;img/src=x/onerror=document.title="run"&gt;</td><td>learner</td>`)
      assert.include(dom, "&lt;b&gt;no majority&lt;/b&gt;")
      assert.match(dom, /<li>\S+ {2}a leads term 3<\/li>/)
      assert.match(dom, /<dt>HTTP requests a second<\/dt><dd>\d+\.\d<\/dd>/)
    })))

  it.live("asks for a token, and shows the data with a valid one", () =>
    quiet(Effect.gen(function*() {
      const { origin } = yield* serveStore({}, { tokens: Result.getOrThrow(Tokens.parse(JSON.stringify(tokens))) })
      const asked = yield* Effect.promise(() => visit(origin))
      assert.match(asked.dom, /<form id="access">/)
      assert.match(asked.dom, /<div id="content" hidden="">/)
      // imitates a person who enters a token: this server adds a script to the page, and forwards everything else
      const typing = (token: string) => `<script>
        const type = () => {
          observer.disconnect()
          element("token").value = "${token}"
          element("access").requestSubmit()
        }
        const observer = new MutationObserver(type)
        // the page may have asked for the token before this script runs
        if (element("access").hidden) observer.observe(element("access"), { attributeFilter: ["hidden"] })
        else type()
      </script>`
      const visited = (token: string) =>
        Effect.gen(function*() {
          const server = yield* Effect.acquireRelease(
            Effect.callback<Http.Server>((resume) => {
              const proxy = Http.createServer((request, answer) => {
                const { authorization = "" } = request.headers
                void fetch(`${origin}${request.url}`, { headers: { authorization } }).then(async (found) => {
                  const text = await found.text()
                  answer.writeHead(found.status, { "content-type": found.headers.get("content-type") ?? "" })
                  answer.end(request.url === "/" ? text + typing(token) : text)
                })
              })
              proxy.listen(0, "127.0.0.1", () => resume(Effect.succeed(proxy)))
            }),
            (server) => Effect.sync(() => server.close())
          )
          return yield* Effect.promise(() => visit(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`))
        })
      assert.include((yield* visited("probe-probe-probe")).dom, "<td>a</td><td>leader</td><td>0</td>")
      const wrong = yield* visited("another-token-of-16")
      assert.include(wrong.dom, "This token is not valid.")
      assert.match(wrong.dom, /<form id="access">/)
    })))
})

it("events report changes of the leader and of the members", () => {
  const log = new EventLog()
  const status = (leader: string | undefined, term: number, roles: Record<string, string>) =>
    log.see({ leader, term, members: Object.entries(roles).map(([node, role]) => ({ node, role })) } as never, 0)
  status(undefined, 0, {})
  status("a", 1, { a: "voter", b: "voter" })
  status("a", 1, { a: "voter", b: "voter", c: "learner" })
  status("b", 2, { b: "voter", c: "voter" })
  status("b", 2, { b: "voter", c: "voter" })
  assert.deepEqual(log.events.map(({ message }) => message), [
    "a leads term 1",
    "c joined as a learner",
    "b leads term 2",
    "c is a voter",
    "a was removed"
  ])
})
