/**
 * The workflows whose executions are stored in the folder `histories`. Never change them, because those files stand for the
 * data of users whose code has stayed the same. Add another workflow instead.
 */
import { Effect, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Actor, DurableActor } from "synod"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { ask } from "../actors/bank.js"

export class Add extends Actor.Request("Add", { payload: { amount: Schema.Int }, success: Schema.Int }) {}
export const Till = DurableActor.make("Till", { messages: [Add], state: Schema.Int, initial: () => 0 }).on({
  Add: (sum, { amount }) => Actor.reply(sum + amount, sum + amount)
})

const texts = { success: Schema.String, error: Schema.String }
const declare = (name) =>
  Workflow.make(name, { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id, ...texts })

export const [Trip, Leg] = [declare("Trip"), declare("Leg")]
export const Fragile = declare("Fragile").annotate(Workflow.SuspendOnFailure, true).annotate(ActorWorkflows.Version, 3)

const wait = (name) => DurableDeferred.await(DurableDeferred.make(name, texts))
const sleep = (name, duration) => DurableClock.sleep({ name, duration, inMemoryThreshold: 1 })

/** While `isRecording`, some activities hang or fail, which leaves their executions open. `log` gets those that begin. */
export const layersOf = (log, isRecording) => {
  const activity = (name, work = Effect.succeed(name)) =>
    Activity.make({ name, ...texts, execute: Effect.suspend(() => (log.push(name), work)) })
  const pay = (name) =>
    activity(
      name,
      Effect.flatMap(
        Effect.orDie(ask(Till, name, new Add({ amount: 5 }), { once: "pay" })),
        (sum) => isRecording ? Effect.never : Effect.succeed(`${sum}`)
      )
    )
  const trips = {
    finished: () => activity("all"),
    failed: () => Effect.fail("no"),
    early: () => wait("go"),
    paying: () => pay("fare"),
    undoing: () =>
      Effect.andThen(
        Workflow.withCompensation(activity("seat"), () => Effect.ignore(pay("refund"))),
        Effect.fail("full")
      ),
    interrupted: () =>
      Effect.andThen(Workflow.withCompensation(activity("room"), () => Effect.ignore(wait("go"))), wait("never")),
    long: () =>
      Effect.gen(function*() {
        const attempt = Effect.flatMap(
          Activity.CurrentAttempt,
          (n) => n < 3 ? Effect.fail("busy") : Effect.succeed(`${n}`)
        )
        const crash = activity("crash", Effect.die(new Error("lost")))
        return [
          yield* Activity.retry(activity("retried", attempt), { times: 5 }),
          yield* Effect.catchDefect(crash, ({ message }) => Effect.succeed(message)),
          yield* ActorWorkflows.patched("detour"),
          yield* Effect.raceAll([wait("x"), wait("y")]),
          yield* DurableDeferred.raceAll({
            name: "r",
            ...texts,
            effects: [wait("never"), Effect.as(sleep("s", 100), "bell")]
          }),
          yield* Effect.as(DurableClock.sleep({ name: "short", duration: 10 }), "rested"),
          yield* Leg.execute({ id: "done" }),
          ...yield* Effect.all([Leg.execute({ id: "open" }), Effect.as(sleep("night", 20_000), "awake")], {
            concurrency: 2
          }),
          yield* activity("last")
        ].join()
      })
  }
  // the archives of earlier releases have the defect of "crash", which those recorded by default
  const trip = isRecording ? Trip.annotate(Workflow.CaptureDefects, true) : Trip
  return [
    trip.toLayer(({ id }) => trips[id]()),
    Leg.toLayer(({ id }) => id === "done" ? activity("leg") : wait("go")),
    Fragile.toLayer(() =>
      Effect.andThen(activity("sound"), activity("weak", isRecording ? Effect.fail("down") : undefined))
    )
  ]
}
