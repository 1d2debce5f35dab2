/** A backup under load, and new clusters that begin with it. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import * as Http from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import type { KeyValueService } from "synod/services/KeyValue"
import { inSoak } from "../scale.js"
import { quiet } from "../services/support.js"
import { eventually, makeCluster, temporaryFolder } from "./cluster.js"
import { call, refusal } from "./support.js"

const admin = (...words: ReadonlyArray<string>) => Effect.promise(() => call(["admin", ...words]))

/** Writes the same number under two keys, again and again, with other keys between them. */
const load = (store: KeyValueService) =>
  Effect.gen(function*() {
    for (let i = 0;; i++) {
      yield* Effect.ignore(store.transact({
        success: [
          { _tag: "Put", key: "left", value: String(i) },
          { _tag: "Put", key: `filler/${i % 100}`, value: "x".repeat(1_000) },
          { _tag: "Put", key: "right", value: String(i) }
        ]
      }))
    }
  })

const contentOf = (store: KeyValueService) =>
  Effect.map(store.list("", { limit: 10_000 }), ({ entries, revision }) => ({ entries, revision }))

describe("a backup", () => {
  for (const store of ["disk", ...inSoak("memory" as const)] as const) {
    it.live(
      `of a store in ${store} is taken under load, and a new cluster begins with it`,
      () =>
        quiet(Effect.gen(function*() {
          const old = yield* makeCluster("abc", { settings: { store } })
          const [first, second] = yield* Effect.forEach("abc", (id) => old.start(id), { concurrency: "unbounded" })
          const { leases, putBytes } = first!.store
          yield* first!.store.put("plain", "ä\u0000\ud83d\ude00\n")
          const { lease } = yield* leases.grant("5 seconds")
          const renewing = yield* Effect.forkChild(Effect.forever(Effect.delay(leases.keepAlive(lease), "200 millis")))
          yield* putBytes("logo", { bytes: new Uint8Array([137, 0, 255]), contentType: "image/png" })
          yield* putBytes("worker", { bytes: new TextEncoder().encode("here"), lease })
          const writing = yield* Effect.forkChild(load(first!.store))
          yield* eventually(Effect.map(second!.store.get("left"), Option.isSome))
          const folder = yield* temporaryFolder
          const file = join(folder, "backup")
          const taken = yield* admin("backup", file, "--json", "--endpoint", second!.url)
          assert.deepInclude(taken, { status: 0, stderr: "" })
          yield* Fiber.interrupt(writing)
          yield* Fiber.interrupt(renewing)
          const report = JSON.parse(taken.stdout)
          const lines = readFileSync(file, "utf8").trimEnd().split("\n").map((line) => JSON.parse(line))
          const valueOf = (key: string): string => lines.find((line) => line.key === key).value
          assert.strictEqual(valueOf("left"), valueOf("right"), "both writes of a command, or none")
          assert.deepInclude(report, { cluster: "synod", keys: lines.length - 3, node: "b" })
          assert.deepEqual(readdirSync(folder), ["backup"])

          const next = yield* makeCluster("abc", { settings: { store, cluster: "synod-2" } })
          const restore = (id: string, ...more: ReadonlyArray<string>) =>
            admin(
              "restore",
              file,
              "--id",
              id,
              "--peers",
              "a,b,c",
              "--data",
              join(next.folder, id),
              "--store",
              store,
              ...more
            )
          assert.include(refusal(yield* restore("a", "--cluster", "synod")), "give the new one another name")
          assert.isFalse(existsSync(join(next.folder, "a")))
          for (const id of "abc") assert.strictEqual((yield* restore(id, "--cluster", "synod-2")).status, 0)
          assert.include(refusal(yield* restore("a", "--cluster", "synod-2")), "is not empty")
          // the old members are still there, and the new ones know their addresses
          const foreign = yield* Effect.exit(next.start("a", { cluster: "synod" }))
          assert.include(String(Exit.isFailure(foreign) && foreign.cause), "belongs to cluster")

          const [restored, other] = yield* Effect.forEach("abc", (id) => next.start(id), { concurrency: "unbounded" })
          const { entries, revision } = yield* contentOf(restored!.store)
          assert.isAbove(revision, report.revision + 1e9)
          const sorted = lines.filter((line) => line.key !== undefined).toSorted((a, b) => a.key < b.key ? -1 : 1)
          assert.deepEqual(JSON.parse(JSON.stringify(entries)), sorted)
          yield* other!.store.put("after", "1")
          assert.strictEqual((yield* contentOf(restored!.store)).revision, revision + 1)
          // a lease has its whole time again, and then ends with its keys
          yield* eventually(Effect.map(restored!.store.get("worker"), Option.isNone))
        }))
    )
  }

  it.live("restores into Multi-Paxos too", () =>
    quiet(Effect.gen(function*() {
      const { start } = yield* makeCluster("a")
      const { store, url } = yield* start("a")
      yield* store.put("k", "v")
      const file = join(yield* temporaryFolder, "backup")
      assert.strictEqual((yield* admin("backup", file, "--endpoint", url)).status, 0)
      const next = yield* makeCluster("ab", { settings: { cluster: "next", algorithm: "multi-paxos" } })
      for (const id of "ab") {
        const words = ["--id", id, "--peers", "a,b", "--cluster", "next", "--data", join(next.folder, id)]
        assert.strictEqual((yield* admin("restore", file, ...words, "--algorithm", "multi-paxos")).status, 0)
      }
      const [one] = yield* Effect.forEach("ab", (id) => next.start(id), { concurrency: "unbounded" })
      assert.deepEqual(yield* one!.store.get("k"), Option.some("v"))
      yield* one!.store.put("k", "w")
    })))

  it.live(
    "that is damaged, cut off or foreign is refused before anything is written",
    () =>
      quiet(Effect.gen(function*() {
        const { start } = yield* makeCluster("a")
        const { store, url } = yield* start("a")
        for (let i = 0; i < 20; i++) yield* store.put(`key ${i}`, `value ${i}`)
        const folder = yield* temporaryFolder
        const file = join(folder, "backup")
        yield* admin("backup", file, "--endpoint", url)
        assert.strictEqual(statSync(file).mode & 0o777, 0o600)
        assert.include(refusal(yield* admin("backup", file, "--endpoint", url)), "exists; --overwrite replaces it")
        chmodSync(file, 0o644)
        assert.strictEqual((yield* admin("backup", file, "--overwrite", "--endpoint", url)).status, 0)
        assert.strictEqual(statSync(file).mode & 0o777, 0o600)

        const whole = readFileSync(file, "utf8")
        const restore = (name: string, text: string) => {
          writeFileSync(join(folder, name), text)
          const data = join(folder, `data ${name}`)
          const words = ["--id", "a", "--peers", "a", "--cluster", "next", "--data", data]
          return Effect.map(admin("restore", join(folder, name), ...words), (ended) => {
            assert.strictEqual(existsSync(data), ended.status === 0)
            return ended
          })
        }
        const cases = [
          ["flipped", whole.replace("value 7", "value 8"), "is damaged: its content does not match"],
          ["cut", whole.slice(0, whole.length / 2), "is damaged"],
          ["cut at a line", `${whole.split("\n").slice(0, 6).join("\n")}\n`, "is incomplete: it has 5 of 20 keys"],
          ["foreign", `{"name":"something else"}\n`, "is not a backup of a Synod store"],
          ["empty", "", "is not a backup of a Synod store"],
          ["later", whole.replace("backup/1", "backup/2"), "has the format backup/2, and this release reads backup/1"],
          ["longer", `${whole}{"key":"more","value":""}\n`, "line 23: follows the end of the backup"]
        ] as const
        for (const [name, text, complaint] of cases) assert.include(refusal(yield* restore(name, text)), complaint)
        // as editors and file transfers leave it
        assert.strictEqual((yield* restore("edited", `\ufeff${whole.replaceAll("\n", "\r\n")}\r\n`)).status, 0)
      }))
  )

  it.live(
    "that was restored in part starts no node, and can be restored again",
    () =>
      quiet(Effect.gen(function*() {
        const { peers, start } = yield* makeCluster("a")
        const { store, url } = yield* start("a")
        yield* store.put("k", "v")
        const file = join(yield* temporaryFolder, "backup")
        yield* admin("backup", file, "--endpoint", url)
        const next = yield* makeCluster("a", { settings: { cluster: "next" } })
        const data = join(next.folder, "a")
        const words = ["--id", "a", "--peers", "a", "--cluster", "next", "--data", data]
        const tooLong = words.map((word) => word === "next" ? "x".repeat(256) : word)
        assert.include(refusal(yield* admin("restore", file, ...tooLong)), "--cluster has 1 to 255")
        assert.strictEqual((yield* admin("restore", file, ...words)).status, 0)
        mkdirSync(join(data, "restore.tmp")) // as a crash leaves it between the last two steps
        const address = peers["a"]! // in use, so a node that did not refuse the data would end too
        const options = ["--id", "a", "--listen", address, "--peers", `a=${address}`, "--http", "127.0.0.1:0"]
        const started = yield* Effect.promise(() => call(["node", ...options, "--cluster", "next", "--data", data]))
        assert.include(refusal(started), "a restore has not finished")
        assert.include(refusal(yield* admin("check", data)), "a restore has not finished")
        assert.strictEqual((yield* admin("restore", file, ...words)).status, 0)
        assert.deepEqual(readdirSync(data), ["journal-key-value"])
        assert.deepEqual(yield* (yield* next.start("a")).store.get("k"), Option.some("v"))
      }))
  )

  it.live(
    "ends with one line, and without a file, when the answer is cut or damaged, or the disk is full",
    () =>
      quiet(Effect.gen(function*() {
        const lines =
          `{"synod":"backup/1","cluster":"synod","node":"a","revision":1,"keys":9}\n{"key":"a","value":"1"}\n`
        let tail: string | undefined
        const server = yield* Effect.acquireRelease(
          Effect.callback<Http.Server>((resume) => {
            const server = Http.createServer((_, answer) => {
              if (tail === undefined) answer.write(lines, () => answer.destroy())
              else answer.end(lines + tail)
            })
            server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
          }),
          (server) => Effect.sync(() => server.close())
        )
        const folder = yield* temporaryFolder
        const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
        const cut = yield* admin("backup", join(folder, "backup"), "--endpoint", url)
        assert.strictEqual(cut.status, 1)
        assert.match(cut.stderr, /^synod: http:.*; the backup was not written\n$/)
        assert.deepEqual(readdirSync(folder), [])
        const damages = [
          ["", "ended too soon"],
          [`{"sha256":"","keys":1}\n`, "is damaged"],
          ["{}\n", "line 3"]
        ] as const
        for (const [text, complaint] of damages) {
          tail = text
          const damaged = yield* admin("backup", join(folder, "backup"), "--endpoint", url)
          assert.deepInclude(damaged, { status: 1, stdout: "" })
          assert.include(damaged.stderr, complaint)
          assert.deepEqual(readdirSync(folder), [])
        }

        const { start } = yield* makeCluster("a")
        const member = yield* start("a")
        yield* member.store.put("k", "v")
        const full = yield* admin("backup", "/dev/full", "--overwrite", "--endpoint", member.url)
        assert.deepInclude(full, { status: 1, stdout: "" })
        assert.match(full.stderr, /^synod: backup: \/dev\/full: no space left on device\n$/)
      }))
  )
})
