/**
 * Keeps a call from overtaking the rows of the SQL inbox. Only the host of the relay needs the database, so any node can ask it,
 * also one that lacks the inbox in its list.
 */
import * as Effect from "effect/Effect"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import * as Durations from "../../../../time/Durations.js"
import { briefOf, OperationRefused, Refused } from "../errors.js"
import { releaseOf } from "../hosts/Membership.js"
import type { Environment } from "../partition/Environment.js"
import type { Delivery, Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"
import type { Caller } from "./Caller.js"
import { inboxOf, type Peeked, relayId, relayType } from "./Inbox.js"
import { joinedRowsOf } from "./joinedRows.js"

/** A node knows the types of the hosts. It reads the store only while it knows no owner of the partition, or not its release. */
const mayHaveInbox = (env: Environment, partition: number, timeout: number) => {
  const { formats, releases, tasks } = env
  const driver = tasks.mode.outside(env.driver)
  if (driver === undefined) return Effect.succeed(false)
  const { owner } = driver.state.routes[partition]!
  const types = owner === "" ? undefined : releases.typesOf(releaseOf(owner))
  if (types !== undefined) return Effect.succeed(types.includes(relayType))
  // a new store knows no type until its first host has been admitted
  if (inboxOf(env) !== undefined) return Effect.succeed(true)
  const late = Effect.andThen(Durations.sleep(timeout), Effect.fail("the store has not answered"))
  return Effect.map(Effect.raceFirst(formats.ranks(relayType), late), (ranks) => ranks.size > 0)
}

/** How long a call waits for a delivery that it can do without. */
export const briefMillis = 1_000

/** How long an open transaction waits for rows that it has seen, or cannot see. The relay may be waiting for its connection. */
const inTransactionMillis = 3_000

const poolAdvice = "The call is inside a SQL transaction, and the relay needs another connection of that pool. " +
  "Call outside of the transaction, or raise maxConnections"

const cannotPeek =
  "A transaction cannot read the inbox itself above READ COMMITTED, or without the right to SELECT from its table"

/** A delivery has failed inside a transaction, which a repetition would keep open. */
class InTransaction extends OperationRefused {}

export const holdsConnection = (error: unknown): boolean => error instanceof InTransaction

const reasonOf = (cause: unknown): string => typeof cause === "string" ? cause : briefOf(cause)

/** The `target` of a request that leaves the table alone. Any other one is a lane, or empty. */
const onlyOutbox = "outbox"

interface Sender {
  readonly caller: Caller
  readonly env: Environment
}

export interface DeliveryOptions {
  /** A message that the relay sends in the same step as the rows, if it takes any. The caller must still send it afterwards. */
  readonly followUp?: records.Value | undefined
  /** Only the rows of this lane of a shard of tasks must be handled. */
  readonly lane?: string | undefined
  readonly timeout?: number
  /** What the caller has just seen in its transaction of the rows that matter to it. */
  readonly peeked?: Peeked | undefined
}

/**
 * Returns when an actor has handled all its rows that had committed before this call. It fails after the `timeout` of the node,
 * and at once if such a row waits in a paused store. Returns false if it had nobody to ask: the cluster has no inbox.
 */
export const deliverWaiting = (
  { caller, env }: Sender,
  type: string,
  id: string,
  { followUp, lane, peeked, timeout = env.settings.timeout }: DeliveryOptions = {}
): Effect.Effect<boolean, OperationRefused> =>
  Effect.gen(function*() {
    const partition = partitionOf(actorKey(relayType, relayId), env.store.partitions)
    if (!(yield* mayHaveInbox(env, partition, timeout))) return false

    const request = Effect.fnUntraced(function*(target: string, millis: number) {
      const body = records.body.encode({
        _tag: "Operate",
        action: "deliver",
        type,
        id,
        by: "",
        target,
        state: followUp
      })
      const outcome = yield* caller.call({ partition, body, timeout: Math.min(timeout, millis) })
      return outcome._tag === "Conflict" ? yield* Effect.fail(outcome.detail) : outcome._tag === "Done"
    })

    const all = lane ?? ""
    const onAnotherConnection = (advice: string) =>
      Effect.mapError(
        request(all, inTransactionMillis),
        (cause) => new InTransaction({ reason: "Conflict", detail: `${reasonOf(cause)}. ${advice}` })
      )
    switch (peeked ?? (yield* inboxOf(env)?.peek(env, { type, id, lane }) ?? Effect.succeed(undefined))) {
      case undefined:
        return yield* request(all, timeout)
      case "none":
        return yield* request(onlyOutbox, timeout)
      case "some":
        return yield* onAnotherConnection(poolAdvice)
      case "unknown":
        return yield* onAnotherConnection(`${cannotPeek}. ${poolAdvice}`)
    }
  }).pipe(Effect.mapError((cause) => {
    const [reason, Refusal] = cause instanceof InTransaction
      ? [cause.detail, InTransaction]
      : [reasonOf(cause), OperationRefused]
    const detail = `rows for ${nameOf(type, id)} may wait in the SQL inbox, and could not be delivered first: ${reason}`
    return new Refusal({ reason: "Conflict", detail })
  }))

/** Delivers the rows that this node has joined to transactions for an actor. Returns undefined if none can wait. */
export const awaitJoinedRows = (
  { id, key, node, type }: { node: Sender; type: { readonly name: string }; id: string; key: string },
  fiber: AnyFiber,
  timeout: number
): Effect.Effect<void, Refused> | undefined => {
  const onSuccess = joinedRowsOf(node.env, key, fiber)
  return onSuccess && Effect.mapBoth(deliverWaiting(node, type.name, id, { timeout }), {
    onFailure: ({ detail }) => new Refused({ reason: "Unreachable", detail }),
    onSuccess
  })
}

/** The host gives up a little before its caller, who then learns the reason. */
const patienceShare = 0.9

/** The number of deliveries under way at each host. */
const deliveries = new WeakMap<Environment, number>()

/** True while a host reads the inbox for a delivery. A test must not move its clock meanwhile. */
export const isDelivering = (env: Environment): boolean => (deliveries.get(env) ?? 0) > 0

/** The other side of `deliverWaiting`, at the owner of the relay's partition. */
export const answerDelivery = (
  epoch: Epoch,
  delivery: Delivery,
  { id, state, target, type }: records.BodyOf<"Operate">
): void => {
  const inbox = inboxOf(epoch.env)
  if (inbox === undefined) return epoch.answer(delivery, { _tag: "Absent" })
  const millis = patienceShare * (delivery.call.timeout ?? epoch.env.settings.timeout)
  const isOnlyOutbox = target === onlyOutbox
  const request = {
    type,
    id,
    lane: isOnlyOutbox ? undefined : target || undefined,
    isOnlyOutbox,
    followUp: state,
    millis
  }
  const obstacle = Effect.match(inbox.deliver(epoch, request), {
    onFailure: (text) => text,
    onSuccess: () => undefined
  })
  const count = (step: number) => Effect.sync(() => deliveries.set(epoch.env, (deliveries.get(epoch.env) ?? 0) + step))
  epoch.run(Effect.acquireUseRelease(count(1), () => obstacle, () => count(-1)), (exit) => {
    // after a handover, the caller turns to the next owner
    if (epoch.status !== "serving") return
    const problem = exit._tag === "Failure" ? briefOf(exit.cause) : exit.value
    // `answer` leaves only after the store has confirmed that this host still owns the partition
    if (problem === undefined) epoch.answer(delivery, { _tag: "Done" })
    else epoch.reply(delivery, { _tag: "Conflict", detail: problem })
  })
}
