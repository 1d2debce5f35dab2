/** The largest value and the largest store of `synod node`, over HTTP, sockets and files. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { generateKeys } from "synod/services/Pbft"
import { freePort } from "../../benchmarks/harness/Ports.js"
import { algorithms, complete } from "../../src/server/config.js"
import * as Server from "../../src/server/http/server.js"
import { make } from "../../src/server/member.js"
import { sized } from "../scale.js"

const maxValueBytes = 1_048_576

/** Starts the fewest members that tolerate a fault with their HTTP servers, and returns a function that sends a request to one of them. */
const cluster = (algorithm: typeof algorithms[number]) =>
  Effect.gen(function*() {
    const folder = yield* Effect.acquireRelease(
      Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-limits-"))),
      (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
    )
    const ids = algorithm === "pbft" ? ["a", "b", "c", "d"] : ["a", "b", "c"]
    const peers: Record<string, string> = {}
    for (const id of ids) peers[id] = `127.0.0.1:${yield* Effect.promise(freePort)}`
    const keys = ids.map((id) => [id, generateKeys()] as const)
    const publicKeys = Object.fromEntries(keys.map(([id, { publicKey }]) => [id, publicKey]))
    const servers = yield* Effect.forEach(keys, ([id, { privateKey }]) =>
      Effect.gen(function*() {
        const content = {
          peers,
          algorithm,
          electionTimeoutMillis: 1_500,
          heartbeatMillis: 100,
          timeoutMillis: 60_000,
          maxValueBytes,
          maxStateBytes: 4 * maxValueBytes,
          ...(algorithm === "pbft" && { privateKey, publicKeys })
        }
        const config = yield* complete(
          { id, listen: peers[id], http: "127.0.0.1:0", data: join(folder, id) },
          { name: "node.json", content },
          {}
        )
        const { network, store } = yield* make(config)
        const { address } = yield* Server.make({
          listen: config.http,
          algorithm,
          store,
          network,
          maxValueBytes,
          maxInFlight: 64
        })
        return address.port
      }))
    return (member: number, method: string, path: string, body?: string) =>
      Effect.promise(async () => {
        const response = await fetch(`http://127.0.0.1:${servers[member]}${path}`, {
          method,
          ...(body !== undefined && { body })
        })
        return [response.status, await response.text()] as const
      })
  })

describe.each(sized(["raft"] as const, algorithms))("synod node over %s", (algorithm) => {
  it.live(
    "accepts the largest value on every route, and names the limit when it refuses a larger value or a full store",
    () =>
      Effect.gen(function*() {
        const ask = yield* cluster(algorithm)
        const [one, other] = ["\u0001", "é"].map((text) => text.repeat(maxValueBytes / new Blob([text]).size))
        const cas = (expected: string | null, value: string) =>
          // some clients write JSON in ASCII only
          JSON.stringify({ expected, value }).replaceAll("é", "\\u00e9")
        for (const member of [0, 1]) {
          assert.deepStrictEqual(yield* ask(member, "PUT", "/kv/k", one), [200, "{\"key\":\"k\"}"])
          const [status, text] = yield* ask(member, "POST", "/kv/k/cas", cas(one!, other!))
          assert.deepStrictEqual([status, JSON.parse(text).written], [200, true])
          const [, read] = yield* ask(1 - member, "GET", "/kv/k")
          assert.isTrue(JSON.parse(read).value === other)
        }
        for (const comparison of [cas(`${one}x`, "v"), cas(null, `${one}x`)]) {
          const [status, text] = yield* ask(0, "POST", "/kv/k/cas", comparison)
          assert.deepStrictEqual([status, JSON.parse(text).limit], [413, maxValueBytes])
        }
        let refused: readonly [number, string] = [200, ""]
        // until the state is measured, its size counts replaced values and recent results, and the store may refuse too early
        for (let tries = 0, more = 0; tries < 500 && (refused[0] === 200 || more < 2); tries++) {
          refused = yield* ask(0, "PUT", `/kv/more${more}`, one)
          if (refused[0] === 200) more++
        }
        assert.strictEqual(refused[0], 503)
        assert.match(
          JSON.parse(refused[1]).message,
          /^the state has \d+ bytes, and the limit is 4194304 \(maxStateBytes\); nothing/
        )
        // the refusal began a new measurement, which may end between the two requests
        yield* Effect.gen(function*() {
          const { sizes } = JSON.parse((yield* ask(0, "GET", "/status"))[1])
          assert.strictEqual(sizes.state.limit, 4 * maxValueBytes)
          const [, metrics] = yield* ask(0, "GET", "/metrics")
          if (!metrics.includes(`synod_state_bytes ${sizes.state.bytes}\n`)) yield* Effect.fail(metrics)
        }).pipe(Effect.retry({ times: 9 }))
        // the last one that was accepted may have passed the limit, at a follower that was one command behind
        for (const key of ["k", "more0", "more1"]) {
          assert.deepStrictEqual(yield* ask(0, "DELETE", `/kv/${key}`), [200, `{"key":"${key}","existed":true}`])
        }
        assert.deepStrictEqual(yield* ask(0, "PUT", "/kv/again", one), [200, "{\"key\":\"again\"}"])
      })
  )
})
