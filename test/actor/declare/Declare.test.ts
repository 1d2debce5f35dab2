import { Effect, Layer, Option, Result, Schema } from "effect"
import { buildSync } from "esbuild"
import { fileURLToPath } from "node:url"
import { runInNewContext } from "node:vm"
import * as Synod from "synod"
import { Actor, DurableActor } from "synod/declare"
import { expect, it } from "vitest"

const typeOf = (messages, rest?) => DurableActor.make("T", { messages, state: Schema.Int, initial: () => 0, ...rest })
const codecsOf = (Class) => [...DurableActor.expose(typeOf([Class]), { messages: [Class] }).messages.values()][0]
const answerOf = (success) => codecsOf(Actor.Request("Q", { success })).success
const read = (codec, text) => Result.merge(codec.decode(JSON.parse(text)))
const run = (behavior, program) =>
  Effect.runPromise(
    Effect.provide(program, Layer.provide(Synod.DurableActors.layer([behavior]), Synod.ActorStore.layerMemory))
  )

it("runs in a bundle without Node.js, the runtime, or code from strings", () => {
  const contents = `
    import * as Schema from "effect/Schema"
    import { Actor, DurableActor } from "./declare.js"
    const Add = Actor.Message("Add", { by: Schema.Int })
    const type = DurableActor.make("T", { messages: [Add], state: Schema.Int, initial: () => 0 })
    globalThis.text = DurableActor.expose(type, { messages: [Add] }).messages.get("Add").message.encode(new Add({ by: 1 }))`
  const resolveDir = fileURLToPath(new URL("../../../src", import.meta.url))
  const { metafile, outputFiles } = buildSync({
    stdin: { contents, resolveDir },
    bundle: true,
    write: false,
    metafile: true
  })
  expect(
    Object.keys(metafile.inputs).filter((file) =>
      !/node_modules|src\/(actor\/declare|declare|network\/codec\/tree)|stdin/.test(file)
    )
  )
    .toEqual([])
  const page = { TextDecoder, TextEncoder, URL, setTimeout, clearTimeout }
  runInNewContext(outputFiles[0].text, page, { contextCodeGeneration: { strings: false } })
  expect(page.text).toBe(`{"by":1}`)
})

it("has the functions and errors of synod, and leaves the check of a type to the layer", async () => {
  expect(Synod.Actor).toMatchObject({ ...Actor })
  expect({ ...Synod.DurableActor, make: DurableActor.make }).toMatchObject({ ...DurableActor })
  const wrong = typeOf([], { keptEvents: 0 }).on({})
  await expect(async () => run(wrong, Effect.void)).rejects.toThrow(/keptEvents/)
})

it("refuses what must not or cannot be exposed", () => {
  const [Put, Secret, Job] = ["Put", "Secret", "Job"].map((tag) => Actor.Message(tag))
  const Get = Actor.Request("Get", { success: Schema.Int })
  const type = typeOf([Put, Get], { private: [Secret], jobs: [Job] })
  const cases = [
    [{ messages: [Secret] }, /Secret is not in/],
    [{ messages: [Job] }, /Job is not in/],
    [{ messages: [Actor.Message("Put")] }, /Put is not in/],
    [{ views: [Put] }, /must be a request/],
    [{ messages: [Get], views: [Get] }, /twice/],
    [{ views: [Get], apply: { Get: Number } }, /no events/],
    [{ messages: [Get], apply: { Get: Number } }, /one of `views`/],
    [{ events: true }, /no events/],
    [{ events: "false" }, /boolean/],
    [{ view: [Get] }, /no option "view"/]
  ]
  for (const [options, text] of cases) expect(() => DurableActor.expose(type, options)).toThrow(text)
  expect(DurableActor.expose(type, {})).toMatchObject({ messages: new Map(), event: undefined })
  expect(() => answerOf(Schema.Struct({ all: Schema.Array(Schema.instanceOf(WeakMap)) })))
    .toThrow(/success of Q has no JSON form at all\.\*/)
})

