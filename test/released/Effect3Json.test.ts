/** Workflows and queues read the JSON of Effect 3. Effect 3 has encoded all the texts in this file. */
import { Cause, Duration, Effect, Exit, HashMap, Option, Redacted, Result, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import * as ActorQueues from "synod/durable/ActorQueues"
import { fromEffect3, toEffect3 } from "synod/durable/workflows/internal/effect3/json"
import { mayBeSame } from "synod/durable/workflows/internal/effect3/likeness"
import { describe, expect, it } from "vitest"
import { deadLetters } from "../durable/actors/stage.js"
import { story, wait } from "../durable/workflows/office.js"
import { thaw } from "./frozenStores.js"

const Either = Schema.Result(Schema.Duration, Schema.String)
const Ending = Schema.Exit(Schema.Void, Schema.Duration, Schema.Defect())
const Reasons = Schema.Cause(Schema.String, Schema.Defect())
const Sparse = Schema.Struct({ a: Schema.UndefinedOr(Schema.Int), b: Schema.optional(Schema.Int) })
class Late extends Schema.TaggedError<Late>()("Late", { by: Schema.Duration }) {}

const reversible = [
  [Either, Result.succeed(Duration.seconds(90)), `{"_tag":"Right","right":{"_tag":"Millis","millis":90000}}`],
  [Either, Result.fail("no"), `{"_tag":"Left","left":"no"}`],
  [Schema.Result(Schema.Void, Schema.String), Result.succeed(undefined), `{"_tag":"Right"}`],
  [Schema.Duration, Duration.nanos(1500n), `{"_tag":"Nanos","nanos":"1500"}`],
  [Schema.Duration, Duration.infinity, `{"_tag":"Infinity"}`],
  [Schema.NullOr(Schema.Uint8Array), Uint8Array.of(1, 2, 255), `[1,2,255]`],
  [Ending, Exit.void, `{"_tag":"Success"}`],
  [
    Ending,
    Exit.fail(Duration.millis(5)),
    `{"_tag":"Failure","cause":{"_tag":"Fail","error":{"_tag":"Millis","millis":5}}}`
  ],
  [
    Ending,
    Exit.die(new Error("boom")),
    `{"_tag":"Failure","cause":{"_tag":"Die","defect":{"name":"Error","message":"boom"}}}`
  ],
  [Reasons, Cause.empty, `{"_tag":"Empty"}`],
  [Sparse, { a: undefined }, `{}`],
  [Schema.Option(Schema.Void), Option.some(undefined), `{"_tag":"Some"}`],
  [Schema.Array(Schema.UndefinedOr(Schema.Int)), [undefined], `[null]`],
  [Schema.Symbol, Symbol.for("a"), `"a"`],
  [Schema.HashMap(Schema.String, Schema.Uint8Array), HashMap.make(["a", Uint8Array.of(1)]), `[["a",[1]]]`],
  [Schema.Redacted(Schema.Uint8Array), Redacted.make(Uint8Array.of(1)), `[1]`],
  [Late, new Late({ by: Duration.millis(5) }), `{"by":{"_tag":"Millis","millis":5},"_tag":"Late"}`]
] as const

const irreversible = [
  [
    Ending,
    Exit.interrupt(7),
    `{"_tag":"Failure","cause":{"_tag":"Interrupt","fiberId":{"_tag":"Runtime","id":7,"startTimeMillis":1}}}`
  ],
  [
    Reasons,
    Cause.fromReasons([Cause.makeFailReason("a"), Cause.makeFailReason("b"), Cause.makeInterruptReason()]),
    `{"_tag":"Sequential","left":{"_tag":"Fail","error":"a"},"right":{"_tag":"Parallel","left":{"_tag":"Fail","error":"b"},"right":{"_tag":"Interrupt","fiberId":{"_tag":"None"}}}}`
  ]
] as const

const jsonOf = (schema, value) => Schema.encodeUnknownSync(Schema.toCodecJson(schema) as never)(value)

describe("the conversion", () => {
  it.each([...reversible, ...irreversible])("gives what Effect 4 writes, and leaves that alone: %#", (...row) => {
    const [schema, value, text] = row
    const now = jsonOf(schema, value)
    expect(fromEffect3(schema, JSON.parse(text))).toEqual(now)
    expect(fromEffect3(schema, now)).toBe(now)
    expect(mayBeSame(text, JSON.stringify(now))).toBe(true)
  })

  it.each(reversible)("finds what Effect 3 has written: %#", (schema, value, text) => {
    expect(JSON.parse(JSON.stringify(toEffect3(schema, jsonOf(schema, value))))).toEqual(JSON.parse(text))
  })

  it("leaves data alone that only looks like such a type", () => {
    const schema = Schema.Tuple([Schema.Array(Schema.Int), Schema.Unknown, Schema.Uint8ArrayFromBase64])
    const json = [[1, 2], { _tag: "Left", left: "no" }, "AQ=="]
    expect(fromEffect3(schema, json)).toBe(json)
    expect(toEffect3(schema, json)).toBe(json)
  })

  it("takes no exponential time for a recursive union", () => {
    const next = Schema.suspend(() => Chain)
    const Chain = Schema.Union([...["a", "b", "c"].map((tag) => Schema.TaggedStruct(tag, { next })), Schema.Uint8Array])
    const chainOf = (end, length = 40) => length === 0 ? end : { _tag: "c", next: chainOf(end, length - 1) }
    expect(fromEffect3(Chain, chainOf([1]))).toEqual(chainOf("AQ=="))
  })
})

const Value = Schema.Struct({ either: Either, bytes: Schema.Uint8Array, name: Schema.String, ...Sparse.fields })
const value = { either: Result.succeed(Duration.seconds(90)), bytes: Uint8Array.of(1, 2), name: "paid", a: undefined }
const other = { ...value, bytes: Uint8Array.of(1, 3) }
const oldValue = JSON.parse(
  `{"either":{"_tag":"Right","right":{"_tag":"Millis","millis":90000}},"bytes":[1,2],"name":"paid"}`
)

/** With `Schema.Any` and `oldValue`, it stores what the same code has stored on Effect 3. */
const releaseOf = (schema, own, log: Array<string>) => {
  const payload = { id: Schema.String, v: schema }
  const shape = { payload, success: schema, idempotencyKey: ({ id }) => id }
  const [Parent, Child] = [Workflow.make("Parent", shape), Workflow.make("Child", shape)]
  const Items = DurableQueue.make({ name: "Items", ...shape })
  const Paid = DurableDeferred.make("paid", { success: schema })
  const activity = (name, result) =>
    Activity.make({ name, success: schema, error: schema, execute: Effect.suspend(() => (log.push(name), result)) })

  const seen = []
  const parent = Parent.toLayer(Effect.fnUntraced(function*({ id, v }) {
    const undoable = Workflow.withCompensation(activity("raced", Effect.succeed(own)), () => Effect.void)
    const values = [
      v,
      yield* Effect.orDie(activity("succeeds", Effect.succeed(own))),
      yield* Effect.orDie(Effect.flip(activity("fails", Effect.fail(own)))),
      yield* Effect.orDie(
        DurableDeferred.raceAll({ name: "race", success: schema, error: schema, effects: [undoable] })
      ),
      yield* Child.execute({ id, v }),
      yield* DurableQueue.process(Items, { id, v }),
      yield* DurableDeferred.await(Paid)
    ]
    yield* Effect.orDie(wait("go"))
    for (const one of values) seen.push(one)
    return v
  }))
  return {
    Parent,
    Child,
    seen,
    layers: [
      parent,
      Child.toLayer(({ v }) => Effect.succeed(v)),
      DurableQueue.worker(Items, ({ v }) => Effect.succeed(v))
    ],
    queue: PersistedQueue.make({ name: "plain", schema }),
    pay: (paid) =>
      Effect.flatMap(
        DurableDeferred.tokenFromPayload(Paid, { workflow: Parent, payload: { id: "a", v: own } }),
        (token) => DurableDeferred.succeed(Paid, { token, value: paid })
      )
  }
}

const options = { actors: [ActorQueues.store()] }
const refusalOf = (effect) => Effect.map(Effect.exit(effect), (exit) => String(exit.cause))

story("an execution continues, and knows the repetitions of its start and signal, also as a mark", function*(office) {
  yield* thaw(office, "b86f029/orders-effect3")
  const old = releaseOf(Schema.Any, oldValue, office.log)
  const a = yield* office.host("a", old.layers, options)
  yield* a.run(Effect.all([old.Parent.execute({ id: "a", v: oldValue }, { discard: true }), old.pay(oldValue)]))
  yield* Effect.delay(a.stop, 5_000)

  const { Child, layers, Parent, pay, seen } = releaseOf(Value, value, office.log)
  const start = (v) => Parent.execute({ id: "a", v }, { discard: true })
  const letters = Effect.map(deadLetters, (all) => all.filter(({ cause }) => cause.includes("Parent")).length)
  const b = yield* office.host("b", layers, options)
  const go = DurableDeferred.make("go", { success: Schema.String, error: Schema.String })
  const token = yield* b.run(DurableDeferred.tokenFromPayload(go, { workflow: Parent, payload: { id: "a", v: value } }))
  yield* b.run(Effect.all([start(value), pay(value), DurableDeferred.succeed(go, { token, value: "go" })]))
  const results = Effect.forEach([Parent, Child], (one) => one.execute({ id: "a", v: value }))
  expect(yield* b.run(Effect.timeout(results, "1 minute"))).toEqual([value, value])
  expect(seen).toEqual(Array.from({ length: 7 }, () => value))
  expect(office.log).toEqual(["succeeds", "fails", "raced"])
  expect(yield* b.run(refusalOf(start(other)))).toMatch(/another payload/)

  yield* b.stop
  office.compute(8 * 86_400_000)
  const c = yield* office.host("c", layers, options)
  expect(yield* c.run(Effect.delay(refusalOf(results), "1 minute"))).toMatch(/deleted after the retention/)
  expect(yield* c.run(Effect.andThen(Effect.all([start(value), pay(value)]), letters))).toBe(0)
  expect(yield* c.run(refusalOf(start(other)))).toMatch(/another payload/)
  expect(yield* c.run(Effect.andThen(pay(other), letters))).toBe(1)
})

story("a queue delivers an old item, and knows the repetition of its offer", function*({ host }) {
  const a = yield* host("a", [], options)
  const old = yield* a.run(releaseOf(Schema.Any, oldValue, []).queue)
  const now = yield* a.run(releaseOf(Value, value, []).queue)
  yield* a.run(Effect.all([old.offer(oldValue, { id: "a" }), now.offer(value, { id: "a" })]))
  expect(yield* a.run(refusalOf(now.offer(other, { id: "a" })))).toMatch(/another payload/)
  expect(yield* a.run(Effect.timeout(now.take(Effect.succeed), "1 minute"))).toEqual(value)
})
