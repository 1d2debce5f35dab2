/** The inspector of three Raft nodes in Chromium, while one of them is away and after all of them were. */
import { Effect, Schema } from "effect"
import { chromium as driver } from "playwright-core"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import { expect, it, onTestFinished } from "vitest"
import { addresses, folder } from "../../durable/actors/actor-node/live.js"
import { soon, start } from "../../durable/actors/operations/services.js"
import { chromium, skipped } from "../../lab/explorer/chromium.js"

class Order extends Actor.Message("Order") {}
class Print extends Actor.Message("Print") {}

const Desk = DurableActor.make("Desk", {
  messages: [Order],
  jobs: [Print],
  jobOptions: { Print: { concurrency: 1, timeout: "1 hour" } },
  state: Schema.Struct({}),
  initial: () => ({})
}).on((self) => ({
  Order: (state) => {
    self.run(new Print())
    return state
  }
}), { Print: () => Effect.never })

const desks = ActorNode.layer([Desk], { partitions: 6, timeout: "1 minute", handoverTimeout: 100 })

it.skipIf(chromium === undefined)(`the overview says what status says, through an outage${skipped}`, async () => {
  const peers = await addresses("a", "b", "c")
  const data = { a: folder(), b: folder(), c: folder() }
  const startAll = async (...ids: Array<keyof typeof data>) => {
    const secret = "the-secret-of-three-nodes"
    const nodes = await Promise.all(ids.map((id) => start(desks, { id, peers, secret, data: data[id] })))
    await Promise.all(nodes.map((node) => node.ready()))
    return nodes
  }
  const [a, b, c] = await startAll("a", "b", "c")
  const order = (id: number) => Effect.flatMap(DurableActor.ref(Desk, `${id}`), DurableActor.execute(new Order()))
  await a.run(Effect.forEach(Array.from({ length: 30 }, (_, id) => id), order, { concurrency: 30 }))

  const browser = await driver.launch({ executablePath: chromium!, args: ["--disable-gpu"] })
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  page.setDefaultTimeout(90_000)
  const backlog = page.getByRole("region", { name: "Waiting for a slot" })
  const age = async () => {
    const [value, unit] = (await backlog.locator("tbody td:last-child").textContent())!.split(" ")
    return Number(value) * { ms: 0.001, s: 1, min: 60 }[unit]
  }
  await page.goto(a.endpoint)
  await page.getByText("Live · node a").waitFor()
  await backlog.getByRole("row", { name: /^job Print of Desk 2\d \d/ }).waitFor()

  // a host is silent
  await page.route("**/api/overview", async (route) => {
    const real = await (await route.fetch()).json()
    const silent = { ...real.hosts[0], node: "d", report: null, partitions: 2, problem: "the host has not answered" }
    await route.fulfill({ json: { ...real, hosts: [...real.hosts, silent] } })
  })
  await backlog.getByText("incomplete: d has sent no report").waitFor()
  await backlog.getByText(/^\d+ or more$/).waitFor()
  await page.unrouteAll({ behavior: "wait" })

  // a voter is away, and the others have taken its partitions
  await c.stop()
  await page.reload()
  const shown = page.getByRole("region", { name: "Needs attention" }).locator(".problem")
  const warning = expect.stringMatching(/^the voter c is not connected: 2 of 3 are, .*Start it, or replace/)
  await soon(() => shown.allTextContents()).toEqual([warning])
  const { problems } = JSON.parse((await a.synod("status", "--json")).stdout)
  expect(problems).toEqual(await shown.allTextContents())
  await page.locator("header.top").getByText("1 problem · node a").waitFor()

  // all nodes are away
  await soon(age).toBeGreaterThan(15)
  const before = await age()
  await Promise.all([a.stop(), b.stop()])
  const [again] = await startAll("a", "b")
  await page.goto(again.endpoint)
  await backlog.getByRole("row", { name: /^job Print of Desk 2[89] \d/ }).waitFor()
  expect(await age()).toBeGreaterThanOrEqual(before)
})
