/** A node on a shared log beside nodes of another version of Synod. */
import { Clock, Context, Effect, Layer, Option, Stream } from "effect"
import { KeyValue, LogConsensus, MemoryLog, SharedLog } from "synod"
import { ownVersion } from "synod/network/internal/version"
import { nameOf } from "synod/services/consensus/internal/shared-log/name"
import { encodeNote } from "synod/services/consensus/internal/shared-log/notes"
import { expect } from "vitest"
import { it } from "../../../simulated.js"
import { id, quiet } from "../../support.js"

const world = Effect.gen(function*() {
  const engine = MemoryLog.make()
  const open = (...parts: ReadonlyArray<string>) => engine.connect("old").open(nameOf("shop", ...parts))
  const notes = yield* open("key-value", "notes")
  const start = (node: string) =>
    KeyValue.layer.pipe(
      Layer.provide(LogConsensus.layer({ node, cluster: "shop" })),
      Layer.provide(Layer.succeed(SharedLog.SharedLog, engine.connect(node))),
      Layer.build,
      Effect.map((built) => Context.get(built, KeyValue.KeyValue))
    )
  /** Until the Scope closes, a node of a lower protocol holds its name and greets. It says no farewell. */
  const runOld = (node: string) =>
    Effect.gen(function*() {
      yield* (yield* open("", node)).campaign(node)
      const greet = notes.append([
        encodeNote({ _tag: "Greeting", from: id(node), protocol: ownVersion - 1, declaration: "", term: 0 })
      ])
      yield* greet
      yield* Effect.forkScoped(Effect.forever(Effect.delay(greet, "10 seconds")))
    })
  return { open, runOld, start }
})

const story = (name: string, body) =>
  it.sim(name, { seeds: 1 }, quiet(Effect.scoped(Effect.flatMap(world, (given) => Effect.gen(() => body(given))))))

story("does not start while one of them runs, and leaves the machine as it is", function*({ open, runOld, start }) {
  yield* runOld("old")
  const { message } = yield* Effect.flip(start("a"))
  expect(message).toMatch(/"old" runs another version of Synod.*Stop all nodes, then start them all with this version/)
  for (const part of ["commands", "schemas"]) expect(yield* (yield* open("key-value", part)).head).toBe(0)
})

story("starts after they were killed, without waiting for their next greetings", function*({ runOld, start }) {
  yield* Effect.scoped(Effect.forEach(["a", "b", "gone"], runOld))
  const begun = yield* Clock.currentTimeMillis
  const [a, b] = yield* Effect.forEach(["a", "b"], start, { concurrency: 2 })
  expect((yield* Clock.currentTimeMillis) - begun).toBeLessThan(10_000)
  yield* a.put("colour", "blue")
  expect(yield* b.get("colour")).toEqual(Option.some("blue"))
})

story("writes entries and snapshots at which they halt", function*({ open, start }) {
  const commands = yield* open("key-value", "commands")
  const { entries } = yield* Effect.scoped(
    Effect.flatMap(start("a"), (a) => Effect.andThen(a.put("colour", "blue"), commands.read(0, 100)))
  )
  expect(new Set(entries.map(({ data }) => data[0]))).toEqual(new Set([3]))
  const { pieces } = Option.getOrThrow(yield* commands.snapshot.load)
  expect(Option.getOrThrow(yield* Stream.runHead(pieces))[0]).toBe(3)
})
