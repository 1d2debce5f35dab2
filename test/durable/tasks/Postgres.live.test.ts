/** Tasks in the transactions of a real PostgreSQL server. */
import { Effect } from "effect"
import * as SqlInbox from "synod/durable/SqlInbox"
import { shardOf } from "synod/durable/tasks/internal/names"
import { describe, expect, it } from "vitest"
import { binaries } from "../../../benchmarks/suites/commit/postgres.js"
import { operator } from "../actors/cronTasks.js"
import { databases, rolledBack, transaction, until } from "../inbox/live.js"
import { probe } from "./world.js"

describe.skipIf(binaries() === undefined)("a task in SQL", () => {
  const open = databases()

  it("is added by the transaction in which `Task.add` runs, and not by one that is rolled back", async () => {
    const p = probe()
    const run = (await open()).host([...p.types, SqlInbox.actor()])
    await run(rolledBack(p.add("lost", { serialKey: "ann" }), p.add("lost")))
    await run(
      transaction(p.add("1", { serialKey: "ann" }), SqlInbox.addTask(p.task, { text: "2" }, { serialKey: "ann" }))
    )
    await until(() => expect(p.ended).toEqual(["1", "2"]))
  })

  it("is seen by an operator while its row waits in the inbox", async () => {
    const p = probe()
    const { client, host } = await open()
    const run = host([...p.types, SqlInbox.actor({ pollInterval: "1 hour" })])
    await run(p.status("k"))
    await client.query(Effect.runSync(SqlInbox.addTaskStatement(p.task, { text: "x" }, { key: "k", after: "1 hour" })))
    const message = { type: "Probe", id: shardOf("k"), tag: "Probe.Describe", json: `{"key":"k","serialKey":""}` }
    expect((await run(Effect.flatMap(operator, (one) => one.ask(message)))).json).toMatch(/Delayed/)
  })

  it("is added and cancelled by the statements of another client", async () => {
    const p = probe({ retention: "1 hour" })
    const { client, host } = await open()
    const run = host([...p.types, SqlInbox.actor({ pollInterval: "1 hour" })])
    for (const key of ["a", "b", "c"]) {
      await client.query(Effect.runSync(SqlInbox.addTaskStatement(p.task, { text: key }, { key, after: "1 hour" })))
    }
    await client.query(Effect.runSync(SqlInbox.cancelTaskStatement(p.task, { key: "b" })))
    await run(SqlInbox.cancelTask(p.task, { key: "c" }))
    expect(await run(Effect.forEach(["a", "b", "c"], (key) => p.status(key))))
      .toEqual(["Delayed", "Cancelled", "Cancelled"])
  })
})
