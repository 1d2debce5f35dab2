import { Effect, Layer, Schema, Stream } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors, Supervision } from "synod"
import { expect } from "vitest"
import { it } from "../../simulated.js"
import { ask, Balance, tell } from "./bank.js"

class Start extends Actor.Request("Start", { success: Schema.Void, failure: Schema.String }) {}

const worker = (handler, options) =>
  DurableActor.make("Worker", { messages: [Start, Balance], state: Schema.Int, initial: () => 0, ...options })
    .on({ Start: handler, Balance: (count) => Actor.reply(count, count) })
const hosted = (type, body, options?) =>
  Effect.provide(
    Effect.gen(body),
    Layer.provide(DurableActors.layer([type], options), ActorStore.layerMemoryWith({ partitions: 1 }))
  )

const failures = {
  "a defect": Effect.die("down"),
  "a declared failure": Effect.fail("down"),
  "an invalid state": Effect.succeed(Actor.reply(undefined, 0.5))
}

for (const [name, failure] of Object.entries(failures)) {
  it.sim(
    `a singleton has its background work once, after onWake has ended with ${name} for a while`,
    { seeds: 2, allowsDefect: (defect) => /down|not an Int/.test(String(defect)) },
    Effect.gen(function*() {
      let [isDown, open, most] = [true, 0, 0]
      const resource = Effect.acquireRelease(
        Effect.sync(() => most = Math.max(most, ++open)),
        () => Effect.delay(Effect.sync(() => open--), 100)
      )
      const Worker = worker(
        (count) => Effect.flatMap(resource, () => isDown ? failure : Effect.succeed(Actor.reply(undefined, count + 1))),
        { singletons: ["x"], onWake: () => new Start() }
      )
      yield* hosted(Worker, function*() {
        yield* Effect.sleep(8_000)
        expect(yield* ask(Worker, "x", new Balance())).toBe(0)
        isDown = false
        yield* Effect.sleep(12_000)
        expect([yield* ask(Worker, "x", new Balance()), open, most]).toEqual([1, 1, 1])
        expect(yield* Stream.runCount(DurableActors.deadLetters)).toBe(0)
      })
      expect(open).toBe(0)
    })
  )
}

it.sim(
  "an actor that sleeps does not try onWake again",
  { seeds: 2 },
  Effect.suspend(() => {
    let attempts = 0
    const Worker = worker(() => (attempts++, Effect.fail("down")), { onWake: () => new Start() })
    return hosted(Worker, function*() {
      yield* ask(Worker, "x", new Balance())
      yield* Effect.sleep(12_000)
      expect(attempts).toBe(1)
    }, { sleepAfter: 1_000 })
  })
)

const Broken = worker(() => Effect.fail("down"), { supervision: Supervision.resume })

it.sim(
  "a listing of dead letters ends although each one that is sent again returns",
  { seeds: 1 },
  hosted(Broken, function*() {
    yield* Effect.forEach(Array.from({ length: 300 }), () => tell(Broken, "x", new Start()), { concurrency: 300 })
    const resent = Stream.mapEffect(DurableActors.deadLetters, ({ key }) => Effect.delay(DurableActors.resend(key), 1))
    expect(yield* Stream.runCount(Stream.take(resent, 400))).toBe(300)
  })
)
