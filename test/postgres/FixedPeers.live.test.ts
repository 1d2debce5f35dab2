/** Hosts on two servers of one store, whose network has a fixed list of peers. */
import { afterAll, beforeAll, describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schedule } from "effect"
import { spawnSync } from "node:child_process"
import * as DurableActors from "synod/durable/DurableActors"
import * as PostgresActorStore from "synod/durable/PostgresActorStore"
import * as Network from "synod/network/Network"
import * as PostgresNetwork from "synod/network/PostgresNetwork"
import { binaries, type Server, start } from "../../benchmarks/suites/commit/postgres.js"
import { Account, ask, Balance, Deposit, tell, Transfer } from "../durable/actors/bank.js"
import { natsServer } from "../network/natsServer.js"
import { postgresClient } from "../network/postgresClient.js"
import { at, freePort } from "../network/support.js"

const identity = { cluster: "bank", secret: "a secret of the tests" }

let original: Server

/** Each returns the networks of the nodes with these names. A twin has the settings of its original, and another port. */
const networks = {
  TCP: (names: ReadonlyArray<string>) =>
    Effect.gen(function*() {
      const ports = yield* Effect.forEach(names, () => freePort)
      const peers = Object.fromEntries(names.map((name, i) => [name, at(ports[i]!)]))
      return (node: string, isTwin: boolean) =>
        Network.layerTcp({ ...identity, node, peers, listen: isTwin ? at(0) : peers[node]! })
    }),
  NATS: (peers: ReadonlyArray<string>) =>
    Effect.map(
      natsServer(),
      ({ url }) => (node: string) => Network.layerNats({ ...identity, node, peers, servers: url })
    ),
  PostgreSQL: (peers: ReadonlyArray<string>) =>
    Effect.succeed((node: string) =>
      Layer.provide(PostgresNetwork.layer({ ...identity, node, peers }), postgresClient(original))
    )
}

const copyOfOriginal = Effect.acquireRelease(
  Effect.promise(() => start({ copyOf: original })),
  (one) => Effect.sync(one.stop)
)

const withdraw = ask(Account, "ann", new Transfer({ to: "shop", amount: 100 }), { timeout: 4_000 })

const refusal = Effect.repeat(DurableActors.health, {
  until: ({ problems }) => problems.some((problem) => /another server.*To keep the other server/.test(problem)),
  schedule: Schedule.spaced(50)
}).pipe(Effect.timeout(20_000))

describe.skipIf(binaries() === undefined)("two servers of PostgreSQL", { concurrent: false }, () => {
  beforeAll(async () => void (original = await start()))
  afterAll(() => original?.stop())

  for (const [kind, networksOf] of Object.entries(networks)) {
    if (kind === "NATS" && spawnSync("nats-server", ["-v"]).status !== 0) continue
    const hostsOf = (schema: string, names: ReadonlyArray<string>) =>
      Effect.gen(function*() {
        const networkOf: (node: string, isTwin: boolean) => Layer.Layer<Network.Network, unknown> = yield* networksOf(
          names
        )
        return (node: string, { port, username }: Server, isTwin = false) =>
          DurableActors.layer([Account], { lostAfter: 2_500 }).pipe(
            Layer.provide(PostgresActorStore.layerConnect(
              { host: "127.0.0.1", port, database: "postgres", username },
              { node, schema: `${kind} ${schema}`, partitions: 4 }
            )),
            Layer.provide(networkOf(node, isTwin))
          )
      })

    // on PostgreSQL a twin that asks a lone host gets its own packets too
    for (const names of kind === "PostgreSQL" ? [["a"], ["a", "b"]] : [["a", "b"]]) {
      it.live(`${kind}: a host of a copy is refused, and takes no connection of its twin among ${names}`, () => {
        const lines: Array<string> = []
        const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
        return Effect.gen(function*() {
          const hostOf = yield* hostsOf(names.join(""), names)
          const hosts = yield* Effect.forEach(names, (name) => Layer.build(hostOf(name, original)))
          yield* Effect.provide(tell(Account, "ann", new Deposit({ amount: 100 })), hosts[0]!)
          const drill = yield* Layer.build(hostOf("a", yield* copyOfOriginal, true))
          expect(yield* Effect.isSuccess(Effect.provide(withdraw, drill))).toBe(false)
          expect(lines.filter((line) => line.includes("two running processes"))).toEqual([])
          yield* Effect.provide(refusal, drill)
          expect(yield* Effect.provide(ask(Account, "ann", new Balance()), hosts.at(-1)!)).toBe(100)
        }).pipe(Effect.provide(logger))
      })
    }

    it.live(`${kind}: peers that are listed on neither server of the other do not both serve`, () =>
      Effect.gen(function*() {
        const hostOf = yield* hostsOf("unlisted", ["a", "b", "c"])
        yield* Effect.provide(tell(Account, "ann", new Deposit({ amount: 100 })), hostOf("a", original))
        const b = yield* Layer.build(hostOf("b", yield* copyOfOriginal))
        yield* Effect.provide(DurableActors.ready, b)
        expect(yield* Effect.provide(withdraw, b)).toBe(0)
        const c = yield* Layer.build(hostOf("c", original))
        expect(yield* Effect.isSuccess(Effect.provide(withdraw, c))).toBe(false)
        yield* Effect.provide(refusal, c)
      }).pipe(Effect.provide(Logger.layer([]))))
  }
})
