/**
 * The bytes of messages, records and checkpoints never change. `wireFormats.json` has frames with their values, which
 * the encoders wrote before they became tables. Add to that file for a new kind, and change nothing in it.
 */
import { describe, expect, it } from "@effect/vitest"
import { Buffer } from "node:buffer"
import { readFileSync } from "node:fs"
import * as Prng from "../../src/core/Prng.js"
import { CodecError, decodeSync, encodeSync } from "../../src/network/Codec.js"
import { union, varint } from "../../src/network/codec/combinators.js"
import { scaled } from "../scale.js"
import { codecs, plain, valuesOf } from "./wireFormats.js"

type Frame = readonly [name: string, hex: string, value: unknown]

const frames: ReadonlyArray<Frame> = JSON.parse(readFileSync("test/services/wireFormats.json", "utf8"))

describe.each(Object.entries(codecs))("%s", (name, codec) => {
  it("keep their bytes", () => {
    const own = frames.filter(([of]) => of === name)
    expect(own).not.toEqual([])
    for (const [, hex, expected] of own) {
      const value = decodeSync(codec, Uint8Array.from(Buffer.from(hex, "hex")))
      expect(plain(value)).toStrictEqual(expected)
      expect(Buffer.from(encodeSync(codec, value)).toString("hex")).toBe(hex)
    }
  })

  it("are read as they were written, and refused if they are cut", () => {
    const values = valuesOf(codec, Prng.make(1, name), scaled(60))
    expect(values).not.toEqual([])
    for (const value of values) {
      const bytes = encodeSync(codec, value)
      expect(plain(decodeSync(codec, bytes))).toEqual(plain(value))
      expect(() => decodeSync(codec, bytes.subarray(0, -1))).toThrow(CodecError)
    }
  })
})

describe("a table of kinds", () => {
  type Message = { readonly _tag: "Ping"; readonly round: number } | { readonly _tag: "Pong" }

  it("refuses a number that is used twice", () => {
    expect(() => union<Message>("message", { Ping: [1, { round: varint }], Pong: [1, {}] })).toThrow("used twice")
  })

  it("refuses a kind that it does not have, in both directions", () => {
    const codec = union<Message>("message", { Ping: [0, { round: varint }], Pong: [2, {}] })
    expect(() => decodeSync(codec, Uint8Array.of(1))).toThrow("unknown kind of message: 1")
    expect(() => encodeSync(codec, { _tag: "Other" } as never)).toThrow("Other is no kind of message")
  })
})
