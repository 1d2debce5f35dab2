import { expect, it } from "@effect/vitest"
import { Effect, FiberRef, Layer } from "effect"
import { alone } from "./bank.js"
import { call, puppet } from "./stage.js"

it.live("each step forks the FiberRefs of its node", () => {
  const buffer = FiberRef.unsafeMake([], { fork: () => [] })
  const Note = puppet("Note", { add: () => Effect.map(FiberRef.get(buffer), (all) => String(all.push(0))) })
  return Effect.forEach("aab", (id) => call(Note, id, "add")).pipe(
    Effect.map((lengths) => expect(lengths).toEqual(["1", "1", "1"])),
    Effect.provide(Layer.provide(alone([Note]), Layer.locallyScoped(buffer, [])))
  )
})
