/** The rules for a changed Schema of a state, which replicated machines and durable actors have in common. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Logger, LogLevel, Schema } from "effect"
import { Actor, ActorStore, DurableActor, DurableActors, Network, Raft, ReplicatedStateMachine, Storage } from "synod"
import { going } from "../../../virtualTime.js"

const { Int, String, optional } = Schema

/** Each adapter starts a release with the state `{ items, ...fields }`, merges a change into it, and reads it. */
const adapters = {
  "a replicated machine": {
    mayRefuse: true,
    run: (definition, change) =>
      Effect.gen(function*() {
        const replica = yield* (yield* ReplicatedStateMachine.Consensus).replicate(
          ReplicatedStateMachine.machine("Cart", {
            ...definition,
            command: String,
            result: Schema.Void,
            apply: (state, json) => [{ ...state, ...JSON.parse(json) }, undefined]
          })
        )
        if (change !== undefined) yield* replica.propose(JSON.stringify(change))
        return { state: yield* replica.read((state) => state) }
      })
  },
  "a durable actor": {
    mayRefuse: false,
    run: ({ initial, ...definition }, change) => {
      const Cart = DurableActor.make("Cart", { ...definition, messages: [Change, Read], initial: () => initial }).on({
        Change: (state, { json }) => Actor.reply(undefined, { ...state, ...JSON.parse(json) }),
        Read: (state) => Actor.reply(JSON.stringify(state), state)
      })
      return Effect.gen(function*() {
        yield* DurableActors.ready
        const ref = yield* DurableActor.ref(Cart, "ann")
        const ask = (request) => DurableActor.ask(ref, request, { timeout: "60 seconds" })
        if (change !== undefined) yield* ask(new Change({ json: JSON.stringify(change) }))
        return { state: JSON.parse(yield* ask(new Read())) }
      }).pipe(Effect.provide(Layer.provide(DurableActors.layer([Cart]), ActorStore.layerConsensus)))
    }
  }
}

class Change extends Actor.Request("Change", { payload: { json: String }, success: Schema.Void }) {}
class Read extends Actor.Request("Read", { success: String }) {}

const credit = optional(Int)
const withDefault = (value) =>
  Int.pipe(
    Schema.withDecodingDefaultType(Effect.sync(() => value)),
    Schema.withConstructorDefault(Effect.sync(() => value))
  )
const release = (fields = {}, initial = {}, edits = {}) => ({
  state: Schema.Struct({ items: Int, ...fields }),
  initial: { items: 0, ...initial },
  ...edits
})

