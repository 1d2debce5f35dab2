/** The client in a page whose origin also serves the node, as behind a reverse proxy. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { build } from "esbuild"
import * as Http from "node:http"
import type * as Net from "node:net"
import { fileURLToPath } from "node:url"
import { chromium, skipped, visit } from "../../lab/explorer/chromium.js"
import { quiet } from "../../services/support.js"
import { serveStore } from "../realStore.js"

const root = fileURLToPath(new URL("../../..", import.meta.url))

const program = `
  import { FetchHttpClient } from "effect/http"
  import { Effect, Layer, Option, Stream } from "effect"
  import { Client } from "./src/client.js"

  const use = Effect.gen(function*() {
    yield* Client.put("colour", "blue")
    const colour = Option.getOrNull(yield* Client.get("colour"))
    const token = yield* Client.withLock("page", (lock) => Effect.succeed(lock.token))
    const seen = yield* Stream.runHead(Client.watch({ key: "colour", from: 1 }))
    return { colour, token, seen: Option.getOrNull(seen) }
  })
  const client = Client.layer({ endpoints: [location.origin] })
  Effect.runPromise(use.pipe(Effect.provide(Layer.provide(client, FetchHttpClient.layer)))).then(
    JSON.stringify,
    String
  ).then((body) => fetch("/report", { method: "POST", body }))
`

/** A program for browsers. The bundler refuses what only Node.js has. */
const bundle = Effect.promise(() =>
  build({
    stdin: { contents: program, resolveDir: root, loader: "js" },
    bundle: true,
    write: false,
    platform: "browser",
    format: "iife",
    logLevel: "silent"
  })
).pipe(Effect.map(({ outputFiles }) => outputFiles[0]!.text))

/** Serves the page, holds its picture until the page has reported, and passes everything else on to the node. */
const serve = (script: string, port: number) => {
  let report = ""
  let release = () => {}
  const reported = new Promise<void>((resolve) => {
    release = resolve
  })
  const server = Http.createServer((request, response) => {
    if (request.url === "/") {
      response.setHeader("content-type", "text/html")
      response.end("<!doctype html><img src=\"/picture\"><script src=\"/script.js\"></script>")
    } else if (request.url === "/script.js") response.end(script)
    else if (request.url === "/picture") reported.then(() => response.end())
    else if (request.url === "/report") {
      request.setEncoding("utf8").on("data", (text) => {
        report += text
      }).on("end", () => {
        response.end()
        release()
      })
    } else {
      const { headers, method, url: path } = request
      const passed = Http.request({ host: "127.0.0.1", port, method, path, headers }, (answer) => {
        response.writeHead(answer.statusCode!, answer.headers)
        answer.pipe(response)
      })
      response.on("close", () => passed.destroy())
      request.pipe(passed.on("error", () => response.destroy()))
    }
  })
  return Effect.acquireRelease(
    Effect.callback<{ readonly port: number; readonly report: () => string }>((resume) => {
      server.listen(
        0,
        "127.0.0.1",
        () => resume(Effect.succeed({ port: (server.address() as Net.AddressInfo).port, report: () => report }))
      )
    }),
    () => Effect.sync(() => server.close().closeAllConnections())
  )
}

describe(`a client in a browser${skipped}`, () => {
  it.live.skipIf(chromium === undefined)("writes, reads, locks and watches", () =>
    quiet(Effect.gen(function*() {
      const node = yield* serveStore()
      const { port, report } = yield* serve(yield* bundle, node.port)
      const { console } = yield* Effect.promise(() => visit(`http://127.0.0.1:${port}/`, "load"))
      assert.match(report(), /^\{/, console.join("\n"))
      const { colour, seen, token } = JSON.parse(report())
      assert.strictEqual(colour, "blue")
      assert.isAbove(token, 0)
      assert.deepEqual(seen, { revision: 1, events: [{ _tag: "Put", key: "colour", value: "blue" }] })
    })))
})
