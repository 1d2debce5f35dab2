/** The answers of the routes that change the members and the leader, over real sockets and files. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import { eventually, makeCluster } from "../cli/cluster.js"
import { inSoak } from "../scale.js"

const ask = (method: string, url: string) =>
  Effect.promise(async () => (await fetch(url, { method, headers: { connection: "close" } })).json())

const three = (algorithm: "raft" | "multi-paxos") =>
  Effect.gen(function*() {
    const { start } = yield* makeCluster("abc", {
      settings: { algorithm, electionTimeoutMillis: 1_000, heartbeatMillis: 100 }
    })
    const members = yield* Effect.forEach(["a", "b", "c"], (node) => start(node))
    yield* members[0]!.store.put("k", "1")
    return members.map(({ url }) => url) as [string, string, string]
  })

for (const algorithm of ["raft", ...inSoak("multi-paxos" as const)] as const) {
  it.live(`${algorithm}: a transfer answers with the new leader`, () =>
    Effect.gen(function*() {
      const [a] = yield* three(algorithm)
      for (const to of "bca") assert.strictEqual((yield* ask("POST", `${a}/leader?to=${to}`)).leader, to)
    }))

  it.live(`${algorithm}: a removal can be undone`, () =>
    Effect.gen(function*() {
      const [a, , c] = yield* three(algorithm)
      yield* ask("DELETE", `${a}/members/c`)
      yield* ask("GET", `${a}/kv/k`)
      assert.deepStrictEqual(yield* ask("PUT", `${a}/members/c`), { node: "c", existed: false })
      yield* eventually(Effect.map(ask("POST", `${a}/leader?to=c`), ({ leader }) => leader === "c"))
      yield* eventually(Effect.map(ask("GET", `${c}/status`), ({ problem }) => !problem))
    }))

  it.live(`${algorithm}: a removed member says so everywhere, and removing it again changes nothing`, () => {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    return Effect.gen(function*() {
      const [a, , c] = yield* three(algorithm)
      yield* ask("POST", `${a}/leader?to=a`)
      assert.deepStrictEqual(yield* ask("DELETE", `${c}/members/c`), { node: "c", existed: true })
      assert.strictEqual((yield* ask("GET", `${c}/kv/k`)).reason, "Removed")
      const { leader, members, problem } = yield* ask("GET", `${c}/status`)
      assert.deepStrictEqual([leader, members.map(({ node }: { node: string }) => node)], [null, ["a", "b"]])
      assert.include(problem, "was removed from the cluster")

      yield* ask("GET", `${a}/kv/k`)
      const before = yield* ask("GET", `${a}/status`)
      assert.deepStrictEqual(yield* ask("DELETE", `${a}/members/c`), { node: "c", existed: false })
      yield* ask("GET", `${a}/kv/k`)
      assert.strictEqual((yield* ask("GET", `${a}/status`)).term, before.term)

      const since = lines.findIndex((line) => line.startsWith("c: this node was removed"))
      const complaint = () => lines.slice(since).find((line) => line.startsWith("c: cannot serve"))
      yield* eventually(Effect.sync(() => complaint() !== undefined))
      assert.include(complaint(), "was removed from the cluster")
    }).pipe(Effect.provide(Logger.layer([logger])))
  })
}
