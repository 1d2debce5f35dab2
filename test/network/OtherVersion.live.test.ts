/** Nodes with different protocol numbers refuse each other, and tell their operator what to do. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { createHmac } from "node:crypto"
import { foundationOf } from "../../src/cluster/internal/foundation.js"
import type { Plan } from "../../src/cluster/internal/settings/plan.js"
import { frame } from "../../src/network/internal/tcp/frame.js"
import { ownVersion } from "../../src/network/internal/version.js"
import { logged } from "./logged.js"
import { a, at, b, freePort, serviceOf, tcp, text, until } from "./support.js"
import { createServer, hello, identity, listener, quick, raw } from "./tcpSupport.js"

/** The bytes of a REFUSAL for `wrong-version` are the same in every release. */
const refusal = frame(Uint8Array.of(4, 0))

const remedy = "runs another version of Synod. Stop all nodes, and start them all with the same version"

const helloOf = (version: number, secret = identity.secret): Uint8Array => {
  const signed = Buffer.from(hello({}).subarray(0, -32))
  signed.writeUInt16BE(version, 5)
  return frame(Buffer.concat([signed, createHmac("sha256", secret).update("synod hello\0").update(signed).digest()]))
}

/** Listens like a node of another version, and counts the connections that it has refused. */
const refusing = (port: number) =>
  Effect.gen(function*() {
    const seen = { refused: 0 }
    const server = createServer((socket) => {
      socket.on("error", () => {})
      socket.once("data", () => socket.end(refusal, () => seen.refused++))
    })
    yield* Effect.acquireRelease(
      Effect.callback<void>((resume) => void server.listen(at(port), () => resume(Effect.void))),
      () => Effect.callback<void>((resume) => void server.close(() => resume(Effect.void)))
    )
    return seen
  })

describe("a node of another version", () => {
  it.live("is refused when it dials, and is named once if it knows the secret", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const { network, port } = yield* Effect.provide(listener(), logged(lines))
      for (const bytes of [helloOf(3), helloOf(ownVersion - 1), helloOf(ownVersion + 1), helloOf(3, "other")]) {
        assert.deepStrictEqual(yield* raw(port, bytes), Buffer.from(refusal))
      }
      assert.strictEqual((yield* network.stats).dropped["wrong-version"], 4)
      assert.deepStrictEqual(lines, [
        `WARN a wrong-version: network: wrong-version (a ${remedy})`,
        `WARN unknown wrong-version: network: wrong-version (a node that has connected ${remedy})`
      ])
    }))

  it.live("is logged once and is the first problem of the node that dials it, until it has been replaced", () =>
    Effect.gen(function*() {
      const ports = { a: yield* freePort, b: yield* freePort }
      const lines: Array<string> = []
      const life = yield* Scope.make()
      const seen = yield* Scope.provide(refusing(ports.b), life)
      const network = yield* Effect.provide(serviceOf(tcp(a, ports, quick)), logged(lines))
      const endpoint = yield* network.join({ node: a, codec: text, receive: () => {} })
      // without a folder, the node touches nothing
      const plan = { id: a, hasNoFolder: true, store: { _tag: "Single", data: "unused" } } as unknown as Plan
      const { services } = yield* foundationOf(plan, network)
      yield* until(() => seen.refused >= 5)
      assert.deepStrictEqual(lines, [`WARN b wrong-version: network: wrong-version (b ${remedy})`])
      assert.deepStrictEqual(services.health().problems, [`b ${remedy}`])
      assert.deepStrictEqual([endpoint.reachable(b), endpoint.isAbsent!(b)], [false, false])

      yield* Scope.close(life, Exit.void)
      yield* serviceOf(tcp(b, ports, quick))
      yield* until(() => endpoint.reachable(b))
      assert.notInclude(services.health().problems.join(), remedy)
    }))
})
