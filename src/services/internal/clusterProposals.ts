/**
 * Proposes the commands of the machine of `clusterMessages`, in the form that all members understand.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Durations from "../../time/Durations.js"
import type { OutcomeUnknown, Replica, Unavailable } from "../ReplicatedStateMachine.js"
import type { Command, CommandOf, Result, State } from "./clusterMessages.js"
import { isRun } from "./clusterWorkflows.js"

type Messages = Replica<State, Command, Result>
type Proposal = Effect.Effect<Result, Unavailable | OutcomeUnknown>

export interface Proposals {
  /** The limit in force: the option, unless the consensus allows less. */
  readonly maxBytes: number
  /** Stores a request or a reply. */
  readonly store: (command: CommandOf<"Submit" | "Reply">) => Proposal
}

const maxReserveBytes = 33_554_432

/** An evicted request stays in the reserve for one to two of these intervals. */
const sweepMillis = 60_000

export const make = (replica: Messages, wishedBytes: number): Effect.Effect<Proposals, never, Scope.Scope> =>
  Effect.gen(function*() {
    // a state at the limit of the consensus would refuse the commands that evict
    const stateBytes = (yield* replica.status).sizes?.state.limit ?? Infinity
    const maxBytes = Math.min(wishedBytes, Math.floor(stateBytes / 2))
    const reserve = Math.min(maxReserveBytes, Math.floor(stateBytes / 16))

    let isUpgraded = false
    const upgrade = replica.propose({ _tag: "Upgrade", reserve }).pipe(
      Effect.map(() => void (isUpgraded = true)),
      Effect.catchIf(isUnsupported, () => Effect.void)
    )
    const store = (command: CommandOf<"Submit" | "Reply">): Proposal =>
      Effect.suspend(() => {
        const propose = () => replica.propose(isUpgraded ? command : earlierFormOf(command))
        return isUpgraded ? propose() : Effect.flatMap(upgrade, propose)
      })

    yield* Effect.forkScoped(Effect.interruptible(Effect.forever(
      Effect.ignore(sweep(replica)).pipe(
        Effect.zipRight(Durations.sleep(1_000))
      )
    )))
    return { maxBytes, store }
  })

const isUnsupported = (error: Unavailable | OutcomeUnknown): boolean =>
  error._tag === "Unavailable" && error.reason === "Unsupported"

/** The command for a cluster with members of release 0.2.0. */
const earlierFormOf = (command: CommandOf<"Submit" | "Reply">): Command => {
  // that release evicts a large reply in the command that stores it, unless there is no limit
  if (command._tag === "Reply") return { ...command, maxBytes: Number.MAX_SAFE_INTEGER }
  const { parent, sender: _sender, ...content } = command
  const isOfWorkflow = parent !== undefined || (content.heldBy !== undefined && !isRun(content))
  return { ...content, _tag: "Save", maxBytes: isOfWorkflow ? Number.MAX_SAFE_INTEGER : content.maxBytes }
}

/** Waits for one interval, and removes what was in the reserve before it. No command contains a time. */
const sweep = (replica: Messages): Effect.Effect<void, Unavailable | OutcomeUnknown> =>
  Effect.gen(function*() {
    const look = replica.read((state) => state, { level: "stale" })
    const place = (yield* look).recentSpan.newest
    yield* Durations.sleep(sweepMillis)
    const isDue = ({ recent, recentSpan }: State) => recent.size > 0 && recentSpan.oldest < place
    for (let state = yield* look; isDue(state); state = yield* replica.read((state) => state)) {
      yield* replica.propose({ _tag: "Sweep", place })
    }
  })
