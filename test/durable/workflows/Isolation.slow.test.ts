/** An activity has a fiber and a Scope of its own. */
import { it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Activity } from "effect/workflow"
import { AsyncLocalStorage } from "node:async_hooks"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { expectOwnContexts } from "../../embedding/requests.js"
import { alone } from "../actors/bank.js"
import { body, finish, story } from "./office.js"

const endings = {
  Success: Effect.void,
  Failure: Effect.fail("no"),
  Timeout: Effect.never
}

for (const [name, ending] of Object.entries(endings)) {
  story(`its fibers and its Scope end before the next one begins: ${name}`, function*({ host, log, step }) {
    const execute = Effect.gen(function*() {
      yield* Effect.addFinalizer((exit) => Effect.delay(Effect.sync(() => log.push(exit._tag)), 10))
      yield* Effect.forkChild(Effect.onInterrupt(Effect.never, () => Effect.sync(() => log.push("child"))))
      yield* Effect.delay(ending, 10)
    })
    const a = yield* host(
      "a",
      body(function*() {
        yield* Effect.ignore(Effect.timeout(Activity.make({ name: "one", error: Schema.String, execute }), 1_000))
        return yield* step("two")
      })
    )
    yield* a.run(finish())
    expect(log).toEqual(["child", name === "Success" ? name : "Failure", "two"])
  })
}

// The simulator calls timers and promises in its own context, so this test needs the real event loop. It waits for no time.
it.live("no activity sees the AsyncLocalStorage of a caller, or of whoever ends its wait", () =>
  Effect.gen(function*() {
    const storage = new AsyncLocalStorage()
    const seen = []
    const look = Effect.sync(() => void seen.push(storage.getStore()))
    const wokenByEve = Effect.callback((resume) =>
      void storage.run("eve", () => setImmediate(() => resume(Effect.void)))
    )
    const layer = body(function*() {
      yield* look
      yield* Activity.make({ name: "one", execute: Effect.asVoid(Effect.all([look, wokenByEve, look])) })
      yield* look
      return "done"
    })
    yield* Effect.provide(
      Effect.flatMap(
        Effect.context(),
        (context) =>
          Effect.promise(() => storage.run("ann", () => Effect.runPromise(Effect.provide(finish(), context))))
      ),
      Layer.provideMerge(layer, alone([ActorWorkflows.engine()]))
    )
    expect(seen).toEqual(Array(4).fill(undefined))
  }))

it.live("callers keep their AsyncLocalStorage while they wait for their results", () => {
  const turn = Effect.callback((resume) => void setImmediate(() => resume(Effect.void)))
  const layer = body(function*() {
    yield* Activity.make({ name: "one", execute: turn })
    return "done"
  })
  return Effect.provide(
    expectOwnContexts(() => Effect.succeed(finish)),
    Layer.provideMerge(layer, alone([ActorWorkflows.engine()]))
  )
})
