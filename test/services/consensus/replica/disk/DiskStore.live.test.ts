/** A store on disk: the cost of its listings and leases. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { statSync } from "node:fs"
import type { Terms } from "synod/protocols/key-value/Entries"
import type { LeaseRequest } from "synod/protocols/key-value/Leases"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { DiskListing } from "synod/services/key-value/internal/diskListing"
import { DiskStore } from "synod/services/key-value/internal/diskStore"
import { snapshotOf } from "synod/services/key-value/internal/snapshot"
import { temporary } from "../../../../storage/support.js"

const keyOf = (i: number): string => `k${String(i).padStart(5, "0")}`

/** A state with the keys from 0 to 19,999 on disk, between others. */
const filled = Effect.gen(function*() {
  const state = yield* DiskMap.engine.open(yield* temporary)
  state.write(() => {
    for (const key of ["a", "l", ...Array.from({ length: 20_000 }, (_, i) => keyOf(i))]) state.data.set(key, "")
    for (let i = 0; i < 9_000; i++) state.data.table("other").set(keyOf(i), "")
  })
  yield* state.flush
  return state
})

/** `onStep` is called after each step of a count. */
const observedStore = (map: DiskMap.DiskMap, onStep: () => void): DiskStore => {
  const version = (): DiskMap.DiskMapVersion => {
    const { close, count, counting, entries, get, has, isOpen, table } = map.version()
    function* observed(prefix: string) {
      const steps = counting(prefix)
      for (;;) {
        const step = steps.next()
        onStep()
        if (step.done === true) return step.value
        yield
      }
    }
    return { close, count, counting: observed, entries, get, has, isOpen, size: Number.NaN, table }
  }
  return new DiskStore({ ...map, version })
}

const listingOf = (map: DiskMap.DiskMap, onStep: () => void) => {
  const store = observedStore(map, onStep)
  return Effect.acquireRelease(
    Effect.sync(() => new DiskListing((read) => Effect.sync(() => read(store, 7)))),
    (listing) => Effect.sync(() => listing.end())
  )
}

it.live("the keys are counted in several steps, once for all pages", () =>
  Effect.gen(function*() {
    let steps = 0
    const { list } = yield* listingOf((yield* filled).data, () => steps++)
    expect(yield* list("k0000")).toMatchObject({ count: 10, more: false })
    expect(steps).toBe(0)
    const first = yield* list("k", { limit: 2 })
    expect(first).toMatchObject({ revision: 7, count: 20_000, more: true })
    expect(steps).toBe(3)
    const last = yield* list("k", { after: keyOf(19_998), revision: 7 })
    expect(last).toEqual({ revision: 7, count: 20_000, entries: [{ key: keyOf(19_999), value: "" }], more: false })
    expect((yield* list("k")).entries).toHaveLength(20_000)
    expect(steps).toBe(3)
  }))

it.live("a backup counts its keys in several steps, and has the values that it began with", () =>
  Effect.gen(function*() {
    const { data, write } = yield* filled
    let steps = 0
    const store = observedStore(data, () => steps++)
    const snapshot = snapshotOf(store, 7)
    write(() => store.execute({ _tag: "Put", key: "a", value: "later" }, 8))
    expect([yield* snapshot.count, steps]).toEqual([20_002, 3])
    expect([...snapshot.entries][0]).toEqual({ key: "a", value: "" })
    snapshot.close()
  }))

it.live("a count stops when its version is closed", () =>
  Effect.gen(function*() {
    const listing: DiskListing = yield* listingOf((yield* filled).data, () => listing.end())
    expect(yield* Effect.flip(listing.list("k", { limit: 2 }))).toMatchObject({ _tag: "Compacted", wanted: 7 })
  }))

it.live("an iterator that is not finished does not keep the disk from reclaiming space", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    const { data, flush, write } = yield* DiskMap.engine.open(folder)
    for (let i = 0; i < 40; i++) {
      write(() => data.set("a", `${i}`.padEnd(500_000)))
      yield* flush
      if (i === 0) data.entries().next()
    }
    expect(statSync(`${folder}/data.mdb`).size).toBeLessThan(10_000_000)
  }))

it.live("a transaction writes the keys of a lease once", () =>
  Effect.gen(function*() {
    const { data, write } = yield* DiskMap.engine.open(yield* temporary)
    let writes = 0
    const table = (name: string): DiskMap.DiskMap => {
      const rows = data.table(name)
      return name !== "leases" ? rows : { ...rows, set: (key, value) => void (writes++, rows.set(key, value)) }
    }
    const store = new DiskStore({ ...data, table })
    write(() => store.execute({ _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 60_000 } }, 1))
    const success = Array.from(
      { length: 100 },
      (_, i) => ({ _tag: "Put", key: keyOf(i), value: "", lease: 1 }) as const
    )
    write(() => store.execute({ _tag: "Transact", key: "", success }, 2))
    expect([store.keysOf(1).size, writes]).toEqual([100, 2])
  }))

it.live("with its last result, `leases` returns only the leases that have changed", () =>
  Effect.gen(function*() {
    const { data, write } = yield* DiskMap.engine.open(yield* temporary)
    const store = new DiskStore(data)
    let revision = 0
    const execute = (request: LeaseRequest) =>
      write(() => store.execute({ _tag: "Lease", key: "", request }, ++revision))
    const renewalsIn = (terms: Terms) => Object.fromEntries(Array.from(terms, ([id, { renewals }]) => [id, renewals]))
    for (let i = 0; i < 3; i++) execute({ _tag: "Grant", ttl: 60 })
    const first = store.leases()
    expect(renewalsIn(first)).toEqual({ 1: 0, 2: 0, 3: 0 })
    execute({ _tag: "Grant", ttl: 60 })
    for (const lease of [1, 2]) execute({ _tag: "Renew", lease })
    execute({ _tag: "Revoke", lease: 2 })
    const second = store.leases(first)
    expect(renewalsIn(second)).toEqual({ 1: 1, 4: 0 })
    expect(renewalsIn(store.leases(second))).toEqual({})
    expect(renewalsIn(store.leases(first))).toEqual({ 1: 1, 3: 0, 4: 0 })
  }))

it.live("`leases` returns all leases if more than 65,536 have changed", () =>
  Effect.gen(function*() {
    const { data, write } = yield* DiskMap.engine.open(yield* temporary)
    const store = new DiskStore(data)
    const grant = (revision: number) =>
      write(() => store.execute({ _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 60 } }, revision))
    grant(1)
    const first = store.leases()
    for (let revision = 2; revision <= 65_538; revision++) grant(revision)
    expect([...store.leases(first)].length).toBe(65_538)
  }))
