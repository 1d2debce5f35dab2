/** A slow cluster must not keep itself busy with view changes. */
import { Clock, Effect, Schema } from "effect"
import { ReplicatedStateMachine } from "synod"
import { expect } from "vitest"
import { foundations, storyOn } from "../upgrade/mixedClusters.js"

const [story, { members }] = [storyOn("PBFT"), foundations.PBFT]

const counter = ReplicatedStateMachine.machine("count", {
  command: Schema.String,
  result: Schema.Int,
  state: Schema.Int,
  initial: 0,
  apply: (count) => [count + 1, count + 1]
})

const viewOf = (nodes) => Effect.map(nodes.at("d").status, ({ term }) => term)

/** Calls at two members that do not lead, so that enough of them wait for the primary. */
const call = (nodes) =>
  Effect.flatMap(nodes.at("d").status, ({ leader }) =>
    Effect.forEach(
      members.filter((node) => node !== leader).slice(0, 2),
      (node) => nodes.at(node).propose("one", { timeout: 120_000 }),
      { concurrency: 2 }
    ))

/** Returns the milliseconds in which the others replace a primary that is cut off. */
const replacePrimary = (nodes) =>
  Effect.gen(function*() {
    const [{ leader }, begun] = [yield* nodes.at("d").status, yield* Clock.currentTimeMillis]
    nodes.link.delay = (from, to) => from === leader || to === leader ? Infinity : 0
    yield* call(nodes)
    nodes.link.delay = () => 0
    return (yield* Clock.currentTimeMillis) - begun
  })

story("a cluster whose commands take longer than its patience keeps one primary, and recovers", function*(nodes) {
  yield* nodes.startAll(() => counter)
  nodes.link.delay = () => 700
  yield* Effect.repeat(call(nodes), { times: 4 })
  const view = yield* viewOf(nodes)
  yield* Effect.repeat(call(nodes), { times: 10 })
  expect([view > 0, yield* viewOf(nodes)]).toEqual([true, view])
  nodes.link.delay = () => 0
  yield* Effect.sleep(60_000)
  expect(yield* replacePrimary(nodes)).toBeLessThan(2_000) // virtual time
})

story("a quick view change leaves no longer patience behind", function*(nodes) {
  yield* nodes.startAll(() => counter)
  const times = yield* Effect.forEach([1, 2], () => Effect.delay(replacePrimary(nodes), 1_000))
  expect(Math.max(...times)).toBeLessThan(2_000) // virtual time
})

const bytesIn = ({ message }) => {
  const orders = message?.batch ?? (message?.order === undefined ? [] : [message.order])
  return orders.reduce((sum, { operation }) => sum + (operation.command?.bytes.length ?? 0), 0)
}

/** Each link sends one message after the other. Returns the commands that four callers complete in 20 seconds, once the patience has grown. */
const throughputOf = (nodes, command, millisOf) =>
  Effect.gen(function*() {
    yield* nodes.startAll(() => counter)
    const [clock, freeAt] = [yield* Clock.Clock, {}]
    nodes.link.delay = (from, to, message) => {
      const now = clock.currentTimeMillisUnsafe()
      return (freeAt[from + to] = Math.max(freeAt[from + to] ?? 0, now) + millisOf(message)) - now
    }
    let done = 0
    for (const node of members) {
      const call = Effect.map(nodes.at(node).propose(command, { timeout: 120_000 }), () => done++)
      yield* Effect.forkChild(Effect.forever(Effect.delay(call, 300)))
    }
    const before = yield* Effect.delay(Effect.sync(() => done), 40_000)
    return yield* Effect.delay(Effect.sync(() => done - before), 20_000)
  })

story("repetitions do not fill links that carry 10 messages a second", function*(nodes) {
  expect(yield* throughputOf(nodes, "one", () => 100)).toBeGreaterThan(10)
})

story("repetitions of large commands do not fill links that carry 100 kB a second", function*(nodes) {
  const millisOf = (message) => 1 + Math.round(bytesIn(message) / 100)
  expect(yield* throughputOf(nodes, "x".repeat(30_000), millisOf)).toBeGreaterThan(10)
})

story("a member that is behind catches up over slow links, which lose messages", function*(nodes) {
  yield* nodes.startAll(() => counter)
  nodes.link.delay = (from, to) => from === "d" || to === "d" ? Infinity : 0
  yield* Effect.repeat(nodes.at("b").propose("one"), { times: 19 })
  let sent = 0
  nodes.link.delay = (from, to) => from === "c" || to === "c" || ++sent % 7 === 0 ? Infinity : 200
  expect(yield* nodes.at("d").propose("one", { timeout: 60_000 })).toBe(25)
})
