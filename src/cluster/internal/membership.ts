/** The members of a cluster, as the services of one node see them. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import type { Siblings } from "../../services/internal/replica/members/Founding.js"
import { CurrentSiblings } from "../../services/internal/replica/members/Founding.js"
import type { Listing } from "../../services/internal/replica/members/machines.js"
import * as Removal from "../../services/internal/replica/members/removal.js"
import type { Status } from "../../services/ReplicatedStateMachine.js"
import { listedIn } from "./consensus.js"
import type { Foundation } from "./foundation.js"

type Listener = (members: ReadonlyArray<NodeId.NodeId>) => Effect.Effect<void>

/** The present list of members, and those who follow it. */
export class Membership {
  present: ReadonlyArray<NodeId.NodeId>
  private readonly listeners = new Set<Listener>()

  constructor({ plan }: Pick<Foundation, "plan">) {
    this.present = listedIn(plan).map((node) => NodeId.make(node)).sort()
  }

  set(members: ReadonlyArray<NodeId.NodeId>): Effect.Effect<void> {
    return Effect.suspend(() => {
      const sorted = members.toSorted()
      if (JSON.stringify(sorted) === JSON.stringify(this.present)) return Effect.void
      this.present = sorted
      return Effect.forEach([...this.listeners], (listener) => listener(sorted), { discard: true })
    })
  }

  readonly follow = (listener: Listener): Effect.Effect<void, never, Scope.Scope> =>
    Effect.zipRight(
      Effect.acquireRelease(Effect.sync(() => this.listeners.add(listener)), () =>
        Effect.sync(() => this.listeners.delete(listener))),
      Effect.suspend(() =>
        listener(this.present)
      )
    )
}

const lookMillis = 1_000

const repeatedly = (look: Effect.Effect<void>) =>
  Effect.forkScoped(Effect.interruptible(Effect.forever(Effect.delay(look, lookMillis))))

/**
 * The machine whose members stand for those of the node. Each machine has members of its own, which agree except during
 * a change. All nodes choose the same one: the first by name that has begun.
 */
const leadingMachine = ({ machines }: Listing) =>
  [...machines ?? []].sort(([a], [b]) => a < b ? -1 : 1).map(([, replica]) => replica)
    .find(({ status }) => hasBegun(Effect.runSync(status)))

/** A replica that restarts or has stopped reports term 0, and the members of its settings. */
const hasBegun = ({ members, term }: Status): boolean => term > 0 && members.length > 0

/**
 * Lets the machines of a node act as one member: the node follows their members, learns of its own removal, and begins
 * a new machine with the members of the others. Returns the algorithm with these additions.
 */
export const coordinate = (
  node: Foundation,
  consensus: Listing,
  membership: Membership
): Effect.Effect<{ readonly consensus: Listing; readonly removal: Removal.Removal | undefined }, never, Scope.Scope> =>
  Effect.gen(function*() {
    if (consensus.machines === undefined) return { consensus, removal: undefined } // the members of PBFT never change
    const status = Effect.suspend(() => leadingMachine(consensus)?.status ?? Effect.succeed(noStatus(node)))
    yield* repeatedly(
      Effect.flatMap(status, (found) =>
        hasBegun(found)
          ? membership.set(found.members.map((member) => member.node))
          : Effect.void)
    )
    const removal = yield* Removal.follow(
      {
        status,
        read: (f, options) => Effect.suspend(() => leadingMachine(consensus)?.read(f, options) ?? Effect.never)
      },
      node.network,
      "synod/node/removal"
    )
    const mayJoin = yield* admission(node)
    const replicate: Listing["replicate"] = (machine) =>
      Effect.gen(function*() {
        let blank:
          | { readonly isBlank: () => boolean; readonly listener: Parameters<Siblings["onVoters"]>[1] }
          | undefined
        const siblings: Siblings = { mayJoin, onVoters: (isBlank, listener) => blank = { isBlank, listener } }
        const replica = yield* Effect.provideService(consensus.replicate(machine), CurrentSiblings, siblings)
        yield* Effect.forkScoped(Effect.interruptible(Effect.gen(function*() {
          for (; blank?.isBlank() === true; yield* Effect.sleep(lookMillis / 4)) {
            const voters = yield* votersOf(node, consensus)
            if (voters !== undefined) blank.listener(voters)
          }
        })))
        return replica
      })
    return { consensus: { ...consensus, replicate }, removal }
  })

const noStatus = ({ plan }: Foundation): Status => ({
  node: NodeId.make(plan.id),
  role: "stopped",
  term: 0,
  leader: undefined,
  commitIndex: 0,
  applied: 0,
  members: [],
  peers: [],
  incarnation: 0
})

/** Returns the voters with which a new machine may begin, if the cluster has a settled list of them. */
const votersOf = ({ plan }: Foundation, consensus: Listing): Effect.Effect<ReadonlyArray<NodeId.NodeId> | undefined> =>
  Effect.gen(function*() {
    const machine = leadingMachine(consensus)
    // without a linearizable read, a node that has missed a change would begin with the former members
    if (machine === undefined || !(yield* Effect.isSuccess(machine.read(() => undefined)))) return undefined
    const { members, node: self } = yield* machine.status
    const voters = members.flatMap(({ node, role }) => role === "voter" ? [node] : []).sort()
    const isSettled = voters.includes(self) && members.every(({ role }) => role !== "leaving")
    // a later start is refused unless the settings name all first members
    return isSettled && voters.every((voter) => listedIn(plan).includes(voter)) ? voters : undefined
  })

/** Returns whether a node may add itself. A service with fixed members admits none but its own. */
const admission = ({ services }: Foundation): Effect.Effect<Siblings["mayJoin"], never, Scope.Scope> =>
  Effect.gen(function*() {
    let refused: NodeId.NodeId | undefined
    let reported: NodeId.NodeId | undefined
    yield* repeatedly(Effect.suspend(() => {
      if (refused === reported) return Effect.void
      reported = refused
      return Effect.logWarning(`synod: ${refused} asks to join the cluster, and is refused: ${services.obstacle()}`)
    }))
    return (other) => {
      const isWelcome = services.fixed.every(({ members }) => members?.list.includes(other))
      if (!isWelcome) refused = other
      return isWelcome
    }
  })
