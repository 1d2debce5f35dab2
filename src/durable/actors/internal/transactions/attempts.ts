/** What each attempt of a transaction needs before it may begin. */
import type { Attempt } from "../../../../protocols/transactions/Types.js"
import type { Principal } from "../hosts/Driver.js"
import type { Environment } from "../partition/Environment.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import { outcome, type Refusal } from "../rows/records.js"
import type { Result } from "../rows/transactions.js"
import { fullDetail } from "../runtime/Capacity.js"

export const attemptOf = (epoch: Epoch, record: string): Attempt => (
  { id: `${epoch.partition}.${epoch.unique()}`, record, home: epoch.partition }
)

/** Stands for the caller of a transaction that an actor has started, or that has outlived the memory of its host. */
export const nobody: Principal = { deadline: Infinity, holder: undefined }

/** Returns the caller of an arriving part. */
export const principalOf = ({ env }: Epoch, { call: { holder, timeout = Infinity } }: Delivery): Principal => (
  { deadline: env.tasks.now() + timeout, holder }
)

/** Lets the request for a part name the time that its caller has left, and its lease. */
export const onBehalfOf = ({ driver }: Environment, body: Uint8Array, principal: Principal): Uint8Array => {
  if (principal.deadline < Infinity || principal.holder !== undefined) driver.principals.set(body, principal)
  return body
}

/** What the rows of a send take beside its body. */
const sendBytes = 256

/** Returns why no attempt can begin now. Otherwise it takes room in the store for the first send, whose parts have `bytes`. */
export const obstacleTo = (
  { epoch: { env: { capacity, driver }, handover } }: { readonly epoch: Epoch },
  shortage: { readonly detail: string } | undefined,
  bytes: number
): { readonly reason: Refusal; readonly detail: string } | undefined => {
  if (handover !== undefined && !driver.hasSuccessor) return { reason: "Unreachable", detail: "the last host stops" }
  if (shortage !== undefined) return { reason: "OutboxFull", detail: shortage.detail }
  return capacity.take(sendBytes + bytes) ? undefined : { reason: "Full", detail: fullDetail }
}

export const isFailure = (result: Result): boolean =>
  result._tag === "Aborted" && outcome.decode(result.reason.outcome)._tag === "Failure"
