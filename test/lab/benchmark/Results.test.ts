/** The way of a result from the process of a node to `check`. */
import { Chunk, Data, Duration, Equal, Exit, HashMap, HashSet, Option, Result, Schema } from "effect"
import { deserialize, serialize } from "node:v8"
import { expect, it } from "vitest"
import { pack, unpack } from "../../../src/lab/benchmark/internal/results.js"

const sent = <A>(value: A) => unpack(deserialize(serialize(pack(value)))) as A

class Key extends Data.TaggedClass("Key")<{ readonly id: number }> {}
class Row extends Schema.Class<Row>("Row")({ id: Schema.Number }) {}

it("plain data arrives unchanged", () => {
  const value = {
    a: [1n, undefined, null, ["option"]],
    b: new Map([[1, new Set("x")]]),
    c: Buffer.of(1),
    d: new Date(5)
  }
  expect(sent(value)).toStrictEqual(value)
})

it("the containers of Effect arrive equal, at any depth", () => {
  const none = Option.none()
  const all: ReadonlyArray<unknown> = [
    none,
    Option.some(undefined),
    Result.succeed(none),
    Result.fail(none),
    Exit.succeed(none),
    Chunk.make(none, Option.some(1)),
    HashMap.make([new Key({ id: 1 }), none]),
    HashSet.make(none)
  ]
  const arrived = sent({ all }).all
  expect(all.map((value, index) => Equal.equals(value, arrived[index]))).toEqual(all.map(() => true))
})

it("a class of data arrives with its fields and its tag", () => {
  expect({ ...sent(new Key({ id: 1 })) }).toEqual({ _tag: "Key", id: 1 })
  expect({ ...sent(new Row({ id: 1 })) }).toEqual({ id: 1 })
})

it("any other instance is refused by name", () => {
  class Account extends Data.Class<{ readonly balance: number }> {
    get isOverdrawn() {
      return this.balance < 0
    }
  }
  expect(() => pack([new Account({ balance: -1 })])).toThrow(/Account: map the result to plain data in `operation`/)
  expect(() => pack(Option.some(new TypeError("no")))).toThrow(/TypeError/)
  expect(() => pack(Duration.millis(1))).toThrow(/Duration/)
  expect(() => pack(Exit.fail(1))).toThrow(/plain data/)
})
