/** Law: leases have owners unless a member of an earlier release belongs to the cluster. */
import { expect, it } from "@effect/vitest"
import { Effect, Either, Fiber, TestClock } from "effect"
import { Tokens } from "synod/http/tokens"
import { dataFolder } from "synod/server/dataFolder"
import { follow } from "synod/server/releases"
import type { Status } from "synod/services/ReplicatedStateMachine"
import { makeCluster, temporaryFolder } from "../cli/cluster.js"
import { quiet } from "../services/support.js"
import { serveStore } from "./realStore.js"

/** One lifetime of the member a, which has met the others in these versions of the protocol. */
const lifetime = (data: string, isNew: boolean, protocols: Record<string, number | undefined>) =>
  Effect.scoped(Effect.gen(function*() {
    const members = [{ node: "a" }, ...Object.entries(protocols).map(([node, protocol]) => ({ node, protocol }))]
    const earlier = yield* follow(
      { folder: dataFolder(data), isNew },
      Effect.succeed({ node: "a", role: "follower", members } as Status)
    )
    const asked = yield* Effect.fork(earlier)
    yield* TestClock.adjust("3 seconds")
    return yield* Fiber.join(asked)
  }))

it.scoped("a member remembers the releases of the others through an upgrade", () =>
  Effect.gen(function*() {
    const data = yield* temporaryFolder
    expect(yield* lifetime(data, false, { b: 4, c: undefined })).toEqual(["b", "c"])
    expect(yield* lifetime(data, false, { b: 5, c: undefined })).toEqual(["c"])
    expect(yield* lifetime(data, false, { b: undefined, c: 5 })).toEqual([])
    expect(yield* lifetime(data, false, { b: undefined, c: undefined, d: undefined })).toEqual([])
    expect(yield* lifetime(data, false, { b: 4, c: 5 })).toEqual(["b"])
    expect(yield* lifetime(data, false, { b: undefined, c: 5 })).toEqual(["b"])
    expect(yield* lifetime(data, false, { c: 5 })).toEqual([])
  }))

it.scopedLive("a new member that restarts takes no member that it has never met for an earlier one", () =>
  quiet(Effect.gen(function*() {
    const { start } = yield* makeCluster("ab")
    yield* (yield* start("a")).stop
    expect(yield* (yield* start("a")).store.earlierMembers).toEqual([])
  })))

it.scopedLive("a lease has an owner only without earlier members", () =>
  quiet(Effect.gen(function*() {
    const file = ["x", "y"].map((name) => ({ name, token: name.repeat(16), grants: [{ role: "write" }] }))
    const tokens = Either.getOrThrow(Tokens.parse(JSON.stringify(file)))
    const earlier = ["b"]
    const store = { ...(yield* serveStore()).store, earlierMembers: Effect.succeed(earlier) }
    const { ask } = yield* serveStore({}, { tokens, store })
    const as = (name: string) => ({ authorization: `Bearer ${name.repeat(16)}` })
    for (const status of [200, 403]) {
      const { lease } = (yield* ask("POST", "/leases", `{"ttl":60}`, as("x"))).json()
      expect((yield* ask("DELETE", `/leases/${lease}`, undefined, as("y"))).status).toBe(status)
      earlier.pop()
    }
  })))
