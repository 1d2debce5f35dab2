/** A type whose releases differ in their Schemas, and whose one request runs a function of the test. */
import { Effect, Schema } from "effect"
import { Actor, DurableActor, DurableActors } from "synod"
import { ask } from "../bank.js"

const steps = []
class Run extends Actor.Request("Run", { payload: { step: Schema.Int }, success: Schema.Unknown }) {}

/** `handlers` are those of further `messages`. */
export const cart = (
  fields,
  initial,
  { handlers = {}, jobHandlers = {}, messages = [], name = "Cart", ...options } = {}
) =>
  DurableActor.make(name, {
    messages: [Run, ...messages],
    state: Schema.isSchema(fields) ? fields : Schema.Struct(fields),
    initial: () => initial,
    ...options
  }).on((self) => ({
    ...handlers,
    Run: (state, { step }) => {
      const next = steps[step](state, self) ?? state
      return Actor.reply(JSON.stringify(next), next)
    }
  }), jobHandlers)

/** Lets an actor take a step, and returns its next state. An object is merged into the state. Nothing is a read. */
export const change = (type, id, step?, options?) => {
  const run = typeof step === "function" ? step : (state) => step && { ...state, ...step }
  return Effect.map(ask(type, id, new Run({ step: steps.push(run) - 1 }), options), JSON.parse)
}

/** Starts the only host with a release, runs an effect there, and stops the host. */
export const under = (stage, types, effect, options?) =>
  Effect.flatMap(
    stage.host(`h${stage.starts = (stage.starts ?? 0) + 1}`, [types].flat(), options),
    (node) => Effect.ensuring(node.run(effect), node.stop)
  )

/** One step under one release. */
export const visit = (stage, type, step?, id = "ann") => under(stage, type, change(type, id, step))

/** Lets releases serve while nothing is stored, so that their later starts are rollbacks. */
export const served = (stage, ...types) => Effect.forEach(types, (type) => under(stage, type, Effect.void))

/** Returns why a release does not become ready. */
export const refusalOf = (stage, type) =>
  Effect.map(Effect.flip(under(stage, type, DurableActors.ready)), ({ message }) => message)

export const { Int, optional, String: Text } = Schema
export const withDefault = (value) =>
  Schema.Int.pipe(
    Schema.withDecodingDefaultType(Effect.sync(() => value)),
    Schema.withConstructorDefault(Effect.sync(() => value))
  )
export const ids = Array.from({ length: 16 }, (_, i) => `id${i}`)
