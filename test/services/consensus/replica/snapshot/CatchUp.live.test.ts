/**
 * Three nodes over TCP and files. One loses its disk, and receives a large state in pages while the others serve
 * clients.
 */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { freePort, tcp } from "../../../../network/support.js"
import { id, names, quiet } from "../../../support.js"

const value = (i: number) => `value ${i} `.repeat(2_000)

it.live(
  "a node that lost its disk catches up from the pages of another one, under load",
  () =>
    quiet(Effect.gen(function*() {
      const outer = yield* Effect.scope
      const directory = fs.mkdtempSync(path.join(os.tmpdir(), "synod-catch-up-"))
      yield* Effect.addFinalizer(() => Effect.sync(() => fs.rmSync(directory, { recursive: true, force: true })))
      const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort }
      const start = (node: typeof names[number]) =>
        Effect.gen(function*() {
          const scope = yield* Scope.fork(outer, "sequential")
          const built = yield* Layer.buildWithScope(
            KeyValue.KeyValue.layer.pipe(
              Layer.provide(Raft.layer({ node, nodes: names, snapshotEvery: 4, pagedImageBytes: 65_536 })),
              Layer.provide(Storage.layerFile({ directory: (name) => path.join(directory, name) })),
              Layer.provide(tcp(id(node), ports))
            ),
            scope
          )
          return { store: Context.get(built, KeyValue.KeyValue), stop: Scope.close(scope, Exit.void) }
        })
      const [a, , c] = yield* Effect.all([start("a"), start("b"), start("c")], { concurrency: "unbounded" })
      for (let i = 0; i < 100; i++) yield* a.store.put(`key ${i}`, value(i))
      yield* c.stop
      fs.rmSync(path.join(directory, "c"), { recursive: true })
      const writing = yield* Effect.forkChild(Effect.forever(a.store.put("clock", "tick")))
      const again = yield* start("c")
      const { applied } = yield* a.store.replica.status
      while ((yield* again.store.replica.status).applied < applied) yield* Effect.sleep(20)
      yield* Fiber.interrupt(writing)
      const files = fs.readdirSync(path.join(directory, "c"), { recursive: true })
      assert.match(files.join(), /pages/)
      for (const i of [0, 50, 99]) {
        assert.deepStrictEqual(yield* again.store.get(`key ${i}`, { level: "stale" }), Option.some(value(i)))
      }
    }))
)
