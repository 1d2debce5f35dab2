/**
 * Known-answer tests of what stored data depend on in Effect. Only an untested minor version loads this file. The
 * answers are guarantees and stored formats, so none may change with a release of Synod.
 */
import * as BigDecimal from "effect/BigDecimal"
import * as DateTime from "effect/DateTime"
import * as Deferred from "effect/Deferred"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as HashMap from "effect/HashMap"
import * as HashSet from "effect/HashSet"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Workflow from "effect/workflow/Workflow"
import { createHash } from "node:crypto"
import * as Codec from "../../network/Codec.js"
import * as SchemaChange from "../../network/SchemaChange.js"
import * as Actor from "../Actor.js"
import * as ActorRef from "../ActorRef.js"
import * as ActorSystem from "../ActorSystem.js"

export interface Question {
  readonly subject: string
  readonly ask: () => string | Promise<string>
  readonly answer: string
}

/** A question takes milliseconds. This limit is for a fiber that never resumes, also on a very slow machine. */
const limitMillis = 60_000

/** Returns the subject of each question that has another answer, with that answer. */
export const findDifferences = async (asked = questions): Promise<ReadonlyArray<string>> => {
  const found = await Promise.all(asked.map(answerTo))
  return asked.flatMap(({ answer, subject }, i) =>
    found[i] === answer ? [] : [`${subject} (expected ${answer}, got ${found[i]})`]
  )
}

const answerTo = ({ ask }: Question): Promise<string> =>
  new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMillis, "no answer")
    void Promise.resolve().then(ask).then(resolve, (error) => resolve(String(error))).finally(() => clearTimeout(timer))
  })

/** Lets one actor handle a slow message, an ask that is interrupted, and one that is withdrawn. Returns what it did. */
const messages = Effect.gen(function*() {
  class Note extends Actor.Message("Note", { text: Schema.String }) {}
  class Hang extends Actor.Request("Hang", { success: Schema.Int }) {}
  class Count extends Actor.Request("Count", { success: Schema.Int }) {}

  const log: Array<string> = []
  const record = (text: string) => Effect.sync(() => void log.push(text))
  const hanging = yield* Deferred.make<void>()
  const hang = Effect.andThen(Deferred.succeed(hanging, undefined), Effect.never)
  const behavior = Actor.make("Probe", {
    messages: [Note, Hang, Count],
    initial: () => 0,
    stopping: (count) => record(`stop ${count}`)
  }).on({
    Note: (count, { text }) =>
      text === "slow"
        ? Effect.promise(() => Promise.resolve()).pipe(Effect.andThen(record(text)), Effect.as(count + 1))
        : Effect.as(record(text), count + 1),
    Hang: () => Actor.interruptible(Effect.onInterrupt(hang, () => record("interrupted"))),
    Count: (count) => Effect.as(record("count"), Actor.reply(count, count))
  })

  const actor = yield* ActorSystem.spawn(behavior)
  yield* ActorRef.tell(actor, new Note({ text: "slow" }))
  yield* ActorRef.tell(actor, new Note({ text: "quick" }))
  const timeout = limitMillis
  const running = yield* Effect.forkChild(ActorRef.ask(actor, new Hang(), { timeout }))
  yield* Deferred.await(hanging)

  const waiting = yield* Effect.forkChild(ActorRef.ask(actor, new Count(), { timeout }), { startImmediately: true })
  yield* ActorRef.tell(actor, new Note({ text: "last" }))
  yield* Fiber.interrupt(waiting)
  yield* Fiber.interrupt(running)

  yield* record(`answer ${yield* ActorRef.ask(actor, new Count(), { timeout })}`)
  yield* ActorSystem.stop(actor)
  return log.join(", ")
})

/** Returns digests of the description, of the bytes of the value, and of those bytes after they were read back. */
const stored = <A, I>(schema: Schema.Codec<A, I>, value: NoInfer<A>): string => {
  const codec = Codec.fromSchema(schema)
  const bytes = Codec.encodeSync(codec, value)
  const again = Codec.encodeSync(codec, Codec.decodeSync(codec, bytes))
  return `description ${digestOf(JSON.stringify(SchemaChange.describe(schema)))} bytes ${digestOf(bytes, again)}`
}

