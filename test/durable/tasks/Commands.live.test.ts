/** An operator finds and repairs tasks with the command, by their keys or their serial keys. */
import { Effect, ManagedRuntime, Schedule } from "effect"
import { ActorStore } from "synod/durable"
import { shardIds } from "synod/durable/actors/internal/schemas/taskNames"
import { shardOf } from "synod/durable/tasks/internal/names"
import { expect, it, onTestFinished } from "vitest"
import { buildFirst, operating, refusal, synod } from "../../cli/support.js"
import { Account, secretOf, served, tokens } from "../actors/operations/served.js"
import { whileError } from "../actors/schedules.js"
import { range } from "../actors/stage.js"
import { keysOfOneShard, probe } from "./world.js"

buildFirst()

const start = async (types, wrap?) => {
  const node = await served({ tokens }, wrap, {}, types)
  const endpoint = `${node.url}/#token=${secretOf("admin")}`
  return { ...node, actors: (words) => synod(operating(...words.split(" "), "--endpoint", endpoint)) }
}

const later = { after: "1 day" }
const hourly = { retry: Schedule.spaced("1 hour") }
const patience = { timeout: 20_000 }

it("the ids of the shards are those that keys can choose", () => {
  expect(new Set(range(1_000).map((i) => shardOf(String(i))))).toEqual(new Set(shardIds))
})

it("describes and cancels a task by its keys", async () => {
  const p = probe()
  const { actors, run } = await start(p.types)
  await run(p.add("x", { key: "order/37", serialKey: "ann", ...later }))
  expect((await actors("task describe Probe order/37")).stdout).toMatch(
    /Unknown\n.*the key order\/37 and no serial key.*idempotencyKey.*--serial-key/
  )
  expect((await actors("task cancel Probe order/37")).stdout).toMatch(/not found.*--serial-key/)
  expect((await actors("task describe Probe order/37 --serial-key ann --json")).stdout).toMatch(/"Delayed"/)
  expect((await actors("task cancel Probe order/37 --serial-key ann")).stdout).toMatch(/is cancelled/)
  expect(await run(p.status("order/37", "ann"))).toBe("Unknown")
  expect(refusal(await actors("task describe Prob order/37"))).toMatch(/no task Prob; this node has Probe/)
})

it("prints the command that retries a failed task", async () => {
  const p = probe({ retry: Schedule.recurs(0) }, (_, attempt) => attempt === 1 ? Effect.fail("no") : Effect.void)
  const { actors, run } = await start(p.types)
  await run(p.add("x", { key: "k" }))
  await expect.poll(() => run(p.status("k")), { timeout: 20_000 }).toBe("Failed")
  await actors(/synod actors (retry \S+)/.exec((await actors("task describe Probe k")).stdout)[1])
  await expect.poll(() => p.ended, { timeout: 20_000 }).toEqual(["x"])
})

it("prints the time of the next attempt, and the command that hurries it", async () => {
  const p = probe(hourly, (_, attempt) => attempt === 1 ? Effect.fail("no") : Effect.void)
  const { actors, run } = await start(p.types)
  await run(p.add("x", { key: "k" }))
  await expect.poll(async () => (await actors("task list Probe")).stdout, patience).toMatch(/^task\/.*Retrying/m)
  const { stdout } = await actors("task describe Probe k")
  expect(stdout).toMatch(/Next attempt +\d{4}-.*Z\n/)
  await actors(/synod actors (retry \S+)/.exec(stdout)[1])
  await expect.poll(() => p.ended, patience).toEqual(["x"])
})

