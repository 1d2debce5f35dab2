/**
 * Protects machines from the writes of a former leader of an election. A term acts as the session of a lock
 * (`core/internal/fence.ts`): its fence says that all earlier terms have ended.
 *
 * A leader tells the electing machine of its term before it tells any other. So if another machine knows a later term than
 * the electing one does, that term is from an earlier log of the election, and its fence is replaced.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Stream from "effect/Stream"
import { admits } from "../../../../../core/internal/fence.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { Fences, HeldLock, Holder, Introduction } from "../../../../internal/heldLocks.js"
import type { Status } from "../../../ReplicaStatus.js"
import type { Client } from "./Client.js"

/** The terms of each replica, by its `statusChanges`. */
export const termsByReplica = new WeakMap<Stream.Stream<Status>, Terms>()

type Electing = Pick<Client<unknown, never, unknown>, "raiseFences"> & {
  readonly reads: Pick<Client<unknown, never, unknown>["reads"], "read" | "shown">
}

/** The terms in which this node leads a machine. */
export class Terms {
  /** The latest session of which the electing machine was told. */
  private told = 0

  constructor(readonly machine: string, private readonly client: Electing) {}

  /** Lets the electing machine learn the fence of a holder, once. */
  tell(holder: Holder, timeout: number): Effect.Effect<void, "Unreachable"> {
    return holder.session <= this.told ?
      Effect.void :
      Microtask.callback((resume) =>
        this.client.raiseFences([holder], timeout, (outcome) => {
          if (Exit.isFailure(outcome)) return resume(unreachable)
          this.told = Math.max(this.told, holder.session)
          resume(Effect.void)
        })
      )
  }

  /** Whether a later leader has told the electing machine of its term. */
  isReplaced({ service, session }: Holder, timeout?: number): Effect.Effect<boolean, "Unreachable"> {
    const { reads } = this.client
    return Microtask.callback((resume) =>
      reads.read(
        () => !admits(reads.shown()?.machine.fences?.get(service), session),
        (outcome) => resume(Effect.mapError(outcome, () => "Unreachable" as const)),
        "linearizable",
        timeout
      )
    )
  }
}

const unreachable = Effect.fail("Unreachable" as const)

/** One body of `whileLeading`. */
export class TermHold implements HeldLock {
  readonly isTerm = true
  readonly name: string
  isOver = false
  isLost = false
  /** Set when a write was refused, or has an unknown outcome. */
  private isDoubted = false
  private readonly holder: Holder

  constructor(private readonly terms: Terms, term: number) {
    this.name = `leader of ${terms.machine}`
    // terms may begin at 0, and sessions begin at 1
    this.holder = { service: this.name, session: term + 1, fence: { revision: term, open: [] }, replaces: 0 }
  }

  introduce(fences: Fences | undefined, timeout: number): Effect.Effect<Introduction | undefined, "Unreachable"> {
    if (this.isLost) return Effect.succeed(undefined)
    const { holder, terms } = this
    const theirs = fences?.get(holder.service)
    const told = terms.tell(holder, timeout)
    if (theirs === undefined || admits(theirs, holder.session)) {
      return Effect.as(told, { holder, isNews: theirs?.revision !== holder.fence.revision })
    }

    return Effect.map(Effect.andThen(told, terms.isReplaced(holder, timeout)), (isReplaced) => {
      if (!isReplaced) return { holder: { ...holder, replaces: theirs.revision }, isNews: true }
      this.isLost = true
      return undefined
    })
  }

  /** No leader waits for the writes of a former one, because its fence refuses them. */
  beginWrite(): () => void {
    return () => {}
  }

  /** A node cannot give its term up. */
  lose(): void {
    this.isDoubted = true
  }

  /** Whether the writes of this body have met a later leader. The status of the node may not show that yet. */
  readonly hasMetSuccessor: Effect.Effect<boolean> = Effect.suspend(() =>
    this.isDoubted && !this.isLost
      ? Effect.orElseSucceed(this.terms.isReplaced(this.holder), () => false)
      : Effect.succeed(this.isLost)
  )
}
