/**
 * Protects the store from the writes of a former holder of a lock. A write in the body of a lock is sent as a transaction
 * that also compares the key of each claim with its token. The lock passes on only when that key is deleted.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import type { Transaction } from "../../../cluster/contract/keys.js"
import { Transacted } from "../../../cluster/contract/keys.js"
import * as Requests from "../../../fibers/Requests.js"
import type { LockLost, Unavailable } from "../ClientError.js"
import { unavailable } from "./failures.js"
import type { Members } from "./members.js"

type Request = typeof Transaction.Type
type Comparison = NonNullable<Request["compare"]>[number]

/** The claim with which a client holds a lock. */
export interface Fence {
  /** Identifies the client. The writes of another one may go to another cluster. */
  readonly members: Members
  /** The key of the claim, and the revision that created it. */
  readonly key: string
  readonly token: number
  readonly inTurn: Semaphore.Semaphore["withPermit"]
  /** Transactions in two steps take turns, because concurrent ones on the same keys would make each other begin again. */
  readonly alone: Semaphore.Semaphore["withPermit"]
  readonly isLost: () => boolean
  /** Tells the holder that the claim has ended, and fails. */
  readonly lose: Effect.Effect<never, LockLost>
}

const maxRequests = 16

/** Returns a function that bounds the writes of a holder in flight, because each needs a request of its own. */
export const makeTurns = (): Fence["inTurn"] => {
  const lanes = Array.from({ length: maxRequests }, () => Semaphore.makeUnsafe(1).withPermit)
  let count = 0
  return (write) => lanes[count++ % maxRequests]!(write)
}

/** How often a transaction in two steps begins again, if other writes come between them. */
const maxAttempts = 16

/** The bodies of locks around a fiber, from the innermost one. A body that has given its lock back is empty. */
const bodies = Requests.makeRef<ReadonlyArray<{ fence: Fence | undefined }>>("clientFences", [])

/** Runs the body of a lock. A fiber that outlives it is free to write, unless the lock was lost. */
export const under = <A, E, R>(fence: Fence, body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber<A, E, R>((fiber) => {
    const own: { fence: Fence | undefined } = { fence }
    return Effect.ensuring(
      Effect.provideService(body, bodies, [own, ...fiber.getRef(bodies)]),
      Effect.sync(() => {
        if (!fence.isLost()) own.fence = undefined
      })
    )
  })

/** Runs `fenced` in the body of a lock of this client, and `plain` elsewhere. */
export const choose = <A, E, E2>(
  members: Members,
  plain: Effect.Effect<A, E>,
  fenced: (fences: ReadonlyArray<Fence>) => Effect.Effect<A, E2>
): Effect.Effect<A, E | E2> =>
  Effect.withFiber<A, E | E2>((fiber) => {
    const around = fiber.getRef(bodies)
    if (around.length === 0) return plain
    const fences = around.flatMap(({ fence }) => fence?.members === members ? [fence] : [])
    // a fiber that has inherited a lost lock may take it again
    const counted = fences.filter((one) => !one.isLost() || !fences.some((other) => succeeds(other, one)))
    return counted.length === 0 ? plain : fenced(counted)
  })

const lockOf = ({ key }: Fence): string => key.slice(0, key.lastIndexOf("/"))

const succeeds = (later: Fence, earlier: Fence): boolean =>
  later.token > earlier.token && lockOf(later) === lockOf(earlier)

const hasWrite = (operations: Request["success"] = []): boolean => operations.some(({ _tag }) => _tag !== "Get")

/** Executes a transaction, whose writes take effect only while all claims exist. */
export const transact = <E>(
  send: (transaction: Request) => Effect.Effect<Transacted, E>,
  fences: ReadonlyArray<Fence>,
  transaction: Request
): Effect.Effect<Transacted, E | LockLost | Unavailable> => {
  if (!hasWrite(transaction.success) && !hasWrite(transaction.failure)) return send(transaction)
  const step = (one: Request) => guarded(send, fences, one)
  const { alone, inTurn } = fences[0]!
  return hasWrite(transaction.failure) ? alone(inTwoSteps(step, transaction, maxAttempts)) : inTurn(step(transaction))
}

/** Executes a transaction whose `failure` only reads. That list also reads the claims, to tell why it was executed. */
const guarded = <E>(
  send: (transaction: Request) => Effect.Effect<Transacted, E>,
  fences: ReadonlyArray<Fence>,
  { compare = [], failure = [], success = [] }: Request
): Effect.Effect<Transacted, E | LockLost> =>
  Effect.gen(function*() {
    const lost = fences.findLast((one) => one.isLost())
    if (lost !== undefined) return yield* lost.lose

    const claims = fences.map(({ key, token }): Comparison => ({ key, target: "createRevision", value: token }))
    const done = yield* send({
      compare: [...compare, ...claims],
      success,
      failure: [...failure, ...fences.map(({ key }) => ({ _tag: "Get", key } as const))]
    })
    if (done.succeeded) return done

    const found = done.results.slice(failure.length)
    const ended = fences.findLast(({ token }, i) => entryOf(found[i])?.createRevision !== token)
    if (ended !== undefined) return yield* ended.lose
    return new Transacted({ revision: done.revision, succeeded: false, results: done.results.slice(0, failure.length) })
  })

/**
 * Executes a transaction whose `failure` writes. A lost lock would choose that list, so the first step only reads the
 * compared keys there. The second step writes if they have not changed since.
 */
const inTwoSteps = <E>(
  step: (transaction: Request) => Effect.Effect<Transacted, E>,
  transaction: Request,
  attempts: number
): Effect.Effect<Transacted, E | Unavailable> =>
  Effect.gen(function*() {
    const { compare = [], failure = [], success = [] } = transaction
    const reads = [...new Set(compare.map(({ key }) => key))].map((key) => ({ _tag: "Get", key } as const))
    const first = yield* step({ compare, success, failure: reads })
    if (first.succeeded) return first

    const unchanged = first.results.map((one): Comparison => (
      { key: one.key, target: "modRevision", value: entryOf(one)?.modRevision ?? 0 }
    ))
    const { results, revision, succeeded } = yield* step({ compare: unchanged, success: failure })
    if (succeeded) return new Transacted({ revision, succeeded: false, results })
    if (attempts > 1) return yield* inTwoSteps(step, transaction, attempts - 1)
    return yield* unavailable("Overloaded", "other writes keep changing the compared keys")
  })

/** The entry that an operation has read. */
export const entryOf = (result: Transacted["results"][number] | undefined) =>
  result?._tag === "Get" ? result.entry : undefined
