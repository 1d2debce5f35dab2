/** Members with tokens, HTTPS, and TLS between them, as `synod node` runs them. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import * as Https from "node:https"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { serve } from "synod/cli/internal/node/serve"
import { readText } from "synod/cluster/input/files"
import { complete, parseFile } from "synod/server/config"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { authority, member } from "../network/certificates.js"
import { quiet } from "../services/support.js"

const token = "operator-operator"

const ask = (port: number, method: string, path: string, body = "", authorization = `Bearer ${token}`) =>
  Effect.callback<string>((resume) => {
    const options = { port, method, path, headers: { authorization }, agent: false, ca: authority }
    const request = Https.request({ ...options, checkServerIdentity: () => undefined }, (answer) => {
      let text = ""
      answer.setEncoding("utf8").on("data", (chunk: string) => {
        text += chunk
      }).on("end", () => resume(Effect.succeed(`${answer.statusCode} ${text}`)))
    })
    request.on("error", ({ message }) => resume(Effect.succeed(message))).end(body)
  })

const temporary = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-secured-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)

it.live("members with tokens, HTTPS and TLS connections form a cluster", () =>
  quiet(Effect.gen(function*() {
    const folder = yield* temporary
    const write = (name: string, text: string) => {
      writeFileSync(join(folder, name), text)
      return join(folder, name)
    }
    const [a, b, ofA, ofB] = yield* Effect.promise(() => Promise.all([freePort(), freePort(), freePort(), freePort()]))
    const [cert, key] = [write("cert.pem", member.cert), write("key.pem", member.key)]
    const settings = {
      peers: { a: `127.0.0.1:${ofA}`, b: `127.0.0.1:${ofB}` },
      tokensFile: write("tokens.json", JSON.stringify([{ name: "operator", token, grants: [{ role: "admin" }] }])),
      tlsCertFile: cert,
      tlsKeyFile: key,
      memberCertFile: cert,
      memberKeyFile: key,
      memberCaFile: write("ca.pem", authority)
    }
    for (const [id, http] of [["a", a], ["b", b]] as const) {
      const own = { id, listen: settings.peers[id], http: `127.0.0.1:${http}`, data: join(folder, id) }
      const content = yield* parseFile("node.json", JSON.stringify({ ...settings, ...own }))
      yield* Effect.forkScoped(Effect.scoped(serve(yield* complete({}, { name: "node.json", content }, {}))))
    }
    const ready = ask(b, "GET", "/health/ready")
    yield* Effect.repeat(Effect.tap(ready, Effect.sleep(50)), { until: (text) => text.startsWith("200") })
    assert.strictEqual(yield* ask(a, "PUT", "/kv/x", "1"), `200 {"key":"x"}`)
    assert.strictEqual(yield* ask(b, "GET", "/kv/x"), `200 {"key":"x","value":"1"}`)
    assert.include(yield* ask(b, "GET", "/kv/x", "", "Bearer of-something-else"), "401")
  })))

it.live("a member whose certificate is missing does not start, and names only that file", () =>
  quiet(Effect.gen(function*() {
    const folder = yield* temporary
    const [file, listen] = [join(folder, "absent.pem"), `127.0.0.1:${yield* Effect.promise(() => freePort())}`]
    const given = { id: "a", listen, peers: `a=${listen}`, http: "127.0.0.1:0", data: join(folder, "a") }
    const content = { memberCertFile: file, memberKeyFile: file, memberCaFile: file }
    const refusal = yield* Effect.flip(serve(yield* complete(given, { name: "node.json", content }, {})))
    assert.strictEqual(refusal._tag, "BadInput")
    assert.strictEqual(refusal.message, (yield* Effect.flip(readText(file))).message)
  })))
