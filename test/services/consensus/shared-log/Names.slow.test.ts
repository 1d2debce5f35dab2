/** Processes that share the name of a node or of a cluster by mistake. */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { writeFileSync } from "node:fs"
import process from "node:process"
import * as MemoryLog from "synod/services/consensus/MemoryLog"
import * as SharedLog from "synod/services/consensus/SharedLog"
import { KeyValue } from "synod/services/KeyValue"
import * as LogConsensus from "synod/services/LogConsensus"
import { temporary } from "../../../storage/support.js"
import { story } from "./cluster.js"

const start = (engine: MemoryLog.MemoryLog, client: string, node = client, application?: string) =>
  KeyValue.layer.pipe(
    Layer.provide(LogConsensus.layer({ node, cluster: "shop", application })),
    Layer.provide(SharedLog.layerMemory(engine, client)),
    Layer.build,
    Effect.map((context) => Context.get(context, KeyValue))
  )

it.effect.each(["runs", "has ended", "never ran"])(
  "a process that was cut off stops only beside a successor of its name, which %s",
  (successor) =>
    story(
      Effect.gen(function*() {
        const engine = MemoryLog.make()
        const first = yield* start(engine, "first", "a")
        yield* engine.cut("first")
        yield* Effect.sleep("20 seconds")
        const second = Effect.tap(start(engine, "second", "a"), () => Effect.sleep("1 second"))
        if (successor === "has ended") yield* Effect.scoped(second)
        const survivor = successor === "runs" ? yield* second : first
        yield* engine.heal
        yield* Effect.sleep("20 seconds")
        yield* survivor.put("k", "1")
        if (survivor === first) return
        expect((yield* first.replica.status).problem).toContain("another process has taken the name \"a\"")
        expect(yield* Effect.flip(first.put("k", "2"))).toMatchObject({ reason: "Stopped" })
      }),
      200
    )
)

it.effect("a second package on a cluster is refused until an application is named, and a second process is not", () =>
  story(Effect.gen(function*() {
    const engine = MemoryLog.make()
    const script = process.argv[1]!
    yield* Effect.addFinalizer(() => Effect.sync(() => process.argv[1] = script))
    const startIn = (name: string, node: string, application?: string) =>
      Effect.gen(function*() {
        const folder = yield* temporary
        writeFileSync(`${folder}/package.json`, JSON.stringify({ name }))
        process.argv[1] = `${folder}/dist/${node}.js`
        yield* start(engine, node, node, application)
      })
    yield* startIn("billing", "a")
    const refusal = yield* Effect.flip(startIn("shipping", "b"))
    expect(refusal).toMatchObject({ _tag: "LogRefused", reason: "NameTaken" })
    expect(refusal.message).toContain("the data of the program \"billing\", and this is \"shipping\"")
    yield* startIn("billing", "c")
    yield* startIn("shipping", "d", "shop")
    yield* startIn("billing", "e", "shop")
  })))
