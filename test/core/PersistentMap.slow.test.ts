import { describe, expect, it } from "@effect/vitest"
import * as FastCheck from "fast-check"
import * as Canonical from "synod/core/Canonical"
import { Branch, unread } from "synod/core/internal/trie"
import { PersistentMap } from "synod/core/PersistentMap"
import { scaled } from "../scale.js"

type Step = { readonly _tag: "set"; readonly key: string; readonly value: number } | {
  readonly _tag: "delete"
  readonly key: string
}

/** Pairs of keys with equal 32-bit hashes, found by search, to test collision nodes. */
const colliding = (() => {
  const seen = new Map<number, string>()
  const pairs: Array<string> = []
  const hashOf = (key: string): number => {
    let hash = 0x811c9dc5
    for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
    return hash >>> 0 // the mixing after this is a bijection
  }
  for (let i = 0; i < 400_000 && pairs.length < 6; i++) {
    const key = `${(Math.imul(i, 0x9e3779b1) >>> 0).toString(36)}${(i * 7_919).toString(36)}`
    const hash = hashOf(key)
    const other = seen.get(hash)
    if (other !== undefined) pairs.push(other, key)
    else seen.set(hash, key)
  }
  return pairs
})()

const key = FastCheck.oneof(
  FastCheck.constantFrom("", "a", "b", "A", "é", "\ud800", ...colliding),
  FastCheck.integer({ min: 0, max: 300 }).map((n) => `k${n}`)
)
const step: FastCheck.Arbitrary<Step> = FastCheck.oneof(
  FastCheck.record({ _tag: FastCheck.constant("set" as const), key, value: FastCheck.integer({ min: 0, max: 3 }) }),
  FastCheck.record({ _tag: FastCheck.constant("delete" as const), key })
)
const steps = FastCheck.array(step, { maxLength: 400, size: "max" })

const sorted = (entries: Iterable<readonly [string, number]>) => [...entries].sort(([a], [b]) => a < b ? -1 : 1)

