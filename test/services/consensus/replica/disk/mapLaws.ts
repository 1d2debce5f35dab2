/** The laws of a map on disk. They hold in LMDB, and in the LMDB in memory of simulated nodes. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Choice from "synod/core/Choice"
import type * as DiskMap from "synod/services/consensus/DiskMap"
import type { OpenState } from "synod/services/DiskState"
import { DiskStore } from "synod/services/key-value/internal/diskStore"
import type { OpenError } from "synod/storage/StorageError"

type State = OpenState<DiskMap.DiskMap>

export interface Machine {
  /** Creates an empty folder, and returns how to open its state. */
  readonly folder: Effect.Effect<Effect.Effect<State, OpenError, Scope.Scope>, never, Scope.Scope>
  /** Ends all states without a sync, as far as the machine can. They are closed afterwards. */
  readonly crash: () => void
}

const keyOf = (i: number): string => `k${String(i).padStart(5, "0")}`

const opened = (machine: Machine) => Effect.flatten(machine.folder)

/** A state with the keys from 0 on disk, between others. */
const filled = (machine: Machine, keys = 20_000) =>
  Effect.gen(function*() {
    const state = yield* opened(machine)
    state.write(() => {
      for (const key of ["a", "l", ...Array.from({ length: keys }, (_, i) => keyOf(i))]) state.data.set(key, "")
      for (let i = 0; i < keys / 10; i++) state.data.table("other").set(keyOf(i), "")
    })
    yield* state.flush
    return state
  })

const odd = ["\ud800", "a\udc00b", "\ud83d\ude00", "\uffff", "\uffff\"a\"", "\ufeffa", "\ufffd", "\u0000", ""]

