/** What a `ClusterNode` makes of its options, and the slips that it refuses. */
import { describe, expect } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { ClusterNode, FailureDetector, FaultInjection, Network, Storage, TwoPhaseCommit } from "synod/cluster"
import { Services } from "synod/cluster/internal/Services"
import { planOf } from "synod/cluster/internal/settings/plan"
import { it } from "synod/testing"
import { actors, count, on, Total } from "./support.js"

const problemsOf = (variables: Record<string, string>, hasOwnNetwork = false) => {
  const plan = planOf({}, variables, { freshName: "pod-1", hasOwnNetwork })
  return "problems" in plan ? plan.problems.join("\n") : ""
}

const onPostgres = { SYNOD_POSTGRES_URL: "postgres://db/x", SYNOD_SECRET: "s-0123456789abcdef" }

describe("the options of a node", () => {
  it.sim(
    "replace TCP and the folder, so that the faults of the network apply",
    { seeds: 1 },
    Effect.gen(function*() {
      const faulty = yield* Layer.build(Layer.provide(FaultInjection.layer(), Network.layerMemory()))
      const [network, peers] = [Layer.succeedContext(faulty), ["a", "b"]]
      const [a] = yield* Effect.forEach(
        peers,
        (id) => Layer.build(on(Total.layer, { id, peers, network, storage: Storage.layerMemory }))
      )
      expect(yield* Effect.provide(count(), a!)).toBe(1)
      yield* Context.get(faulty, FaultInjection.FaultInjection).setFaults({ loss: 1 })
      expect(yield* Effect.isFailure(Effect.provide(count(), a!))).toBe(true)
    })
  )

  it.effect("must name a fault layer, which would otherwise have no effect", () =>
    Effect.gen(function*() {
      const below = Layer.provide(ClusterNode.layer(), Layer.provide(FaultInjection.layer(), Network.layerMemory()))
      expect((yield* Effect.flip(Effect.provide(Effect.void, below))).message).toContain(
        "ClusterNode.layer({ network })"
      )
    }))

  it.sim(
    "cannot make two nodes share the layers of one application",
    { seeds: 1 },
    Effect.gen(function*() {
      const nodeOf = (id: string) => on(Total.layer, { id, storage: Storage.layerMemory })
      const refusalOf = (layer: Layer.Layer<never, Error>) => Effect.flip(Effect.provide(Effect.void, layer))
      expect((yield* refusalOf(Layer.merge(nodeOf("a"), nodeOf("b")))).message).toContain("Layer.fresh")
      expect(yield* Effect.provide(count(), Layer.merge(Layer.fresh(nodeOf("a")), Layer.fresh(nodeOf("b"))))).toBe(1)
      expect((yield* refusalOf(Layer.merge(nodeOf("a"), actors))).message).toContain("Provide the node to it")
    })
  )

  it("are refused if they are unknown, or name only a part of a placement", () => {
    expect(() => ClusterNode.layer({ nodes: ["a"] } as never)).toThrow(/no option nodes; it takes id, data, peers/)
    expect(() => ClusterNode.layer({ lostAfter: 0 })).toThrow(/lostAfter must be finite and at least/)
    expect(() => FailureDetector.layerSwim({ nodes: ["a"] } as never)).toThrow(/the option node is missing/)
    expect(() => TwoPhaseCommit.layer({ cluster: "x", participants: [] } as never)).toThrow(/remove nodes and cluster/)
  })

  it.each<[string, number]>([
    ["2500ms", 2_500],
    ["45s", 45_000],
    ["30 sec", 30_000],
    ["2m", 120_000],
    ["2min", 120_000],
    ["1h", 3_600_000],
    ["1.5 hours", 5_400_000],
    ["1d", 86_400_000]
  ])("take the duration %s", (text, millis) => {
    const variables = { SYNOD_HANDOVER_TIMEOUT: text, SYNOD_LOST_AFTER: text }
    expect(planOf({}, variables, { freshName: "pod-1", hasOwnNetwork: false }))
      .toMatchObject({ handoverTimeout: millis, lostAfter: millis })
  })

  it.each<[Record<string, string>, string]>([
    [{ SYNOD_ALGORITHM: "paxos" }, "takes raft, multi-paxos or pbft"],
    [{ SYNOD_LOST_AFTER: "60" }, "with its unit, such as 10s"],
    [{ SYNOD_HANDOVER_TIMEOUT: "1mo" }, "with its unit, such as 10s"],
    [{ SYNOD_LOST_AFTER: "5ms" }, "at least 20 ms"],
    [{ SYNOD_ALGORITHM: "pbft" }, "set SYNOD_PBFT_KEY_FILE and SYNOD_PBFT_PUBLIC_KEYS"],
    [{ SYNOD_PBFT_KEY_FILE: "a.key", SYNOD_PBFT_PUBLIC_KEYS: "keys" }, "SYNOD_ALGORITHM is not pbft"],
    [{ SYNOD_ALGORITHM: "pbft", SYNOD_JOIN: "true", SYNOD_ID: "a", SYNOD_PEERS: "a=127.0.0.1:1" }, "never change"],
    [
      { SYNOD_ALGORITHM: "raft", SYNOD_POSTGRES_URL: "postgres://db/x", SYNOD_SECRET: "s-0123456789abcdef" },
      "exclude each other"
    ],
    [{ SYNOD_NETWORK: "postgres" }, "SYNOD_POSTGRES_URL is missing"],
    [{ ...onPostgres, SYNOD_NETWORK: "nats" }, "takes tcp or postgres"],
    [{ ...onPostgres, SYNOD_NETWORK: "postgres", SYNOD_LISTEN: "0.0.0.0:7000" }, "SYNOD_LISTEN has no effect"],
    [{ SYNOD_POSTGRES_URL: "postgres://db/x", SYNOD_NETWORK: "postgres" }, "SYNOD_SECRET is missing"],
    [{ ...onPostgres, SYNOD_POSTGRES_CONNECTIONS: "6.5" }, "takes a whole number"]
  ])("are refused for %j", (variables, remedy) => expect(problemsOf(variables)).toContain(remedy))

  it("take names as peers on another network, and no setting of TCP", () => {
    expect(problemsOf({ SYNOD_ID: "a", SYNOD_PEERS: "a, b" }, true)).toBe("")
    expect(problemsOf({ SYNOD_ID: "a", SYNOD_PEERS: "a,a" }, true)).toContain("takes different names")
    expect(problemsOf({ SYNOD_ID: "a", SYNOD_PEERS: "a,b", SYNOD_SECRET: "s-0123456789abcdef" }, true)).toContain(
      "SYNOD_SECRET has no effect"
    )
  })
})

