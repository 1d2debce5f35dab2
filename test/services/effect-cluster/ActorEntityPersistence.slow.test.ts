/** A persisted message leaves the storage only when the handler of its actor has run. */
import { describe, expect, it } from "@effect/vitest"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as Entity from "effect/cluster/Entity"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Rpc from "effect/rpc/Rpc"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import * as Choice from "synod/core/Choice"
import * as ActorEntity from "synod/durable/ActorEntity"
import { scaled } from "../../scale.js"
import { soleConsensus } from "../soleConsensus.js"
import { going, quiet } from "../support.js"
import { start } from "./clusterRunner.js"

/** What the handler does at its first attempt. Later attempts finish at once. */
const Kind = Schema.Literals(["plain", "slow", "overdue", "stuck", "stash", "requeue", "crash", "stop", "flood"])
type Kind = typeof Kind.Type

const payload = { number: Schema.Int, kind: Kind }
const Account = Entity.make("Account", [
  Rpc.make("Credit", { payload }).annotate(Persisted, true),
  Rpc.make("Debit", { payload }).annotate(Persisted, true)
])
class Credit extends Actor.Message("Credit", payload) {}
class Debit extends Actor.Request("Debit", { payload, success: Schema.Void }) {}
class Tick extends Actor.Message("Tick", {}) {}

/** `finished` has the numbers of the messages whose handler returned or crashed. */
const world = (options?: ActorEntity.Options) => {
  const shared = soleConsensus()
  const [attempted, finished] = [new Set<number>(), [] as Array<number>]
  const account = Actor.make("account", { messages: [Credit, Debit, Tick], initial: () => 0 }).on((self) => {
    const handle = <A>(message: Credit | Debit, done: A, stashed: A): A | Effect.Effect<A> => {
      const kind = attempted.has(message.number) ? "plain" : message.kind
      attempted.add(message.number)
      const finish = () => (finished.push(message.number), done)
      if (kind === "slow") return Effect.delay(Effect.sync(finish), "1 second")
      // a little longer than `entityTerminationTimeout`
      if (kind === "overdue") return Effect.delay(Effect.sync(finish), "19 seconds")
      if (kind === "stuck") return Effect.never
      if ((kind === "stash" || kind === "requeue") && self.unsafeStash(message)) {
        if (kind === "requeue") self.unstashAll()
        else self.timers.once("unstash", "4 seconds", new Tick())
        return stashed
      }
      if (kind === "stop") self.stop()
      if (kind === "flood") {
        while (ActorRef.unsafeTell(self.ref, new Tick()) === "enqueued");
        return Effect.delay(Effect.sync(finish), "2 seconds")
      }
      finish()
      if (kind === "crash") throw new Error("a bug")
      return done
    }
    return {
      Credit: (state, message) => handle(message, state, state),
      Debit: (state, message) => handle(message, Actor.reply(undefined, state), Actor.later(state)),
      Tick: (state) => (self.unstashAll(), state)
    }
  })
  const runner = (system = ActorSystem.layerLocal() as Layer.Layer<ActorSystem.ActorSystem>) =>
    Effect.gen(function*() {
      const { leave, run } = yield* start(
        shared,
        1,
        Layer.provide(ActorEntity.layer(Account, account, options), system)
      )
      return { leave, client: (yield* run(Account.client))("ann") }
    })
  const until = (count: number) =>
    Effect.ignore(Effect.timeout(Effect.repeat(Effect.sleep(500), { until: () => finished.length >= count }), 60_000))
  return { attempted, finished, runner, until }
}

const story = (says: string, tell: () => Effect.Effect<unknown, unknown, Scope.Scope>) =>
  it.effect(says, () => quiet(going(Effect.scoped(tell()), 500)))

const discard = { discard: true } as const