it("reads each value as it was written", () => {
  class Sold extends Schema.TaggedError()("Sold", { seat: Schema.Int }) {}
  const treeOf = () => Schema.Struct({ below: Schema.Array(Schema.suspend(treeOf)) })
  const errors = [
    new DurableActor.Refused({ reason: "Full", detail: "d" }),
    new DurableActor.StepFailed({ detail: "d" }),
    new DurableActor.OutcomeUnknown({ reason: "Deadline", key: "k" }),
    new DurableActor.EventsLost({ after: 1, first: 3, last: 4 }),
    new DurableActor.GatewayRefused({ reason: "Limit", detail: "d", retryAfter: 1 })
  ]
  const cases = [
    [Schema.Void, undefined],
    [Schema.Array(Schema.NullOr(Schema.Number)), [NaN, null, -Infinity]],
    [Schema.UndefinedOr(Schema.Date), undefined, new Date(5)],
    [Schema.Option(Schema.BigIntFromString), Option.none(), Option.some(2n ** 70n)],
    [Schema.ReadonlyMap(Schema.Int, Schema.String), new Map([[1, "\ud800\n"]])],
    [Schema.Struct({ a: Schema.optional(Schema.Int), b: Schema.UndefinedOr(Schema.Int) }), { b: undefined }],
    [treeOf(), { below: [{ below: [] }] }],
    [Sold, new Sold({ seat: 1 })],
    [Schema.Union(errors.map((error) => error.constructor.schema)), ...errors]
  ]
  for (const [schema, ...values] of cases) {
    const codec = answerOf(schema)
    for (const value of values) expect(read(codec, codec.encode(value))).toStrictEqual(value)
  }
})

it("lets a request declare an error of Synod as its failure", async () => {
  const Pass = Actor.Request("Pass", { success: Schema.Void, failure: DurableActor.Refused.schema })
  const error = new DurableActor.Refused({ reason: "Paused", detail: "d" })
  const type = typeOf([Pass]).on({ Pass: () => Effect.fail(error) })
  const { ask, ref } = Synod.DurableActor
  expect(await run(type, Effect.flip(Effect.flatMap(ref(type, "x"), ask(new Pass()))))).toStrictEqual(error)
})

it("refuses an unknown field of a message, and ignores one of an answer", () => {
  const fields = { seat: Schema.Struct({ row: Schema.Int }), note: Schema.optional(Schema.String) }
  class Tagged extends Schema.TaggedClass()("Hold", fields) {}
  for (const Class of [Actor.Message("Hold", fields), Tagged]) {
    const [{ message }, hold] = [codecsOf(Class), new Class({ seat: { row: 1 } })]
    for (const text of [message.encode(hold), JSON.stringify(hold), `{"seat":{"row":1}}`]) {
      expect(read(message, text)).toStrictEqual(hold)
    }
    expect(read(message, `{"seat":{"row":1,"deck":2}}`)).toMatch(/^seat.deck: is unexpected/)
    expect(read(message, `{"seat":{"row":1},"__proto__":{}}`)).toMatch(/is unexpected/)
    expect(read(message, `{"seat":{"row":1},"_tag":"Reset"}`)).toMatch(/^_tag/)
  }
  expect(read(codecsOf(Actor.Message("Empty")).message, `{"a":1}`)).toBe("a: is unexpected")
  expect(read(answerOf(fields.seat), `{"row":1,"deck":2}`)).toEqual({ row: 1 })
})

it("gives no record the prototype that a client names", () => {
  const { message } = codecsOf(
    Actor.Message("Put", { all: Schema.Record(Schema.String, Schema.Unknown) })
  )
  expect(read(message, `{"all":{"__proto__":{"isAdmin":true}}}`).all?.isAdmin).toBeUndefined()
})
