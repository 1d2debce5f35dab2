/** Law: a stale backup has every write in the journal of its member, and changes nothing at that member. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { cpSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { ignored, Reader } from "synod/cli/internal/admin/backupReader"
import * as Choice from "synod/core/Choice"
import type { Entry } from "synod/protocols/key-value/Entries"
import { inSoak } from "../scale.js"
import { quiet } from "../services/support.js"
import { eventually, makeCluster } from "./cluster.js"

const backupOf = (url: string, query = "?level=stale") =>
  Effect.promise(async () => {
    const entries: Array<Entry> = []
    const reader = new Reader({ ...ignored, entry: (entry) => void entries.push(entry) })
    const bytes = new Uint8Array(await (await fetch(`${url}/backup${query}`)).arrayBuffer())
    expect(reader.push(bytes) ?? reader.finish()).toBeUndefined()
    return { ...reader.head!, entries: entries.toSorted((a, b) => a.key < b.key ? -1 : 1) }
  })

/** Waits until a segment of the journal contains the text. Returns false after 20 seconds. */
const reachesJournal = (folder: string, text: string) =>
  eventually(Effect.try(() =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .some((name) => name.endsWith(".log") && readFileSync(join(folder, name)).includes(text))
  )).pipe(Effect.timeoutOption("20 seconds"), Effect.map(Option.isSome))

const kinds = [
  ["raft", "memory"] as const,
  ...inSoak(...[["raft", "disk"], ["multi-paxos", "memory"], ["multi-paxos", "disk"]] as const)
]

for (const [seed, [algorithm, store]] of kinds.entries()) {
  it.live(`the survivor of a crash keeps all writes: ${algorithm}, ${store}`, () =>
    quiet(Effect.gen(function*() {
      const settings = { algorithm, store, snapshotEvery: 16, electionTimeoutMillis: 600, heartbeatMillis: 100 }
      const { folder, start } = yield* makeCluster("ab", { settings })
      const members = { a: yield* start("a"), b: yield* start("b") }
      const choice = Choice.random(seed)
      for (let i = 0; i < 25; i++) {
        const key = `k${choice.below(8, "key")}`
        const kind = choice.below(4, "kind")
        const { store } = members[i % 2 === 0 ? "a" : "b"]
        if (kind === 0) yield* store.delete(key)
        else if (kind === 1) yield* store.put(key, `v${i}`)
        else {
          const { lease } = yield* store.leases.grant("1 hour")
          yield* store.transact({ success: [{ _tag: "Put", key, value: `v${i}`, lease }] })
        }
      }
      // on a busy machine the leader may step down before the write, and then the follower returns for another attempt
      const writeAlone = Effect.gen(function*() {
        const before = yield* backupOf(members.a.url, "")
        expect(before.log).toBeUndefined()
        const id = (yield* members.a.store.replica.status).role === "leader" ? "a" : "b"
        const other = id === "a" ? "b" : "a"
        const leader = members[id]
        yield* members[other].stop
        const error = yield* Effect.flip(leader.store.put("unknown", "perhaps", { timeout: "300 millis" }))
        if (error._tag === "OutcomeUnknown" && (yield* reachesJournal(join(folder, id), "perhaps"))) {
          return { before, id, leader }
        }
        members[other] = yield* start(other)
        for (const { store } of Object.values(members)) yield* store.put("again", "with an open session")
        return yield* Effect.fail(error)
      })
      const { before, id, leader } = yield* Effect.retry(writeAlone, { times: 5 })
      const whole = yield* backupOf(leader.url)
      expect(whole.entries.slice(0, -1)).toEqual(before.entries)
      expect(whole.entries.at(-1)).toMatchObject({ key: "unknown", version: 1, modRevision: before.revision + 1 })
      expect(whole).toMatchObject({ revision: before.revision + 1, log: { unconfirmed: 1 } })
      expect(yield* leader.store.get("unknown", { level: "stale" })).toEqual(Option.none())

      // a copy of the files of a running member is what a crash leaves
      const data = join(folder, "crashed")
      cpSync(join(folder, id), data, { recursive: true, filter: (path) => !/lock/i.test(path.slice(folder.length)) })
      yield* leader.stop
      const survivor = yield* start(id, { data })
      expect(yield* backupOf(survivor.url)).toMatchObject({ revision: whole.revision, entries: whole.entries })
    })))
}

it.live("a member without data refuses a stale backup", () =>
  quiet(Effect.gen(function*() {
    const { url } = yield* (yield* makeCluster("ab")).start("a")
    const response = yield* Effect.promise(() => fetch(`${url}/backup?level=stale`))
    expect([response.status, yield* Effect.promise(() => response.text())])
      .toEqual([503, expect.stringContaining("has no data")])
  })))
