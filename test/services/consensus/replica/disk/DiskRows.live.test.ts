/** The rows of a store on disk, the order of its commits, and versions that outlive their state. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import { entryOf } from "synod/protocols/key-value/Entries"
import type { Command } from "synod/protocols/key-value/KeyValue"
import * as KeyValue from "synod/protocols/key-value/KeyValue"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { Backlog, groupWeight } from "synod/services/consensus/internal/replica/disk/lmdb/backlog"
import { LmdbMap, openLmdb } from "synod/services/consensus/internal/replica/disk/lmdb/map"
import { DiskListing } from "synod/services/key-value/internal/diskListing"
import { encodeRow } from "synod/services/key-value/internal/diskRows"
import { DiskStore } from "synod/services/key-value/internal/diskStore"
import { temporary } from "../../../../storage/support.js"

const opened = Effect.flatMap(temporary, DiskMap.engine.open)

/** Some values look like rows. */
const row = encodeRow("x", { createRevision: 9, modRevision: 9, version: 9 })
const values = ["", "a\nb", "\ud800", row, row.slice(0, 3), encodeRow(row)]
const keys = ["a", "b", "é", "\ud800", "c"]

it.live("law: a store on disk has the results and the entries of one in memory", () =>
  Effect.gen(function*() {
    const { data, flush, write } = yield* opened
    const choice = Choice.random(1)
    const pick = <A>(all: ReadonlyArray<A>): A => all[choice.below(all.length, "pick")]!
    const store = new DiskStore(data)
    let expected = KeyValue.initial
    for (let revision = 1; revision <= 600; revision++) {
      const [key, value] = [pick(keys), pick(values)]
      const about = pick([{}, { contentType: "a\nb" }, { encoding: "base64" as const }, { lease: 100 }])
      const operations = [
        { _tag: "Put", key, value, ...about },
        { _tag: "Delete", key },
        { _tag: "Get", key },
        { _tag: "Put", key: pick(keys), value }
      ] as const
      const plain: ReadonlyArray<Command> = [
        { _tag: "Put", key, value },
        { _tag: "Delete", key },
        { _tag: "CompareAndSet", key, from: pick(values), to: value }
      ]
      const command: Command = revision === 100
        ? { _tag: "Lease", key: "", request: { _tag: "Grant", ttl: 60 } }
        : revision < 100 || revision % 2 === 0
        ? pick(plain)
        : { _tag: "Transact", key, success: [pick(operations), pick(operations), pick(operations)] }
      const [after, result] = KeyValue.apply(expected, command, revision)
      expected = after
      expect(write(() => store.execute(command, revision)), `revision ${revision}`).toEqual(result)
      if (revision % 75 === 0) yield* flush
      expect(keys.map((key) => store.entry(key))).toEqual(keys.map((key) => entryOf(expected, key)))
      expect(store.toJSON()).toEqual(expected.toJSON())
    }
  }))

it.live("details that were written apart from their value count until the key is written", () =>
  Effect.gen(function*() {
    const { data, write } = yield* opened
    write(() => {
      data.table("begun").set("", "1")
      data.set("a", "old")
      data.table("details").set("a", JSON.stringify({ createRevision: 2, modRevision: 4, version: 3 }))
    })
    const store = new DiskStore(data)
    const after = (command: Command, revision: number) =>
      write(() => (store.execute(command, revision), store.entry("a")))
    const put = { _tag: "Put", key: "a", value: "new" } as const
    expect(store.entry("a")).toEqual({ key: "a", value: "old", createRevision: 2, modRevision: 4, version: 3 })
    expect(after(put, 5)).toEqual({ key: "a", value: "new", createRevision: 2, modRevision: 5, version: 4 })
    expect(after({ _tag: "Delete", key: "a" }, 6)).toBeUndefined()
    expect(after(put, 7)).toEqual({ key: "a", value: "new", createRevision: 7, modRevision: 7, version: 1 })
  }))

it("a group of changes ends with a transaction, and long values fill it sooner", () => {
  const backlog = new Backlog()
  const fill = (count: number, value: string) =>
    backlog.write(() => {
      for (let i = 0; i < count; i++) backlog.write(() => backlog.setEntry(`${count} ${i}`, value))
    })
  fill(groupWeight - 1, "")
  expect(() => backlog.write(() => (fill(groupWeight, ""), JSON.parse("")))).toThrow(SyntaxError)
  fill(0, "")
  expect(backlog.closed).toEqual([])
  fill(10, "")
  fill(5, "x".repeat(1_000_000))
  expect(backlog.closed.map(({ entries }) => entries.size)).toEqual([groupWeight + 9, 5])
})

