import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import { difference } from "synod/core/internal/trieDifference"
import type { PageName } from "synod/core/Pages"
import { PageLost } from "synod/core/Pages"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Codec from "synod/network/Codec"
import { fromPages, toPages } from "synod/network/Paging"
import { scaled } from "../../scale.js"
import { MemoryPages } from "./memoryPages.js"

const texts = Codec.persistentMap(Codec.fromSchema(Schema.String))

/** Remembers no digests of `texts`, because its values are digested by another function. */
const others = Codec.persistentMap(Codec.fromSchema(Schema.String))

const written = <A>(codec: Codec.Codec<A>, value: A, pages: MemoryPages): PageName => {
  const steps = toPages(codec, value, pages)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

/** Returns how many bytes remain in memory. */
const unloaded = (map: PersistentMap<string>, pages: MemoryPages, keep: number): number => {
  const steps = texts.paged.unload!(map, pages, keep)
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

const digestOf = <A>(codec: Codec.Codec<A>, value: A): string => {
  const digest = new Canonical.Digest()
  for (const _ of codec.digest!(value, digest)) continue
  return digest.toString()
}

/** A value of up to 300 characters, so that some hundred keys need several levels of pages. */
const short = (n: number): string => `${n} `.repeat(1 + n % 97)

/** Some values have a page of their own. */
const long = (n: number): string => n % 10 === 7 ? `${n} `.repeat(2_000) : short(n)

/** `colliding` have the same hash. */
const colliding = ["k1k6eh7q", "k12j9xe8"]
const key = FastCheck.oneof(
  FastCheck.constantFrom("", "é", "\ud800", ...colliding),
  FastCheck.integer({ min: 0, max: 2_000 }).map((n) => `key ${n}`)
)
type Step = readonly [
  kind: "set" | "delete" | "draft" | "digest" | "write" | "reopen" | "iterate" | "unload",
  key: string,
  n: number
]
const script: FastCheck.Arbitrary<ReadonlyArray<Step>> = FastCheck.array(
  FastCheck.tuple(
    FastCheck.constantFrom<Step[0]>("set", "set", "delete", "draft", "digest", "write", "reopen", "iterate", "unload"),
    key,
    FastCheck.nat({ max: 5_000 })
  ),
  { maxLength: 60, size: "max" }
)

const large = (size: number): PersistentMap<string> =>
  PersistentMap.from(Array.from({ length: size }, (_, i) => [`key ${i}`, short(i)] as const))

describe("a map in pages", () => {
  it("law: a map that was written into pages and read back behaves like the original", async () => {
    await FastCheck.assert(
      FastCheck.property(FastCheck.nat({ max: 1_500 }), script, (size, steps) => {
        const pages = new MemoryPages()
        let original = large(size)
        let map = fromPages(texts, written(texts, original, pages), pages)
        for (const [kind, key, n] of steps) {
          expect(map.get(key)).toBe(original.get(key))
          switch (kind) {
            case "set":
              original = original.set(key, long(n))
              map = map.set(key, long(n))
              break
            case "delete":
              original = original.delete(key)
              map = map.delete(key)
              break
            case "draft": {
              const draft = PersistentMap.draft(map)
              for (let i = 0; i < n % 20; i++) {
                original = original.set(`key ${n + i}`, "drafted").delete(`key ${n - i}`)
                draft.set(`key ${n + i}`, "drafted")
                draft.delete(`key ${n - i}`)
              }
              map = draft.finish()
              break
            }
            case "digest":
              expect(digestOf(texts, map)).toBe(digestOf(texts, original))
              if (n % 3 === 0) expect(digestOf(others, map)).toBe(digestOf(others, original))
              break
            case "write":
              expect(written(texts, map, pages)).toBe(
                written(texts, PersistentMap.from([...original].toReversed()), pages)
              )
              break
            case "reopen":
              map = fromPages(texts, written(texts, map, pages), pages)
              break
            case "unload":
              written(texts, map, pages)
              expect(unloaded(map, pages, 10 * n)).toBeLessThanOrEqual(10 * n)
              break
            case "iterate":
              expect([...map]).toEqual([...original])
          }
          expect(map.size).toBe(original.size)
        }
        expect(JSON.stringify(map)).toBe(JSON.stringify(original))
      }),
      { numRuns: scaled(2, 12) }
    )
  })

  it("law: equal maps have equal pages, for any history", () => {
    const pages = new MemoryPages()
    const map = large(3_000)
    const root = written(texts, map, pages)
    let other = PersistentMap.from([...map].toReversed())
    for (let i = 0; i < 500; i++) other = other.set(`extra ${i}`, "")
    written(texts, other, new MemoryPages())
    for (let i = 0; i < 500; i++) other = other.delete(`extra ${i}`)
    const own = new MemoryPages()
    expect(written(texts, other, own)).toBe(root)
    expect([...own.below(root)].sort()).toEqual([...pages.pages.keys()].sort())
  })

  it("law: n random changes in a map of 100,000 keys write O(n) pages, and encode only the values in these pages", () => {
    let encoded = 0
    const counted = Codec.persistentMap<string>({
      encode: (value, writer) => {
        encoded++
        writer.string(value)
      },
      decode: (reader) => reader.string(),
      digest: (value, into) => {
        into.string(value)
        return []
      }
    })
    const pages = new MemoryPages()
    let map = PersistentMap.from(Array.from({ length: 100_000 }, (_, i) => [`key ${i}`, "v".repeat(100)] as const))
    const root = written(counted, map, pages)
    expect(encoded).toBe(100_000)
    expect(pages.pages.size).toBeGreaterThan(1_000)
    let random = 7
    for (const changes of [0, 1, 10, 100]) {
      for (let i = 0; i < changes; i++) {
        random = Math.imul(random, 48_271) >>> 0
        map = map.set(`key ${random % 100_000}`, `changed ${changes}`)
      }
      encoded = pages.writes = pages.questions = 0
      written(counted, map, pages)
      expect(pages.writes).toBeLessThanOrEqual(changes + 2) // the root of the tree, and of the value
      expect(encoded).toBeLessThanOrEqual(changes * 150)
      expect(pages.questions).toBeLessThan(1_100) // the branches below the root
    }
    expect([...fromPages(counted, root, pages)].length).toBe(100_000)
  })

  it("reads a key without the rest of the map, and compares replicas without their values", () => {
    const pages = new MemoryPages()
    const map = large(20_000)
    const root = written(texts, map, pages)
    pages.reads = 0
    const restored = fromPages(texts, root, pages)
    expect(restored.get("key 77")).toBe(short(77))
    expect(digestOf(texts, restored)).toBe(digestOf(texts, map))
    expect(pages.reads).toBeLessThan(5)
    expect(pages.pages.size).toBeGreaterThan(500)
  })

  it("law: two maps that were read from pages differ in the same keys as the originals", async () => {
    await FastCheck.assert(
      FastCheck.property(FastCheck.nat({ max: 1_500 }), FastCheck.array(key, { maxLength: 20 }), (size, keys) => {
        const pages = new MemoryPages()
        const before = large(size)
        const after = keys.reduce((map, key, i) => i % 3 === 0 ? map.delete(key) : map.set(key, `${i}`), before)
        const read = (map: PersistentMap<string>) => fromPages(texts, written(texts, map, pages), pages)
        const [first, second] = [read(before), read(after)]
        const firstOfAll = first.get("key 1") // a key that was read is no longer only bytes
        expect(firstOfAll).toBe(before.get("key 1"))
        expect([...second.changesSince(first)]).toEqual([...after.changesSince(before)])
        const found = new Map<string, boolean>()
        const steps = difference(PersistentMap.rootOf(first), PersistentMap.rootOf(second), (key, isAdded) => {
          found.set(key, isAdded)
        })
        for (const _ of steps) continue
        const all = new Set([...before, ...after].map(([key]) => key))
        expect(found).toEqual(
          new Map([...all].filter((key) => before.has(key) !== after.has(key)).map((key) => [key, after.has(key)]))
        )
      })
    )
  })

  it("removes the parts that were read longest ago from memory, in all versions of the map", () => {
    const pages = new MemoryPages()
    const map = large(20_000)
    const newer = map.set("key 1", "changed")
    written(texts, map, pages)
    expect(unloaded(map, pages, 0)).toBe(0)
    const readsOf = (keys: ReadonlyArray<string>): number => {
      pages.reads = 0
      for (const key of keys) expect(newer.get(key)).toBe(map.get(key))
      return pages.reads
    }
    const keys = Array.from({ length: 40 }, (_, i) => `key ${i * 7}`)
    const old = keys.slice(0, 20).filter((key) => readsOf([key]) > 0)
    const bytes = unloaded(map, pages, Number.POSITIVE_INFINITY)
    const recent = keys.slice(20).filter((key) => readsOf([key]) > 0)
    expect(Math.min(old.length, recent.length)).toBeGreaterThan(10)
    unloaded(map, pages, unloaded(map, pages, Number.POSITIVE_INFINITY) - bytes)
    expect(readsOf(recent)).toBe(0)
    expect(readsOf(old)).toBe(old.length)
    expect(newer.get("key 1")).toBe("changed")
    expect([...newer]).toEqual([...large(20_000).set("key 1", "changed")])
    expect(pages.reads).toBeGreaterThan(100)
  })

  it("law: a map can leave memory while its next image or digest is made", () => {
    const pages = new MemoryPages()
    // two long values are a page, so that there are pages on every level
    const map = PersistentMap.from(
      Array.from({ length: 3_000 }, (_, i) => [`key ${i}`, `${i}`.padEnd(i % 2 === 0 ? 1_100 : 700)] as const)
    )
    const root = written(texts, map, pages)
    const next = map.set("key 5", "changed")
    const expected = written(texts, PersistentMap.from(next), new MemoryPages())
    const into = new MemoryPages()
    const steps = toPages(texts, next, into)
    const digest = new Canonical.Digest()
    const digested = others.digest(next, digest)[Symbol.iterator]()
    let made = steps.next()
    while (made.done !== true) {
      unloaded(map, pages, 0)
      digested.next()
      made = steps.next()
    }
    while (digested.next().done !== true) continue
    expect(made.value).toBe(expected)
    expect(digest.toString()).toBe(digestOf(others, PersistentMap.from(next)))
    unloaded(map, pages, 0)
    expect(digestOf(Codec.persistentMap(Codec.fromSchema(Schema.String)), next)).toBe(digest.toString())
    expect(next.get("key 5")).toBe("changed")
    expect([...fromPages(texts, root, pages)].length).toBe(3_000)
  })

  it("writes a map that is only partly read into another store, with all of its pages", () => {
    const [from, to] = [new MemoryPages(), new MemoryPages()]
    const restored = fromPages(texts, written(texts, large(2_000), from), from).set("key 3", "changed")
    const root = written(texts, restored, to)
    expect([...fromPages(texts, root, to)]).toEqual([...large(2_000).set("key 3", "changed")])
  })

  it("writes again what a store has deleted since it was written", () => {
    const pages = new MemoryPages()
    const map = large(2_000)
    const root = written(texts, map, pages)
    pages.pages.clear()
    expect(written(texts, map, pages)).toBe(root)
    expect([...fromPages(texts, root, pages)]).toEqual([...map])
  })

  it("names a page that is missing, damaged or has the wrong content", () => {
    const pages = new MemoryPages()
    const root = written(texts, large(1_000), pages)
    const thrownBy = (run: () => unknown): unknown => {
      try {
        run()
      } catch (error) {
        return error
      }
      return undefined
    }
    const all = [...pages.pages]
    for (const [name, page] of all) {
      pages.pages.delete(name)
      const missing = thrownBy(() => [...fromPages(texts, root, pages)])
      expect(missing).toBeInstanceOf(PageLost)
      expect(missing).toMatchObject({ page: name, reason: "missing" })
      pages.pages.set(name, { ...page, bytes: page.bytes.with(3, page.bytes[3]! ^ 1) })
      expect(thrownBy(() => fromPages(texts, root, pages).toJSON())).toMatchObject({ page: name, reason: "damaged" })
      pages.pages.set(name, page)
    }
    const [one, other] = all.filter(([, { children }]) => children.length === 0).map(([name]) => name)
    const exchanged = { read: (name: PageName) => pages.read(name === one ? other! : name) }
    expect(thrownBy(() => [...fromPages(texts, root, exchanged)]))
      .toMatchObject({ page: one, message: expect.stringContaining("is in the wrong branch") })
    const numbers = Codec.persistentMap(Codec.fromSchema(Schema.Int))
    expect(thrownBy(() => [...fromPages(numbers, root, pages)])).toBeInstanceOf(PageLost)
    const [first, second] = [...pages.pages.keys()]
    expect(thrownBy(() => fromPages(texts, first!, pages))).toBeInstanceOf(PageLost)
    expect(thrownBy(() => fromPages(texts, second!, pages))).toBeInstanceOf(PageLost)
  })

  it("keeps nested maps in pages of their own", () => {
    const nested = Codec.persistentMap(texts)
    const pages = new MemoryPages()
    const shelves = PersistentMap.from([["a", large(1_000)], ["b", large(1_001)], ["c", PersistentMap.empty<string>()]])
    const restored = fromPages(nested, written(nested, shelves, pages), pages)
    expect(JSON.stringify(restored)).toBe(JSON.stringify(shelves))
    pages.writes = 0
    written(nested, restored.set("b", restored.get("b")!.set("key 9", "changed")), pages)
    expect(pages.writes).toBeLessThan(5)
  })
})

describe("any value in pages", () => {
  const numbers = Codec.fromSchema(Schema.Array(Schema.Int))

  it("law: a value whose codec does not divide it is stored in pages of 64 KiB", () => {
    for (const size of [0, 1, 65_530, 65_536, 200_000]) {
      const pages = new MemoryPages()
      const value = Array.from({ length: size }, (_, i) => i % 200)
      const root = written(numbers, value, pages)
      expect(fromPages(numbers, root, pages).join()).toBe(value.join())
      expect([...pages.pages].filter(([name]) => name !== root).map(([, { bytes }]) => bytes.length))
        .toEqual(Array.from({ length: Math.floor(Codec.encodeSync(numbers, value).length / 65_536) }, () => 65_536))
    }
  })

  it("law: a combined codec writes its parts as they are, and divides each in its own way", () => {
    const shop = Codec.combine(
      [Codec.fromSchema(Schema.String), texts, numbers],
      ({ counts, name, stock }: Shop) => [name, stock, counts],
      (name, stock, counts) => ({ name, stock, counts })
    )
    interface Shop {
      readonly name: string
      readonly stock: PersistentMap<string>
      readonly counts: ReadonlyArray<number>
    }
    const value: Shop = { name: "corner", stock: large(2_000), counts: Array.from({ length: 100_000 }, () => 7) }
    const expected = new Codec.Writer()
    Codec.fromSchema(Schema.String).encode(value.name, expected)
    texts.encode(value.stock, expected)
    numbers.encode(value.counts, expected)
    expect(Canonical.fingerprint(Codec.encodeSync(shop, value))).toBe(Canonical.fingerprint(expected.finish()))
    const stepped = new Codec.Writer()
    for (const _ of shop.steps(value, stepped)) continue
    expect(Canonical.fingerprint(stepped.finish())).toBe(Canonical.fingerprint(expected.finish()))
    const decoded = Codec.decodeSync(shop, expected.finish())
    const pages = new MemoryPages()
    const restored = fromPages(shop, written(shop, value, pages), pages)
    for (const one of [decoded, restored]) {
      expect(JSON.stringify(one)).toBe(JSON.stringify(value))
      expect(digestOf(shop, one)).toBe(digestOf(shop, value))
    }
    pages.writes = 0
    written(shop, { ...restored, stock: restored.stock.set("key 1", "changed") }, pages)
    expect(pages.writes).toBeLessThan(6)
  })
})
