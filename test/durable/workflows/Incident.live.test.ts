/** A bad release fails hundreds at once. An operator repairs them with the command and with the inspector in Chromium. */
import { Clock, Effect, Layer, Logger, ManagedRuntime, Schedule, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { spawn } from "node:child_process"
import { once } from "node:events"
import process from "node:process"
import { chromium as driver } from "playwright-core"
import { Actor, ActorAdmin, ActorStore, DurableActor, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it, onTestFinished } from "vitest"
import { buildFirst, built, operating, refusal, synod } from "../../cli/support.js"
import { childFlags } from "../../flags.js"
import { chromium, skipped } from "../../lab/explorer/chromium.js"
import { clientOf, secretOf, tokens } from "../actors/operations/served.js"
import { body, capturing, declare, start, wait } from "./office.js"

buildFirst()

class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
class Post extends Actor.Request("Post", { payload: { id: Schema.String }, success: Schema.Int }) {}
class Letter extends Actor.Message("Letter", { id: Schema.String }) {}
class Print extends Actor.Message("Print", { id: Schema.String }) {}

const Wallet = DurableActor.make("Wallet", { messages: [Add], state: Schema.Int, initial: () => 0 })
  .on({ Add: (balance, { amount }) => Actor.reply(balance + amount, balance + amount) })
const add = (amount) =>
  Effect.orDie(Effect.flatMap(DurableActor.ref(Wallet, "shop"), DurableActor.ask(new Add({ amount }), { once: "add" })))
const step = (name, effect) => Activity.make({ name, error: Schema.String, execute: Effect.asVoid(effect) })

const Payout = capturing(declare("Payout"))
const Export = declare("Export").annotate(Workflow.SuspendOnFailure, true)
const range = (length) => Array.from({ length }, (_, i) => i)
const patiently = { timeout: 120_000, interval: 500 }

/** `release.bugOf` says what the present release throws. `attempts` and `done` list the ids that reach the outside. */
const incident = async () => {
  const release = { bugOf: (_id): Error | undefined => new Error("the provider is down") }
  const attempts = []
  const done = []
  const log = []
  const outside = (id) =>
    Effect.suspend(() => {
      attempts.push(id)
      const bug = release.bugOf(id)
      return bug === undefined ? Effect.sync(() => void done.push(id)) : Effect.die(bug)
    })
  const Office = DurableActor.make("Office", {
    messages: [Post, Letter],
    order: "relaxed",
    jobs: [Print],
    jobOptions: { Print: { retry: Schedule.recurs(0) } },
    state: Schema.Int,
    initial: () => 0
  }).on((self) => ({
    Post: (state, { id }) => {
      self.send(Office, id, new Letter({ id: `send ${id}` }))
      self.run(new Print({ id: `job ${id}` }))
      return Actor.reply(state, state)
    },
    Letter: (state, { id }) => Effect.as(outside(id), state)
  }), { Print: ({ id }) => outside(id) })
  const payouts = body(function*(id) {
    const amount = Number(id) + 1
    yield* Workflow.withCompensation(step("debit", add(-amount)), () => Effect.orDie(step("refund", add(amount))))
    yield* step("pay", outside(id))
    return "paid"
  }, Payout)
  const exports = body(function*(id) {
    yield* step("upload", outside(id))
    return yield* wait("receipt")
  }, Export)

  let url
  const served = Effect.map(ActorAdmin.serve({ http: "127.0.0.1:0", tokens }), (server) => url = server.url)
  const logger = Logger.make(({ message }) => void log.push([message].flat().join(" ")))
  const runtime = ManagedRuntime.make(
    Layer.mergeAll(payouts, exports, Layer.effectDiscard(served)).pipe(
      Layer.provideMerge(DurableActors.layer([Wallet, Office, ActorWorkflows.engine()], { timeout: "2 minutes" })),
      Layer.provide(ActorStore.layerMemoryWith({ partitions: 4 })),
      Layer.provideMerge(Logger.layer([logger]))
    )
  )
  onTestFinished(() => runtime.dispose())
  const run = (effect) => runtime.runPromise(effect)
  await run(DurableActors.ready)

  const wordsOf = (words) => operating(...words.split(" "), "--endpoint", `${url}/#token=${secretOf("writer")}`)
  const actors = (words) => synod(wordsOf(words))
  const count = async (status) => (await run(ActorWorkflows.list({ status, limit: 1_000 }))).items.length
  const reaches = (status, total) => expect.poll(() => count(status), patiently).toBe(total)
  const post = async (id) => {
    await run(Effect.flatMap(DurableActor.ref(Office, "front"), DurableActor.ask(new Post({ id }))))
    await run(Effect.flatMap(DurableActor.ref(Office, "back"), DurableActor.tell(new Letter({ id: `tell ${id}` }))))
  }
  return { actors, attempts, done, log, post, reaches, release, run, url, wordsOf }
}

const againIn = ({ stdout }) => /--again \S+/.exec(stdout)[0]

it.skipIf(chromium === undefined)(`500 failed payouts are each paid once, although the command is killed${skipped}`, {
  timeout: 600_000
}, async () => {
  const { actors, attempts, done, log, reaches, release, run, url, wordsOf } = await incident()
  const ids = range(500).map(String)
  const noIban = new TypeError("Cannot read properties of undefined (reading 'iban')")
  const hasIban = (id) => Number(id) % 5 < 2
  release.bugOf = (id) => hasIban(id) ? new RangeError(`unknown currency in order ${id}`) : noIban
  await run(Effect.forEach(ids, (id) => Effect.exit(Payout.execute({ id })), { concurrency: 32 }))
  const audit = async (paid) => {
    await reaches("succeeded", paid.length)
    await reaches("failed", ids.length - paid.length)
    expect(done.toSorted()).toEqual(paid.toSorted())
    expect(await run(add(0)) + paid.reduce((sum, id) => sum + Number(id) + 1, 0)).toBe(0)
  }
  await audit([])

  const lie = await actors("workflows restart --cause iban --undone none --yes")
  expect(lie).toMatchObject({ status: 1, stdout: expect.stringMatching(/ 300 {2}.*compensation of "debit" has succ/) })
  expect(lie.stdout.trim().split("\n").slice(3)).toEqual(["", "0 executions would be restarted, and 300 skipped."])
  expect(refusal(await actors("workflows restart --cause iban --undone none --force"))).toMatch(/one execution/)

  // the correction misses some, which fail again with the same cause
  const isMissed = (id) => Number(id) % 25 === 4
  release.bugOf = (id) =>
    hasIban(id) ? new RangeError(`unknown currency in order ${id}`) : isMissed(id) ? noIban : undefined
  const restart = "workflows restart --cause iban --undone debit"
  const unasked = await actors(restart)
  expect(unasked.stdout).toMatch(/300 {2}Cannot read[^]*"refund" succeeded[^]*\n300 executions would be restarted/)
  expect(unasked).toMatchObject({ status: 2, stderr: expect.stringContaining("--yes") })
  expect(attempts).toHaveLength(500)

  const killed = spawn(process.execPath, [...childFlags, built, ...wordsOf(`${restart} --yes`)], { stdio: "ignore" })
  onTestFinished(() => void killed.kill("SIGKILL"))
  const restarts = () => log.filter((line) => /restart the execution .*, by writer: done$/.test(line)).length
  await expect.poll(restarts, { ...patiently, interval: 20 }).toBeGreaterThan(60)
  killed.kill("SIGKILL")
  await once(killed, "close")
  await reaches("running", 0)
  expect(restarts()).toBeLessThan(300)
  const repeated = await actors(`${restart} --yes`)
  expect(repeated).toMatchObject({ status: 1, stdout: expect.stringMatching(/skipped Payout \d+ .*restarted before/) })
  await audit(ids.filter((id) => !hasIban(id) && !isMissed(id)))
  expect(attempts).toHaveLength(800)

  release.bugOf = () => undefined
  const again = againIn(await actors(restart))
  expect(await actors(`${restart} --yes ${again}`)).toMatchObject({ status: 0 })
  await audit(ids.filter((id) => !hasIban(id)))

  const browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
  onTestFinished(() => browser.close())
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } })
  page.setDefaultTimeout(patiently.timeout)
  const shot = (name) => process.env["SHOTS"] && page.screenshot({ path: `${process.env["SHOTS"]}/${name}.png` })
  const dialog = page.locator("dialog")
  await page.goto(`${url}/#token=${secretOf("writer")}`)
  await page.getByRole("link", { name: "Workflows" }).first().waitFor()
  await page.goto(`${url}/#/workflows?cause=currency`)
  await page.getByRole("button", { name: "Restart all" }).waitFor()
  await shot("list")
  await page.getByRole("button", { name: "Restart all" }).click()
  await dialog.getByText("0 executions would be restarted, and 200 skipped").waitFor()
  await shot("first")
  await dialog.getByLabel("The activities that were undone").pressSequentially("debit")
  await dialog.getByText("200 executions would be restarted, and 0 skipped").waitFor()
  await dialog.getByLabel("in a second").fill("500")
  await shot("preview")
  await dialog.getByRole("button", { name: "Restart" }).click()
  await dialog.getByText("Done: 200 of 200 restarted").waitFor()
  await shot("done")
  await audit(ids)
})

