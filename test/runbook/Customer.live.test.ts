/** The runbook's recipe for deleting a customer, judged by a search of the database. */
import { Effect, Layer, Schema } from "effect"
import * as RateLimiter from "effect/persistence/RateLimiter"
import { Activity, DurableQueue } from "effect/workflow"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { join } from "node:path"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorRateLimits from "synod/durable/ActorRateLimits"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it, onTestFinished } from "vitest"
import * as Postgres from "../../benchmarks/suites/commit/postgres.js"
import { call, refusal } from "../cli/support.js"
import { folder } from "../durable/actors/actor-node/live.js"
import { soon, startReady } from "../durable/actors/operations/services.js"
import { body, declare, start } from "../durable/workflows/office.js"
import { repository } from "../repository.js"

/** The page says "ann", which other words contain too. */
const customer = "Zacharias7Q"
const order = `order-of-${customer}`
const Text = Schema.String

class Open extends Actor.Request("Open", { payload: { owner: Text }, success: Text }) {}
class Greet extends Actor.Message("Greet", { owner: Text }) {}

const Mailer = DurableActor.make("Mailer", { messages: [Greet], state: Schema.Int, initial: () => 0, order: "relaxed" })
const declareOwned = (name: string) =>
  DurableActor.make(name, {
    messages: [Open, Greet],
    state: Schema.Struct({ owner: Text }),
    initial: () => ({ owner: "" }),
    events: Text,
    collections: { names: DurableActor.map(Text, Text) },
    indexes: { owner: ({ owner }) => owner }
  })
const owned = (name: string) =>
  declareOwned(name).on((self) => ({
    Open: (_, { owner }) => {
      self.publish(owner)
      self.collections.names.set(owner, owner)
      self.remind("birthday", { after: "300 days" }, new Greet({ owner }))
      if (name === "Account") self.send(Mailer, "mailer", new Greet({ owner }))
      return Actor.reply(owner, { owner })
    },
    Greet: (state) => state
  }))
const Account = owned("Account")
const Card = owned("Card")

const open = (type, id: string) =>
  Effect.flatMap(
    DurableActor.ref(type, id),
    DurableActor.ask(new Open({ owner: customer }), { key: `open ${customer}` })
  )

const Payout = declare("Payout")
const Letters = DurableQueue.make({ name: "Letters", payload: { to: Text }, idempotencyKey: ({ to }) => to })

/** No worker takes its item, and its compensation calls the account. */
const payouts = body(function*() {
  const step = (name: string) => Activity.make({ name, success: Text, execute: Effect.orDie(open(Account, customer)) })
  yield* Payout.withCompensation(step("debit"), () => Effect.asVoid(step("refund")))
  yield* DurableQueue.process(Letters, { to: customer })
  return "paid"
}, Payout)

const app = Layer.provideMerge(
  payouts,
  ActorNode.layer([
    Account,
    Card,
    Mailer.on({ Greet: (_, { owner }) => Effect.die(`no address for ${owner}`) }),
    ActorWorkflows.engine(),
    ActorQueues.store(),
    ActorRateLimits.store()
  ], { partitions: 4, timeout: "1 minute", handoverTimeout: 100 })
)

/** As text, and in the encodings of a dump, of keys and of strings, at each alignment of Base64. */
const spellings = [Buffer.from(customer), Buffer.from(customer, "utf16le")].flatMap((bytes) => [
  bytes.toString("latin1"),
  ...[0, 1, 2].map((start) => bytes.subarray(start, start + 9).toString("base64"))
]).flatMap((text) => [text, Buffer.from(text, "latin1").toString("hex")])

const page = fs.readFileSync(join(repository, "docs/operations/runbook.md"), "utf8")
const section = page.split(/^## /m).find((text) => text.startsWith("Delete a customer"))!
const commands = section.match(/^(synod|grep) .*/gm)!

it.skipIf(Postgres.binaries() === undefined)("no row names a customer who was deleted by the runbook", async () => {
  const server = await Postgres.start()
  onTestFinished(server.stop)
  const postgresUrl = `postgres://${server.username}@127.0.0.1:${server.port}/postgres`
  const node = await startReady(app, { data: undefined, postgresUrl, listen: "127.0.0.1:0" })
  const rowsOfCustomer = async () =>
    execFileSync(join(Postgres.binaries()!, "pg_dump"), ["--data-only", "--inserts", postgresUrl], { encoding: "utf8" })
      .split("\n").filter((line) => spellings.some((spelling) => line.includes(spelling)))

  await node.run(Effect.all([open(Account, customer), open(Card, "card-7"), start(order, Payout)]))
  await node.run(
    Effect.flatMap(RateLimiter.RateLimiter, (one) => one.consume({ key: customer, limit: 2, window: "1 day" }))
  )
  await soon(async () => (await node.synod("list", "WorkflowQueue")).stdout).toContain(`"unfinished":1`)
  await soon(async () => (await node.synod("dead-letters")).stdout).toContain("Greet")
  const tables = new Set((await rowsOfCustomer()).map((line) => /\.(\w+) VALUES/.exec(line)?.[1]))
  expect([...tables]).toEqual(expect.arrayContaining(["actors", "dead_letters", "events", "keys", "reminders"]))

  expect((await node.synod("purge", "Payout", order, "--yes")).stderr).toContain("Interrupt it first")
  expect(refusal(await node.synod("purge", "Payout", "order-0", "--yes"))).toContain(
    `"order-0" of "Payout" does not exist`
  )
  expect(refusal(await node.synod("purge", "WorkflowExecution", "order-0", "--yes"))).toContain(
    "no execution has the key"
  )
  expect((await node.synod("purge", "WorkflowExecution", order, "--yes")).stderr).toContain("Interrupt it first")
  expect(refusal(await node.synod("purge", "Acount", customer, "--yes"))).toContain("there is no type")
  expect(await node.synod("purge", "Account", "nobody", "--yes")).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/^Nothing was erased/)
  })

  const file = join(folder(), "check.backup")
  const filled = (line: string) =>
    line.replace(/\bann\b/, customer).replace("order-4711", order).replace("check.backup", file).split(/ +#/)[0]!
  let keys: Array<string> = []
  for (const line of commands.filter((line) => line.startsWith("synod"))) {
    const [command, pattern] = filled(line).split(" | grep -F ")
    const words = command!.split(" ").slice(1).flatMap((word) => word === "KEY" ? keys : word)
    const run = () => call([...words, "--endpoint", node.endpoint])
    if (line.includes("# until")) {
      await soon(async () => (await run()).stdout).toContain("is erased")
      continue
    }
    const { status, stderr, stdout } = await run()
    expect(status, `${line}: ${stderr}`).toBe(0)
    if (words.includes("purge")) expect(stdout, line).toContain("is erased")
    if (words.includes("find")) expect(stdout).toContain("card-7")
    if (pattern === undefined) continue
    keys = stdout.split("\n").filter((one) => one.includes(pattern)).map((one) => JSON.parse(one).key)
  }

  await expect.poll(rowsOfCustomer, { timeout: 30_000, interval: 3_000 }).toEqual([])
  expect(fs.readFileSync(file).includes(customer)).toBe(false)
})
