/** An operator adds or removes one member of one machine. Both are safe to repeat. `liveMajority` guards the quorum. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../../core/NodeId.js"
import type { AdministrationRefused, OutcomeUnknown, Replica, Unavailable } from "../../../ReplicatedStateMachine.js"

/** A replica, whatever its machine is. */
export type Administered = Pick<Replica<unknown, never, unknown>, "changeMembership" | "read" | "status">

export type ChangeError = AdministrationRefused | Unavailable | OutcomeUnknown

type Options = Parameters<Administered["changeMembership"]>[1]

export const roleIn = ({ status }: Administered, id: string) =>
  Effect.map(status, ({ members }) => members.find(({ node }) => node === id)?.role)

/** Returns whether the node was a member before. With `promote` it votes when it has caught up. */
export const add = (
  replica: Administered,
  id: NodeId,
  promote: boolean,
  options: Options
): Effect.Effect<boolean, ChangeError> =>
  Effect.gen(function*() {
    const role = yield* roleIn(replica, id)
    // a voter would lose its vote until it is promoted again
    if (promote && role === "voter") {
      // this member may not have heard of its removal yet
      yield* replica.read(() => undefined, options)
      if ((yield* roleIn(replica, id)) !== undefined) return true
    }
    yield* replica.changeMembership([{ _tag: "AddLearner", id, promote }], options)
    return role !== undefined
  })

/** Returns whether the node was a member before. */
export const remove = (replica: Administered, id: NodeId, options: Options): Effect.Effect<boolean, ChangeError> =>
  Effect.gen(function*() {
    if ((yield* roleIn(replica, id)) === undefined) {
      // this member may not have heard of the last change yet
      yield* replica.read(() => undefined, options)
      if ((yield* roleIn(replica, id)) === undefined) return false
    }
    yield* replica.changeMembership([{ _tag: "Remove", id }], options)
    return true
  })
