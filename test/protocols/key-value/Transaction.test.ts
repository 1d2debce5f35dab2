import { describe, expect, it } from "@effect/vitest"
import * as Schema from "effect/Schema"
import { PersistentMap } from "synod/core/PersistentMap"
import * as Prng from "synod/core/Prng"
import * as Codec from "synod/network/Codec"
import { fromPages, toPages } from "synod/network/Paging"
import { eventsOf } from "synod/protocols/key-value/Changes"
import { entryOf, EntryStore, ledgerOf } from "synod/protocols/key-value/Entries"
import type { Command, Result } from "synod/protocols/key-value/KeyValue"
import * as KeyValue from "synod/protocols/key-value/KeyValue"
import type { LeaseRequest } from "synod/protocols/key-value/Leases"
import { definition } from "synod/services/key-value/internal/machine"
import { MemoryPages } from "../../network/codec/memoryPages.js"
import { scaled } from "../../scale.js"

/** A store as plainly as possible: a record of each key, and whether it counts. */
interface Row {
  value: string
  createRevision: number
  modRevision: number
  version: number
  lease?: number
}

class Model {
  rows = new Map<string, Row>()
  isCounting = false
  readonly leases = new Map<number, number>() // the renewals of each

  begin(revision: number): void {
    if (this.isCounting) return
    this.isCounting = true
    for (const row of this.rows.values()) {
      Object.assign(row, { createRevision: revision, modRevision: revision, version: 1 })
    }
  }

  put(key: string, value: string, revision: number, lease?: number): void {
    const { createRevision, version } = this.rows.get(key) ?? { createRevision: revision, version: 0 }
    this.rows.set(key, {
      value,
      createRevision,
      modRevision: revision,
      version: version + 1,
      ...lease !== undefined && { lease }
    })
  }

  execute(command: Command, revision: number): Pick<Result, "applied" | "previous"> & { readonly results?: unknown } {
    const row = this.rows.get(command.key)
    switch (command._tag) {
      case "Put":
        this.put(command.key, command.value, revision)
        return { previous: undefined, applied: true }
      case "Delete":
        return { previous: undefined, applied: this.rows.delete(command.key) }
      case "CompareAndSet": {
        const applied = row?.value === command.from
        if (applied) this.put(command.key, command.to, revision)
        return { previous: row?.value, applied }
      }
      case "Transact":
        this.begin(revision)
        return this.transact(command, revision)
      case "Lease":
        this.begin(revision)
        return this.lease(command.request, revision)
    }
  }

  lease(request: LeaseRequest, revision: number) {
    if (request._tag === "Grant") {
      this.leases.set(revision, 0)
      return { previous: undefined, applied: false, leased: { lease: revision, ttl: request.ttl, ended: [] } }
    }
    const { lease } = request
    const renewals = this.leases.get(lease)
    if (renewals === undefined) return { previous: undefined, applied: false, leased: "LeaseNotFound" as const }
    const isOver = request._tag === "Revoke" || (request._tag === "Expire" && request.renewals === renewals)
    const ended = [...this.rows].filter(([, row]) => isOver && row.lease === lease).map(([key]) => key).sort()
    for (const key of ended) this.rows.delete(key)
    if (isOver) this.leases.delete(lease)
    if (request._tag === "Renew") this.leases.set(lease, renewals + 1)
    return { previous: undefined, applied: ended.length > 0, leased: { lease, ttl: 10, ended } }
  }

