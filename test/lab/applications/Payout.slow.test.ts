/** The payout of the guide, with its test and its check, as the pages print them. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { DurableActor } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { DurableActorTest } from "synod/testing"
import { gives } from "./toys.js"

const pathOf = (name: string) => fileURLToPath(new URL(`../../../${name}`, import.meta.url))
const pages = ["guide/workflows", "testing/actor-checks"]
  .map((page) => readFileSync(pathOf(`docs/${page}.md`), "utf8")).join("\n")

/** Writes the files of the pages into a folder, and returns a function that imports one. */
const copyOf = (name: string, edit = (code: string) => code) => {
  const folder = pathOf(`build/guide/${name}`)
  mkdirSync(folder, { recursive: true })
  for (const [, file, code] of pages.matchAll(/^```ts\n\/\/ (payout\S*)\n(.*?)^```/gms)) {
    writeFileSync(`${folder}/${file}`, edit(code))
  }
  return (file: string) => import(`${folder}/${file}`)
}

const printed = copyOf("printed")
await printed("payout.test.ts")
const { app, onWebhook, Payout, payOut, Wallet } = await printed("payout.ts")

const timeout = "20 minutes" // it counts real time, also on a busy machine

it("the payout holds with one fault, in few states", { timeout: 0 }, async ({ annotate }) => {
  await annotate("a check") // the open calls of the worker would time out during the search
  const { default: check } = await printed("payout.check.ts")
  await gives({ ...check, timeout, maxStates: 11_000 }, "holds", "at most 1 fault")
})

it("a payout that refunds without cancelling pays twice", async () => {
  const faulty = copyOf("faulty", (code) => code.replaceAll(/yield\* cancel\(.*?\)/g, "true"))
  const { default: check } = await faulty("payout.check.ts")
  await gives({ ...check, timeout }, "violated", "violated: a paid transfer is debited", "real runtime has repeated")
})

/** Returns the status of the payout and the balance of its customer. */
const outcomeOf = (bank, act = (_id) => Effect.void) =>
  Effect.gen(function*() {
    const id = yield* payOut
    yield* DurableActorTest.advance("2 seconds")
    yield* act(id)
    yield* DurableActorTest.advance("2 seconds")
    const balance = yield* DurableActor.stateJson(yield* DurableActor.ref(Wallet, "ann"))
    return `${(yield* ActorWorkflows.describe(Payout, id)).status} ${Option.getOrThrow(balance)}`
  }).pipe(Effect.provide(DurableActorTest.layer(app(bank))))

it.effect("a defect holds the payout", () =>
  Effect.gen(function*() {
    const bank = { transfer: () => Effect.die(new TypeError("a bug")), cancel: () => Effect.succeed(true) }
    expect(yield* outcomeOf(bank)).toBe("running -100")
  }))

it.effect.each([true, false])(
  "an interruption refunds only if the bank cancels: %s",
  (cancels) =>
    Effect.gen(function*() {
      const bank = { transfer: () => Effect.void, cancel: () => Effect.succeed(cancels) }
      expect(yield* outcomeOf(bank, (id) => Payout.interrupt(id))).toBe(cancels ? "interrupted 0" : "interrupted -100")
    })
)

it.effect("a payout that was refunded is paid after a restart", () => {
  const cancelled = new Set()
  const transfers = []
  const bank = {
    transfer: (id, _amount, token) => Effect.sync(() => void (cancelled.has(id) || transfers.push(token))),
    cancel: (id) => Effect.sync(() => cancelled.add(id).has(id))
  }
  const restart = Effect.fnUntraced(function*(id) {
    yield* DurableActorTest.advance("3 days")
    const { revision, steps } = yield* ActorWorkflows.previewRestart(Payout, id, { undone: ["debit"] })
    expect(steps.map(({ action, name }) => `${action} ${name}`))
      .toEqual(["redo debit", "repeat transfer", "repeat cancel"])
    yield* ActorWorkflows.restart(Payout, id, { undone: ["debit"], revision })
    yield* DurableActorTest.advance("2 seconds")
    expect(transfers).toHaveLength(2)
    yield* onWebhook(transfers[1], true)
  })
  return Effect.map(outcomeOf(bank, restart), (outcome) => expect(outcome).toBe("succeeded -100"))
})
