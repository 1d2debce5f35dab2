/** The present members of a cluster, and the services of a node that follow them. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import { listedIn } from "./consensus.js"
import type { Plan } from "./settings/plan.js"

type Members = ReadonlyArray<NodeId.NodeId>

type Listener = (members: Members) => Effect.Effect<void>

/** The members that the settings name, sorted, so that all nodes with the same names have the same list. */
export const configuredMembers = (plan: Plan): Members => listedIn(plan).map((node) => NodeId.make(node)).sort()

export class Membership {
  present: Members
  private readonly listeners = new Set<Listener>()

  constructor(plan: Plan) {
    this.present = configuredMembers(plan)
  }

  set(members: Members): Effect.Effect<void> {
    return Effect.suspend(() => {
      const sorted = members.toSorted()
      if (JSON.stringify(sorted) === JSON.stringify(this.present)) return Effect.void
      this.present = sorted
      return Effect.forEach([...this.listeners], (listener) => listener(sorted), { discard: true })
    })
  }

  readonly follow = (listener: Listener): Effect.Effect<void, never, Scope.Scope> =>
    Effect.gen({ self: this }, function*() {
      this.listeners.add(listener)
      yield* Effect.addFinalizer(() => Effect.sync(() => this.listeners.delete(listener)))
      yield* listener(this.present)
    })
}
