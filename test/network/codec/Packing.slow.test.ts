import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import { Branch, hashOf } from "synod/core/internal/trie"
import { difference } from "synod/core/internal/trieDifference"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { finished } from "synod/network/codec/pages/content"
import { mapCodec } from "synod/network/codec/pages/mapCodec"
import { MapPacker } from "synod/network/codec/pages/mapPacker"
import { text } from "synod/network/codec/pages/textCodec"
import { fromPages, toPages } from "synod/network/Paging"
import { entryOf } from "synod/protocols/key-value/Entries"
import type { Command } from "synod/protocols/key-value/KeyValue"
import * as KeyValue from "synod/protocols/key-value/KeyValue"
import { definition } from "synod/services/key-value/internal/machine"
import { scaled } from "../../scale.js"
import { MemoryPages } from "./memoryPages.js"

const digestOf = <A>(codec: Codec.Codec<A>, value: A): string => {
  const digest = new Canonical.Digest()
  for (const _ of codec.digest!(value, digest)) continue
  return digest.toString()
}

const rootOf = <A>(codec: Codec.Codec<A>, value: A, pages = new MemoryPages()) => finished(toPages(codec, value, pages))

/** The objects of a tree: branches, leaves and collisions. */
const objectsOf = (node: unknown): number =>
  typeof node !== "object"
    ? 0
    : 1 + (node instanceof Branch ? node.children.reduce<number>((n, c) => n + objectsOf(c), 0) : 0)

/** These have the same hash. */
const colliding = ["k1k6eh7q", "k12j9xe8"]

/** The lowest ten bits of their hashes are equal, so they meet in one packed child. Some have equal lengths in bytes. */
const neighbours = ["", "é", "ée", "\ud800", "x".repeat(70), "x".repeat(1_100)].flatMap((start) => {
  const found: Array<string> = []
  for (let i = 1_000; found.length < 4; i++) {
    if (((hashOf(start + i) ^ hashOf(colliding[0]!)) & 1_023) === 0) found.push(start + i)
  }
  return found
})

/** Mostly short. Some are too long to be packed, or for the page of their key, and some are not ASCII. */
const textOf = (n: number): string =>
  n % 41 === 0 ? "v".repeat(n) : `${["", "ü", "\udc00"][n % 13] ?? ""}${n} `.repeat(n % 23)

const list = Codec.fromSchema(Schema.Array(Schema.String)) as Codec.Codec<unknown>

const kinds: ReadonlyArray<{ name: string; value: Codec.Codec<unknown>; valueOf: (n: number) => unknown }> = [
  { name: "strings", value: text as Codec.Codec<unknown>, valueOf: textOf },
  { name: "values with a Schema", value: list, valueOf: (n: number) => [textOf(n)] },
  {
    name: "values whose codec can pass over them",
    value: { ...list, pass: (reader: Codec.Reader) => void list.decode(reader) },
    valueOf: (n: number) => [textOf(n)]
  }
]

const script = FastCheck.array(
  FastCheck.tuple(
    FastCheck.constantFrom("set", "set", "set", "delete", "fill", "keep", "reopen"),
    FastCheck.oneof(
      FastCheck.constantFrom(...colliding, ...neighbours),
      FastCheck.nat({ max: 600 }).map((n) => `key ${n}`)
    ),
    FastCheck.nat({ max: 5_000 })
  ),
  { maxLength: 70, size: "max" }
)

const keysOfDifference = (before: PersistentMap<unknown>, after: PersistentMap<unknown>) => {
  const keys: Array<string> = []
  const onKey = (key: string, isAdded: boolean) => void keys.push(`${isAdded} ${key}`)
  finished(difference(PersistentMap.rootOf(before), PersistentMap.rootOf(after), onKey))
  return keys.sort()
}

