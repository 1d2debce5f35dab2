/** Members of `synod node` whose real files are damaged. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { inSoak } from "../scale.js"
import { quiet } from "../services/support.js"
import { eventually, makeCluster } from "./cluster.js"

const keys = Array.from({ length: 120 }, (_, i) => `key ${i}`)
const valueOf = (key: string) => `value of ${key}.`.padEnd(2_000, "x")

const stores = {
  memory: { snapshotEvery: 16, pagedImageBytes: 16_384 },
  disk: { store: "disk", snapshotEvery: 16 }
} as const

/** The files with the state of a member. */
const filesOf = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => /\.pack$|state\/\d+\/data\.mdb$/.test(name))
    .map((name) => join(folder, name))

const flipValue = (key: string) => (file: string) => {
  const bytes = readFileSync(file)
  const text = `value of ${key}.`
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) bytes[at + 20]! ^= 1
  writeFileSync(file, bytes)
}

const damages = {
  "a flipped bit": flipValue("key 7"),
  "a short file": (file: string) => truncateSync(file, Math.floor(statSync(file).size / 2)),
  "a missing file": (file: string) => rmSync(file)
}

const filled = (names: string, store: keyof typeof stores, algorithm: "multi-paxos" | "raft" = "raft") =>
  Effect.gen(function*() {
    const cluster = yield* makeCluster(names, {
      settings: { ...stores[store], algorithm, electionTimeoutMillis: 500, heartbeatMillis: 100 }
    })
    const startAll = Effect.forEach(names, (id) => cluster.start(id), { concurrency: "unbounded" })
    const members = yield* startAll
    yield* Effect.forEach(keys, (key) => members[0]!.store.put(key, valueOf(key)), { concurrency: 8 })
    for (const member of members) yield* member.store.get(keys[0]!)
    return { ...cluster, members, startAll }
  })

type Member = Effect.Success<ReturnType<typeof filled>>["members"][number]

const check = ({ store }: Member) =>
  Effect.map(
    store.list(""),
    ({ entries }) => assert.deepEqual(entries.map(({ value }) => value), keys.toSorted().map(valueOf))
  )

describe("law: a member with damaged files sets them aside, and gets the data of the others", () => {
  it.live.each([["disk", "multi-paxos"] as const, ...inSoak(["memory", "raft"] as const)])(
    "a store in %s, with %s",
    ([store, algorithm]) =>
      quiet(Effect.gen(function*() {
        const { folder, members, start } = yield* filled("abc", store, algorithm)
        let member = members[0]!
        for (const [name, damage] of Object.entries(damages)) {
          yield* member.stop
          filesOf(join(folder, "a")).forEach((file) => damage(file))
          member = yield* start("a")
          yield* check(member)
          const status = yield* Effect.promise(async () => (await fetch(`${member.url}/status`)).json())
          const { repair } = yield* member.store.replica.status
          assert.deepInclude(status, { repair }, name)
          assert.isTrue(repair?.isComplete, name)
          if (name !== "a missing file") assert.isNotEmpty(repair!.setAside, name)
          assert.isTrue(repair!.setAside.every((path) => existsSync(path)), name)
        }
      }))
  )

  it.live("all members, each with another damaged page", () =>
    quiet(Effect.gen(function*() {
      const { folder, members, startAll } = yield* filled("abc", "memory")
      for (const member of members) yield* member.stop
      for (const [i, id] of [..."abc"].entries()) filesOf(join(folder, id)).forEach(flipValue(`key ${i + 1}`))
      yield* Effect.forEach(yield* startAll, check, { concurrency: "unbounded" })
    })))

  it.live("two of three states on disk, when the good one is the oldest", () =>
    quiet(Effect.gen(function*() {
      const { folder, members, startAll } = yield* filled("abc", "disk")
      yield* members[2]!.stop
      yield* members[0]!.store.put(keys[0]!, valueOf(keys[0]!))
      for (const member of members) yield* member.stop
      for (const id of "ab") rmSync(join(folder, id, "journal-key-value", "state"), { recursive: true })
      yield* Effect.forEach(yield* startAll, check, { concurrency: "unbounded" })
    })))
})

describe("without a good copy", () => {
  it.live("the members say what they wait for, and are not ready", () =>
    quiet(Effect.gen(function*() {
      const { folder, members, startAll } = yield* filled("ab", "disk")
      for (const member of members) yield* member.stop
      for (const id of "ab") filesOf(join(folder, id)).forEach(damages["a short file"])
      const [a] = yield* startAll
      yield* eventually(
        Effect.map(a!.store.replica.status, ({ problem = "" }) => /b: damaged too.*backup/.test(problem))
      )
      assert.strictEqual((yield* Effect.promise(() => fetch(`${a!.url}/health`))).status, 503)
    })))

  it.live.each(["memory", ...inSoak("disk" as const)] as const)(
    "the only member refuses to start, and keeps its files: %s",
    (store) =>
      quiet(Effect.gen(function*() {
        const { folder, members, start } = yield* filled("a", store)
        yield* members[0]!.stop
        filesOf(folder).forEach(damages["a short file"])
        const sizes = () => filesOf(folder).map((file) => statSync(file).size).toSorted()
        const before = sizes()
        assert.match((yield* Effect.flip(start("a"))).message, /damaged.*no other member has a copy.*restore a backup/)
        assert.deepEqual(sizes(), before)
      }))
  )

  it.live("a member with a damaged journal refuses to start, and names the way forward", () =>
    quiet(Effect.gen(function*() {
      const { folder, members, start } = yield* filled("abc", "memory")
      yield* members[0]!.stop
      truncateSync(join(folder, "a", "journal-key-value", "HEADER"), 3)
      assert.match((yield* Effect.flip(start("a"))).message, /has the votes of this node.*folder of this journal away/)
      rmSync(join(folder, "a", "journal-key-value"), { recursive: true })
      yield* check(yield* start("a"))
    })))
})
