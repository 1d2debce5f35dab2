/** What a host on PostgreSQL says if it cannot reach the host that serves. */
import { Effect } from "effect"
import { ActorNode, DurableActors } from "synod/durable"
import { describe, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { start } from "../cluster/live.js"
import { Counter } from "../durable/actors/actor-node/support.js"
import { database, eventually, networks } from "./guest.js"

describe.skipIf(binaries() === undefined)("a host that cannot reach the others", () => {
  it.each([
    [networks.tcp, { ...networks.tcp, secret: "another-0123456789abcdef" }, "give all of them SYNOD_NETWORK=postgres"],
    [networks.tcp, networks.postgres, "Only some of the nodes have SYNOD_NETWORK=postgres"],
    [networks.postgres, networks.tcp, "Only some of the nodes have SYNOD_NETWORK=postgres"],
    [
      networks.postgres,
      { ...networks.postgres, secret: "another-0123456789abcdef" },
      "to a. Check that all nodes have the same cluster"
    ]
  ])("names the remedy: %j and %j", async (first, second, remedy) => {
    const { urlOf } = await database()
    const nodeOf = (id: string, network: ActorNode.Settings) =>
      start(ActorNode.layer([Counter], { ...network, id, postgresUrl: urlOf(id), partitions: 2 }))
    await nodeOf("a", first).runPromise(DurableActors.ready)
    const late = nodeOf("b", second)
    await eventually(() => late.runPromise(Effect.map(DurableActors.health, ({ problems }) => problems.join())))
      .toContain(remedy)
  })
})
