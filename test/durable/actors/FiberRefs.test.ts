import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as OldFiberRef from "../../../src/old/FiberRef.js"
import { alone } from "./bank.js"
import { call, puppet } from "./stage.js"

it.live("each step forks the FiberRefs of its node", () => {
  const buffer = OldFiberRef.unsafeMake([], { fork: () => [] })
  const Note = puppet("Note", { add: () => Effect.map(buffer, (all) => String(all.push(0))) })
  return Effect.forEach("aab", (id) => call(Note, id, "add")).pipe(
    Effect.map((lengths) => expect(lengths).toEqual(["1", "1", "1"])),
    Effect.provide(Layer.provide(alone([Note]), Layer.locallyScoped(buffer, [])))
  )
})