describe("the health of a node", () => {
  const healthy = () =>
    Effect.succeed({
      health: () => ({ isReady: true, isLive: true, problems: [] }),
      status: Effect.succeed({ members: [] }) as never
    })

  it.effect("is not ready while its application starts, and stays ready while a much later service does", () =>
    Effect.scoped(Effect.gen(function*() {
      let now = 0
      const services = new Services(() => now)
      const attach = (name: string, during: (isReady: boolean) => void) =>
        services.attach(
          { name, data: "none" },
          Effect.sync(() => (now += 1_000, during(services.health().isReady))),
          healthy
        )
      now += 1_000
      expect(services.health().problems).toEqual(["the node runs no service and no actor yet"])
      yield* attach("first", (isReady) => expect(isReady).toBe(false))
      expect(services.health().isReady).toBe(false)
      now += 1_000
      expect(services.health().isReady).toBe(true)
      yield* attach("second", (isReady) => expect(isReady).toBe(false))
      now += 60_000
      yield* attach("later", (isReady) => expect(isReady).toBe(true))
      yield* Effect.ignore(services.attach({ name: "failed", data: "none" }, Effect.fail("no"), healthy))
      expect(services.all.map(({ name }) => name)).toEqual(["first", "later", "second"])
    })))

  it.effect("excuses a machine that waits for a deploy, but not one that keeps crashing", () =>
    Effect.scoped(Effect.gen(function*() {
      let [now, role] = [0, "follower"]
      const services = new Services(() => now, 1_000)
      const attach = (name: string, isReady: boolean, status: () => object) =>
        services.attach(
          { name, machine: name, data: "replicated" },
          Effect.void,
          () =>
            Effect.succeed({
              health: () => ({ isReady, isLive: true, problems: [] }),
              status: Effect.sync(status) as never
            })
        )
      yield* attach("old", true, () => ({ term: 3, role: "leader", members: [] }))
      yield* attach("new", false, () => ({ term: 0, applied: 0, members: [], role }))
      now += 500
      expect(services.health().isReady).toBe(false)
      now += 1_000
      expect(services.health().isReady).toBe(true)
      role = "restarting"
      expect(services.health().isReady).toBe(false)
    })))
})
