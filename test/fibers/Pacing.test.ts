/** A gate puts off the fibers of an effect when they continue after a wait. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { surrounded } from "synod/fibers/Surroundings"
import { settle } from "../virtualTime.js"

const makeGate = () => {
  const deferred: Array<() => void> = []
  const gate = {
    isClosed: false,
    isOpen: () => !gate.isClosed,
    defer: (task: () => void) => void deferred.push(task),
    open: () => {
      gate.isClosed = false
      for (const task of deferred.splice(0)) task()
    }
  }
  return gate
}

const waits = {
  "a latch": (latch) => latch.await,
  "a promise": (latch) => Effect.promise(() => Effect.runPromise(latch.await)),
  "a child": (latch) => Effect.flatMap(Effect.forkChild(latch.await), Fiber.join)
}

describe("a paced fiber", () => {
  for (const [name, wait] of Object.entries(waits)) {
    it.live(`that has waited for ${name} continues only when the gate opens`, () =>
      Effect.gen(function*() {
        const [gate, latch, seen] = [makeGate(), yield* Latch.make(), []]
        const run = (name) => Effect.map(wait(latch), () => seen.push(name))
        const fiber = yield* Effect.forkChild(surrounded(run("paced"), { gate }))
        yield* Effect.andThen(Effect.forkChild(run("free")), settle)
        gate.isClosed = true
        yield* Effect.andThen(latch.open, settle)
        expect(seen).toEqual(["free"])
        gate.open()
        yield* Fiber.join(fiber)
        expect(seen).toEqual(["free", "paced"])
      }))
  }
})