const digestOf = (...parts: ReadonlyArray<string | Uint8Array>): string =>
  parts.reduce((hash, part) => hash.update(part), createHash("sha256")).digest("hex").slice(0, 8)

const structs = (): string => {
  class Line extends Schema.TaggedClass<Line>()("Line", { item: Schema.String, price: Schema.Number }) {}
  const Order = Schema.Struct({
    lines: Schema.Array(Schema.Union([Line, Schema.TaggedStruct("Gift", { isWrapped: Schema.Boolean })])),
    status: Schema.Literals(["open", "paid"]),
    note: Schema.optional(Schema.String),
    coupon: Schema.NullOr(Schema.String),
    place: Schema.Tuple([Schema.BigInt, Schema.Uint8Array]),
    stock: Schema.Record(Schema.String, Schema.Int)
  })
  return stored(Order, {
    lines: [new Line({ item: "café", price: 2.5 }), { _tag: "Gift", isWrapped: true }],
    status: "paid",
    coupon: null,
    place: [-7n, Uint8Array.of(1, 2)],
    stock: { b: 2, a: 1 }
  })
}

const filters = (): string =>
  stored(
    Schema.Struct({
      name: Schema.NonEmptyString.check(Schema.isMaxLength(9)),
      seats: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 9 })),
      amount: Schema.NumberFromString,
      tries: Schema.Int.pipe(Schema.withDecodingDefaultType(Effect.succeed(3)))
    }).pipe(Schema.encodeKeys({ seats: "seat_count" })),
    { name: "ann", seats: 4, amount: 1.5, tries: 2 }
  )

const dataTypes = (): string =>
  stored(
    Schema.Tuple([
      Schema.Option(Schema.Int),
      Schema.Result(Schema.Int, Schema.String),
      Schema.Exit(Schema.Int, Schema.String, Schema.Defect()),
      Schema.Date,
      Schema.DateTimeUtc,
      Schema.Duration,
      Schema.BigDecimal
    ]),
    [
      Option.some(1),
      Result.fail("no"),
      Exit.fail("no"),
      new Date(1_800_000_000_000),
      DateTime.makeUnsafe(1_800_000_000_000),
      Duration.millis(1_500),
      BigDecimal.make(1_999n, 2)
    ]
  )

const collections = (): string =>
  stored(
    Schema.Tuple([Schema.HashMap(Schema.String, Schema.Int), Schema.HashSet(Schema.Int)]),
    [HashMap.make(["b", 2], ["a", 1], ["c", 3]), HashSet.make(30, 1, 200)]
  )

const executionId = (): Promise<string> => {
  const Payout = Workflow.make("Payout", { payload: { order: Schema.String }, idempotencyKey: ({ order }) => order })
  return Effect.runPromise(Payout.executionId({ order: "café-7" }))
}

export const questions: ReadonlyArray<Question> = [
  {
    subject: "the order and interruption of messages",
    ask: () => Effect.runPromise(Effect.provide(messages, ActorSystem.layerLocal())),
    answer: "slow, quick, interrupted, last, count, answer 3, stop 3"
  },
  { subject: "the Schemas of structs and unions", ask: structs, answer: "description 53d7b318 bytes 255a4c45" },
  { subject: "the Schemas with filters and defaults", ask: filters, answer: "description 6ab4ee35 bytes f821d163" },
  { subject: "the Schemas of Effect's data types", ask: dataTypes, answer: "description c262259d bytes dd5048c4" },
  { subject: "the Schemas of HashMap and HashSet", ask: collections, answer: "description 2e55ef0a bytes 6af8e6d2" },
  { subject: "the id of a workflow's execution", ask: executionId, answer: "f45e13ba9a9465f858667cbc2ed26dea" }
]
