/** Members that must not serve together, and the numbers of a restored cluster. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { inSoak } from "../scale.js"
import { quiet } from "../services/support.js"
import { eventually, makeCluster, temporaryFolder } from "./cluster.js"
import { call } from "./support.js"

/** A command takes over the output of the process. */
const oneAtATime = Semaphore.makeUnsafe(1).withPermits(1)

const admin = (...words: ReadonlyArray<string>) =>
  Effect.map(
    oneAtATime(Effect.promise(() => call(["admin", ...words]))),
    ({ status, stderr }) => assert.equal(status, 0, stderr)
  )

const fast = { electionTimeoutMillis: 500, heartbeatMillis: 100 }
const together = { concurrency: "unbounded" } as const

/** Two backups of one cluster, and a lease that it has granted after them. */
const backups = Effect.gen(function*() {
  const { stop, store, url } = yield* (yield* makeCluster("a", { settings: fast })).start("a")
  const folder = yield* temporaryFolder
  const [monday, tuesday] = [join(folder, "monday"), join(folder, "tuesday")]
  for (const [file, balance] of [[monday, "100"], [tuesday, "250"]] as const) {
    yield* store.put("balance", balance)
    yield* admin("backup", file, "--endpoint", url)
  }
  const { lease } = yield* store.leases.grant("1 minute")
  yield* stop
  return { lease, monday, tuesday }
})

/** A cluster whose members are restored from these files. The others have no data. */
const restored = (names: string, files: Record<string, string>, algorithm: "raft" | "multi-paxos" = "raft") =>
  Effect.gen(function*() {
    const cluster = yield* makeCluster(names, { settings: { ...fast, algorithm, cluster: "second" } })
    const common = ["--peers", [...names].join(), "--cluster", "second", "--algorithm", algorithm]
    for (const [id, file] of Object.entries(files)) {
      yield* admin("restore", file, "--id", id, "--data", join(cluster.folder, id), ...common)
    }
    return cluster
  })

describe.concurrent("the identity of a cluster", () => {
  it.live("a member of another backup is refused, and the majority serves", () =>
    quiet(Effect.gen(function*() {
      const { monday, tuesday } = yield* backups
      const { start } = yield* restored("abc", { a: tuesday, b: tuesday, c: monday })
      const [a, , c] = yield* Effect.forEach("abc", (id) => start(id), together)
      assert.match(yield* c!.outvoted, /a, b were restored from the backup \w+ at revision 2, and this member .* 1/)
      assert.deepEqual(yield* a!.store.get("balance"), Option.some("250"))
      assert.equal((yield* Effect.flip(c!.store.get("balance", { timeout: 100 })))._tag, "Unavailable")
    })))

  it.live("a restored member is refused by a cluster that began empty", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* restored("abc", {})
      const [a, , c] = yield* Effect.forEach("abc", (id) => start(id), together)
      yield* a!.store.put("balance", "0")
      yield* c!.stop
      const data = join(folder, "restored")
      yield* admin(
        "restore",
        (yield* backups).monday,
        "--id",
        "c",
        "--peers",
        "a,b,c",
        "--cluster",
        "second",
        "--data",
        data
      )
      assert.include(yield* (yield* start("c", { data })).outvoted, "a, b were not restored from a backup")
    })))

  for (const algorithm of ["raft", ...inSoak("multi-paxos" as const)] as const) {
    it.live(`${algorithm}: a member without data joins a restored cluster, and belongs to it afterwards`, () =>
      quiet(Effect.gen(function*() {
        const { tuesday } = yield* backups
        const { start } = yield* restored("abc", { a: tuesday, b: tuesday }, algorithm)
        const [, , c] = yield* Effect.forEach("abc", (id) => start(id), together)
        assert.deepEqual(yield* c!.store.get("balance"), Option.some("250"))
        yield* c!.stop
        yield* (yield* start("c")).store.put("balance", "240")
      })))
  }

  it.live("members without data say that they lack the backup", () =>
    quiet(Effect.gen(function*() {
      const { start } = yield* restored("abc", { a: (yield* backups).monday })
      const [, b] = yield* Effect.forEach("abc", (id) => start(id), together)
      yield* eventually(
        Effect.map(b!.store.replica.status, ({ problem = "" }) => problem.includes("b, c began without"))
      )
    })))

  it.live("a member with another store is refused, the others begin, and it can be started correctly", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* makeCluster("abc", { settings: fast })
      const [a, , c] = yield* Effect.forEach("abc", (id) => start(id, id === "c" ? { store: "disk" } : {}), together)
      yield* a!.store.put("k", "v")
      assert.include(yield* c!.outvoted, "a, b were started with --store memory, and this member with --store disk")
      yield* c!.stop
      const again = yield* start("c")
      assert.deepEqual(yield* again.store.get("k"), Option.some("v"))
      yield* again.stop
      assert.include((yield* Effect.flip(start("c", { store: "disk" }))).message, "--store memory")
      writeFileSync(join(folder, "c", "journal-key-value", "identity.json"), "{")
      assert.include((yield* Effect.flip(start("c"))).message, "identity.json")
    })))

  it.live("a member with another algorithm is refused", () =>
    quiet(Effect.gen(function*() {
      const { start } = yield* makeCluster("abc", { settings: fast })
      const [, , c] = yield* Effect.forEach(
        "abc",
        (id) => start(id, id === "c" ? { algorithm: "multi-paxos" } : {}),
        together
      )
      assert.include(yield* c!.outvoted, "--algorithm raft")
    })))

  it.live("numbers grow with each restore of one backup, and earlier watches fail", () =>
    quiet(Effect.gen(function*() {
      const { lease, monday } = yield* backups
      let last = lease
      for (const algorithm of ["raft", "multi-paxos", ...inSoak("raft" as const)] as const) {
        const { start } = yield* restored("ab", { a: monday, b: monday }, algorithm)
        const [a, b] = yield* Effect.forEach("ab", (id) => start(id), together)
        const granted = (yield* b!.store.leases.grant("1 minute")).lease
        assert.isAbove(granted, last)
        for (const from of [2, last + 1]) {
          assert.equal((yield* Effect.flip(Stream.runHead(b!.store.watch({ from }))))._tag, "Compacted")
        }
        yield* b!.stop
        last = (yield* (yield* start("b")).store.leases.grant("1 minute")).lease
        assert.equal(last, granted + 1, "a restart skips nothing")
        yield* a!.stop
      }
    })))
})
