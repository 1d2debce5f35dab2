import { it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Actor, ActorRef, ActorSystem, DurableActor } from "synod"
import { describe, expect } from "vitest"
import { call, deadLetters, message, notes, post, puppet, request, story, work } from "./stage.js"

describe("the chain of causes", () => {
  const error = new Error("fetch failed", {
    cause: new AggregateError([new Error("refused", { cause: { code: 111 } }), new Error("no route")], "no address")
  })
  const cause = expect.stringMatching(/fetch failed.*no address.*refused.*111.*no route/)
  const Shop = puppet("Shop", {
    die: () => Effect.die(error),
    fail: () => Effect.fail(error),
    run: (self) => self.run(work("fail")),
    relay: () => Effect.orDie(call(Shop, "y", "die")),
    circle: () => {
      const circle = new Error("x".repeat(5_000))
      throw Object.assign(circle, { cause: new Error("root", { cause: circle }) })
    }
  })

  story("reaches an asker, also through another actor", function*({ host }) {
    const a = yield* host("a", [Shop])
    for (const script of ["die", "fail", "relay"]) {
      expect(yield* Effect.flip(a.run(call(Shop, "x", script)))).toMatchObject({ _tag: "StepFailed", detail: cause })
    }
  }, { crashes: true })

  story("is in the dead letters of messages and jobs, and in the log", function*({ host, logged }) {
    const a = yield* host("a", [Shop], { maxJobAttempts: 1 })
    yield* a.run(Effect.all([call(Shop, "x", "run"), post(Shop, "x", "die")]))
    expect((yield* a.run(deadLetters)).map(({ cause }) => cause)).toEqual([cause, cause])
    expect(logged(/attempt 1 of the job/)).toEqual([cause])
  }, { crashes: true })

  story("has the tag of an error without a message", function*({ host }) {
    class Gateway extends Schema.TaggedError("Gateway")("Gateway", { status: Schema.Int }) {}
    const Tagged = puppet("Tagged", { fail: () => Effect.fail(new Gateway({ status: 502 })) })
    const { detail } = yield* Effect.flip((yield* host("a", [Tagged])).run(call(Tagged, "x", "fail")))
    expect(detail).toMatch(/Gateway.*502/s)
  })

  story("ends if it is a circle, and survives a long message", function*({ host }) {
    const { detail } = yield* Effect.flip((yield* host("a", [Shop])).run(call(Shop, "x", "circle")))
    expect(detail).toMatch(/x, caused by: root$/)
  }, { crashes: true })
})

story("a declared failure inside a concurrent operator is no crash", function*({ host }) {
  const both = Effect.all([Effect.delay(Effect.fail("no"), 1), Effect.never], { concurrency: 2 })
  const Shop = puppet("Shop", { both: () => both })
  expect(yield* Effect.flip((yield* host("a", [Shop])).run(call(Shop, "x", "both")))).toBe("no")
})

it.effect("a declared failure inside a concurrent operator is no crash of an ordinary actor", () =>
  Effect.gen(function*() {
    class Both extends Actor.Request("Both", { success: Schema.Void, failure: Schema.String }) {}
    const both = Effect.all([Effect.never, Effect.andThen(Effect.yieldNow, Effect.fail("no"))], { concurrency: 2 })
    const ref = yield* ActorSystem.spawn(
      Actor.make("shop", { messages: [Both], initial: () => 0 }).on({ Both: () => both })
    )
    expect(yield* Effect.flip(ActorRef.ask(ref, new Both()))).toBe("no")
  }).pipe(Effect.provide(ActorSystem.layerLocal())))

describe("execute", () => {
  const execute = (type, what, options?) =>
    Effect.flatMap(DurableActor.ref(type, "x"), DurableActor.execute(what, options))

  story("reports a crash, which leaves no dead letter and no used key", function*({ host }) {
    let runs = 0
    const Shop = puppet("Shop", { flaky: () => ++runs === 1 ? Effect.die("boom") : "done" })
    const a = yield* host("a", [Shop])
    const once = a.run(execute(Shop, message("flaky"), { key: "k" }))
    expect(yield* Effect.flip(once)).toMatchObject({ _tag: "StepFailed", detail: expect.stringMatching(/boom/) })
    expect([yield* once, yield* once]).toEqual([undefined, undefined])
    expect([yield* a.run(notes(Shop, "x")), yield* a.run(deadLetters)]).toEqual([["done"], []])
  }, { crashes: true })

  story("drops the answer of a request, and keeps its failure", function*({ host }) {
    const Shop = puppet("Shop", { fail: () => Effect.fail("no") })
    const a = yield* host("a", [Shop])
    expect(yield* a.run(execute(Shop, request("note yes")))).toBeUndefined()
    expect(yield* Effect.flip(a.run(execute(Shop, request("fail"))))).toBe("no")
  })

  story("does not succeed with the key of a tell that has become a dead letter", function*({ host }) {
    const Shop = puppet("Shop", { die: () => Effect.die("boom") })
    const a = yield* host("a", [Shop])
    yield* a.run(post(Shop, "x", "die", { key: "k" }))
    expect(yield* Effect.flip(a.run(execute(Shop, message("die"), { key: "k" })))).toMatchObject({
      reason: "KeyReused"
    })
  }, { crashes: true })
})

describe("a trace", () => {
  const begin = function*(host) {
    const seen = []
    const look = (_, text) =>
      Effect.map(
        Effect.option(Effect.currentSpan),
        (span) => void seen.push([text, Option.getOrUndefined(span)?.traceId])
      )
    const Shop = puppet("Shop", {
      look,
      job: (self) => self.run(work("look job")),
      chain: (self) => self.remind("r", { after: 1_000 }, message("job")),
      repeat: (self) => self.remind("r", { every: 1_000 }, message("look repeated"))
    })
    const a = yield* host("a", [Shop], { tracing: true })
    const traced = (script) =>
      a.run(
        Effect.useSpan(
          "request",
          (span) => Effect.as(Effect.withParentSpan(call(Shop, "x", script), span), span.traceId)
        )
      )
    return { a, seen, traced }
  }

  story("continues through a reminder and a job, also after a restart", function*({ host }) {
    const { a, seen, traced } = yield* begin(host)
    const id = yield* traced("chain")
    yield* Effect.all([a.stop, a.restart(), Effect.sleep(2_000)])
    expect(seen).toEqual([["job", id]])
  })

  story("ends with the first time of a repeated reminder", function*({ host }) {
    const { seen, traced } = yield* begin(host)
    const id = yield* traced("repeat")
    yield* Effect.sleep(3_500)
    expect(seen.map(([, traceId]) => traceId === id)).toEqual([true, false, false])
  })
})