describe("ActorEntity: a persisted message", () => {
  story("that is in the mailbox at a stop is handled by the next runner", () =>
    Effect.gen(function*() {
      const { finished, runner, until } = world()
      const first = yield* runner()
      for (const number of [0, 1, 2]) yield* first.client.Credit({ number, kind: number ? "plain" : "stuck" }, discard)
      yield* Effect.sleep("5 seconds")
      yield* first.leave
      expect(finished).toEqual([])
      yield* runner()
      yield* until(3)
      expect(finished.toSorted()).toEqual([0, 1, 2])
    }))

  for (const tag of ["Credit", "Debit"] as const) {
    story(`whose handler outlasts the stop of its entity is completed once (${tag})`, () =>
      Effect.gen(function*() {
        const { attempted, finished, runner } = world()
        const first = yield* runner()
        yield* first.client[tag]({ number: 0, kind: "overdue" }, discard)
        yield* Effect.repeat(Effect.sleep(500), { until: () => attempted.size > 0 })
        yield* first.leave
        yield* (yield* runner()).client.Debit({ number: 1, kind: "slow" })
        expect(finished.toSorted()).toEqual([0, 1])
      }))
  }

  story("is confirmed when it was handled, and not when it was stashed", () =>
    Effect.gen(function*() {
      const { finished, runner } = world()
      const { client } = yield* runner()
      for (const [number, kind] of (["slow", "stash", "requeue"] as const).entries()) {
        yield* client.Credit({ number, kind })
        expect(finished.at(-1)).toBe(number)
      }
      expect(Exit.isFailure(yield* Effect.exit(client.Credit({ number: 3, kind: "crash" })))).toBe(true)
    }))

  story("passes to the next actor in its order when another message ends the actor", () =>
    Effect.gen(function*() {
      const { finished, runner, until } = world({ supervision: Supervision.stop })
      const { client } = yield* runner()
      yield* client.Credit({ number: 0, kind: "plain" })
      yield* client.Credit({ number: 1, kind: "stash" }, discard)
      yield* client.Credit({ number: 2, kind: "slow" }, discard)
      yield* client.Credit({ number: 3, kind: "crash" }, discard)
      yield* client.Debit({ number: 4, kind: "plain" })
      yield* until(5)
      expect(finished).toEqual([0, 2, 3, 1, 4])
    }))

  story("stays in the storage when the actor system ends before the runner", () =>
    Effect.gen(function*() {
      const { attempted, finished, runner, until } = world()
      const scope = yield* Scope.make()
      const system = Context.get(yield* Layer.buildWithScope(ActorSystem.layerLocal(), scope), ActorSystem.ActorSystem)
      const first = yield* runner(Layer.succeed(ActorSystem.ActorSystem, system))
      yield* first.client.Debit({ number: 0, kind: "stuck" }, discard)
      yield* Effect.repeat(Effect.sleep(500), { until: () => attempted.size > 0 })
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      yield* first.client.Credit({ number: 1, kind: "plain" }, discard)
      yield* Fiber.join(closing)
      yield* first.leave
      yield* runner()
      yield* until(2)
      expect(finished.toSorted()).toEqual([0, 1])
    }))

  for (let seed = 1; seed <= scaled(2, 5); seed++) {
    story(
      `law: is handled once, through stops, crashes, stashes and full mailboxes (seed ${seed})`,
      () =>
        Effect.gen(function*() {
          const choice = Choice.random(seed)
          const pick = <A>(all: ReadonlyArray<A>) => all[choice.below(all.length, "pick")]!
          const supervision = pick([Supervision.stop, Supervision.resume, Supervision.restart()])
          const { finished, runner, until } = world({ supervision, mailboxCapacity: pick([2, 4, 64]) })
          const numbers = Array.from({ length: 14 }, (_, number) => number)
          let current = yield* runner()
          for (const number of numbers) {
            const kind: Kind = pick(Kind.literals.filter((one) => one !== "stuck" && one !== "overdue"))
            yield* pick([current.client.Credit, current.client.Debit])({ number, kind }, discard)
            yield* Effect.sleep(pick([0, 0, 500]))
            if (choice.below(8, "stop") > 0) continue
            yield* current.leave
            current = yield* runner()
          }
          yield* until(numbers.length)
          expect(finished.toSorted((a, b) => a - b)).toEqual(numbers)
        })
    )
  }
})