  transact({ compare, failure, success }: Extract<Command, { readonly _tag: "Transact" }>, revision: number) {
    const succeeded = compare!.every(({ is = "=", key, target, value }) => {
      const row = this.rows.get(key)
      if (target === "value" && row === undefined) return false
      const found = row?.[target] ?? 0
      return { "=": found === value, "!=": found !== value, "<": found < value, ">": found > value }[is]
    })
    const operations = (succeeded ? success : failure)!
    if (operations.some((one) => one._tag === "Put" && one.lease !== undefined && !this.leases.has(one.lease))) {
      return { previous: undefined, applied: false, transacted: "LeaseNotFound" as const }
    }
    let applied = false
    const results = operations.map((one) => {
      const { _tag, key } = one
      const row = this.rows.get(key)
      if (one._tag === "Get") return { _tag, key, entry: row && { key, ...row } }
      applied ||= one._tag === "Put" || row !== undefined
      if (one._tag === "Delete") return { _tag, key, existed: this.rows.delete(key) }
      this.put(key, one.value, revision, one.lease)
      return { _tag, key }
    })
    return { previous: undefined, applied, transacted: { revision, succeeded, results } }
  }
}

const keys = ["a", "b", "c", "d", "\u{1F600}"]

/** A claim to a lock, and what ends it or only has its name. */
const claims = (lease: number) => {
  const key = `a/${lease}`
  return [
    { _tag: "Put", key, value: "1", lease } as const,
    { _tag: "Put", key: `b/${key}`, value: "1", lease } as const,
    { _tag: "Put", key, value: "1" } as const,
    { _tag: "Delete", key } as const
  ]
}

const commandOf = (prng: Prng.Prng, hasTransactions: boolean, leases: ReadonlyArray<number>): Command => {
  const pick = <A>(all: ReadonlyArray<A>): A => all[prng.below(all.length)]!
  const value = () => pick(["1", "2", "3"])
  const key = pick(keys)
  const lease = () => leases.length === 0 || prng.below(9) === 0 ? 1_000 : pick(leases)
  const operations = () =>
    Array.from({ length: prng.below(4) }, () =>
      pick([
        { _tag: "Get", key: pick(keys) } as const,
        { _tag: "Delete", key: pick(keys) } as const,
        { _tag: "Put", key: pick(keys), value: value() } as const,
        { _tag: "Put", key: pick(keys), value: value(), lease: lease() } as const,
        ...claims(lease())
      ]))
  switch (prng.below(hasTransactions ? 7 : 3)) {
    case 0:
      return { _tag: "Put", key, value: value() }
    case 1:
      return { _tag: "Delete", key }
    case 2:
      return { _tag: "CompareAndSet", key, from: pick([undefined, "1", "2"]), to: value() }
    case 3:
      return { _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 10 } }
    case 4:
      return {
        _tag: "Lease",
        key: "",
        request: pick([
          { _tag: "Renew", lease: lease() } as const,
          { _tag: "Revoke", lease: lease() } as const,
          { _tag: "Expire", lease: lease(), renewals: prng.below(2) } as const
        ])
      }
    default: {
      const is = pick(["=", "!=", "<", ">", undefined] as const)
      const compare = pick([
        [],
        [{ key, target: "value", is, value: value() } as const],
        [{ key, target: pick(["createRevision", "modRevision", "version"] as const), is, value: prng.below(20) }]
      ])
      return { _tag: "Transact", key: compare[0]?.key ?? "", compare, success: operations(), failure: operations() }
    }
  }
}

const expectClaims = (store: KeyValue.Store, { rows }: Model) => {
  if (!(store instanceof EntryStore)) return
  for (const name of ["a", "b/a", "b"]) {
    const expected = [...rows].flatMap(([key, { lease }]) => lease && key === `${name}/${lease}` ? [lease] : [])
    expect([...store.claimants(name)].sort((a, b) => a - b)).toEqual(expected.sort((a, b) => a - b))
  }
}

const finished = <A>(steps: Generator<void, A>): A => {
  for (;;) {
    const step = steps.next()
    if (step.done === true) return step.value
  }
}

