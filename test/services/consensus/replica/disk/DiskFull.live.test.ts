/**
 * A member whose state is on a full disk stops with the reason. When there is room again, it continues with everything
 * that it confirmed.
 */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { spawnSync } from "node:child_process"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import process from "node:process"
import * as Network from "synod/network/Network"
import * as DiskKeyValue from "synod/services/DiskKeyValue"
import * as KeyValue from "synod/services/KeyValue"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { quiet } from "../../../support.js"

const mount = (...args: ReadonlyArray<string>) => spawnSync("mount", ["-t", "tmpfs", ...args]).status === 0

const start = (directory: string) =>
  Effect.map(
    Layer.build(DiskKeyValue.layer.pipe(
      Layer.provide(Raft.layer({ node: "a", nodes: ["a"], timeout: "1 minute" })),
      Layer.provide(Layer.merge(Storage.layerFile({ directory, segmentBytes: 262_144 }), Network.layerMemory()))
    )),
    (context) => Context.get(context, KeyValue.KeyValue)
  )

/** Puts values until one is refused. */
const fill = (store: KeyValue.KeyValueService) =>
  Effect.gen(function*() {
    for (let count = 0; count < 2_000; count++) {
      const answer = yield* Effect.result(store.put(`key ${count}`, `${count}`.padEnd(20_000)))
      if (Result.isFailure(answer)) return { count, error: answer.failure }
    }
    return yield* Effect.die(new Error("the disk has room for everything"))
  })

it.live.skipIf(process.getuid?.() !== 0)("a full disk", (context) =>
  quiet(Effect.gen(function*() {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), "synod-full-"))
    if (!mount("-o", "size=8m", "tmpfs", folder)) {
      fs.rmdirSync(folder)
      return context.skip("no file system can be mounted here")
    }
    yield* Effect.addFinalizer(() =>
      Effect.sync(() => {
        spawnSync("umount", ["-l", folder])
        fs.rmdirSync(folder)
      })
    )
    const directory = path.join(folder, "a")
    const { count, error, problem } = yield* Effect.scoped(Effect.gen(function*() {
      const store = yield* start(directory)
      const filled = yield* fill(store)
      const { problem } = yield* Effect.repeat(Effect.delay(store.replica.status, 10), {
        until: ({ role }) => role === "stopped"
      })
      return { ...filled, problem }
    }))
    expect(["OutcomeUnknown", "Unavailable"]).toContain(error._tag)
    expect(problem).toContain("ENOSPC")
    // a start may free some room, so it gets more than the whole disk holds
    const keys = Array.from({ length: 100 }, (_, i) => `more ${i}`)
    const again = yield* Effect.exit(Effect.scoped(
      Effect.flatMap(start(directory), (store) => Effect.forEach(keys, (key) => store.put(key, "y".repeat(100_000))))
    ))
    expect(again._tag).toBe("Failure")
    mount("-o", "remount,size=100m", "tmpfs", folder)
    const store = yield* start(directory)
    for (let i = 0; i < count; i++) {
      expect(yield* store.get(`key ${i}`)).toEqual(Option.some(`${i}`.padEnd(20_000)))
    }
    yield* store.put("last", "1")
  })))
