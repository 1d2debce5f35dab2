/** `synod admin check` on data folders of running, stopped and damaged members. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { closeSync, cpSync, openSync, readdirSync, readFileSync, statSync, writeFileSync, writeSync } from "node:fs"
import { join } from "node:path"
import { inSoak } from "../scale.js"
import { quiet } from "../services/support.js"
import { makeCluster, temporaryFolder } from "./cluster.js"
import { call, refusal } from "./support.js"

const check = (folder: string) => Effect.promise(() => call(["admin", "check", folder, "--json"]))

/** The name and the content of each file. */
const contentOf = (folder: string): ReadonlyArray<string> =>
  readdirSync(folder, { recursive: true }).map(String).toSorted().map((name) => {
    const path = join(folder, name)
    return statSync(path).isFile() ? `${name} ${createHash("sha256").update(readFileSync(path)).digest("hex")}` : name
  })

describe("synod admin check", () => {
  for (const algorithm of ["raft", ...inSoak("multi-paxos" as const)] as const) {
    it.live(
      `says what data of ${algorithm} hold, also while the member runs, and changes nothing`,
      () =>
        quiet(Effect.gen(function*() {
          // small images are in pages, and a part of the log follows the last snapshot
          const settings = { algorithm, snapshotEvery: 64, pagedImageBytes: 65_536 }
          const { folder, start } = yield* makeCluster("ab", { settings })
          const [member, other] = yield* Effect.forEach("ab", (id) => start(id), { concurrency: "unbounded" })
          for (let i = 0; i < 200; i++) yield* member!.store.put(`key ${i}`, "x".repeat(2_000))
          const running = yield* check(join(folder, "a"))
          assert.deepInclude(running, { status: 0, stderr: "" })
          assert.deepInclude(JSON.parse(running.stdout), {
            node: "a",
            cluster: "synod",
            isWhole: true,
            algorithm,
            members: ["a", "b"],
            content: { keys: 200, revision: 200 }
          })
          yield* other!.stop
          yield* member!.stop
          const before = contentOf(join(folder, "a"))
          assert.deepInclude(JSON.parse((yield* check(join(folder, "a"))).stdout), {
            isWhole: true,
            content: { keys: 200, revision: 200 }
          })
          assert.deepEqual(contentOf(join(folder, "a")), before)
        }))
    )
  }

  it.live("reads all of a store on disk, also while the member writes, and changes nothing", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* makeCluster("a", { settings: { store: "disk", snapshotEvery: 16 } })
      const member = yield* start("a")
      for (let i = 0; i < 40; i++) yield* member.store.put(`k${i}`, `value ${i}`)
      const writing = yield* Effect.forkChild(Effect.forever(member.store.put("k0", "again")))
      assert.deepInclude(yield* check(join(folder, "a")), { status: 0, stderr: "" })
      yield* Fiber.interrupt(writing)
      yield* member.stop
      const before = contentOf(join(folder, "a"))
      const { status, stdout } = yield* check(join(folder, "a"))
      assert.strictEqual(status, 0, stdout)
      const found = JSON.parse(stdout)
      assert.deepInclude(found, { isWhole: true, store: "disk", members: ["a"] })
      assert.deepInclude(found.state, { keys: 40, hasChecksums: true })
      assert.deepEqual(contentOf(join(folder, "a")), before)
      const file = join(folder, "a", "journal-key-value", "state", "0", "data.mdb")
      const whole = readFileSync(file)
      const damages = [
        [
          "do not match their checksums",
          Buffer.from(whole.toString("latin1").replaceAll("value 7", "value 6"), "latin1")
        ],
        ["cut short", whole.subarray(0, 12_288)],
        ["the latest snapshot needs", Buffer.alloc(0)]
      ] as const
      for (const [problem, bytes] of damages) {
        writeFileSync(file, bytes)
        const ended = yield* check(join(folder, "a"))
        assert.strictEqual(ended.status, 1, problem)
        assert.include(JSON.parse(ended.stdout).problem, problem)
      }
    })))

  it.live("finds a damaged row while the member writes others", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* makeCluster("a", { settings: { store: "disk", snapshotEvery: 16 } })
      const first = yield* start("a")
      yield* first.store.put("cold", "a cold value".padEnd(10_000)) // it has pages of its own, which no write moves
      yield* first.stop
      const member = yield* start("a")
      const file = join(folder, "a", "journal-key-value", "state", "0", "data.mdb")
      const [bytes, fd] = [readFileSync(file), openSync(file, "r+")]
      for (let at = bytes.indexOf("a cold"); at >= 0; at = bytes.indexOf("a cold", at + 1)) writeSync(fd, "A", at)
      closeSync(fd)
      yield* Effect.forkChild(Effect.forever(member.store.put("hot", "again")))
      const { status, stdout } = yield* check(join(folder, "a"))
      assert.strictEqual(status, 1)
      assert.include(JSON.parse(stdout).problem, "do not match their checksums")
    })))

  it.live("reads the pages of a snapshot that no value needs", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* makeCluster("a", { settings: { pagedImageBytes: 65_536 } })
      const member = yield* start("a")
      const contentType = "text/marker"
      for (let i = 0; i < 10; i++) {
        const success = Array.from(
          { length: 100 },
          (_, j) => ({ key: `${i} ${j}`, value: "x".repeat(100), contentType })
        )
        yield* member.store.transact({ success: success.map((put) => ({ _tag: "Put", ...put })) })
      }
      yield* member.stop
      const files = join(folder, "a", "journal-key-value")
      for (const name of readdirSync(files).filter((name) => name.endsWith(".pack"))) {
        const text = readFileSync(join(files, name), "latin1")
        writeFileSync(join(files, name), text.replaceAll(contentType, "text/market"), "latin1")
      }
      assert.include(JSON.parse((yield* check(join(folder, "a"))).stdout).problem, "its bytes are damaged")
    })))

  it.live("names the damaged file and the position in it", () =>
    quiet(Effect.gen(function*() {
      const { folder, start } = yield* makeCluster("a", { settings: { snapshotEvery: 64, pagedImageBytes: 65_536 } })
      const member = yield* start("a")
      for (let i = 0; i < 200; i++) yield* member.store.put(`key ${i}`, "x".repeat(2_000))
      yield* member.stop
      const files = join(folder, "a", "journal-key-value")
      const damaged = (pattern: RegExp, positions: (length: number) => Iterable<number>) =>
        Effect.gen(function*() {
          const copy = join(yield* temporaryFolder, "data")
          cpSync(join(folder, "a"), copy, { recursive: true })
          const name = readdirSync(files).find((name) => pattern.test(name))!
          const bytes = readFileSync(join(files, name))
          for (const at of positions(bytes.length)) bytes[at]! ^= 1
          writeFileSync(join(copy, "journal-key-value", name), bytes)
          const ended = yield* check(copy)
          assert.strictEqual(ended.status, 1, name)
          const { isWhole, problem } = JSON.parse(ended.stdout)
          assert.isFalse(isWhole)
          assert.include(problem, name)
        })
      yield* damaged(/^segment-/, () => [200])
      yield* damaged(/^HEADER$/, () => [20])
      // some pages belong to no state any more
      yield* damaged(
        /\.pack$/,
        (length) => Array.from({ length: Math.floor(length / 1_000) }, (_, i) => 500 + 1_000 * i)
      )
      assert.include(refusal(yield* check(files)), "is not a data folder")
      assert.include(refusal(yield* check(join(folder, "none"))), "no such file")
    })))
})
