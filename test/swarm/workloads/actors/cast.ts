/** The actors of the workload. They tell `Witness` what they see. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import { ActorTerminated, AskTimeout, MailboxFull } from "../../../../src/actor/ActorError.js"
import * as ActorRef from "../../../../src/actor/ActorRef.js"
import type { ActorSystem } from "../../../../src/actor/ActorSystem.js"
import * as Receptionist from "../../../../src/actor/Receptionist.js"
import * as Supervision from "../../../../src/actor/Supervision.js"
import * as Topic from "../../../../src/actor/Topic.js"
import * as NodeId from "../../../../src/core/NodeId.js"
import { injected } from "../../Watchdog.js"
import type { Witness } from "./Witness.js"

/** A sender numbers its notes. The receiver needs `millis` for one. */
export class Note extends Actor.Message("Note", { sender: Schema.Int, number: Schema.Int, millis: Schema.Int }) {}

/** The answer is the text, as a failure if `fails`. A desk passes it on to the desk of the node `forwardTo`. */
export class Echo extends Actor.Request("Echo", {
  payload: { text: Schema.String, fails: Schema.Boolean, forwardTo: Schema.optional(Schema.String) },
  success: Schema.String,
  failure: Schema.String
}) {}

/** The answer is a stream of the numbers from 0 on. */
export class Count extends Actor.StreamRequest("Count", { payload: { length: Schema.Int }, success: Schema.Int }) {}

export class Quit extends Actor.Message("Quit", { crashes: Schema.Boolean }) {}

/** Makes a worker run the effect that `Witness` keeps under this number. */
export class Errand extends Actor.Request("Errand", { payload: { number: Schema.Int }, success: Schema.Void }) {}

const common = (witness: Witness, ref: ActorRef.ActorRef<never>) => ({
  Note: (state: null, note: Note) => {
    witness.onNote(ref.address, note)
    return note.millis === 0 ? state : Effect.as(Effect.sleep(note.millis), state)
  },
  Count: (state: null, { length }: Count) => Actor.reply(Stream.take(Stream.iterate(0, (n) => n + 1), length), state)
})

const echo = (witness: Witness, { fails, text }: Echo) => {
  witness.onRequest(text)
  return fails ? Effect.fail(text) : Effect.succeed(Actor.reply(text, null))
}

export const worker = (witness: Witness) =>
  Actor.make("worker", { messages: [Note, Echo, Count, Quit, Errand], initial: () => null }).on((self) => ({
    ...common(witness, self.ref),
    Echo: (_, request) => echo(witness, request),
    Errand: (state, { number }) => Effect.as(witness.errands[number]!, Actor.reply(undefined, state)),
    Quit: (state, { crashes }) => {
      witness.onEnd(self.ref.address)
      if (crashes) throw new Error(injected)
      self.stop()
      return state
    }
  }))

/** A behaviour only provides types here, so it needs no witness. */
const WorkerRef = ActorRef.schema(() => worker(undefined as never))

export type Worker = typeof WorkerRef.Type

/** Starts a worker at the node of the desk. */
export class Hire extends Actor.Request("Hire", { success: WorkerRef }) {}

/** Makes the desk watch a worker. */
export class Follow extends Actor.Message("Follow", { worker: WorkerRef }) {}

/** Whether two refs arrive as the same object. */
export class Compare
  extends Actor.Request("Compare", { payload: { one: WorkerRef, other: WorkerRef }, success: Schema.Boolean })
{}

const third = { node: NodeId.make("elsewhere"), path: "/third", incarnation: 1 }

/** A handler that has asked a third actor may fail with these. */
export const failures = [
  new ActorTerminated({ address: third, reason: { _tag: "Stopped" } }),
  new AskTimeout({ address: third, millis: 1 }),
  new MailboxFull({ address: third, capacity: 1 })
]

/** The answer is the trace of the handler, or the one of `failures` with this index. */
export class Inspect extends Actor.Request("Inspect", {
  payload: { failure: Schema.optional(Schema.Int), padding: Schema.optional(Schema.String) },
  success: Schema.String,
  failure: Schema.Unknown
}) {}

const currentTrace = Effect.match(Effect.currentSpan, { onSuccess: ({ traceId }) => traceId, onFailure: () => "" })

class Gone extends Actor.Message("Gone", { watch: Schema.Int, reason: Schema.String }) {}

/** Each process has one desk, which it registers. */
export const desk = (witness: Witness) =>
  Actor.make("desk", { messages: [Note, Echo, Count, Hire, Follow, Compare, Inspect, Gone], initial: () => null }).on((
    self
  ) => ({
    ...common(witness, self.ref),
    Echo: (state, request) =>
      Effect.flatMap(
        colleagueAt(request.forwardTo === self.ref.address.node ? undefined : request.forwardTo),
        (next) => {
          if (next === undefined) return echo(witness, request)
          self.forward(next, request)
          return Effect.succeed(Actor.later(state))
        }
      ),
    Compare: (state, { one, other }) => Actor.reply(one === other, state),
    Inspect: (state, { failure }) =>
      failure === undefined
        ? Effect.map(currentTrace, (trace) => Actor.reply(trace, state))
        : Effect.fail(failures[failure]),
    Hire: (state) =>
      Effect.matchEffect(self.spawn(worker(witness), { supervision: Supervision.stop }), {
        onSuccess: (ref) => {
          witness.onStart(ref.address)
          return Effect.succeed(Actor.reply(ref, state))
        },
        // a desk that is stopping leaves the request without an answer
        onFailure: (error) => error.reason === "SystemClosing" ? Effect.succeed(Actor.later(state)) : Effect.die(error)
      }),
    Follow: (state, { worker }) => {
      const watch = witness.onWatch(self.ref.address.node, worker.address)
      self.watch(worker, ({ reason }) => new Gone({ watch, reason: reason._tag }))
      return state
    },
    Gone: (state, { reason, watch }) => {
      witness.onTerminated(watch, reason)
      return state
    }
  }))

export const desks = Receptionist.key("desks", desk(undefined as never))

export type Desk = ActorRef.ActorRef<Compare | Count | Echo | Follow | Hire | Inspect | Note>

/** Each process also registers a router over a pool of workers. */
export const pools = Receptionist.key("pools", worker(undefined as never))

/** Actors that are registered for a short time. */
export const visitors = Receptionist.key("visitors", worker(undefined as never))

/** Each desk subscribes to it. */
export const bulletin = Topic.make("bulletin", [Note])

const colleagueAt = (node: string | undefined): Effect.Effect<Desk | undefined, never, ActorSystem> =>
  Effect.map(Receptionist.find(desks), (all) => all.find(({ address }) => address.node === node))
