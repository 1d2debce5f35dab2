/** Participants in memory, whose answers a test can delay or refuse, and nodes that commit over them. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Network from "synod/network/Network"
import type { Participant, TwoPhaseCommitService, TxId } from "synod/services/commit/AtomicCommit"
import { Transient, VoteNo } from "synod/services/commit/AtomicCommit"
import type { StartError } from "synod/services/ReplicatedStateMachine"
import * as TwoPhaseCommit from "synod/services/TwoPhaseCommit"
import * as Storage from "synod/storage/Storage"
import * as services from "../support.js"

/** The instructions for a participant: the vote, and the delay in milliseconds. */
export interface Order {
  readonly vote?: "Prepared" | "ReadOnly" | "no" | "deadlock" | "throw" | "leave"
  readonly after?: number
}

/** A store that records its requests, also over restarts of its node. */
export class Recording implements Participant<Order> {
  /** The calls in order: "prepare", "commit", "abort". */
  readonly calls: Array<string> = []
  readonly prepared = new Set<TxId>()
  readonly committed = new Set<TxId>()
  /** The number of commits and aborts that fail first. */
  failures = 0

  constructor(readonly id: string) {}

  prepare(tx: TxId, { after = 0, vote = "Prepared" }: Order): Effect.Effect<"Prepared" | "ReadOnly", VoteNo> {
    return Effect.gen({ self: this }, function*() {
      this.calls.push("prepare")
      if (after > 0) yield* Effect.sleep(after)
      if (vote === "throw") throw new Error("out of paper")
      if (vote === "leave") return yield* Effect.interrupt
      if (vote === "no") return yield* new VoteNo({ reason: "sold out" })
      if (vote === "deadlock") return yield* new VoteNo({ reason: "waited", deadlock: true })
      if (vote === "Prepared") this.prepared.add(tx)
      return vote
    })
  }

  commit(tx: TxId): Effect.Effect<void, Transient> {
    return this.end("commit", tx)
  }

  abort(tx: TxId): Effect.Effect<void, Transient> {
    return this.end("abort", tx)
  }

  private end(call: "commit" | "abort", tx: TxId): Effect.Effect<void, Transient> {
    return Effect.suspend(() => {
      this.calls.push(call)
      if (this.failures > 0) {
        this.failures--
        return Effect.fail(new Transient({ reason: "away" }))
      }
      if (this.prepared.delete(tx) && call === "commit") this.committed.add(tx)
      return Effect.void
    })
  }

  get recover(): Stream.Stream<TxId> {
    return Stream.suspend(() => Stream.fromIterable([...this.prepared]))
  }
}

export type Ground = Context.Context<Network.Network | Storage.Storage>

/** Memory that survives its nodes. */
export const ground: Effect.Effect<Ground, never, Scope.Scope> = Layer.build(
  Layer.fresh(Layer.merge(Network.layerMemory({ serialise: true }), Storage.layerMemory))
)

export interface Node {
  readonly commit: TwoPhaseCommitService
  readonly stop: Effect.Effect<void>
}

/** A node that ends with the Scope of the test, or on request. */
export const start = (
  ground: Ground,
  options: TwoPhaseCommit.Options
): Effect.Effect<Node, StartError, Scope.Scope> =>
  Effect.gen(function*() {
    const outer = yield* Effect.scope
    const scope = yield* Scope.fork(outer, "sequential")
    const built = yield* Layer.buildWithScope(
      Layer.provide(TwoPhaseCommit.layer({ seed: 1, ...options }), Layer.succeedContext(ground)),
      scope
    )
    return { commit: Context.get(built, TwoPhaseCommit.TwoPhaseCommit), stop: Scope.close(scope, Exit.void) }
  })

/** Runs an effect while virtual time advances. */
export const going = <A, E, R>(effect: Effect.Effect<A, E, R>, step = 25): Effect.Effect<A, E, R> =>
  services.going(effect, step)
