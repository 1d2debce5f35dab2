/** A process is killed while it holds a lock. */
import { describe, expect, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { spawn } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import * as NodeId from "synod/core/NodeId"
import * as FencedResource from "synod/services/FencedResource"
import { freePort } from "../../network/support.js"
import { programOf } from "../../program.js"
import type { Ports } from "./lockProcess.js"
import { lockNode, patiently, resource, write } from "./lockProcess.js"

const folder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-lock-"))),
  (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
)

/** Node c. `kill` ends when the process has. */
const holder = (folder: string, ports: Ports) =>
  Effect.acquireRelease(
    Effect.map(Effect.promise(() => programOf(new URL("holding.fixture.ts", import.meta.url))), (program) => {
      const args = [program, folder, ...Object.values(ports)]
      const child = spawn(process.execPath, args.map(String), { stdio: ["ignore", 2, 2] })
      const ended = new Promise<string | null>((resolve) => child.on("exit", (_, signal) => resolve(signal)))
      const kill = Effect.promise(() => {
        child.kill("SIGKILL")
        return ended
      })
      return { kill }
    }),
    ({ kill }) => kill
  )

describe("a holder whose process is killed", () => {
  it.live("law: the next client gets the lock; a late write changes only a resource that ignores tokens", () =>
    Effect.gen(function*() {
      const data = yield* folder
      const ports = { a: yield* freePort, b: yield* freePort, c: yield* freePort }
      const [{ locks, network }] = yield* Effect.all([lockNode("a", ports, data), lockNode("b", ports, data)], {
        concurrency: 2
      })
      const fenced = yield* FencedResource.make(0)
      let plain = 0
      // the write is in flight when its sender is killed, and arrives after the write of the next holder
      const late = yield* Deferred.make<ReturnType<typeof write.decode>>()
      const receive = (_: NodeId.NodeId, message: ReturnType<typeof write.decode>) =>
        void Deferred.doneUnsafe(late, Effect.succeed(message))
      yield* network.join({ node: NodeId.make("a"), channel: resource, codec: write, receive })

      const { kill } = yield* holder(data, ports)
      const old = yield* Deferred.await(late)
      const next = yield* Effect.forkChild(
        patiently(
          locks.withLock("x")(({ token }) =>
            Effect.gen(function*() {
              yield* fenced.run(token)((value) => value + 10)
              plain += 10
              return token
            })
          )
        )
      )
      yield* Effect.repeat(locks.inspect("x"), { until: ({ queue }) => queue.length === 1 })
      expect(yield* kill).toBe("SIGKILL")
      // LockFaults.slow.test.ts checks on virtual time how soon
      expect(yield* Fiber.join(next)).toBeGreaterThan(old.token)

      expect(yield* Effect.flip(fenced.run(old.token)(() => old.value))).toMatchObject({ _tag: "StaleToken" })
      plain = old.value
      expect([yield* fenced.get, plain]).toEqual([10, 1])
    }))
})