describe("PersistentMap", () => {
  it("law: yields what has changed since another version, and does not visit what both share", async () => {
    const entriesOf = (script: ReadonlyArray<Step>, start: PersistentMap<number>) =>
      script.reduce((map, one) => one._tag === "set" ? map.set(one.key, one.value) : map.delete(one.key), start)
    await FastCheck.assert(FastCheck.property(steps, steps, (first, second) => {
      const before = entriesOf(first, PersistentMap.empty<number>())
      const after = entriesOf(second, before)
      expect(sorted(after.changesSince(before))).toEqual(
        sorted(after).filter(([key, value]) => before.get(key) !== value)
      )
    }))
    const whole = PersistentMap.from(Array.from({ length: 10_000 }, (_, i) => [`k${i}`, i] as const))
    const root = PersistentMap.rootOf(whole)
    if (!(root instanceof Branch)) throw new Error("a large map has a branch")
    let reads = 0
    const children = root.children.map((child) =>
      child instanceof Branch ? unread({ read: () => (reads++, child) }) : child
    )
    const inPages = PersistentMap.withRoot(new Branch(root.bitmap, children, undefined), whole.size)
    const next = inPages.set("k7", -7)
    expect([...next.changesSince(inPages)]).toEqual([["k7", -7]])
    expect(reads).toBe(1)
  })

  it("law: agrees with Map after every step, and no version changes later", async () => {
    expect(colliding.length).toBeGreaterThanOrEqual(2)
    await FastCheck.assert(FastCheck.property(steps, (script) => {
      let map = PersistentMap.empty<number>()
      const twin = new Map<string, number>()
      const versions: Array<readonly [PersistentMap<number>, string]> = []
      for (const { _tag, ...change } of script) {
        if (_tag === "set" && "value" in change) {
          map = map.set(change.key, change.value)
          twin.set(change.key, change.value)
        } else {
          map = map.delete(change.key)
          twin.delete(change.key)
        }
        expect(map.size).toBe(twin.size)
        expect(map.get(change.key)).toBe(twin.get(change.key))
        expect(map.has(change.key)).toBe(twin.has(change.key))
        if (versions.length < 20) versions.push([map, JSON.stringify(sorted(twin))])
      }
      expect(sorted(map)).toEqual(sorted(twin))
      for (const [version, content] of versions) expect(JSON.stringify(version)).toBe(content)
    }))
  })

  it("law: iteration order and encoding depend only on the content", async () => {
    await FastCheck.assert(
      FastCheck.property(steps, FastCheck.iterator(FastCheck.nat(), { minLength: Infinity }), (script, random) => {
        let map = PersistentMap.empty<number>()
        for (const change of script) {
          map = change._tag === "set" ? map.set(change.key, change.value) : map.delete(change.key)
        }
        const shuffled = [...map].map((entry) => [random.next().value as number, entry] as const)
          .sort(([a], [b]) => a - b).map(([, entry]) => entry)
        let detour = PersistentMap.from<number>([...colliding, "x", "y"].map((extra) => [extra, 9]))
        for (const [k, v] of shuffled) detour = detour.set(k, v)
        for (const extra of [...colliding, "x", "y"]) if (!map.has(extra)) detour = detour.delete(extra)
        expect([...detour]).toEqual([...map])
        expect(Canonical.encode(detour)).toBe(Canonical.encode(map))
      })
    )
  })

  it("law: a change without effect returns the same map", async () => {
    await FastCheck.assert(
      FastCheck.property(steps, key, (script, absent) => {
        let map = PersistentMap.empty<number>()
        for (const change of script) if (change._tag === "set") map = map.set(change.key, change.value)
        for (const [k, v] of map) expect(map.set(k, v)).toBe(map)
        if (!map.has(absent)) expect(map.delete(absent)).toBe(map)
      }),
      { numRuns: scaled(10) }
    )
  })

  it("law: a draft has the same result as single changes, and finished maps never change", async () => {
    await FastCheck.assert(FastCheck.property(steps, FastCheck.integer({ min: 1, max: 60 }), (script, every) => {
      let map = PersistentMap.empty<number>()
      const draft = PersistentMap.draft(map)
      const versions: Array<readonly [PersistentMap<number>, string]> = []
      for (const [i, change] of script.entries()) {
        const before = map
        map = change._tag === "set" ? map.set(change.key, change.value) : map.delete(change.key)
        if (change._tag === "set") draft.set(change.key, change.value)
        else expect(draft.delete(change.key)).toBe(before !== map)
        expect(draft.get(change.key)).toBe(map.get(change.key))
        expect(draft.size).toBe(map.size)
        if (i % every !== 0) continue
        const finished = draft.finish()
        expect([...finished]).toEqual([...map])
        expect(finished.size).toBe(map.size)
        expect(draft.finish()).toBe(finished)
        versions.push([finished, JSON.stringify(map)])
      }
      for (const [version, content] of versions) expect(JSON.stringify(version)).toBe(content)
    }))
  })

  it("law: a draft without changes returns the original map", () => {
    const map = PersistentMap.from([...colliding, "a", "b"].map((k) => [k, 1] as const))
    const draft = PersistentMap.draft(map)
    for (const [k, v] of map) draft.set(k, v)
    expect(draft.delete("absent")).toBe(false)
    expect(draft.finish()).toBe(map)
  })

  it("without keys it is the single empty map", () => {
    let map = PersistentMap.from([...colliding, "a", "b"].map((k) => [k, 1] as const))
    for (const [k] of map) map = map.delete(k)
    expect(map).toBe(PersistentMap.empty())
  })

  type Add = (value: number, into: Canonical.Digest) => void
  const digestOf = (
    map: PersistentMap<number>,
    add: Add
  ) => {
    const digest = new Canonical.Digest()
    for (const _ of map.digest(add, digest)) continue
    return digest.toString()
  }
  const plain: Add = (value, into) => void into.int(value)
  const other: Add = (value, into) => void into.int(value).int(1)

  it("law: digests are equal exactly if the content is, whatever was digested before", async () => {
    await FastCheck.assert(FastCheck.property(steps, FastCheck.boolean(), (script, inDraft) => {
      const seen = new Map<string, string>()
      let map = PersistentMap.empty<number>()
      for (let i = 0; i < script.length; i += 9) {
        const draft = PersistentMap.draft(map)
        for (const one of script.slice(i, i + 9)) {
          if (one._tag === "set") {
            draft.set(one.key, one.value)
            map = map.set(one.key, one.value)
          } else {
            draft.delete(one.key)
            map = map.delete(one.key)
          }
        }
        if (inDraft) map = draft.finish()
        const digest = digestOf(map, plain)
        expect(digest).toBe(digestOf(PersistentMap.from([...map].toReversed()), plain))
        expect(digestOf(map, other)).toBe(digestOf(PersistentMap.from(map), other))
        const content = JSON.stringify(map)
        expect(seen.get(digest) ?? content).toBe(content)
        seen.set(digest, content)
      }
    }))
  })

  it("the digest of the next version takes time only for the changes", () => {
    let added = 0
    const counting: Add = (value, into) => {
      added++
      into.int(value)
    }
    const map = PersistentMap.from(Array.from({ length: 50_000 }, (_, i) => [`key ${i}`, i] as const))
    digestOf(map, counting)
    expect(added).toBe(50_000)
    added = 0
    digestOf(map.set("key 7", 0), counting)
    expect(added).toBeLessThan(150)
  })
})