describe("the machine of the key-value store", () => {
  it("law: it gives the answers of a simple model, keeps equal states, and reports exactly the changes", () => {
    for (let seed = 1; seed <= scaled(4, 10); seed++) {
      const prng = Prng.make(seed)
      const model = new Model()
      let store = KeyValue.initial
      let revision = 0
      const begins = prng.below(40) // before it, the store does not count
      for (let round = 0; round < 40; round++) {
        const batch = Array.from(
          { length: 1 + prng.below(4) },
          () => commandOf(prng, revision >= begins, [...model.leases.keys()])
        )
        const [after, results] = definition.applyAll(store, batch, 1, revision + 1)
        const watched = new Map(store)
        batch.forEach((command, i) => {
          const line = `seed ${seed}, revision ${++revision}: ${JSON.stringify(command)}`
          const result = results[i]!
          expect(result, line).toEqual(model.execute(command, revision))
          expect(Codec.decodeSync(definition.result, Codec.encodeSync(definition.result, result))).toEqual(result)
          const sent = Codec.decodeSync(definition.command, Codec.encodeSync(definition.command, command))
          expect({ ...sent, key: "" }).toEqual({ ...command, key: "" })
          for (const event of eventsOf(command, result)) {
            if (event._tag === "Put") watched.set(event.key, event.value)
            else expect(watched.delete(event.key), line).toBe(true)
          }
        })
        expect(ledgerOf(after) !== undefined).toBe(model.isCounting)
        const rows = [...model.rows].map(([key, row]) => ({ key, ...model.isCounting ? row : { value: row.value } }))
        expect(rows.map(({ key }) => entryOf(after, key))).toEqual(rows)
        expect(after.size).toBe(rows.length)
        expect(watched).toEqual(new Map(after))
        expectClaims(after, model)
        const bytes = Codec.encodeSync(definition.state, after)
        store = Codec.decodeSync(definition.state, bytes)
        expect(Codec.encodeSync(definition.state, store)).toEqual(bytes)
        expectClaims(store, model) // the next commands change what this store knows
      }
    }
  })

  it("a store without transactions has the encoding of Synod 0.1.0", () => {
    const [store] = KeyValue.apply(KeyValue.initial, { _tag: "Put", key: "a", value: "b" })
    expect([...Codec.encodeSync(definition.state, store)]).toEqual([1, 2, 97, 2, 98])
    expect([...Codec.encodeSync(definition.command, { _tag: "Put", key: "a", value: "b" })]).toEqual([0, 2, 97, 2, 98])
    const [counting] = KeyValue.apply(store, { _tag: "Transact", key: "" })
    const old = Codec.persistentMap(Codec.fromSchema(Schema.String))
    expect(() => Codec.decodeSync(old, Codec.encodeSync(definition.state, counting))).toThrow("does not end")
    expect(PersistentMap.from([...counting])).toEqual(PersistentMap.from([...store]))
  })

  it("a store that counts can be in pages, and be read from them when a part is needed", () => {
    const first = Array.from({ length: 3_000 }, (_, i) => [`key ${i}`, `value ${i}`] as const)
    const [granted] = KeyValue.apply(PersistentMap.from(first), {
      _tag: "Lease",
      key: "",
      request: { _tag: "Grant", ttl: 9 }
    }, 7)
    const puts = first.slice(0, 900).map(([key]) => ({ _tag: "Put", key, value: "new", lease: 7 }) as const)
    const [store] = KeyValue.apply(granted, { _tag: "Transact", key: "", success: puts }, 8)
    const pages = new MemoryPages()
    const root = finished(toPages(definition.state, store, pages))
    expect(finished(definition.state.paged!.unload!(store, pages, 0))).toBeLessThan(100_000)
    for (const read of [store, fromPages(definition.state, root, pages)]) {
      const details = { createRevision: 7, modRevision: 8, version: 2, lease: 7 }
      expect(entryOf(read, "key 5")).toEqual({ key: "key 5", value: "new", ...details })
      const [after, { leased }] = KeyValue.apply(read, {
        _tag: "Lease",
        key: "",
        request: { _tag: "Revoke", lease: 7 }
      }, 9)
      expect(leased).toMatchObject({ ended: puts.map(({ key }) => key).sort() })
      expect(after.size).toBe(2_100)
      expect(entryOf(after, "key 2999")).toMatchObject({ value: "value 2999", modRevision: 7 })
    }
  })
})
