/** A check tells the user's reads of time and chance from those that Effect makes for itself. */
// oxlint-disable no-restricted-properties, house/no-wall-clock -- the check must notice these reads
import { assert, describe } from "@effect/vitest"
import { Clock, DateTime, Effect, Hash, Random, Schedule, Schema } from "effect"
import { Actor, DurableActor } from "synod/durable"
import { ActorCheck, it } from "synod/testing"

class Run extends Actor.Message("Run") {}
const Box = DurableActor.make("Box", { messages: [Run], state: Schema.String, initial: () => "" })

const storing = (effect: Effect.Effect<unknown, unknown>) =>
  ActorCheck.make({
    actors: [Box.on({ Run: () => Effect.map(Effect.orDie(effect), String) })],
    clients: { ann: Effect.flatMap(DurableActor.ref(Box, "box"), DurableActor.tell(new Run())) },
    maxFaults: 0
  })

describe("needs no option", () => {
  const all = {
    "fibers": Effect.all([Effect.sleep(1), Effect.sleep(2)], { concurrency: 2 }),
    "a timeout": Effect.timeout(Effect.sleep(1), 5),
    "a log": Effect.logError("hello"),
    "a log span": Effect.withLogSpan(Effect.log("hello"), "span"),
    "a span": Effect.withSpan(Effect.log("hello"), "span"),
    "a scoped span": Effect.scoped(Effect.withSpanScoped(Effect.void, "span")),
    "Effect.fn": Effect.suspend(Effect.fn("named")(() => Effect.void)),
    "a retry": Effect.flip(Effect.retry(Effect.fail("no"), { times: 2, schedule: Schedule.exponential(5) })),
    "a repetition": Effect.repeat(Effect.void, Schedule.recurs(2)),
    "a hash by identity": Effect.sync(() => void Hash.random({}))
  }
  for (const [name, effect] of Object.entries(all)) {
    it.live(name, () => Effect.map(ActorCheck.run(storing(effect)), ({ text }) => assert.match(text, /^holds: /)))
  }
})

const isNamed = (text: RegExp, all: Record<string, Effect.Effect<unknown, unknown>>, expected = "unknown") => () => {
  for (const [name, effect] of Object.entries(all)) {
    it.live(name, () =>
      Effect.map(ActorCheck.run(storing(effect)), ({ assumptions, unexplored, verdict }) => {
        assert.strictEqual(verdict, expected)
        assert.match([...unexplored, ...assumptions].join("\n"), text)
      }))
  }
}

describe(
  "counts as a read of the clock",
  isNamed(/^Box\.Run .*reads the clock/m, {
    "milliseconds": Clock.currentTimeMillis,
    "nanoseconds": Effect.asVoid(Clock.monotonicTimeNanos),
    "DateTime": DateTime.now,
    "Effect.timed": Effect.timed(Effect.void),
    "a cache": Effect.flatten(Effect.cachedWithTTL(Effect.void, 5)),
    "Date.now, called by Effect": Effect.suspend(() => Effect.sync(Date.now)),
    "a read in a span": Effect.withSpan(Clock.currentTimeMillis, "span"),
    "a read in a log span": Effect.withLogSpan(Clock.currentTimeMillis, "span"),
    "a read in a retry": Effect.retry(Clock.currentTimeMillis, { times: 1 })
  }, "holds")
)

describe(
  "needs `random`",
  isNamed(/^Box\.Run .*draws a random number/, {
    "a fraction": Random.next,
    "any integer": Random.nextInt,
    "a large range": Random.nextIntBetween(0, 1_000, { halfOpen: true })
  })
)

describe(
  "names the user's line",
  isNamed(/^Box\.Run \(test.lab.applications.EffectReads\.slow\.test\.ts:\d+\)/m, {
    "Date": Effect.sync(() => new Date().getUTCFullYear() > 0),
    "Math.random": Effect.sync(() => Math.random())
  })
)

describe("tries each outcome", () => {
  const all: ReadonlyArray<readonly [string, Effect.Effect<unknown, unknown>, string]> = [
    ["a boolean", Random.nextBoolean, "false true"],
    ["a small range", Random.nextIntBetween(3, 8, { halfOpen: true }), "3 4 5 6 7"],
    ["a choice", Random.choice(["a", "b", "c", "d"]), "a b c d"],
    ["a shuffle", Effect.map(Random.shuffle("abc"), (one) => [...one].join("")), "abc acb bac bca cab cba"]
  ]
  for (const [name, effect, text] of all) {
    const outcomes = text.split(" ")
    it.check(name, {
      ...storing(effect),
      atEnd: { "no other": ({ stateOf }) => outcomes.includes(stateOf(Box, "box")) },
      sometimes: Object.fromEntries(outcomes.map((one) => [one, ({ stateOf }) => stateOf(Box, "box") === one]))
    })
  }
})
