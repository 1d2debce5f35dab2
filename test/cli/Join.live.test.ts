/** Members that join a running cluster one by one, over real sockets and files. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { freePort } from "../../benchmarks/harness/Ports.js"
import * as NodeId from "../../src/core/NodeId.js"
import { complete } from "../../src/server/config.js"
import { make, type Member } from "../../src/server/member.js"
import { inSoak } from "../scale.js"

/** Repeats the question until the answer is yes, or until the time limit of the test. */
const eventually = <E>(holds: Effect.Effect<boolean, E>) =>
  Effect.repeat(Effect.andThen(Effect.sleep("20 millis"), Effect.orElseSucceed(holds, () => false)), {
    until: (is) => is
  })

const votersOf = ({ store }: Member) =>
  Effect.map(
    store.replica.status,
    ({ members }) => members.filter(({ role }) => role === "voter").map(({ node }) => node).toSorted().join("")
  )

describe.each(["raft", ...inSoak("multi-paxos")])("members of %s that join one by one", (algorithm) => {
  it.live(
    "need the address of one member, and remain a cluster after the first members have left and after a restart",
    () =>
      Effect.gen(function*() {
        const folder = yield* Effect.acquireRelease(
          Effect.sync(() => mkdtempSync(join(tmpdir(), "synod-join-"))),
          (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
        )
        const addresses = new Map<string, string>()
        for (const id of "abcdef") addresses.set(id, `127.0.0.1:${yield* Effect.promise(freePort)}`)
        const running = new Map<string, { readonly member: Member; readonly scope: Scope.Closeable }>()
        const start = (id: string, peers: string) =>
          Effect.gen(function*() {
            const config = yield* complete(
              {
                id,
                algorithm,
                listen: addresses.get(id),
                peers: [...peers].map((peer) => `${peer}=${addresses.get(peer)}`).join(","),
                http: "127.0.0.1:0",
                data: join(folder, id),
                join: "def".includes(id)
              },
              undefined,
              {}
            )
            const scope = yield* Scope.make()
            running.set(id, { member: yield* Scope.provide(make(config), scope), scope })
          })
        const stop = (id: string) =>
          Effect.suspend(() => {
            const { scope } = running.get(id)!
            running.delete(id)
            return Scope.close(scope, Exit.void)
          })
        yield* Effect.addFinalizer(() => Effect.forEach([...running.keys()], stop))
        const memberOf = (id: string) => running.get(id)!.member

        yield* Effect.forEach("abc", (id) => start(id, "abc"))
        yield* memberOf("a").store.put("k", "before")
        const told = [["d", "ad"], ["e", "be"], ["f", "df"]] as const
        for (const [id, peers] of told) {
          yield* start(id, peers)
          if (algorithm === "multi-paxos") {
            const change = { _tag: "AddLearner", id: NodeId.make(id), promote: true } as const
            yield* eventually(Effect.as(memberOf("a").store.replica.changeMembership([change], { id }), true))
          }
          yield* eventually(Effect.map(votersOf(memberOf(id)), (voters) => voters.includes(id)))
        }
        for (const id of "abc") {
          const remove = memberOf("d").store.replica.changeMembership([{ _tag: "Remove", id: NodeId.make(id) }], { id })
          yield* eventually(Effect.as(remove, true))
          yield* stop(id)
        }
        yield* eventually(Effect.as(memberOf("d").store.put("k", "after"), true))
        assert.strictEqual(yield* votersOf(memberOf("d")), "def")

        for (const id of "def") yield* stop(id)
        for (const [id, peers] of told) yield* start(id, peers)
        yield* eventually(Effect.map(memberOf("f").store.get("k"), (value) => Option.contains(value, "after")))
        yield* memberOf("e").store.put("k", "again")
        assert.strictEqual(yield* votersOf(memberOf("e")), "def")
      })
  )
})
