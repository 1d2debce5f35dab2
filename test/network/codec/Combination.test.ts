/** The values of `Codec.combine` in a state. */
import { expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Codec from "synod/network/Codec"
import { conform } from "../../../src/network/codec/conformance/conformance.js"
import { Walk } from "../../../src/network/codec/conformance/Walk.js"

it("a combination drops or refuses a field that no part has, and joins its parts only then", () => {
  let joins = 0
  const codec = Codec.combine(
    [Codec.fromSchema(Schema.Int)],
    ({ count }: { count: number }) => [count],
    (count) => (joins++, { count })
  )
  const walk = new Walk("state")
  const conformed = (value: { count: number }) => conform(codec, value, { count: 0 }, walk)
  expect([conformed({ count: 1 }), joins]).toEqual([{ count: 1 }, 0])
  expect(conformed({ count: 1, password: "x" } as never)).toEqual({ count: 1 })
  walk.refusesExcess = true
  expect(() => conformed({ count: 1, password: "x" } as never)).toThrow(`has no field "password"`)
})
