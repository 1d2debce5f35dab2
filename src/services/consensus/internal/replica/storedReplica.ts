/**
 * Reads the data of a replica that has stopped, without writing anything. A replica whose disk is full cannot start,
 * and its files still have all that it has acknowledged.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Log } from "../../../../core/Log.js"
import { recover } from "../../../../node/internal/Recovery.js"
import { type Entry, imageOf } from "../../../../protocols/replication/Applying.js"
import type { Remembering } from "../../../../protocols/replication/Origin.js"
import { Storage } from "../../../../storage/Storage.js"
import type { Machine } from "../../ReplicatedStateMachine.js"
import type { Algorithm, OpenAlgorithm, Replicating, Settings } from "./algorithm.js"
import type { Batch } from "./batch.js"
import { Capacity } from "./client/Capacity.js"
import { limitsOf } from "./limits.js"
import { type ReadStored, type Stored, tailOf } from "./logTail.js"
import { clusterOf } from "./nodeOptions.js"
import { withOrigin } from "./origin.js"

/** What Raft and Multi-Paxos keep on disk. */
interface Logged<C> {
  readonly log: Log<Entry<Batch<C>>>
  readonly snapshot: { readonly index: number; readonly data: Uint8Array } | undefined
}

export const storedReader = <S, C, R, P extends Replicating<S, C, R>>(
  settings: Settings,
  machine: Machine<S, C, R>,
  algorithmOf: (capacity: Capacity) => Algorithm<P>
): Effect.Effect<ReadStored<S, C>, never, Storage> =>
  Effect.map(Storage, (storage) => {
    const read: Effect.Effect<Stored<S, C> | string, { readonly message: string }, Scope.Scope> = Effect.gen(
      function*() {
        const { node } = settings
        const algorithm = algorithmOf(new Capacity(limitsOf())) // that of the replica remembers what it has read
        if (algorithm.logOf === undefined) return `${algorithm.name} cannot read its data without a quorum`
        const { config, images } = algorithm as OpenAlgorithm<S, C, R, P> // only these have `logOf`
        const open = storage.openUnchanged ?? storage.open
        const journal = yield* open({ node, cluster: clusterOf(settings, machine), journal: machine.name })
        yield* images.open(journal)
        yield* machine.disk?.open(journal, node, true) ?? Effect.void
        const { inner } = yield* recover<Remembering<P>>(
          { node, ...withOrigin(algorithm, settings) },
          journal.recovered
        )
        const { log, snapshot } = inner as Logged<C>
        if (log.last === 0) return "this member has no data"
        const { sessions, state } = imageOf(config.machine, snapshot?.data)
        yield* machine.disk?.check(state.state) ?? Effect.void
        const applied = snapshot?.index ?? 0
        return {
          state: state.state,
          tail: tailOf(machine, config, log, { applied, machine: state, sessions }, applied)
        }
      }
    )
    return read.pipe(
      Effect.mapError(({ message }) => message),
      Effect.catchDefect((defect) => Effect.fail(String(defect))), // a damaged page or row throws
      Effect.flatMap((found) => typeof found === "string" ? Effect.fail(found) : Effect.succeed(found))
    )
  })
