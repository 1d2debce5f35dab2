/**
 * The row of an application's key has the answer of its call, so it can replace the receipt. This saves two writes.
 *
 * A later owner answers from a receipt without reading the call. To answer from a key it must read the message and the row, and
 * it refuses the call if it cannot. The caller keeps such a refusal from being reported as "not executed".
 */
import { isDurable } from "../../../../protocols/durable-actors/Types.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"

/** A key must outlast the deadline of its call by this time, because the last attempt may still be on its way. */
const maxTransitMillis = 600_000

/** Apart from a slow read, an owner gives any other reason only after it has found the key to be new. */
const reasonsOfLookup: ReadonlyArray<records.Refusal> = ["Unknown", "Unsupported", "KeyReused"]

/** The owner's rule, for a step that stores a key of the application. */
export const canOmitReceipt = ({ env }: Epoch, { call: { session, timeout = Infinity } }: Delivery): boolean =>
  !isDurable(session) && timeout + maxTransitMillis < env.settings.keyLifetime

/** The caller's rule: whether an owner can give this refusal although an earlier owner has executed the call. */
export const mayHideExecution = (body: Uint8Array, reason: records.Refusal, ground?: records.Ground): boolean => {
  if (!reasonsOfLookup.includes(reason) && ground !== "KeyNotRead") return false
  const call = records.body.decode(body)
  return call._tag === "Message" && call.key?.isDerived === false
}
