import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Either from "effect/Either"
import * as Sides from "../../src/edition/Sides.js"

it("reads the sides of an Either, and runs it as an Effect", () => {
  expect(Sides.left(Either.left("no"))).toBe("no")
  expect(Sides.right(Either.right(1))).toBe(1)
  expect(Effect.runSync(Sides.toEffect(Either.right(1)))).toBe(1)
  expect(Effect.runSync(Effect.flip(Sides.toEffect(Either.left("no"))))).toBe("no")
})
