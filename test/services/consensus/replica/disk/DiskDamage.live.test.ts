/** A damaged map on disk is noticed, and never gives a wrong answer or a copy. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { open } from "lmdb"
import { Buffer } from "node:buffer"
import * as fs from "node:fs"
import * as Choice from "synod/core/Choice"
import * as DiskMap from "synod/services/consensus/DiskMap"
import type { OpenState } from "synod/services/DiskState"
import { StorageCorrupt } from "synod/storage/StorageError"
import { temporary } from "../../../../storage/support.js"
import { quiet } from "../../../support.js"

type State = OpenState<DiskMap.DiskMap>

const pageBytes = 4_096
const fileOf = (folder: string) => `${folder}/data.mdb`

const using = <A, E>(folder: string, use: (state: State) => Effect.Effect<A, E>) =>
  quiet(Effect.scoped(Effect.flatMap(DiskMap.engine.open(folder), use)))

const commit = (state: State, change: () => void) => Effect.andThen(Effect.sync(() => state.write(change)), state.flush)

const rows = Array.from(
  { length: 200 },
  (_, i) => [`account ${100 + i}`, `balance=${1_000 + i}`.padEnd(i % 50 === 0 ? 6_000 : 40)] as const
)

const fill = (state: State) =>
  commit(state, () => {
    for (const [key, value] of rows) state.data.set(key, value)
    state.setNote("17", Buffer.from("result=4711"))
  })

/** Each way to read, with the right answer. */
const reads: ReadonlyArray<readonly [(state: State) => unknown, unknown]> = [
  [({ data }) => rows.map(([key]) => [key, data.get(key)]), rows],
  [({ data }) => [...data.entries()], rows],
  [({ data }) => [...data.version().entries({ prefix: "account 17" })], rows.slice(70, 80)],
  [({ data }) => data.count("account 17"), 10],
  [({ note }) => Buffer.from(note("17") ?? []).toString(), "result=4711"]
]

/** Overwrites each occurrence in place, so an open map sees it. */
const overwrite = (folder: string, from: string, to: string): void => {
  const [bytes, fd] = [fs.readFileSync(fileOf(folder)), fs.openSync(fileOf(folder), "r+")]
  assert.include(bytes.toString("latin1"), from)
  for (let at = bytes.indexOf(from); at >= 0; at = bytes.indexOf(from, at + 1)) fs.writeSync(fd, to, at)
  fs.closeSync(fd)
}

const damages: Record<string, (bytes: Buffer, below: (n: number) => number) => Buffer> = {
  "a flipped bit": (bytes, below) => {
    const page = below(bytes.length / pageBytes) * pageBytes
    // the structure is at both ends of a page
    bytes[page + [below(48), below(168), pageBytes - 1 - below(300), below(pageBytes)][below(4)]!]! ^= 1 << below(8)
    return bytes
  },
  "an empty sector": (bytes, below) => {
    const at = below(bytes.length / 512) * 512
    return bytes.fill(0, at, at + 512)
  },
  "a page in a wrong place": (bytes, below) => {
    const [from, to] = [0, 1].map(() => (2 + below(bytes.length / pageBytes - 2)) * pageBytes)
    bytes.copy(bytes, to, from, from! + pageBytes)
    return bytes
  },
  "a short file": (bytes, below) => bytes.subarray(0, 1 + below(bytes.length - 1))
}

describe("law: a map that opens has the right content, and accepts writes", () => {
  it.live.each(Object.keys(damages))("after %s", (kind) =>
    Effect.gen(function*() {
      const folder = yield* temporary
      // a damaged head may lose the last commit, as a crash does, so that one changes nothing
      yield* using(folder, (state) => Effect.repeat(fill(state), { times: 1 }))
      const whole = fs.readFileSync(fileOf(folder))
      const choice = Choice.random(kind.length)
      let refused = 0
      for (let i = 0; i < (kind === "a flipped bit" ? 100 : 20); i++) {
        fs.writeFileSync(fileOf(folder), damages[kind]!(Buffer.from(whole), (n) => choice.below(n, "damage")))
        const outcome = yield* Effect.result(using(folder, (state) => {
          for (const [read, expected] of reads) assert.deepEqual(read(state), expected, `damage ${i}`)
          return commit(state, () => state.data.set("account 150", "changed"))
        }))
        if (Result.isSuccess(outcome)) continue
        assert.instanceOf(outcome.failure, StorageCorrupt, `damage ${i}`)
        refused++
      }
      assert.isAbove(refused, 0)
    }))
})

