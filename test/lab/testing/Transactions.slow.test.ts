/** The tools for tests run transactions, and tell what has become of a prepared step. */
import { describe, expect, it } from "@effect/vitest"
import { Clock, Deferred, Effect, Fiber, Layer, Schema } from "effect"
import { Actor, ActorNode, ActorStore, DurableActor, DurableActors, Network } from "synod"
import { makeMemory } from "synod/durable/actors/internal/stores/memory"
import * as Deterministic from "synod/lab/testing/Deterministic"
import { run } from "synod/lab/testing/DurableActorTest"
import * as Nodes from "synod/lab/testing/Nodes"
import * as TestCluster from "synod/lab/testing/TestCluster"

const { part, transaction } = DurableActor

class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", {}) {}
class Add extends Actor.Request("Add", { payload: { by: Schema.Int }, success: Schema.Int, failure: NotEnough }) {}
class Note extends Actor.Message("Note", { text: Schema.String }) {}
class Pay extends Actor.Message("Pay", { amount: Schema.Int }) {}
class Mail extends Actor.Message("Mail") {}

const Log = DurableActor.make("Log", { messages: [Note], state: Schema.Int, initial: () => 0 })
const Wallet = DurableActor.make("Wallet", {
  messages: [Add],
  jobs: [Mail],
  events: Schema.Int,
  state: Schema.Int,
  initial: () => 10
}).on((self) => ({
  Add: (balance, { by }) => {
    if (balance + by < 0) return Effect.fail(new NotEnough())
    self.publish(by)
    self.send(Log, "all", new Note({ text: String(by) }))
    self.run(new Mail())
    return Actor.reply(balance + by, balance + by)
  }
}), { Mail: () => Effect.void })

/** "a" goes first, so it has prepared its step when "b" fails. */
const fromBToA = (amount) => [part(Wallet, "b", new Add({ by: -amount })), part(Wallet, "a", new Add({ by: amount }))]

const Order = DurableActor.make("Order", { messages: [Pay, Note], state: Schema.String, initial: () => "" })
  .on((self) => ({
    Pay: (state, { amount }) => {
      const [onCommit, onAbort] = [new Note({ text: "paid " }), new Note({ text: "declined " })]
      self.transaction(fromBToA(amount), { onCommit, onAbort })
      return state
    },
    Note: (state, { text }) => state + text
  }))

describe("DurableActorTest", () => {
  it.effect("runs a transaction without time passing, and counts no dropped step", () =>
    run(Wallet, "a", { others: [Log] }, (a) =>
      Effect.gen(function*() {
        expect(yield* Effect.flip(transaction(fromBToA(11)))).toEqual(new NotEnough())
        expect(yield* Effect.all([a.state, a.published, a.sent, a.jobs])).toEqual([10, [], [], []])
        expect(yield* transaction(fromBToA(3), { key: "k" })).toEqual([7, 13])
        const sent = { type: "Log", id: "all", message: new Note({ text: "3" }) }
        expect(yield* Effect.all([a.state, a.published, a.sent, a.jobs])).toEqual([13, [3], [sent], [new Mail()]])
        expect(yield* Clock.currentTimeMillis).toBe(0)
      })))

  it.effect("settles the transaction of a handler, and its outcome", () =>
    run(Order, "o", { others: [Wallet, Log] }, (order) =>
      Effect.gen(function*() {
        for (const amount of [8, 8]) yield* order.tell(new Pay({ amount }))
        expect([yield* order.state, yield* order.other(Wallet, "a").published]).toEqual(["paid declined ", [8]])
        expect(yield* Clock.currentTimeMillis).toBe(0)
      })))

  it.effect("counts a prepared step only after its verdict", () =>
    Effect.flatMap(Deferred.make(), (gate) => {
      const Slow = DurableActor.make("Slow", { messages: [Mail], state: Schema.Int, initial: () => 0, hot: () => true })
        .on({ Mail: () => Effect.as(Deferred.await(gate), 1) })
      return run(Wallet, "a", { others: [Log, Slow] }, (a) =>
        Effect.gen(function*() {
          const open = yield* Effect.forkChild(transaction([fromBToA(1)[1], part(Slow, "s", new Mail())]))
          expect(yield* a.published).toEqual([])
          yield* Effect.andThen(Deferred.succeed(gate, undefined), Fiber.join(open))
          expect(yield* a.published).toEqual([1])
        }))
    }))
})

describe("the story of a simulation", () => {
  /** Runs a transaction whose last part may let the host of the prepared step restart, and then says yes or no. */
  const storyOf = async (end: "commit" | "abort" | "hang", { isChain = false, restarts = isChain } = {}) => {
    const program = Effect.scoped(Effect.gen(function*() {
      const [begun, restarted] = [yield* Deferred.make(), yield* Deferred.make()]
      const decide = Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(restarted))
      const Judge = DurableActor.make("Judge", {
        messages: [Add],
        state: Schema.Int,
        initial: () => 0,
        hot: () => true
      })
        .on({
          Add: () => Effect.andThen(decide, end === "commit" ? Effect.succeed(Actor.reply(0, 1)) : new NotEnough())
        })
      const types = [Wallet, Judge, Log.on({ Note: (count) => count + 1 })]
      const store = { ...yield* makeMemory({ node: "n", network: {}, partitions: 1 }), takesForeignWrites: undefined }
      const earlier = Layer.effect(
        ActorStore.ActorStore,
        Effect.map(Network.Network, (network) => ({ ...store, network }))
      )
      const n = isChain
        ? yield* (yield* Nodes.make()).start("n", Layer.provide(DurableActors.layer(types), earlier))
        : (yield* TestCluster.make(ActorNode.layer(types, { partitions: 1 }), { nodes: ["n"] })).nodes.n
      yield* Effect.forkChild(Effect.ignore(n.run(transaction([fromBToA(1)[1], part(Judge, "j", new Add({ by: 0 }))]))))
      yield* Deferred.await(begun)
      if (restarts) yield* Effect.all([n.kill, Deferred.succeed(restarted, undefined), n.restart()])
      else if (end !== "hang") yield* Deferred.succeed(restarted, undefined)
      yield* Effect.sleep(end === "hang" ? "1 second" : "8 seconds")
      return yield* Effect.fail("tell the story")
    }))
    const check = Deterministic.check(program, { seeds: 1, reduceFor: 0, preemption: 0, onFailure: () => {} })
    const { message } = await Effect.runPromise(Effect.flip(check))
    return /Wallet "a" handles Add.*(\n {7}.*)*/.exec(message)?.[0].replace(/\n +/g, "; ") ?? message
  }

  for (const [owner, isChain] of [["its", false], ["a later", true]]) {
    it(`has a step that ${owner} owner applies`, async () =>
      expect(await storyOf("commit", { isChain })).toMatch(
        /{ by: 1 } in a transaction; state: 10 → 11.*answers 11; is locked until the verdict$/
      ))
    it(`has a step that ${owner} owner drops`, async () =>
      expect(await storyOf("abort", { isChain })).toMatch(/answers 11; DROPPED/))
  }
  it("has a step whose lock has gone with its host", async () =>
    expect(await storyOf("commit", { restarts: true })).toMatch(/answers 11; PREPARED/))
  it("has a step without a verdict", async () => expect(await storyOf("hang")).toMatch(/answers 11; PREPARED/))
})
