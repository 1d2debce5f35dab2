/** A client notices that its engine has gone back to an older copy, whatever the others have done since. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { Buffer } from "node:buffer"
import * as Choice from "synod/core/Choice"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import type { Log, SharedLogService } from "synod/services/consensus/SharedLog"
import { SharedLog } from "synod/services/consensus/SharedLog"
import * as EtcdLog from "synod/services/EtcdLog"
import { binaries, start } from "../../../../benchmarks/suites/commit/postgres.js"
import { clientOf, runScript } from "../../../network/postgresClient.js"
import { scaled } from "../../../scale.js"
import { quiet } from "../../support.js"
import { etcdServer, isInstalled } from "./etcdServer.js"
import { postgres } from "./postgres.js"

interface Engine {
  readonly service: SharedLogService
  /** Copies a log. Returns the effect that restores the copy. */
  readonly backUp: (log: Log) => Effect.Effect<Effect.Effect<unknown, unknown>, unknown>
}

const serviceOf = <E>(layer: Layer.Layer<SharedLog, E>) => Effect.map(Layer.build(layer), Context.get(SharedLog))

const inMemory = Effect.sync((): Engine => {
  const memory = MemoryLog.make()
  return { service: memory.connect(""), backUp: (log) => Effect.map(log.head, (head) => memory.goBack(log.name, head)) }
})

const inPostgres = Effect.gen(function*() {
  const server = yield* Effect.acquireRelease(Effect.promise(() => start()), ({ stop }) => Effect.sync(stop))
  const sql = yield* clientOf("own", server.port)
  const each = (text: string) =>
    runScript(sql, ["log", "entry", "snapshot", "piece"].map((table) => text.replaceAll("@", table)).join(";"))
  const backUp = () =>
    Effect.as(
      each("DROP TABLE IF EXISTS old_@; CREATE TABLE old_@ AS TABLE synod.@"),
      each("DELETE FROM synod.@; INSERT INTO synod.@ TABLE old_@")
    )
  return { service: yield* serviceOf(postgres(server, { timeout: "20 seconds" })), backUp }
})

const inEtcd = Effect.gen(function*() {
  const { ask, url } = yield* etcdServer(["--unsafe-no-fsync"])
  const backUp = ({ name }: Log) => {
    const [key, range_end] = ["/", "0"].map((end) => Buffer.from(`synod/${name}${end}`).toString("base64"))
    return Effect.map(ask("/v3/kv/range", { key, range_end }), (answer) => {
      const { kvs = [] } = answer as { readonly kvs?: ReadonlyArray<{ readonly key: string; readonly value: string }> }
      const success = kvs.map(({ key, value }) => ({ request_put: { key, value } }))
      return Effect.andThen(ask("/v3/kv/deleterange", { key, range_end }), ask("/v3/kv/txn", { success }))
    })
  }
  return { service: yield* serviceOf(EtcdLog.layer({ endpoints: url, timeout: "20 seconds" })), backUp }
})

const data = new Uint8Array([1])
const save = (log: Log, position: number) => log.snapshot.save({ position, pieces: Stream.make(data) })

const story = ({ backUp, service }: Engine, seed: number) =>
  Effect.scoped(Effect.gen(function*() {
    const choice = Choice.random(seed)
    const open = service.open(`log${seed}`)
    const [writer, other, reader, loader, early] = yield* Effect.all([open, open, open, open, open])
    /** Appends a few entries, and sometimes compacts all of them. */
    const write = (log: Log, least: number) =>
      Effect.gen(function*() {
        for (let left = least + choice.below(3, "appends"); left > 0; left--) {
          const { positions } = yield* log.append(choice.below(2, "entries") === 0 ? [data] : [data, data])
          if (choice.below(2, "compacts") === 0) continue
          yield* Effect.andThen(save(log, positions.at(-1)!), log.compact(positions.at(-1)!))
        }
        return yield* log.head
      })
    yield* write(writer, 0)
    const kept = yield* write(other, 0)
    yield* early.read(kept, 1)
    const restore = yield* backUp(other)
    const before = yield* write(writer, 0)
    const seen = (yield* writer.append([data])).positions[0]!
    yield* reader.read(before, 1)
    yield* save(writer, seen)
    yield* loader.read(seen, 1)
    const isLost = seed % 4 !== 0
    if (isLost) yield* restore
    yield* write(other, 3 * (seed % 3))
    const outcomes = (log: Log, position: number) =>
      Effect.forEach(
        [save(log, position + 100), log.append([data]), log.head, log.read(position, 1)].slice(
          isLost && log !== early ? 0 : 1
        ),
        (use: Effect.Effect<unknown, { readonly _tag: string }>) =>
          Effect.match(use, { onSuccess: () => false, onFailure: ({ _tag }) => _tag === "LogWentBack" })
      )
    for (const [who, log] of Object.entries({ writer, reader, loader })) {
      expect([seed, who, ...new Set(yield* outcomes(log, seen))]).toEqual([seed, who, isLost])
    }
    expect([seed, ...new Set(yield* outcomes(early, kept))]).toEqual([seed, false])
  }))

const engines: ReadonlyArray<readonly [string, boolean, Effect.Effect<Engine, unknown, Scope.Scope>]> = [
  ["memory", true, inMemory],
  ["PostgreSQL", binaries() !== undefined, inPostgres],
  ["etcd", isInstalled, inEtcd]
]

for (const [name, isThere, engine] of engines) {
  describe.skipIf(!isThere)(`a log in ${name} that goes back`, () => {
    it.live("law: exactly the clients that saw a lost entry are refused, in each request", () =>
      quiet(
        Effect.flatMap(engine, (running) =>
          Effect.forEach(
            Array.from({ length: scaled(4) }, (_, seed) => seed),
            (seed) => story(running, seed)
          ))
      ))
  })
}