describe("damage in an open map", () => {
  const cases = [
    ["a value", "balance=1070", "balance=9070"],
    ["a long value", "balance=1050", "balance=9050"],
    ["a key, so that its row vanishes", "account 170balance", "account 970balance"],
    ["a note", "result=4711", "result=4712"]
  ] as const

  it.live.each(cases)(
    "law: each read is right or throws, and no copy ends: %s",
    ([, from, to]) =>
      Effect.gen(function*() {
        let thrown = 0
        for (const [read, expected] of [...reads, [(state: State) => [...state.copy()], "no copy"] as const]) {
          const folder = yield* temporary
          yield* using(folder, (state) =>
            Effect.map(fill(state), () => {
              const reported: Array<unknown> = []
              state.onDamage!((damage) => reported.push(damage))
              overwrite(folder, from, to)
              const outcome = Result.try(() => read(state))
              if (Result.isSuccess(outcome)) return assert.deepEqual(outcome.success, expected)
              assert.instanceOf(outcome.failure, StorageCorrupt)
              assert.deepEqual(reported, [outcome.failure])
              assert.throws(() => state.data.get("account 100"), StorageCorrupt)
              thrown++
            }))
        }
        assert.isAbove(thrown, 1)
      })
  )

  it.live("fails a command that catches the error of its read", () =>
    Effect.flatMap(temporary, (folder) =>
      using(folder, (state) =>
        Effect.map(fill(state), () => {
          overwrite(folder, "balance=1070", "balance=9070")
          assert.throws(() => state.write(() => Result.try(() => state.data.get("account 170"))), StorageCorrupt)
        }))))
})

it.live("law: the digest depends on the data alone, whether they are on disk or not", () =>
  Effect.flatMap(temporary, (folder) =>
    using(folder, (state) =>
      Effect.gen(function*() {
        const choice = Choice.random(3)
        const [digests, contents] = [new Map<string, string>(), new Map<string, string>()]
        for (let i = 0; i < 300; i++) {
          const [key, value] = ["abc"[choice.below(3, "key")]!, [undefined, "", "1", "2"][choice.below(4, "value")]]
          state.write(() => {
            state.setNote(String(i), Uint8Array.of(1))
            return value === undefined ? state.data.delete(key) : state.data.set(key, value)
          })
          if (choice.below(15, "flush") === 0) yield* state.flush
          const [content, digest] = [JSON.stringify([...state.data.entries()]), state.digest!()]
          assert.strictEqual(digests.get(content) ?? digest, digest)
          assert.strictEqual(contents.get(digest) ?? content, content)
          digests.set(content, digest)
          contents.set(digest, content)
        }
      }))))

/** Opens a map as release 0.2.0 does, changes it, and returns what it had. */
const asEarlierRelease = (folder: string, changes: ReadonlyArray<readonly [string, string]>, position: number) =>
  Effect.promise(async () => {
    const root = open({ path: fileOf(folder), keyEncoding: "binary", encoding: "string", maxDbs: 4 })
    const entries = root.openDB<string, Uint8Array>({ name: "entries", keyEncoding: "binary", encoding: "string" })
    const notes = root.openDB<Uint8Array, string>({ name: "notes", encoding: "binary" })
    const found = Array.from(entries.getRange({}), ({ key, value }) => [Buffer.from(key).toString().slice(1), value])
    await root.batch(() => {
      for (const [key, value] of changes) void entries.put(Buffer.from(`\0${key}`), value)
      void notes.put("17", Buffer.from("result=4711"))
      void notes.put("position", Uint8Array.of(position))
    })
    await root.close()
    return found
  })

it.live("a map of release 0.2.0 gets checksums, also after a return to that release", () =>
  Effect.gen(function*() {
    const folder = yield* temporary
    yield* asEarlierRelease(folder, rows.slice(0, 100), 1)
    yield* using(folder, (state) => commit(state, () => rows.slice(100, 150).forEach((row) => state.data.set(...row))))
    assert.deepEqual<unknown>(yield* asEarlierRelease(folder, rows.slice(150), 2), rows.slice(0, 150))
    const digest = yield* using(folder, (state) => {
      for (const [read, expected] of reads) assert.deepEqual(read(state), expected)
      return Effect.succeed(state.digest!())
    })
    assert.strictEqual(yield* using(yield* temporary, (state) => Effect.map(fill(state), state.digest!)), digest)
    overwrite(folder, "balance=1007", "balance=9007")
    assert.instanceOf(yield* Effect.flip(using(folder, () => Effect.void)), StorageCorrupt)
  }))
