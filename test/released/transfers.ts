/** Transfers and audits, for a cluster whose nodes run a released or the present version. */
import { Effect, Fiber, Schedule, Schema } from "effect"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { fileMedium, onMedium } from "../../src/services/internal/replica/disk/medium.js"
import { unpackDurable } from "./support.js"

const ids = ["ann", "bob", "cem", "dan", "eve"]

const programOf = ({ Actor, ActorNode, DurableActor, DurableActors }: typeof present, sql: boolean) => {
  class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
  const Wallet = DurableActor.make("Wallet", { messages: [Add], state: Schema.Int, initial: () => 0, sql })
    .on({ Add: (sum, { amount }) => Actor.reply(sum + amount, sum + amount) })
  const add = (place: number, amount: number) => DurableActor.part(Wallet, ids[place]!, new Add({ amount }))
  return {
    layer: (options) => ActorNode.layer([Wallet], { partitions: 8, ...options }),
    ready: DurableActors.ready,
    move: (from: number, to: number, amount: number) =>
      DurableActor.transaction([add(from, -amount), add(to, amount)], { key: `transfer ${amount}` }),
    audit: Effect.suspend(() => DurableActor.transaction(ids.map((_, place) => add(place, 0))))
  }
}

export type Program = ReturnType<typeof programOf>

export const programs = async (name: string, sql = false, commit = "6224560") => {
  const folder = fileURLToPath(new URL(`../../build/released/${name}`, import.meta.url))
  mkdirSync(folder, { recursive: true })
  // a private symbol leads a state on disk to the simulated disk, so the unpacked copy gets that of the simulator
  const path = unpackDurable(commit, folder)
  Object.assign(globalThis, { mediumKey: Object.getOwnPropertySymbols(onMedium({}, "", fileMedium))[0] })
  writeFileSync(path, readFileSync(path, "utf8").replace(`Symbol("medium")`, "globalThis.mediumKey"))
  const released = await import(/* @vite-ignore */ path)
  return { old: programOf(released, sql), now: programOf(present, sql) }
}

/** Runs a call at one of three nodes, with the program of that node. */
export type At = <A>(node: number, call: (program: Program) => Effect.Effect<A, unknown>) => Effect.Effect<A, unknown>

export const makeLoad = (at: At, pauseMillis = 200) => {
  const balances = ids.map(() => 0)
  let [amounts, turns] = [0, 0]
  const anywhere = <A>(call: (program: Program) => Effect.Effect<A, unknown>) =>
    Effect.retry(Effect.suspend(() => at(turns++ % 3, call)), { schedule: Schedule.spaced(pauseMillis), times: 60 })
  const transfer = Effect.gen(function*() {
    const amount = (++amounts) ** 2
    const [from, to] = [amounts % 5, (amounts + 1 + amounts % 4) % 5]
    yield* anywhere(({ move }) => move(from, to, amount))
    balances[from]! -= amount
    balances[to]! += amount
  })
  const audit = anywhere((program) => program.audit)
  /** An audit beside the transfers finds their sum, and one after them finds each of them once. */
  const round = Effect.gen(function*() {
    const [, found] = yield* Effect.all([transfer, audit, transfer, transfer], { concurrency: "unbounded" })
    expect(found.reduce((a, b) => a + b)).toBe(0)
    expect(yield* audit).toEqual(balances)
  })
  const during = (change: Effect.Effect<unknown, unknown>) =>
    Effect.gen(function*() {
      let isOver = false
      const traffic = yield* Effect.fork(
        Effect.repeat(Effect.zipRight(round, Effect.sleep(pauseMillis)), { until: () => isOver })
      )
      yield* Effect.delay(change, 10)
      isOver = true
      yield* Effect.zipRight(Fiber.join(traffic), round)
    })
  /** Whether a round at three present nodes commits foreign writes, and whether it stores the locks of 0.5.0. */
  const paths = Effect.gen(function*() {
    const seen = { foreign: false, locks: false }
    for (const node of [0, 1, 2]) {
      const store = yield* at(node, () => present.ActorStore.ActorStore)
      const { commit } = store
      store.commit = (batches, identity) => {
        seen.foreign ||= batches.some(({ foreign }) => foreign !== undefined)
        seen.locks ||= batches.some(({ writes }) => writes.some(({ key, value }) => key.startsWith("!lock/") && value))
        return commit(batches, identity)
      }
    }
    yield* round
    return { ...seen }
  })
  return { balances, during, paths, round }
}

export const [chain, oneCommit] = [{ foreign: false, locks: true }, { foreign: true, locks: false }]