export const mapLaws = (name: string, make: () => Machine): void =>
  describe(`the laws of a map on disk: ${name}`, () => {
    const law = (title: string, test: (machine: Machine) => Effect.Effect<void, unknown, Scope.Scope>) =>
      it.live(title, () => test(make()))

    law(
      "law: a crash keeps whole transactions in their order, and all that were synced; a version never changes",
      (machine) =>
        Effect.gen(function*() {
          const open = yield* machine.folder
          const choice = Choice.random(1)
          const below = (n: number) => choice.below(n, "number")
          let synced = 0
          let contents = [new Map<string, string>()]
          const entriesOf = (content: Map<string, string>) => [...content].sort(([a], [b]) => a < b ? -1 : 1)
          for (let round = 0; round < 12; round++) {
            yield* Effect.scoped(Effect.gen(function*() {
              const { data, flush, note, setNote, write } = yield* open
              const kept = note("kept")?.[0] ?? 0
              expect([...data.entries()]).toEqual(entriesOf(contents[kept]!))
              expect(kept).toBeGreaterThanOrEqual(synced)
              contents = contents.slice(0, kept + 1)
              const versions = Array.of<readonly [DiskMap.DiskMapVersion, Map<string, string>]>()
              for (let left = 1 + below(12); left > 0; left--) {
                const [content, fails] = [new Map(contents.at(-1)), below(5) === 0]
                const change = () => {
                  for (const key of [keyOf(below(6)), keyOf(below(6))]) {
                    if (below(3) === 0) expect(data.delete(key)).toBe(content.delete(key))
                    else for (const map of [data, content]) map.set(key, `${round} ${left}`)
                  }
                  setNote("kept", Uint8Array.of(contents.length))
                  if (fails) throw new Error("undone")
                }
                if (fails) expect(() => write(change)).toThrow("undone")
                else contents.push((write(change), content))
                versions.push([data.version(), contents.at(-1)!])
                if (below(4) > 0) continue
                yield* flush
                synced = contents.length - 1
              }
              for (const [version, content] of versions) expect([...version.entries()]).toEqual(entriesOf(content))
              machine.crash()
            }))
          }
        })
    )

    law(
      "126 versions of different commits can be open, and one more is a failure of the storage",
      (machine) =>
        Effect.gen(function*() {
          const { data, flush, write } = yield* opened(machine)
          const commit = (i: number) => Effect.andThen(Effect.sync(() => write(() => data.set("a", `${i}`))), flush)
          const versions: Array<DiskMap.DiskMapVersion> = []
          const failure = yield* Effect.flip(Effect.forEach(
            Array.from({ length: 127 }, (_, i) => i),
            (i) =>
              Effect.andThen(
                commit(i),
                Effect.try({ try: () => versions.push(data.version()), catch: (error) => error })
              )
          ))
          expect([versions.length, failure]).toMatchObject([126, { _tag: "StorageFailed" }])
        })
    )

    law(
      "law: a count is the number of keys with the prefix, with changes that are not on disk",
      (machine) =>
        Effect.gen(function*() {
          const { data, write } = yield* filled(machine)
          const check = () => {
            for (const prefix of ["", "k", "k0", "k1", "k081", "k2", "l", "m"]) {
              expect(data.count(prefix), prefix).toBe([...data.entries({ prefix })].length)
            }
          }
          check()
          write(() => {
            for (let i = 0; i < 22_000; i += 20) data.set(keyOf(i), "new")
            for (let i = 8_190; i < 8_200; i++) data.delete(keyOf(i))
          })
          check()
        })
    )

    law(
      "a version that is closed in the middle of its entries keeps nothing of the disk",
      (machine) =>
        Effect.gen(function*() {
          const { data, flush, write } = yield* filled(machine, 400)
          // LMDB has room for 126 readers
          for (let i = 0; i < 150; i++) {
            const version = data.version()
            const entries = version.entries()
            expect(entries.next().value).toEqual(["a", i === 0 ? "" : `${i - 1}`])
            version.close()
            if (i === 0) expect(() => entries.next()).toThrow("this version of the map on disk is closed")
            write(() => data.set("a", `${i}`))
            yield* flush
          }
        })
    )

    law(
      "an iterator of a map need not be finished, and continues after any number of commits and others",
      (machine) =>
        Effect.gen(function*() {
          const { data, flush, write } = yield* filled(machine, 400)
          const slow = data.entries({ prefix: "k0" })
          for (let i = 0; i < 150; i++) {
            expect(slow.next().value).toEqual([keyOf(2 * i), ""])
            for (let j = 0; j < 20; j++) expect(data.entries().next().value).toEqual(["a", i === 0 ? "" : `${i - 1}`])
            expect(slow.next().value).toEqual([keyOf(2 * i + 1), ""])
            write(() => data.set("a", `${i}`))
            yield* flush
          }
          expect([...slow].length).toBe(400 - 300)
        })
    )

    law("a value that is not a string fails its command, and not the disk", (machine) =>
      Effect.gen(function*() {
        const { data, flush, write } = yield* opened(machine)
        write(() => data.set("a", "kept"))
        for (const value of [5, undefined, null, {}]) {
          expect(() => write(() => data.set("a", value as string))).toThrow("the values of a map on disk are strings")
        }
        yield* flush
        expect(data.get("a")).toBe("kept")
      }))

    law("no name of a table leads to the keys of another one", (machine) =>
      Effect.gen(function*() {
        const { data, write } = yield* opened(machine)
        write(() => data.table("a").set("b\u0000c", "secret"))
        const version = data.version()
        for (const map of [data, version]) expect(() => map.table("a\u0000b")).toThrow(RangeError)
      }))

    law("law: a value keeps every code unit when it reaches the disk", (machine) =>
      Effect.gen(function*() {
        const { data, flush, write } = yield* opened(machine)
        const entries = odd.map((value, i) => [keyOf(i), value] as const)
        write(() => entries.forEach(([key, value]) => data.set(key, value)))
        yield* flush
        const version = data.version()
        expect([...data.entries()]).toEqual(entries)
        expect(entries.map(([key]) => [data.get(key), version.get(key)])).toEqual(odd.map((value) => [value, value]))
        version.close()
      }))

    law(
      "law: a copy has the rows, the changes that are not on disk and the notes, as they were at its start",
      (machine) =>
        Effect.gen(function*() {
          const { copy, data, flush, setNote, write } = yield* filled(machine, 2_000)
          write(() => {
            for (const text of odd) data.set(text, text)
            data.set("long", "x".repeat(700_000))
            setNote("early", Uint8Array.of(1))
          })
          yield* flush
          write(() => {
            for (let i = 0; i < 2_200; i += 7) data.set(keyOf(i), odd[i % odd.length]!.repeat(60))
            for (let i = 0; i < 2_200; i += 11) data.delete(keyOf(i))
            setNote("late", Uint8Array.of(2))
          })
          const contentOf = (map: DiskMap.DiskMap) =>
            JSON.stringify([[...map.entries()], [...map.table("other").entries()]])
          const expected = contentOf(data)
          const pieces = copy()
          write(() => data.set("later", ""))
          const other = yield* opened(machine)
          for (const piece of pieces) yield* other.add(piece)
          yield* other.flush
          expect(contentOf(other.data) === expected).toBe(true)
          expect([...other.note("early")!, ...other.note("late")!]).toEqual([1, 2])
        })
    )

    for (const letter of ["k", "é"]) {
      law(
        `a key that is too long to be stored is absent, and the map continues: ${letter}`,
        (machine) =>
          Effect.gen(function*() {
            const { data, flush, write } = yield* opened(machine)
            const stored = letter.repeat(Math.floor(1_899 / Buffer.byteLength(letter)))
            write(() => ["a", stored, "ü"].forEach((key) => data.set(key, "")))
            yield* flush
            const version = data.version()
            for (const key of [1_900, 2_500, 9_000].map((length) => letter.repeat(length))) {
              for (const map of [data, version]) {
                expect([map.get(key), map.count(key), [...map.entries({ prefix: key })]]).toEqual([undefined, 0, []])
                expect([...map.entries({ after: key })]).toEqual([["ü", ""]])
              }
              expect(() => write(() => data.set(key, ""))).toThrow(RangeError)
              expect(write(() => data.delete(key))).toBe(false)
              const compare = [{ key, target: "version", value: 0 }] as const
              expect(write(() => new DiskStore(data).execute({ _tag: "Transact", key: "", compare }, 1)))
                .toMatchObject({ transacted: { succeeded: true } })
            }
            expect([data.get(stored), data.count(stored)]).toEqual(["", 1])
            version.close()
          })
      )
    }
  })