describe.each(Object.entries(adapters))("%s", (_, { mayRefuse, run }) => {
  /** `deploy` starts one release after the other on the same disk. `said` has its warnings and its refusal. */
  const law = (name, body) =>
    it.effect(name, () =>
      going(
        Effect.gen(function*() {
          const disk = Layer.succeedContext(yield* Layer.build(Storage.layerMemory))
          const deploy = (definition, change?) => {
            const lines = []
            const logger = Logger.make(({ logLevel, message }) => {
              if (LogLevel.isGreaterThanOrEqualTo(logLevel, "Warn")) lines.push([message].flat().join(" "))
            })
            return run(definition, change).pipe(
              Effect.scoped,
              Effect.provide(
                Layer.provideMerge(Raft.layer({ node: "a", nodes: ["a"] }), Layer.merge(Network.layerMemory(), disk))
              ),
              Effect.provide(Logger.layer([logger])),
              Effect.exit,
              Effect.map((exit) => {
                const refusal = Exit.isFailure(exit) ? Cause.squash(exit.cause).message : undefined
                return { ...Exit.isSuccess(exit) && exit.value, refusal, said: [...lines, refusal ?? ""].join("\n") }
              })
            )
          }
          const serve = (definition, change?) =>
            Effect.tap(deploy(definition, change), ({ refusal }) => Effect.sync(() => assert.isUndefined(refusal)))
          yield* Effect.gen(() => body({ deploy, serve }))
        }),
        50
      ))

  law("keeps an acknowledged value when a default changes", function*({ serve }) {
    yield* serve(release(), { items: 1 })
    yield* serve(release({ fee: withDefault(5) }, { fee: 5 }), { fee: 5 })
    assert.deepStrictEqual((yield* serve(release({ fee: withDefault(9) }, { fee: 9 }))).state, { items: 1, fee: 5 })
  })

  law("keeps an acknowledged value when `initial` changes", function*({ serve }) {
    yield* serve(release({ fee: Int }, { fee: 5 }), { fee: 5 })
    assert.deepStrictEqual((yield* serve(release({ fee: Int }, { fee: 9 }))).state, { items: 0, fee: 5 })
  })

  law("refuses a state with a field outside of the Schema, and stores nothing", function*({ deploy, serve }) {
    const { refusal } = yield* deploy(release(), { items: 1, payed: true })
    assert.match(refusal, /state: the Schema has no field "payed".*Add the field to the Schema/)
    assert.deepStrictEqual((yield* serve(release())).state, { items: 0 })
  })

  law("loses nothing in a rollback", function*({ deploy, serve }) {
    yield* serve(release(), { items: 1 })
    yield* serve(release({ credit }), { credit: 500 })
    const { refusal } = yield* (mayRefuse ? deploy : serve)(release(), { items: 2 })
    if (refusal !== undefined) assert.include(refusal, "credit")
    const { state } = yield* serve(release({ credit }))
    assert.deepStrictEqual(state, { items: refusal === undefined ? 2 : 1, credit: 500 })
  })

  law("loses nothing in a hotfix of the earlier release", function*({ deploy, serve }) {
    yield* serve(release(), { items: 1 })
    yield* serve(release({ credit }), { credit: 500 })
    yield* deploy(release(), { items: 2 })
    const note = optional(String)
    // a new release that lacks a stored field is refused
    yield* serve(release({ credit, note }), { items: 3, note: "fixed" })
    assert.deepStrictEqual((yield* serve(release({ credit, note }))).state, { items: 3, credit: 500, note: "fixed" })
  })

  law("keeps the value of a renamed field in both directions", function*({ serve }) {
    const before = release({ credit: Int }, { credit: 0 })
    const after = release({ balance: Int }, { balance: 0 }, { renamed: { credit: "balance" } })
    yield* serve(before, { credit: 500 })
    assert.deepStrictEqual((yield* serve(after)).state, { items: 0, balance: 500 })
    yield* serve(after, { balance: 600 })
    assert.deepStrictEqual((yield* serve(before)).state, { items: 0, credit: 600 })
    yield* serve(before, { credit: 700 })
    assert.deepStrictEqual((yield* serve(after)).state, { items: 0, balance: 700 })
  })

  law("deletes a field that is declared as removed, without a warning", function*({ serve }) {
    yield* serve(release({ credit }), { credit: 500 })
    const { said, state } = yield* serve(release({}, {}, { removed: ["credit"] }), { items: 1 })
    assert.deepStrictEqual(state, { items: 1 })
    assert.notInclude(said, "credit")
    const later = yield* serve(release({ credit, note: optional(String) }))
    assert.deepStrictEqual(later.state, { items: 1 })
  })

  law("says what to write for a field that is not declared as removed", function*({ deploy, serve }) {
    yield* serve(release({ credit }), { credit: 500 })
    const { said, state } = yield* deploy(release(), { items: 1 })
    assert.isUndefined(state)
    assert.include(said, `removed: ["credit"]`)
  })

  law("is not bound by a Schema that has stored nothing", function*({ serve }) {
    const of = (...more) => release({ status: Schema.Literals(["open", "paid", ...more]) }, { status: "open" })
    yield* serve(of(), { status: "paid" })
    yield* serve(of("gfit"))
    assert.deepStrictEqual((yield* serve(of("gift"))).state, { items: 0, status: "paid" })
  })

  law("offers `renamed` before a default, when a field has vanished and another is new", function*({ deploy, serve }) {
    yield* serve(release({ credit: Int }, { credit: 0 }), { credit: 500 })
    const { refusal, said } = yield* deploy(release({ balance: Int }, { balance: 0 }))
    assert.isDefined(refusal)
    assert.include(said.split("default")[0], `renamed: { "credit": "balance" }`)
    const { state } = yield* serve(release({ balance: Int }, { balance: 0 }, { renamed: { credit: "balance" } }))
    assert.deepStrictEqual(state, { items: 0, balance: 500 })
  })
})
