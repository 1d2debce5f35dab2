/** A change of the members is made if a quorum of the next voters runs, and is refused otherwise. */
import { describe, expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as Scope from "effect/Scope"
import * as Network from "synod/network/Network"
import type { Change } from "synod/protocols/replication/Types"
import { KeyValue } from "synod/services/KeyValue"
import * as MultiPaxos from "synod/services/MultiPaxos"
import * as Raft from "synod/services/Raft"
import * as Storage from "synod/storage/Storage"
import { seedsTo } from "../../../scale.js"
import { going, id } from "../../support.js"

type Algorithm = (
  options: Raft.Options & { readonly joins: boolean } & MultiPaxos.Options
) => ReturnType<typeof Raft.layer>

/** Starts the voters and the other nodes, and stops the dead ones. Returns the store of "a". */
const cluster = (algorithm: Algorithm, voters: string, others: string, dead: string) =>
  Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
    const doomed = yield* Scope.make()
    const [first] = yield* Effect.forEach(voters + others, (node) => {
      const options = { node, nodes: [...voters], joins: !voters.includes(node), seed: node.charCodeAt(0) }
      const start = Layer.build(
        KeyValue.layer.pipe(Layer.provide(algorithm(options)), Layer.provide(Layer.succeedContext(ground)))
      )
      return dead.includes(node) ? Scope.provide(start, doomed) : start
    })
    const store = Context.get(first!, KeyValue)
    yield* store.put("k", "before")
    yield* Effect.sleep(200)
    yield* Scope.close(doomed, Exit.void)
    return store
  })

const change = (_tag: Change["_tag"], node: string): Change => ({ _tag, id: id(node) })

describe.each([["Raft", Raft.layer], ["Multi-Paxos", MultiPaxos.layer]] as const)("%s", (_, algorithm) => {
  it.effect("with one of three dead, a live member is removed only by force", () =>
    going(Effect.gen(function*() {
      const { put, replica } = yield* cluster(algorithm, "abc", "", "c")
      const refusal = yield* Effect.flip(replica.changeMembership([change("Remove", "b")]))
      expect(refusal).toMatchObject({ reason: "NoMajority", silent: ["c"] })
      expect(refusal.message).toContain("force")
      yield* put("k", "after")
      yield* Effect.ignore(replica.changeMembership([change("Remove", "b")], { force: true, timeout: 1_000 }))
      expect((yield* replica.status).members.map(({ node }) => node)).toEqual(["a", "c"])
    })))

  it.effect.each(seedsTo(3, 8))(
    "the cluster serves after any change, made or refused: seed %i",
    (seed) =>
      going(Effect.gen(function*() {
        const random = yield* Random.withSeed(Random.Random, seed)
        const pick = <A>(all: ArrayLike<A>) =>
          Effect.sync(() => all[Math.floor(random.nextDoubleUnsafe() * all.length)]!)
        const [voters, dead] = yield* pick([["a", "y"], ["abc", "cy"], ["abcd", "dy"], ["abcde", "dey"]] as const)
        const { put, replica } = yield* cluster(algorithm, voters, "xy", dead)
        const next = new Set(voters)
        const changes: Array<Change> = []
        for (let count = yield* pick([1, 2, 3]); count > 0; count--) {
          const node = yield* pick(`${voters.slice(1)}xy`)
          const tag = yield* pick(voters.includes(node) ? ["Remove", "AddLearner"] as const : ["AddVoter"] as const)
          changes.push(change(tag, node))
          if (tag === "AddVoter") next.add(node)
          else next.delete(node)
        }
        const isSafe = 2 * [...next].filter((node) => !dead.includes(node)).length > next.size
        const outcome = yield* Effect.match(replica.changeMembership(changes), {
          onSuccess: () => "made",
          onFailure: ({ reason }) => reason
        })
        expect(outcome, JSON.stringify({ changes, voters })).toBe(isSafe ? "made" : "NoMajority")
        yield* put("k", "after")
      }))
  )
})

it.effect("the quorum of an election counts, if it is larger than a majority", () =>
  going(Effect.gen(function*() {
    const flexible: Algorithm = (options) => MultiPaxos.layer({ ...options, quorums: { elect: 4, commit: 2 } })
    const { replica } = yield* cluster(flexible, "abcde", "", "e")
    expect(yield* Effect.flip(replica.changeMembership([change("Remove", "b")]))).toMatchObject({
      reason: "NoMajority"
    })
  })))

it.effect("Raft does not promote a learner that has died after it caught up", () =>
  going(Effect.gen(function*() {
    const ground = yield* Layer.build(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
    const start = (node: string) =>
      Layer.build(KeyValue.layer.pipe(
        Layer.provide(Raft.layer({ node, nodes: ["a"], joins: node !== "a", seed: 1 })),
        Layer.provide(Layer.succeedContext(ground))
      )).pipe(Effect.map(Context.get(KeyValue)))
    const { put, replica } = yield* start("a")
    yield* Effect.scoped(Effect.gen(function*() {
      yield* start("b")
      yield* replica.changeMembership([{ _tag: "AddLearner", id: id("b") }])
      yield* Effect.sleep(1_000)
      yield* replica.changeMembership([{ _tag: "AddLearner", id: id("b"), promote: true }])
      yield* Effect.sleep(20)
    }))
    yield* Effect.sleep(2_000)
    expect((yield* replica.status).members.map(({ role }) => role)).toEqual(["voter", "learner"])
    yield* put("k", "after")
  })))