describe("a packed map", () => {
  it.each(kinds)(
    "law: each version equals that of a map of objects, in content, digest and pages: $name",
    async (kind) => {
      const codec = mapCodec(kind.value)
      const packer = new MapPacker(codec.values, 0)
      await FastCheck.assert(
        FastCheck.property(script, (steps) => {
          const pages = new MemoryPages()
          let packed = PersistentMap.empty<unknown>()
          let plain = packed
          let series = {}
          const versions = [[packed, plain] as const]
          for (const [step, key, n] of steps) {
            const draft = PersistentMap.draft(packed, series).packedBy(packer)
            const keys = step === "fill" ? Array.from({ length: n % 400 }, (_, i) => `key ${i}`) : [key]
            if (step === "set" || step === "fill") {
              for (const [i, one] of keys.entries()) {
                draft.set(one, kind.valueOf(n + i))
                plain = plain.set(one, kind.valueOf(n + i))
              }
            } else if (step === "delete") {
              draft.delete(key)
              plain = plain.delete(key)
            }
            packed = draft.finish()
            if (step === "keep" || step === "reopen") {
              series = {}
              versions.push([packed, plain])
            }
            if (step === "reopen") packed = fromPages(codec, rootOf(codec, packed, pages), pages)
            for (const one of [key, ...colliding, ...neighbours]) {
              if (String(packed.get(one)) !== String(plain.get(one))) throw new Error(`another value for ${one}`)
            }
          }
          const twin = mapCodec(kind.value) // it remembers no digests and no pages
          for (const [one, other] of [...versions, [packed, plain] as const]) {
            expect(one.size).toBe(other.size)
            expect(JSON.stringify([...one])).toBe(JSON.stringify([...other]))
            expect(digestOf(codec, one)).toBe(digestOf(twin, other))
            expect(rootOf(codec, one)).toBe(rootOf(twin, other))
            expect(keysOfDifference(one, packed)).toEqual(keysOfDifference(other, plain))
          }
        }),
        { seed: 1, numRuns: scaled(2, 10) }
      )
    }
  )

  it("stays the same map if a draft writes what it already has", () => {
    const packer = new MapPacker(mapCodec(text).values, 0)
    const filled = (map: PersistentMap<string>) => {
      const draft = PersistentMap.draft<string>(map).packedBy(packer)
      for (let i = 0; i < 500; i++) draft.set(`key ${i}`, `value ${i}`)
      return draft.finish()
    }
    const map = filled(PersistentMap.empty())
    expect(filled(map)).toBe(map)
  })
})

describe("a large store", () => {
  const about = (i: number) => i % 100 === 0 ? { contentType: "text/plain" } : i % 100 === 1 ? { lease: 1 } : {}
  const commands: ReadonlyArray<Command> = [
    { _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 10 } },
    ...Array.from({ length: 400 }, (_, at): Command => ({
      _tag: "Transact",
      key: "",
      success: Array.from({ length: 128 }, (_, i) => (at * 128 + i) % 48_000).map((i) => ({
        _tag: "Put",
        key: `key ${i}`,
        value: `value ${at}`,
        ...about(i)
      }))
    }))
  ]

  it("has the pages of a store of objects, and less than a quarter of its objects", () => {
    const [packed] = definition.applyAll(KeyValue.initial, commands, 1, 1, {})
    const [plain] = KeyValue.applyAll(KeyValue.initial, commands, 1)
    expect(packed.size).toBe(48_000)
    expect(objectsOf(PersistentMap.rootOf(packed))).toBeLessThan(objectsOf(PersistentMap.rootOf(plain)) / 4)
    for (const key of ["key 0", "key 1", "key 2", "key 47999"]) {
      expect(entryOf(packed, key)).toEqual(entryOf(plain, key))
    }
    expect(rootOf(definition.state, packed)).toBe(rootOf(definition.state, plain))
  })

  // Another digest needs another `format` in `oversight.ts`, and other kinds of nodes in `mapEntries.ts`.
  it("has the pages and the digest that data on disk and other members have", () => {
    const [store] = definition.applyAll(KeyValue.initial, commands, 1, 1, {})
    expect([rootOf(definition.state, store), digestOf(definition.state, store)]).toEqual([
      "dcfabab39b7238c325ee773658b98685",
      "3243e414fe27fc7c"
    ])
  })
})
