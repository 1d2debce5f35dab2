/** An engine without room refuses appends, keeps what it has confirmed, and continues when there is room again. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmdirSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import type { Log } from "synod/services/consensus/SharedLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { quiet } from "../../support.js"
import { etcdServer, isInstalled } from "./etcdServer.js"
import { postgres } from "./postgres.js"

const open = <E>(engine: Layer.Layer<SharedLog, E>) =>
  Effect.flatMap(Layer.build(engine), (context) => Context.get(context, SharedLog).open("log"))

const numbered = (number: number, size: number): Uint8Array => {
  const data = new Uint8Array(size)
  new DataView(data.buffer).setUint32(0, number)
  return data
}

/** Appends until the engine refuses. Returns how many entries it has confirmed. */
const fill = (log: Log, size: number) =>
  Effect.gen(function*() {
    for (let count = 0; count < 1_000; count++) {
      const answer = yield* Effect.result(log.append([numbered(count, size)]))
      if (Result.isFailure(answer)) return { count, error: answer.failure }
    }
    return yield* Effect.die(new Error("the engine has room for everything"))
  })

/** The numbers of all entries. */
const numbers = (log: Log) =>
  Effect.gen(function*() {
    const found: Array<number> = []
    const head = yield* log.head
    for (let from = 0; from < head;) {
      const page = yield* log.read(from, 100)
      for (const { data } of page.entries) found.push(new DataView(data.buffer, data.byteOffset).getUint32(0))
      from = page.through
    }
    return found
  })

const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)

describe("a full disk", () => {
  it.live.skipIf(!isInstalled)("of etcd", () =>
    quiet(Effect.gen(function*() {
      const { ask, url } = yield* etcdServer(["--quota-backend-bytes", "4000000"])
      const log = yield* open(EtcdLog.layer({ endpoints: url, timeout: "20 seconds" }))
      const { count, error } = yield* fill(log, 500_000)
      expect(error).toMatchObject({ _tag: "LogUnavailable" })
      expect(error.message).toContain("space exceeded")
      expect(yield* numbers(log)).toEqual(upTo(count))
      yield* ask("/v3/maintenance/alarm", { action: "DEACTIVATE", alarm: "NOSPACE" })
      expect(yield* Effect.isSuccess(log.append([new Uint8Array(4)]))).toBe(false) // there is still no room
    })))

  const mount = (...args: ReadonlyArray<string>) => spawnSync("mount", ["-t", "tmpfs", ...args]).status === 0
  const isPossible = binaries() !== undefined && process.getuid?.() === 0

  it.live.skipIf(!isPossible)("of PostgreSQL", (context) =>
    quiet(Effect.gen(function*() {
      const folder = mkdtempSync(join(tmpdir(), "synod-full-"))
      if (!mount("-o", "size=80m,mode=755", "tmpfs", folder)) {
        rmdirSync(folder)
        return context.skip("no file system can be mounted here")
      }
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          spawnSync("umount", ["-l", folder])
          rmdirSync(folder)
        })
      )
      const server = yield* Effect.acquireRelease(
        Effect.promise(() => start({ folder })),
        (server) => Effect.sync(() => server.stop())
      )
      const log = yield* open(postgres(server, { timeout: "20 seconds" }))
      const { count, error } = yield* fill(log, 1_000_000)
      expect(["LogOutcomeUnknown", "LogUnavailable"]).toContain(error._tag)
      expect(count).toBeGreaterThan(5)
      mount("-o", "remount,size=300m", "tmpfs", folder)
      const isUp = yield* Effect.isSuccess(log.head)
      if (!isUp) server.restart() // the server stops when there is no room for its own log
      const next = numbered(count, 4)
      yield* Effect.retry(log.append([next]), { times: 20 })
      const found = yield* numbers(log)
      expect(found.filter((number) => number < count)).toEqual(upTo(count))
    })))
})