it.live.each([3, 40])(
  "law: the last of %i groups decides, in reads and on disk",
  (groups) =>
    Effect.gen(function*() {
      const folder = yield* temporary
      const check = ({ count, entries, get }: DiskMap.DiskMap) => {
        expect([get("k0"), get("k1"), count("k")]).toEqual([undefined, String(groups), groupWeight - 1])
        expect([...entries({ prefix: "own" })].length).toBe(groups)
      }
      yield* Effect.scoped(Effect.gen(function*() {
        const { data, flush, write } = yield* DiskMap.engine.open(folder)
        for (let group = 1; group <= groups; group++) {
          write(() => {
            for (let i = 0; i < groupWeight; i++) data.set(`k${i}`, String(group))
            data.set(`own ${group}`, "")
          })
        }
        write(() => data.delete("k0"))
        check(data)
        yield* flush
      }))
      check((yield* DiskMap.engine.open(folder)).data)
    })
)

it.live("when a state closes, its listings are compacted and its versions name the cause", () =>
  Effect.gen(function*() {
    const lifetime = yield* Scope.make()
    const { data, flush, write } = yield* Scope.provide(DiskMap.engine.open(yield* temporary), lifetime)
    write(() => keys.forEach((key) => data.set(key, "")))
    yield* flush
    let store = new DiskStore(data)
    let revision = 7
    const listing = new DiskListing((read) => Effect.sync(() => read(store, revision)))
    expect(yield* listing.list("", { limit: 1 })).toMatchObject({ more: true })
    const version = data.version()
    const rows = version.entries()
    rows.next()
    yield* Scope.close(lifetime, Exit.void)
    store = new DiskStore((yield* opened).data)
    revision = 9
    expect(yield* Effect.flip(listing.list("", { after: "a", revision: 7 }))).toMatchObject({ _tag: "Compacted" })
    for (
      const read of [() => rows.next(), () => version.get("a"), () => version.count(), () => [...version.entries()]]
    ) {
      expect(read).toThrow("this version of the map on disk is closed")
    }
    version.close()
  }))

it.live("a commit takes one group, or all of them if LMDB is far behind", () =>
  Effect.gen(function*() {
    for (const [groups, expected] of [[3, [1, 1, 1]], [40, [1, 39]]] as const) {
      const commits: Array<number> = []
      let puts = 0
      const batch = async (hand: () => void) => {
        hand()
        commits.push(puts / groupWeight)
      }
      const tree = { prepare: (_: unknown, changes: ReadonlyMap<string, unknown>) => () => puts += changes.size }
      const root = { batch, resetReadTxn: () => {}, flushed: Promise.resolve() }
      const trees = { root, entries: tree, notes: tree, summary: () => ({}), summarize: () => puts = 0 }
      const map = new LmdbMap("", trees as never)
      for (let group = 0; group < groups; group++) {
        map.write(() => {
          for (let i = 0; i < groupWeight; i++) map.set(`k${group} ${i}`, "")
        })
      }
      yield* map.flush
      expect(commits).toEqual(expected)
    }
  }))

it.live("law: a reversed range merges the disk and the backlog, also across a commit", () =>
  Effect.gen(function*() {
    const map = yield* Effect.flatMap(temporary, openLmdb)
    const choice = Choice.random(1)
    const model = new Map<string, string>()
    const draw = () => `${choice.below(3, "prefix")}${choice.below(12, "key")}`
    for (let step = 0; step < 400; step++) {
      const [key, after] = [draw(), draw()]
      for (const one of [map, model]) map.write(() => step % 3 === 0 ? one.delete(key) : one.set(key, `${step}`))
      const entries = map.entries({ prefix: after[0], after, isReversed: true })
      const first = entries.next()
      if (step % 20 === 0) yield* map.flush
      expect(first.done ? [] : [first.value, ...entries])
        .toEqual([...model].filter(([one]) => one[0] === after[0] && one < after).sort(([a], [b]) => a < b ? 1 : -1))
    }
  }))
