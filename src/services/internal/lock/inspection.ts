/**
 * Information about a lock for people, read from the machine and its log.
 *
 * @internal
 */
import type { Command, Owner, Result, State } from "../../../protocols/lock/index.js"
import { tokenOf } from "../../../protocols/lock/index.js"
import type { Applied } from "../../ReplicatedStateMachine.js"
import type { LockEvent, LockInfo } from "./types.js"

/** @internal */
export const infoOf = (state: State, name: string): LockInfo => {
  const lock = state.locks.get(name)
  const said = ({ holder, session }: Owner) => ({
    owner: { session, holder },
    node: state.sessions.get(String(session))?.node ?? ""
  })
  return {
    holders: lock?.holds.map((hold) => ({ ...said(hold), holds: hold.requests.length, token: tokenOf(hold) })) ?? [],
    queue: lock?.queue.map((waiter) => ({ ...said(waiter), queuedAt: waiter.at })) ?? []
  }
}

/** Returns the effects of a command on a name, first the one on its own owner. @internal */
export const eventsOf = (
  { command, result: { answer, woken }, revision }: Applied<Command, Result>,
  name: string
): ReadonlyArray<LockEvent> => {
  const event = (_tag: LockEvent["_tag"], { holder, session }: Owner, token?: bigint): LockEvent => ({
    _tag,
    revision,
    owner: { session, holder },
    token
  })
  const own = (): ReadonlyArray<LockEvent> => {
    switch (command._tag) {
      case "Acquire": {
        if (!command.names.includes(name)) return []
        if (answer._tag === "Queued") return [event("Queued", command)]
        const grant = answer._tag === "Granted" ? answer.grants.find((one) => one.name === name) : undefined
        return grant === undefined ? [] : [event("Granted", command, tokenOf(grant))]
      }
      case "Cancel":
        return answer._tag === "Cancelled" && answer.names.includes(name) ? [event("Cancelled", command)] : []
      case "Release":
        return answer._tag === "Released" && answer.freed.includes(name) ? [event("Released", command)] : []
      case "Close":
      case "Expire": {
        const { session } = command
        const lost = answer._tag === "Ended" ? answer.lost.filter(({ names }) => names.includes(name)) : []
        return lost.map(({ holder }) => event("Expired", { session, holder }))
      }
      default:
        return []
    }
  }
  const granted = woken.flatMap((one) =>
    one.grants.filter((grant) => grant.name === name).map((grant) => event("Granted", one, tokenOf(grant)))
  )
  return [...own(), ...granted]
}
