import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import { Ring } from "synod/actor/internal/Ring"
import { property } from "../properties.js"
import { scaled } from "../scale.js"

type Command = { readonly op: "push" | "unshift"; readonly value: number } | { readonly op: "shift" } | {
  readonly op: "take"
  readonly modulo: number
}

const command: FastCheck.Arbitrary<Command> = FastCheck.oneof(
  FastCheck.record({ op: FastCheck.constantFrom("push" as const), value: FastCheck.nat(1_000) }),
  FastCheck.record({ op: FastCheck.constantFrom("push" as const), value: FastCheck.nat(1_000) }),
  FastCheck.record({ op: FastCheck.constantFrom("unshift" as const), value: FastCheck.nat(1_000) }),
  FastCheck.record({ op: FastCheck.constantFrom("shift" as const) }),
  FastCheck.record({ op: FastCheck.constantFrom("take" as const), modulo: FastCheck.integer({ min: 2, max: 7 }) })
)

/** The simple implementation for comparison. */
const onArray = (array: Array<number>, command: Command): number | undefined => {
  switch (command.op) {
    case "push":
      array.push(command.value)
      return undefined
    case "unshift":
      array.unshift(command.value)
      return undefined
    case "shift":
      return array.shift()
    case "take": {
      const at = array.findIndex((value) => value % command.modulo === 0)
      return at < 0 ? undefined : array.splice(at, 1)[0]
    }
  }
}

const onRing = (ring: Ring<number>, command: Command): number | undefined => {
  switch (command.op) {
    case "push":
      ring.push(command.value)
      return undefined
    case "unshift":
      ring.unshift(command.value)
      return undefined
    case "shift":
      return ring.shift()
    case "take":
      return ring.take((value) => value % command.modulo === 0)
  }
}

describe("Ring", () => {
  property(
    "does what an array does, across growth and wrap-around",
    [FastCheck.array(command, { maxLength: 400, size: "max" })],
    ([commands]) => {
      const ring = new Ring<number>()
      const array: Array<number> = []
      for (const command of commands) {
        expect(onRing(ring, command)).toBe(onArray(array, command))
        expect(ring.length).toBe(array.length)
      }
      const rest: Array<number | undefined> = []
      while (ring.length > 0) rest.push(ring.shift())
      expect(rest).toEqual(array)
      expect(ring.shift()).toBeUndefined()
    },
    { fastCheck: { numRuns: scaled(20, 300) } }
  )

  it("retains no removed element", () => {
    const ring = new Ring<object>()
    for (let i = 0; i < 100; i++) ring.push({ i })
    ring.unshift({ first: true })
    ring.take((value) => "i" in value && value.i === 50)
    while (ring.length > 0) ring.shift()
    // reads internal state, because a slot that is not cleared is a memory leak that no result shows
    const { buffer } = ring as unknown as { readonly buffer: ReadonlyArray<object | undefined> }
    expect(buffer.length).toBeGreaterThanOrEqual(101)
    expect(buffer.filter((slot) => slot !== undefined)).toEqual([])
  })
})
