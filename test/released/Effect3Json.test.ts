/** Workflows and queues read the JSON of Effect 3. Effect 3 has encoded all the texts in this file. */
import { Cause, Duration, Effect, Exit, HashMap, Layer, Option, Redacted, Result, Schema, SchemaGetter } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { DurableActors } from "synod"
import * as ActorQueues from "synod/durable/ActorQueues"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { bodyOf } from "synod/durable/inbox/internal/body"
import { startBody } from "synod/durable/inbox/internal/workflows"
import { mayBeSame } from "synod/durable/workflows/internal/effect3/likeness"
import { Execution, Signal, Start } from "synod/durable/workflows/internal/execution/declaration"
import { oldIdOf } from "synod/durable/workflows/internal/execution/ids"
import { decodeStored } from "synod/network/codec/effect3/decoding"
import { fromEffect3, toEffect3 } from "synod/network/codec/effect3/json"
import { describe, expect, it } from "vitest"
import { deadLetters } from "../durable/actors/stage.js"
import { relayOf } from "../durable/inbox/relay.js"
import { makeTable } from "../durable/inbox/table.js"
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

  const Numbers = Schema.Array(Schema.Int)
  const one = Uint8Array.of(1)

  it.each([
    [[Schema.Uint8Array, Numbers], [1], one, [1]],
    [[Schema.Uint8Array, Numbers], [256], [256], [256]],
    [[Numbers, Schema.Uint8Array], [1], [1], [1]],
    [[Schema.Uint8Array, Schema.String], "AQ==", "AQ==", one],
    [[Schema.Uint8ArrayFromBase64, Numbers], [1], [1], [1]],
    [[Either, Schema.TaggedStruct("Left", { left: Schema.String })], { _tag: "Left", left: "a" }, Result.fail("a"), {
      _tag: "Left",
      left: "a"
    }]
  ])("reads a union as Effect 3 did, but only if that is known to be the writer: %#", (members, json, old, now) => {
    const schema = Schema.Struct({ a: Schema.optionalKey(Schema.Option(Schema.Union(members))) })
    const stored = { a: { _tag: "Some", value: json } }
    expect(Effect.runSync(decodeStored(schema, stored, "Effect 3"))).toEqual({ a: Option.some(old) })
    expect(Effect.runSync(decodeStored(schema, stored))).toEqual({ a: Option.some(now) })
    expect(fromEffect3(schema, stored)).toBe(stored)
  })

  it("reads unions as Effect 3 did in a value that only it can have written", () => {
    class Note extends Schema.Class<Note>("Note")({
      by: Schema.Duration,
      text: Schema.Union([Schema.Uint8Array, Schema.String]),
      bytes: Schema.optionalKey(Schema.Uint8Array)
    }) {}
    const stored = { by: { _tag: "Millis", millis: 5 }, text: "paid" }
    expect(Effect.runSync(decodeStored(Note, stored))).toEqual(new Note({ by: Duration.millis(5), text: "paid" }))
  })

  it.each([...reversible, ...irreversible])("converts under toCodecJson, and in JSON text: %#", (...row) => {
    const [schema, value, text] = row
    const own = Schema.toCodecJson(schema)
    const now = jsonOf(schema, value)
    expect(fromEffect3(own, JSON.parse(text))).toEqual(now)
    expect(fromEffect3(own, now)).toBe(now)

    const inText = Schema.Union([Schema.fromJsonString(Schema.Boolean), Schema.fromJsonString(own)])
    expect(JSON.parse(fromEffect3(inText, text) as string)).toEqual(now)
    expect(fromEffect3(inText, JSON.stringify(now, null, 1))).toBe(JSON.stringify(now, null, 1))
    expect(jsonOf(schema, Effect.runSync(decodeStored(inText, text)))).toEqual(now)
  })

  it("leaves the old form to a transformation of the application that reads it", () => {
    const schema = Numbers.pipe(Schema.decodeTo(Schema.Uint8Array, {
      decode: SchemaGetter.transform((numbers) => Uint8Array.from(numbers)),
      encode: SchemaGetter.transform((bytes) => [...bytes])
    }))
    expect(fromEffect3(schema, [1], "Effect 3")).toEqual([1])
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

story("the deploy check replays old values, and finds a Schema that cannot read them", function*(office) {
  yield* thaw(office, "b86f029/orders-effect3")
  const old = releaseOf(Schema.Any, oldValue, office.log)
  const a = yield* office.host("a", old.layers, options)
  yield* a.run(Effect.all([old.Parent.execute({ id: "a", v: oldValue }, { discard: true }), old.pay(oldValue)]))
  yield* Effect.delay(a.stop, 5_000)

  const node = DurableActors.layerCaller([...options.actors, ActorWorkflows.engine()])
  function* findingsOf(name, schema) {
    let found
    const app = Layer.provideMerge(Layer.mergeAll(...releaseOf(schema, value, office.log).layers), node)
    const check = Effect.map(ActorWorkflows.checkRelease(app), (report) => found = report)
    yield* (yield* office.launch(name, Layer.effectDiscard(check))).run(Effect.void)
    return found.findings.filter(({ workflow }) => workflow === "Parent").map(({ cause }) => cause)
  }
  expect(yield* findingsOf("fitting", Value)).toEqual([])
  const other = Schema.Struct({ ...Value.fields, bytes: Schema.String })
  expect(yield* findingsOf("misfitting", other)).toEqual([expect.stringContaining("payload does not fit")])
  expect(office.log).toEqual(["succeeds", "fails", "raced"])
})

const Ambiguous = Schema.Union([Schema.Uint8Array, Schema.String, Schema.Array(Schema.Int)])

story("rows that Effect 3 has left in the SQL inbox start and signal an execution once", function*(office) {
  yield* thaw(office, "b86f029/orders-effect3")
  const payload = { id: Schema.String, v: Schema.optionalKey(Value), parts: Schema.Array(Ambiguous) }
  const Upload = Workflow.make("Upload", { payload, idempotencyKey: ({ id }) => id })
  const seen = []
  const layer = Upload.toLayer(Effect.fnUntraced(function*(given) {
    seen.push([given, yield* DurableDeferred.await(DurableDeferred.make("paid", { success: Value }))])
  }))
  const row = (id, message) => bodyOf(Execution, `Upload/${oldIdOf("Upload", id)}`, message)
  const oldStart = (json) =>
    row(json.id, new Start({ version: 1, edition: 3, payload: JSON.stringify(json), parent: null }))
  const oldSignal = (id) => row(id, new Signal({ name: "paid", exit: JSON.stringify({ value: oldValue }), edition: 3 }))
  const newStart = (fields) => Effect.map(startBody(Upload, fields), ({ body }) => body)

  const database = makeTable()
  const a = yield* office.host("a", [layer], { actors: [...options.actors, relayOf(database)] })
  const bytes = Uint8Array.of(1)
  const starts = [
    { id: "old", v: value, parts: [bytes] },
    { id: "ambiguous", parts: [bytes, "paid"] },
    { id: "new", parts: [bytes, [1]] },
    { id: "repeated", parts: [bytes] }
  ]
  const rows = [
    [oldStart({ id: "old", v: oldValue, parts: [[1]] }), oldSignal("old"), newStart(starts[0]), oldSignal("old")],
    [oldSignal("ambiguous"), oldStart({ id: "ambiguous", parts: [[1], "paid"] })],
    [newStart(starts[2]), oldSignal("new")],
    [newStart(starts[3]), oldStart({ id: "repeated", parts: [[1]] }), oldSignal("repeated")]
  ]
  for (const one of rows.flat()) {
    database.add(yield* one)
    yield* Effect.sleep(3_000)
  }
  expect(seen).toEqual(starts.map((start) => [start, value]))
  expect((yield* a.run(deadLetters)).filter(({ cause }) => cause.includes("Upload"))).toEqual([])
  expect(database.size()).toBe(0)
})

story("an execution that Effect 3 has begun reads the unions in its payload as it did", function*(office) {
  yield* thaw(office, "b86f029/orders-effect3")
  // the stored text "detached" is also Base64
  const seen = new Set()
  const id = Schema.Union([Schema.Uint8Array, Schema.String])
  const Parcel = Workflow.make("Parcel", { payload: { id }, idempotencyKey: ({ id }) => String(id) })
  const layer = Parcel.toLayer(({ id }) => Effect.sync(() => void seen.add(id)))
  yield* (yield* office.host("a", [layer], options)).run(ActorWorkflows.check())
  expect(seen).toContain("detached")
})
