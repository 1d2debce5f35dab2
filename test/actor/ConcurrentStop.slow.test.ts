/** Independent actors stop concurrently, and dependent ones in order. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { isDone, local, pass, scribe } from "./instances.js"

/** Behaviours that need a second to stop, and record their end. */
const slow = () => {
  const ended: Array<string> = []
  const named = (name: string) =>
    scribe([], name, { stopping: () => Effect.delay(Effect.sync(() => void ended.push(name)), "1 second") })
  /** Returns the actors that end in each second of a stop. */
  const waves = (stop: Effect.Effect<void, never, ActorSystem.ActorSystem>) =>
    Effect.gen(function*() {
      const fiber = yield* Effect.forkChild(stop)
      const all: Array<string> = []
      while (!(yield* isDone(fiber))) {
        yield* Effect.replicateEffect(pass(0), 5)
        yield* pass("1 second")
        if (ended.length > 0) all.push(`${ended.length} ${[...new Set(ended.splice(0))]}`)
      }
      return all
    })
  return { named, waves }
}

describe("law 60: independent actors stop concurrently", () => {
  it.effect("the top-level actors of a closing system", () =>
    Effect.gen(function*() {
      const { named, waves } = slow()
      const scope = yield* Scope.make()
      const context = yield* Layer.buildWithScope(ActorSystem.layerLocal({ within: "3 seconds" }), scope)
      yield* Effect.provide(Effect.replicateEffect(ActorSystem.spawn(named("a")), 30), context)
      expect(yield* Effect.provide(waves(Scope.close(scope, Exit.void)), context)).toEqual(["1 a", "29 a"])
    }))

  it.effect("the routees of a pool", () =>
    Effect.gen(function*() {
      const { named, waves } = slow()
      const pool = yield* Router.pool(named("a"), { size: 3, strategy: "round-robin" })
      expect(yield* waves(ActorSystem.stop(pool))).toEqual(["3 a"])
    }).pipe(local))

  it.effect("many children with one behaviour; the children before and after them keep their order", () =>
    Effect.gen(function*() {
      const { named, waves } = slow()
      const names = ["store", "store", ...Array.from({ length: 20 }, () => "session"), "listener"]
      const parent = yield* ActorSystem.spawn(scribe([], "parent", {
        initial: (_, self) => Effect.as(Effect.orDie(Effect.forEach(names, (name) => self.spawn(named(name)))), 0)
      }))
      expect(yield* waves(ActorSystem.stop(parent))).toEqual(["1 listener", "20 session", "1 store", "1 store"])
    }).pipe(local))

  it.effect("but never children that restart together", () =>
    Effect.gen(function*() {
      const { named, waves } = slow()
      const children = Array.from({ length: 17 }, (_, i) => ({ id: `${i}`, behavior: named("stage") }))
      const { ref } = yield* ActorSystem.spawnGroup(Supervision.group({ strategy: "rest-for-one", children }))
      expect(yield* waves(ActorSystem.stop(ref))).toHaveLength(17)
    }).pipe(local))
})
