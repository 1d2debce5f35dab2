/**
 * Finds out whether a node should give up its lead, because another one has more calls of `whileLeading`. That is so
 * after the work of a leader has failed or was interrupted, and at a leader that makes no such call.
 *
 * ```
 * each round, a node with calls --Bid(calls)--> the nodes that may lead
 * ```
 * Calls have no names, so they are counted. A call that has succeeded still counts until its fiber makes the next one,
 * because its work is done. The lead only moves to a node with more calls, so it never moves in a circle. Bids repeat and
 * expire, so a lost one only delays the change.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Codec } from "../../../../network/Codec.js"
import { boolean, varint } from "../../../../network/codec/combinators.js"
import { sideKind, withSideMessages } from "./sideMessages.js"

class Bid {
  constructor(readonly calls: number, readonly isYielding: boolean) {}
}

const kinds = [sideKind(238, Bid, { calls: varint, isYielding: boolean })]

export const withBids = <M>(messages: Codec<M>): Codec<M> => withSideMessages(messages, kinds)

/** The candidacy of each replica and each failure detector, by the stream of its states. */
export const candidacies = new WeakMap<object, Candidacy>()

const roundMillis = 2_000

/** The number of rounds in which a bid counts. */
const bidRounds = 3

/** What a candidacy uses of its election. */
interface Port {
  readonly recipients: () => ReadonlyArray<NodeId>
  /** A bid is a side message, so it is not in the type of an endpoint. */
  readonly send: (to: NodeId, bid: never) => void
  /** Ends each round. `heirs` are the nodes for which this one should step aside, and `yielding` those that do so. */
  readonly onRound: (heirs: ReadonlyArray<NodeId>, yielding: ReadonlyArray<NodeId>) => Effect.Effect<void>
}

export class Candidacy {
  /** The calls that wait or work. */
  private calls = 0
  /** How the last call of each fiber has ended, unless it is in a further one, and the numbers of those endings. */
  private readonly endings = new WeakMap<object, "Success" | "Failure">()
  private readonly ended = { Success: 0, Failure: 0 }
  /** The successes that no call of any fiber has followed. After a failure only these count, so that no work is left undone. */
  private latestSuccesses = 0
  private round = 0
  /** Whether another node had more calls in the last round. A node gets one round to make a call, or to retry one. */
  private wasOutbid = false
  private readonly bids = new Map<NodeId, { readonly bid: Bid; readonly round: number }>()
  private readonly hasWork = new Microtask.Latch()

  /** Counts a call of `whileLeading`. */
  during<A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const { ended, endings } = this
    const begin = Effect.withFiber((fiber) => {
      const last = endings.get(fiber)
      endings.delete(fiber)
      if (last !== undefined) ended[last]--
      if (last === "Failure") this.wasOutbid = false
      this.calls++
      this.latestSuccesses = Math.max(0, this.latestSuccesses - 1)
      this.hasWork.openUnsafe()
      return Effect.succeed(fiber)
    })
    return Effect.acquireUseRelease(begin, () => call, (fiber, { _tag: ending }) =>
      Effect.sync(() => {
        this.calls--
        endings.set(fiber, ending)
        ended[ending]++
        if (ending === "Success") this.latestSuccesses++
      }))
  }

  /** Returns whether the message was a bid. */
  received(from: NodeId, message: unknown): boolean {
    if (!(message instanceof Bid)) return false
    this.bids.set(from, { bid: message, round: this.round })
    this.hasWork.openUnsafe()
    return true
  }

  /** Runs the rounds, for as long as there are calls or bids. */
  start(port: Port): Effect.Effect<unknown, never, Scope.Scope> {
    const round = Effect.delay(Effect.suspend(() => this.endRound(port)), roundMillis)
    return Microtask.forkScoped(Effect.interruptible(Microtask.forever(Effect.andThen(this.hasWork.await, round))))
  }

  private endRound({ onRound, recipients, send }: Port): Effect.Effect<void> {
    for (const [node, { round }] of this.bids) if (this.round - round >= bidRounds) this.bids.delete(node)
    this.round++
    const bids = Array.from(this.bids, ([node, { bid }]) => ({ node, ...bid })).sort((a, b) => b.calls - a.calls)
    const done = this.ended.Failure > 0 ? this.latestSuccesses : this.ended.Success
    const higher = bids.filter(({ calls }) => calls > this.calls + done).map(({ node }) => node)
    const heirs = this.wasOutbid ? higher : []
    this.wasOutbid = higher.length > 0
    const own = new Bid(this.calls, heirs.length > 0)
    if (own.calls > 0 || own.isYielding) { for (const node of recipients()) send(node, own as never) }
    if (this.calls === 0 && bids.length === 0) this.hasWork.closeUnsafe()
    return onRound(heirs, bids.filter(({ isYielding }) => isYielding).map(({ node }) => node))
  }

  /** Forgets the bids after an attempt to hand over the lead, so that a further attempt needs new ones. */
  forget(): void {
    this.bids.clear()
    this.wasOutbid = false
  }
}