it("a repeated resume leaves alone what has failed again, until the operator says again", async () => {
  const { actors, attempts, reaches, release, run, url } = await incident()
  await run(Effect.forEach(["a", "b", "c"], (id) => start(id, Export)))
  await reaches("suspended", 3)
  const resume = async (more = "") => {
    const ended = await actors(`workflows resume --status suspended --yes${more}`)
    await reaches("running", 0)
    return ended
  }
  expect((await resume()).stdout).toContain("3 executions resumed")
  const again = againIn(await resume())
  expect(attempts).toHaveLength(6)
  for (const status of [0, 1]) expect(await resume(` ${again}`)).toMatchObject({ status })
  expect(attempts).toHaveLength(9)
  expect(refusal(await resume(" --again 2999-01-01T00:00Z"))).toMatch(/future/)
  release.bugOf = () => undefined
  await resume(` ${againIn(await resume())}`)
  await reaches("waiting", 3)

  const send = clientOf(url)
  const terminate = { action: "terminate", status: "waiting" }
  expect((await send("/api/repair-executions", terminate)).status).toBe(400)
  const { time } = (await send("/api/repair-executions", { ...terminate, preview: true })).body
  await expect.poll(() => run(Clock.currentTimeMillis)).toBeGreaterThan(time + 10)
  await run(start("later", Export))
  await reaches("waiting", 4)
  await send("/api/repair-executions", { ...terminate, previewedAt: time })
  await reaches("terminated", 3)
  const signalled = await actors(`workflows signal --workflow Export --status waiting --name receipt --value "r" --yes`)
  expect(signalled.stdout).toContain("1 execution signalled")
  await reaches("succeeded", 1)
  expect(refusal(await actors("workflows terminate --yes"))).toMatch(/WORKFLOW is missing/)
}, 300_000)

it("a repeated retry leaves alone the sends, tells and jobs that have died again", async () => {
  const { actors, attempts, done, post, release, url } = await incident()
  const letters = async () => (await clientOf(url)("/api/dead-letters")).body.items.length
  const retry = async (more, left) => {
    const ended = await actors(`retry --cause provider --yes --json${more}`)
    await expect.poll(letters, patiently).toBe(left)
    return JSON.parse(ended.stdout.trim().split("\n").at(-1))
  }
  await post("a")
  await expect.poll(letters, patiently).toBe(3)
  expect((await retry("", 3)).summary).toMatchObject({ repaired: 3, skipped: 0 })
  const before = attempts.length
  const { summary, time } = await retry("", 3)
  expect(summary).toMatchObject({ repaired: 0, needAgain: 3 })
  expect(attempts).toHaveLength(before)

  const again = ` --again ${new Date(time).toJSON()}`
  for (const repaired of [3, 0]) expect((await retry(again, 3)).summary).toMatchObject({ repaired })
  release.bugOf = () => undefined
  await retry(` --again ${new Date((await retry("", 3)).time).toJSON()}`, 0)
  await expect.poll(() => done.toSorted(), patiently).toEqual(["job a", "send a", "tell a"])
}, 300_000)
