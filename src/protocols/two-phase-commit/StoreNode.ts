/**
 * The transactional store at one node: its journal, and the requests that wait for locks, in the order of arrival.
 *
 * Guarantee: answered requests are durable. A read waits for the transaction that has locked the key, so it sees a
 * transaction at all participants or at none.
 *
 * @since 0.1.0
 */
import type { Outbox, Protocol, RequestId, Types } from "../../core/Protocol.js"
import type { Decision } from "./Durable.js"
import type { Operation, Record, Store } from "./Store.js"
import { empty, evaluate, fold, holder } from "./Store.js"
import type { TxId } from "./TxId.js"

/**
 * - `Prepare` is answered when no other transaction has locked its keys. `Write` is the same, and commits at once.
 * - `Decide` ends a transaction that waits or holds locks. `Held` lists them.
 *
 * @since 0.1.0
 * @category models
 */
export type Request =
  | {
    readonly _tag: "Prepare" | "Write"
    readonly transaction: TxId
    readonly operations: ReadonlyArray<Operation>
  }
  | { readonly _tag: "Decide"; readonly transaction: TxId; readonly decision: Decision }
  | { readonly _tag: "Read"; readonly keys: ReadonlyArray<string> }
  | { readonly _tag: "Held" }

/**
 * @since 0.1.0
 * @category models
 */
export type Reply =
  | { readonly _tag: "Done" }
  | { readonly _tag: "Refused"; readonly reason: string }
  | { readonly _tag: "Values"; readonly values: ReadonlyArray<string | undefined> }
  | { readonly _tag: "Transactions"; readonly transactions: ReadonlyArray<TxId> }

type Waiting = Request & { readonly _tag: "Prepare" | "Write" | "Read" }

/**
 * @since 0.1.0
 * @category models
 */
export type Words = Types<{
  state: { readonly store: Store; readonly waiting: ReadonlyArray<readonly [id: RequestId, request: Waiting]> }
  request: Request
  reply: Reply
  record: Record
  durable: Store
}>

type State = Words["state"]
type Out = Outbox<Words>

/** Maximum number of requests that wait for locks. */
const maxWaiting = 65_536

const persist = (state: State, record: Record, out: Out): State => {
  out.persist(record)
  return { store: fold(state.store, record), waiting: state.waiting }
}

const isBlocked = ({ store }: State, request: Waiting): boolean =>
  request._tag === "Read"
    ? request.keys.some((key) => store.locks.has(key))
    : holder(store, request.transaction, request.operations) !== undefined

const serve = (state: State, id: RequestId, request: Waiting, out: Out): State => {
  if (request._tag === "Read") {
    out.reply(id, { _tag: "Values", values: request.keys.map((key) => state.store.values.get(key)) })
    return state
  }
  const { transaction } = request
  if (state.store.held.has(transaction)) {
    out.reply(id, { _tag: "Done" })
    return state
  }
  const writes = evaluate(state.store, request.operations)
  if (typeof writes === "string") {
    out.reply(id, { _tag: "Refused", reason: writes })
    return state
  }
  const held = persist(state, { _tag: "Held", transaction, writes }, out)
  const next = request._tag === "Write"
    ? persist(held, { _tag: "Released", transaction, decision: "commit" }, out)
    : held
  out.reply(id, { _tag: "Done" })
  return next
}

/** Continues the requests that can continue after locks were released, in the order of arrival. */
const resume = (state: State, out: Out): State => {
  if (state.waiting.length === 0) return state
  const waiting: Array<State["waiting"][number]> = []
  let next = state
  for (const one of state.waiting) {
    if (isBlocked(next, one[1])) waiting.push(one)
    else next = serve(next, one[0], one[1], out)
  }
  return { store: next.store, waiting }
}

/**
 * The protocol of the store.
 *
 * @since 0.1.0
 * @category constructors
 */
export const protocol: Protocol<Words> = {
  name: "transactional store",
  durable: { empty, fold },
  start: (_self, store) => ({ store, waiting: [] }),
  onMessage: (state) => state,
  onRequest: (state, id, request, out) => {
    switch (request._tag) {
      case "Held":
        out.reply(id, { _tag: "Transactions", transactions: [...state.store.held.keys()] })
        return state
      case "Decide": {
        const { decision, transaction } = request
        const isOf = ([, one]: State["waiting"][number]) => one._tag !== "Read" && one.transaction === transaction
        for (const [waiting] of state.waiting.filter(isOf)) out.reply(waiting, { _tag: "Refused", reason: "aborted" })
        const left = state.waiting.some(isOf)
          ? { ...state, waiting: state.waiting.filter((one) => !isOf(one)) }
          : state
        const ended = state.store.held.has(transaction)
          ? persist(left, { _tag: "Released", transaction, decision }, out)
          : left
        out.reply(id, { _tag: "Done" })
        return ended === left ? left : resume(ended, out)
      }
      default:
        if (!isBlocked(state, request)) return serve(state, id, request, out)
        if (state.waiting.length < maxWaiting) return { ...state, waiting: [...state.waiting, [id, request]] }
        out.reply(id, { _tag: "Refused", reason: "too many transactions wait for locks" })
        return state
    }
  }
}
