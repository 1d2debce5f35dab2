/** The operator of a replay. It makes the request of `DurableActors.resend`, so the real node decides whether that needs `force`. */
import * as Effect from "effect/Effect"
import { forcePrefix } from "../../../../durable/actors/internal/rows/orderNotes.js"
import * as records from "../../../../durable/actors/internal/rows/records.js"
import { allRows } from "../../../../durable/actors/internal/runtime/Reads.js"
import { keyOf, type Letter } from "../rules/cells.js"
import { type Address, pack } from "../tasks/Task.js"
import type { Stage } from "./Stage.js"

/** Returns the origin of the dead letter that it has retried. */
export const resendOn = (stage: Stage, partition: number, actor: Address, { message }: Letter): string => {
  const isRetried = (key: string): boolean => {
    const body = records.body.encode({ _tag: "Remove", key, isResent: true })
    const request = stage.read(Effect.sync(() => stage.send({ partition, body })))
    const arrival = () => stage.holds.take("delivery", ({ call }) => call.body === body)
    stage.run(stage.until("the retry does not arrive", arrival).release)
    const result = stage.until("the retry gets no answer", () => request.result)
    return result._tag === "Success" && result.value._tag === "Done"
  }
  for (const [key, value] of stage.read(allRows(stage.env.store, "dead_letters", partition))) {
    const row = records.deadLetterRow.decode(value)
    if (keyOf(row) !== keyOf(actor) || String(pack(row.message)) !== String(message)) continue
    if (isRetried(stage.application.forceResends ? forcePrefix + key : key)) return row.origin
  }
  throw new Error(`${keyOf(actor)} has no dead letter ${message[0]} that can be retried`)
}