it("lists, counts, hurries, retries and cancels the tasks of a serial key", async () => {
  let isDown = true
  const retry = whileError(hourly.retry, (error) => error !== "failed")
  const p = probe({ retry }, (text) => isDown ? Effect.fail(text) : Effect.void)
  const { actors, run, send } = await start(p.types)
  for (const serialKey of ["ann", "-bob"]) {
    await run(Effect.forEach(["failed", "retrying", "waiting"], (text) => p.add(text, { serialKey })))
  }
  await expect.poll(async () => (await actors("task count")).stdout, patience).toMatch(/Probe +0 +2 +0 +2 +0 +2\n/)
  expect((await actors("task count Probe --serial-key ann")).stdout).toMatch(/Probe +0 +1 +0 +1 +0 +1\n/)
  expect((await actors("task list Probe --serial-key ann --state Retrying")).stdout)
    .toMatch(/^KEY .*\ntask\/Probe\/\d+\/\d+ +- +ann +\d+ +Retrying +\d{4}-\S+Z +1 +retrying +\{"text":"retrying"\}\n$/)
  expect((await send("/api/tasks?type=Probe", undefined, { as: "reader" })).body.items).toHaveLength(6)
  expect((await send("/api/repair-tasks", { type: "Probe", action: "hurry" }, { as: "reader" })).status).toBe(403)

  isDown = false
  expect(refusal(await actors("task cancel Probe"))).toMatch(/KEY is missing/)
  expect((await actors("task cancel Probe --serial-key=-bob")).stderr).toMatch(/nothing has changed.*--yes/)
  expect((await actors("task cancel Probe --serial-key=-bob --yes")).stdout).toMatch(/3 tasks cancelled/)
  expect((await actors("task hurry Probe --serial-key ann --yes")).stdout).toMatch(/1 task hurried/)
  await expect.poll(() => p.ended, patience).toEqual(["retrying", "waiting"])
  expect((await actors("task retry Probe --serial-key ann --yes")).stdout).toMatch(/1 task retried/)
  await expect.poll(() => p.ended, patience).toEqual(["retrying", "waiting", "failed"])
})

it("the commands for actors do not take the key of a task", async () => {
  const { actors } = await start(probe().types)
  const commands = ["describe Probe k", "rows Probe k tasks", "pause Probe 16", "purge Probe k --yes"]
  for (const words of [...commands, `ask Probe k Probe.Describe {"key":"k","serialKey":""}`]) {
    expect(refusal(await actors(words))).toMatch(/task describe NAME KEY/)
  }
  expect((await actors("describe Probe 15")).status).toBe(0)
  expect((await actors("retry order/37")).stderr).toMatch(/task describe/)
})

it("refuses to purge, pause or edit a shard, and names what that would affect", async () => {
  const p = probe()
  const { actors, run, send } = await start([...p.types, Account])
  const [ann, bob, eve] = keysOfOneShard(3)
  await run(
    Effect.forEach(
      [{ serialKey: ann }, { serialKey: ann }, { serialKey: bob }, { key: eve }],
      (keys) => p.add("x", { ...keys, ...later })
    )
  )
  for (const words of ["purge Probe 0 --yes", "pause Probe 0", "set-state Probe 0 {} --revision none"]) {
    const { status, stderr } = await actors(words)
    expect(status).not.toBe(0)
    expect(stderr).toMatch(/shard 0 of the task Probe, so .* 4 tasks of 3 keys.*synod actors task cancel Probe/)
  }
  expect((await send("/api/purge", { type: "Probe", id: "0" })).status).toBe(409)
  expect((await send("/api/tasks?type=Probe")).body.items).toHaveLength(4)

  await actors(`ask Account 0 Deposit {"amount":5}`)
  expect((await actors("pause Account 0")).stdout).toMatch(/is paused/)
  expect((await actors("purge Account 0 --yes")).stdout).toMatch(/is erased/)
})

it("purges all tasks of a kind, and no actor whose id is a number", async () => {
  const p = probe()
  const { actors, run } = await start([...p.types, Account])
  await run(Effect.forEach(range(40), (i) => p.add("x", { key: `k${i}`, ...later })))
  await actors(`ask Account 3 Deposit {"amount":5}`)
  expect(refusal(await actors("task purge Account --yes"))).toMatch(/no task "Account"/)
  expect(refusal(await actors("task purge Probe"))).toMatch(/Probe, now 40, .*--yes/)
  expect((await actors("task purge Probe --yes")).stdout).toMatch(/are erased/)
  expect((await actors("list Probe")).stdout).toBe("")
})

it("purges a kind of task that no node has any more", async () => {
  const p = probe()
  const memory = ManagedRuntime.make(ActorStore.layerMemoryWith({ partitions: 4 }))
  onTestFinished(() => memory.dispose())
  const store = await memory.runPromise(ActorStore.ActorStore)
  const first = await start(p.types, () => store)
  await first.run(Effect.forEach(range(5), (i) => p.add("x", { key: `k${i}`, ...later })))
  await first.stop()
  const { actors } = await start([Account], () => store)
  expect((await actors(`purge Probe ${shardOf("k0")} --yes`)).stderr).toMatch(
    /of the task Probe, so a purge would erase/
  )
  expect((await actors("task purge Probe --yes")).stdout).toMatch(/are erased/)
  expect(refusal(await actors("list Probe"))).toMatch(/no type "Probe"/)
})
