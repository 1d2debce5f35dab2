/** Lets a gateway see what `authorize` reads from actors, and repeat those reads when an actor changes. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import * as Requests from "../../../../fibers/Requests.js"
import type * as records from "../rows/records.js"
import type { ActorType } from "../schemas/ActorType.js"

/** A read of one actor. */
export interface Read {
  readonly target: { readonly type: ActorType; readonly id: string; readonly key: string }
  /** The class of its request. It is empty for a read of the state. */
  readonly tag: string
  /** Equal for equal reads of that actor. */
  readonly question: string
  /** Makes the read again, and lets it write nothing. The `Witness` of that Effect gets the answer. */
  readonly again: Effect.Effect<unknown, unknown>
}

/** It is called when a read begins, and its result gets the answer. Equal answers have equal texts. */
export type OnRead = (read: Read) => (answer: string) => void

export class Witness extends Context.Service<Witness, OnRead>()("synod/DurableActors/Witness") {}
Requests.addService(Witness)

/** The answer of a request that could not be repeated, because its handler writes. */
export const handlerWrites = "the handler writes"

/** Tells a witness of an ask. Returns the function that takes its outcome. */
export const witnessAsk = (
  witness: OnRead,
  target: Read["target"],
  message: records.Value,
  caller: string | undefined,
  again: Read["again"]
): (outcome: records.Outcome) => void => {
  const onAnswer = witness({ target, tag: message.tag, question: JSON.stringify([textOf(message), caller]), again })
  return (outcome) => {
    if (outcome._tag === "Success" || outcome._tag === "View") onAnswer(`success ${textOf(outcome.value)}`)
    if (outcome._tag === "Failure") onAnswer(`failure ${textOf(outcome.value)}`)
    if (outcome.ground === "ViewWrites") onAnswer(handlerWrites)
  }
}

const textOf = ({ bytes, tag }: records.Value): string => `${tag} ${Buffer.from(bytes).toString("latin1")}`
