/** The short forms of states, which replicas sign if they do not trust each other. */
import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as Choice from "synod/core/Choice"
import { PersistentMap } from "synod/core/PersistentMap"
import type { Codec } from "synod/network/Codec"
import { combine, fromSchema, persistentMap, Writer } from "synod/network/Codec"
import { fromPages, toPages } from "synod/network/Paging"
import { digestOf, wholeDigestOf } from "../../../src/network/codec/pages/shortForm.js"
import { MemoryPages } from "./memoryPages.js"

const finish = <A>(steps: Generator<unknown, A>): A => {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

const text = fromSchema(Schema.String)
const digest = <A>(codec: Codec<A>, value: A): string => finish(digestOf(codec, value))

/** As many keys as make several levels. Some values are long, and some keys collide. */
const contentOf = (count: number): ReadonlyArray<readonly [string, string]> => [
  ...Array.from(
    { length: count },
    (_, i) => [`key ${i}`, i % 500 === 7 ? "long ".repeat(1_000) + i : `value ${i}`] as const
  ),
  ["Aa", "one"],
  ["BB", "other"]
]

describe("the digest of a persistent map", () => {
  it("law: equal content has an equal digest, for any history, codec and position", () => {
    const content = contentOf(5_000)
    const choice = Choice.random(5)
    const codec = persistentMap(text)
    const expected = digest(codec, PersistentMap.from(content))
    for (let round = 0; round < 3; round++) {
      let map = PersistentMap.empty<string>()
      for (const [key, value] of content.toSorted(() => choice.below(3, "order") - 1)) {
        map = map.set(key, value + "!").set(`gone ${key}`, "").set(key, value)
        if (choice.below(1_000, "digest") === 0) digest(codec, map) // the codec may remember parts of the value
      }
      for (const [key] of content) map = map.delete(`gone ${key}`)
      expect(digest(codec, map)).toBe(expected)
      expect(digest(persistentMap(text), map)).toBe(expected)
    }
    const pages = new MemoryPages()
    const root = finish(toPages(codec, PersistentMap.from(content), pages))
    expect(digest(codec, fromPages(codec, root, pages))).toBe(expected)
  })

  it("law: any change changes the digest, and undoing it restores the first one", () => {
    const codec = persistentMap(text)
    const map = PersistentMap.from(contentOf(5_000))
    const first = digest(codec, map)
    const seen = new Set([first])
    for (const [key, value] of contentOf(5_000).filter((_, i) => i % 100 === 7 || i >= 5_000)) {
      for (const changed of [map.set(key, `${value}.`), map.delete(key), map.set(`${key}.`, value)]) {
        seen.add(digest(codec, changed))
      }
      expect(digest(codec, map.set(key, "").set(key, value))).toBe(first)
    }
    expect(seen.size).toBe(1 + 3 * 52)
  })

  it("takes time only for the changes", () => {
    let encoded = 0
    const counting: Codec<string> = {
      ...text,
      encode: (value, writer) => {
        encoded++
        text.encode(value, writer)
      }
    }
    const codec = persistentMap(counting)
    const map = PersistentMap.from(contentOf(30_000).map(([key, value]) => [key, value.padEnd(60)] as const))
    digest(codec, map)
    expect(encoded).toBe(30_002)
    encoded = 0
    digest(codec, map.set("key 1", "new"))
    expect(encoded).toBeLessThan(100)
  })

  it("covers each part of a value, and maps in maps", () => {
    const inner = persistentMap(text)
    const codec = combine(
      [text, persistentMap(inner)],
      (
        value: { readonly name: string; readonly maps: PersistentMap<PersistentMap<string>> }
      ) => [value.name, value.maps],
      (name, maps) => ({ name, maps })
    )
    const maps = PersistentMap.from([["a", PersistentMap.from(contentOf(300))], ["b", PersistentMap.empty<string>()]])
    const values = [
      { name: "x", maps },
      { name: "y", maps },
      { name: "x", maps: maps.set("b", PersistentMap.from([["k", "v"]])) },
      { name: "x", maps: maps.set("a", maps.get("a")!.set("key 5", "")) }
    ]
    expect(new Set(values.map((value) => digest(codec, value))).size).toBe(values.length)
  })
})

it("the digest of an encoding is that of its bytes, however they are written", () => {
  const codec = persistentMap(text)
  const map = PersistentMap.from(contentOf(3_000))
  const writer = new Writer()
  codec.encode(map, writer)
  const bytes: Codec<Uint8Array> = {
    encode: (value, into) => into.raw(value),
    decode: (reader) => reader.raw(reader.remaining)
  }
  expect(finish(wholeDigestOf(codec, map))).toBe(finish(wholeDigestOf(bytes, writer.finish())))
})
