/** The exact views of PostgreSQL do not keep a host of 0.4.0 from its store. */
import { Effect, ManagedRuntime, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { Client } from "pg"
import * as present from "synod/durable"
import { expect, it, onTestFinished } from "vitest"
import { binaries, start } from "../../benchmarks/suites/commit/postgres.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released/views", import.meta.url))

it.skipIf(binaries() === undefined)("a store of 0.4.0 gets the exact views, and 0.4.0 starts beside them", async () => {
  mkdirSync(folder, { recursive: true })
  const released = await import(/* @vite-ignore */ unpackDurable("385f6c4", folder))
  const { port, stop, username } = await start()
  const postgresUrl = `postgres://${username}@127.0.0.1:${port}/postgres`
  const reader = new Client(postgresUrl)
  const hosts = []
  onTestFinished(() => Promise.all([reader.end(), ...hosts.map((host) => host.dispose())]).finally(stop))
  await reader.connect()

  /** Starts a further host, which adds 1. */
  const add = ({ Actor, ActorNode, DurableActor }) => {
    class Add extends Actor.Request("Add", { success: Schema.Int }) {}
    const Counter = DurableActor.make("Counter", { messages: [Add], state: Schema.Int, initial: () => 0, sql: true })
      .on({ Add: (count) => Actor.reply(count + 1, count + 1) })
    const options = { postgresUrl, secret: "shared", listen: "127.0.0.1:0", partitions: 2, timeout: "1 minute" }
    hosts.push(ManagedRuntime.make(ActorNode.layer([Counter], options)))
    return hosts.at(-1).runPromise(Effect.flatMap(DurableActor.ref(Counter, "one"), DurableActor.ask(new Add())))
  }
  const states = async () => (await reader.query("SELECT state FROM synod_actors.actor_states_exact")).rows

  expect(await add(released)).toBe(1)
  await expect(states()).rejects.toThrow(/actor_states_exact" does not exist/)
  expect([await add(present), await states()]).toEqual([2, [{ state: 2 }]])
  expect([await add(released), await states()]).toEqual([3, [{ state: 3 }]])
})
