/** Nodes that reach only their database. */
import { Effect, Layer, Logger, Schema } from "effect"
import { Actor, ActorNode, ClusterNode } from "synod/cluster"
import { DurableActor, DurableActors } from "synod/durable"
import { describe, expect, it } from "vitest"
import { binaries } from "../../benchmarks/suites/commit/postgres.js"
import { patient, start } from "../cluster/live.js"
import { add, greeter, isReady, on, portableInRealTime, soon, usePortable } from "../cluster/support.js"
import { database, eventually, networks } from "./guest.js"

/** Answers with the text, and with the names of all callers so far. */
class Echo extends Actor.Request("Echo", {
  payload: { caller: Schema.String, text: Schema.String },
  success: Schema.Struct({ callers: Schema.String, text: Schema.String })
}) {}
const Mirror = DurableActor.make("Mirror", { messages: [Echo], state: Schema.String, initial: () => "" }).on({
  Echo: (before, { caller, text }) => Actor.reply({ callers: before + caller, text }, before + caller)
})

const listeners = () => process.getActiveResourcesInfo().filter((kind) => kind === "TCPServerWrap").length

describe.skipIf(binaries() === undefined)("nodes that talk through PostgreSQL", () => {
  it("open no port, and serve with random names through a rolling deploy and a restart of the server", async () => {
    const { restart, urlOf } = await database()
    const before = listeners()
    const deploy = async (role: string) => {
      const node = start(on(portableInRealTime, { ...patient, ...networks.postgres, postgresUrl: urlOf(role) }))
      await node.runPromise(soon(isReady))
      return { node, name: await node.runPromise(ClusterNode.name) }
    }
    const namesOf = (...all: ReadonlyArray<{ readonly name: string }>) => all.map(({ name }) => name).sort().join()
    const [a, b] = [await deploy("a"), await deploy("b")]
    await b.node.runPromise(usePortable(1, namesOf(a, b)))
    expect(listeners()).toBe(before)

    const c = await deploy("c")
    await a.node.dispose()
    await c.node.runPromise(usePortable(2, namesOf(b, c)))

    restart()
    for (const { node } of [b, c]) {
      for (let i = 0; i < 8; i++) await node.runPromise(soon(add(`actor ${i}`)))
      await node.runPromise(soon(isReady))
    }
  })

  it("carry messages that need many notifications, apart from a cluster with the same names in another schema", async () => {
    const { rows, urlOf } = await database()
    const nodeOf = (id: string, postgresSchema: string) =>
      start(ActorNode.layer([Mirror], {
        ...networks.postgres,
        id,
        postgresUrl: urlOf("synod"),
        postgresSchema,
        create: true,
        lostAfter: "10 seconds",
        timeout: "1 minute"
      }))
    const nodes = [nodeOf("a", "one"), nodeOf("b", "one"), nodeOf("a", "two"), nodeOf("b", "two")]
    await Promise.all(nodes.map((node) => node.runPromise(DurableActors.ready)))
    for (const schema of ["one", "two"]) {
      await eventually(() => rows(`SELECT DISTINCT owner FROM ${schema}.partitions WHERE owner <> ''`)).toHaveLength(2)
    }
    const text = "0123456789".repeat(50_000)
    const seen: Array<string> = []
    for (const [i, node] of [...nodes.entries(), ...nodes.entries()]) {
      const echo = new Echo({ caller: String(i), text })
      const answer = await node.runPromise(Effect.flatMap(DurableActor.ref(Mirror, "ann"), DurableActor.ask(echo)))
      expect(answer.text === text).toBe(true)
      seen.push(answer.callers)
    }
    expect(seen).toEqual(["0", "01", "2", "23", "010", "0101", "232", "2323"])
  })

  it("name the setting if another node lacks it", async () => {
    const { urlOf } = await database()
    const lines: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
    for (const [id, network] of [["a", networks.tcp], ["b", networks.postgres]] as const) {
      const node = start(Layer.provide(on(greeter, { ...network, id, postgresUrl: urlOf(id) }), logger))
      await node.runPromise(Effect.void)
    }
    for (const other of ["a", "b"]) {
      await eventually(() => lines.join()).toContain(`${other} and this node cannot connect, because only one of them`)
    }
  })
})
