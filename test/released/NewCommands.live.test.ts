/** Commands that Synod 0.1.0 does not know, in a cluster that still has a member of it. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { spawn } from "node:child_process"
import { once } from "node:events"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { freePort } from "../../benchmarks/harness/Ports.js"
import * as NodeId from "../../src/core/NodeId.js"
import { complete } from "../../src/server/config.js"
import { make } from "../../src/server/member.js"
import { run } from "../cli/support.js"
import { quiet } from "../services/support.js"
import { unpackNode } from "./support.js"

it.scopedLive(
  "a transaction is refused until the last member is upgraded; then the earlier release refuses the data",
  () =>
    quiet(Effect.gen(function*() {
      const folder = yield* Effect.acquireRelease(
        Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-new-commands-"))),
        (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
      )
      const ports = yield* Effect.promise(() => Promise.all([freePort(), freePort(), freePort()]))
      const peers = ports.map((port, i) => `${"abc"[i]}=127.0.0.1:${port}`).join(",")
      const optionsOf = (id: string) => ({
        id,
        listen: `127.0.0.1:${ports["abc".indexOf(id)]}`,
        peers,
        http: "127.0.0.1:0",
        data: join(folder, id)
      })
      const start = (id: string) => Effect.flatMap(complete(optionsOf(id), undefined, {}), make)
      const earlier = [
        unpackNode("7ab07b2", folder),
        "node",
        ...Object.entries(optionsOf("a")).flatMap(([k, v]) => [`--${k}`, v])
      ]
      const old = spawn(process.execPath, earlier, { stdio: "ignore" })
      const scope = yield* Scope.make()
      const [{ store }] = yield* Scope.extend(Effect.all([start("b"), start("c")], { concurrency: 2 }), scope)
      yield* store.put("a", "1", { timeout: "30 seconds" })
      const transaction = { success: [{ _tag: "Put", key: "b", value: "2" }] } as const
      assert.deepInclude(yield* Effect.flip(store.transact(transaction)), {
        reason: "Unsupported",
        nodes: [NodeId.make("a")]
      })
      assert.isEmpty((yield* store.replica.status).rollbackObstacles)
      old.kill("SIGTERM")
      yield* Effect.promise(() => once(old, "exit"))
      const upgraded = yield* Scope.extend(start("a"), scope)
      const { revision } = yield* Effect.retry(store.transact(transaction), { times: 200 })
      assert.strictEqual(revision, 2)
      assert.deepInclude(Option.getOrThrow(yield* store.entry("a")), { value: "1", modRevision: 2 })
      assert.lengthOf((yield* store.replica.status).rollbackObstacles!, 1)
      // the other two are a majority, so only this read shows that its data have the transaction
      assert.deepInclude(Option.getOrThrow(yield* upgraded.store.entry("b")), { value: "2" })
      yield* Scope.close(scope, Exit.void)
      const back = yield* Effect.promise(() => run(process.execPath, earlier))
      assert.strictEqual(back.status, 2, back.stderr)
    }))
)
