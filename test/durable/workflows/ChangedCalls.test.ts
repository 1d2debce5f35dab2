/** An activity whose calls differ from those of an earlier attempt blocks its execution. */
import { Effect } from "effect"
import { Activity } from "effect/workflow"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect } from "vitest"
import { call, notes, post, puppet, range } from "../actors/stage.js"
import { body, finish, Job, resume, start, statusAfter, story } from "./office.js"

const note = (Wallet, id, text) => Effect.orDie(call(Wallet, id, `note ${text}`))
const failsOnce = Effect.flatMap(Activity.CurrentAttempt, (n) => n === 1 ? Effect.fail("busy") : Effect.void)

story("a retry around activities that call different actors needs no force", function*({ host, step }) {
  const Wallet = puppet("Wallet")
  const [debit, credit] = [step("debit", note(Wallet, "ann", "debit")), step("credit", note(Wallet, "bob", "credit"))]
  const layer = body(function*() {
    return (yield* Activity.retry(Effect.all([debit, credit, step("send", failsOnce)]), { times: 1 }))[2]
  })
  const a = yield* host("a", layer, { actors: [Wallet] })
  expect(yield* a.run(Effect.all([finish(), notes(Wallet, "ann")]))).toEqual(["send", ["debit"]])
})

story("a retried activity does not get the answer of a call that it has undone", function*({ host, step }) {
  const Seats = puppet("Seats")
  const book = Effect.andThen(
    note(Seats, "s", "reserved"),
    Effect.tapError(failsOnce, () => Effect.orDie(post(Seats, "s", "note released")))
  )
  const layer = body(function*() {
    return yield* Activity.retry(step("book", book), { times: 1 })
  })
  const a = yield* host("a", layer, { actors: [Seats] })
  yield* a.run(start())
  expect(yield* statusAfter(a, 1_000)).toBe("blocked")
})

for (const way of ["fails", "loses its host"]) {
  story(`an activity that ${way} does not create an actor under another id`, function*({ host, step }) {
    const Wallet = puppet("Wallet")
    let ids = 0
    const open = Effect.suspend(() => note(Wallet, `w${++ids}`, "open"))
    const layer = body(function*() {
      const end = way === "fails" ? failsOnce : Effect.sleep(2_000)
      return yield* Activity.retry(step("open", Effect.andThen(open, end)), { times: 1 })
    })
    const a = yield* host("a", layer, { actors: [Wallet] })
    yield* a.run(start())
    if (way !== "fails") yield* Effect.andThen(Effect.delay(a.kill, 500), a.restart())
    expect([yield* statusAfter(a, 8_000), yield* a.run(notes(Wallet, "w2"))]).toEqual(["blocked", []])
    expect(yield* a.run(Effect.all([ActorWorkflows.resume(Job, "a", { force: true }), finish(), notes(Wallet, "w3")])))
      .toEqual([true, "open", ["open"]])
  })
}

story(
  "a deploy that changes the message of an open activity blocks, until it is rolled back",
  function*({ host, step }) {
    const Wallet = puppet("Wallet")
    const hostOf = (name, text) =>
      host(
        name,
        body(function*() {
          return yield* step("pay", Effect.andThen(note(Wallet, "w", text), Effect.sleep(2_000)))
        }),
        { actors: [Wallet] }
      )
    const a = yield* hostOf("a", "5 euros")
    yield* Effect.andThen(a.run(start()), Effect.delay(a.kill, 500))
    const b = yield* hostOf("b", "EUR 5")
    expect(yield* statusAfter(b, 8_000)).toBe("blocked")
    yield* b.stop
    const c = yield* hostOf("c", "5 euros")
    expect(yield* c.run(Effect.all([resume(), finish(), notes(Wallet, "w")]))).toEqual([undefined, "pay", ["5 euros"]])
  }
)

for (const undone of [[], ["pay"]]) {
  const verb = undone.length === 0 ? "is refused if its step stands" : "takes effect if its step was undone"
  story(`a changed call after a restart ${verb}`, function*({ compute, host, step }) {
    const Wallet = puppet("Wallet")
    const hostOf = (name, text, end) =>
      host(name, Job.toLayer(() => step("pay", Effect.andThen(note(Wallet, "w", text), end))), { actors: [Wallet] })
    const a = yield* hostOf("a", "5 euros", Effect.fail("no"))
    yield* a.run(finish())
    // longer than the lifetime of keys
    for (const _ of range(3)) yield* Effect.delay(Effect.sync(() => compute(86_400_000)), "1 minute")
    yield* Effect.delay(a.stop, "1 minute")
    const b = yield* hostOf("b", "EUR 5", Effect.void)
    const { revision } = yield* b.run(ActorWorkflows.previewRestart(Job, "a", { undone }))
    yield* b.run(ActorWorkflows.restart(Job, "a", { undone, revision }))
    expect([yield* statusAfter(b, 8_000), yield* b.run(notes(Wallet, "w"))])
      .toEqual(undone.length === 0 ? ["blocked", ["5 euros"]] : ["succeeded", ["5 euros", "EUR 5"]])
  })
}
