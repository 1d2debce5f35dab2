/** The actors of the workload. They tell `Witness` what they see. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../actor/Actor.js"
import * as ActorRef from "../../../actor/ActorRef.js"
import * as Receptionist from "../../../actor/Receptionist.js"
import * as Supervision from "../../../actor/Supervision.js"
import { injected } from "../../Watchdog.js"
import type { Witness } from "./Witness.js"

/** A sender numbers its notes. The receiver needs `millis` for one. */
export class Note extends Actor.Message("Note", { sender: Schema.Int, number: Schema.Int, millis: Schema.Int }) {}

/** The answer is the text, as a failure if `fails`. */
export class Echo extends Actor.Request("Echo", {
  payload: { text: Schema.String, fails: Schema.Boolean },
  success: Schema.String,
  failure: Schema.String
}) {}

export class Quit extends Actor.Message("Quit", { crashes: Schema.Boolean }) {}

const common = (witness: Witness, ref: ActorRef.ActorRef<never>) => ({
  Note: (state: null, note: Note) => {
    witness.onNote(ref.address, note)
    return note.millis === 0 ? state : Effect.as(Effect.sleep(note.millis), state)
  },
  Echo: (state: null, { fails, text }: Echo) => {
    witness.onRequest(text)
    return fails ? Effect.fail(text) : Actor.reply(text, state)
  }
})

export const worker = (witness: Witness) =>
  Actor.make("worker", { messages: [Note, Echo, Quit], initial: () => null }).on((self) => ({
    ...common(witness, self.ref),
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

class Gone extends Actor.Message("Gone", { watch: Schema.Int, reason: Schema.String }) {}

/** Each process has one desk, which it registers. */
export const desk = (witness: Witness) =>
  Actor.make("desk", { messages: [Note, Echo, Hire, Follow, Gone], initial: () => null }).on((self) => ({
    ...common(witness, self.ref),
    Hire: (state) =>
      Effect.map(
        Effect.orDie(self.spawn(worker(witness), { supervision: Supervision.stop })),
        (ref) => {
          witness.onStart(ref.address)
          return Actor.reply(ref, state)
        }
      ),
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

export type Desk = ActorRef.ActorRef<Echo | Follow | Hire | Note>
