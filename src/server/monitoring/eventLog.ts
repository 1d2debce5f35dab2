/** The last events of a member, for people: who leads, and who takes part. */
import type { Status } from "../../services/consensus/ReplicatedStateMachine.js"

export interface Event {
  /** In UTC. */
  readonly time: string
  readonly message: string
}

const maxEvents = 50

export class EventLog {
  private last: Pick<Status, "leader" | "members" | "term"> = { leader: undefined, members: [], term: 0 }
  private kept: ReadonlyArray<Event> = []

  get events(): ReadonlyArray<Event> {
    return this.kept
  }

  /** Compares a status with the last one. `millis` is the time of day. */
  see(status: Status, millis: number): void {
    const { last } = this
    this.last = status
    const messages: Array<string> = []
    const { leader, members, term } = status
    if (leader !== last.leader || (leader !== undefined && term !== last.term)) {
      messages.push(leader === undefined ? `no leader is known in term ${term}` : `${leader} leads term ${term}`)
    }
    const before = new Map(last.members.map(({ node, role }) => [node, role]))
    // the first members are not logged
    for (const { node, role } of last.members.length === 0 ? [] : members) {
      const known = before.get(node)
      if (known !== role) messages.push(known === undefined ? `${node} joined as a ${role}` : `${node} is a ${role}`)
    }
    const now = new Set(members.map(({ node }) => node))
    for (const { node } of members.length === 0 ? [] : last.members) {
      if (!now.has(node)) messages.push(`${node} was removed`)
    }
    if (messages.length === 0) return
    const time = new Date(millis).toISOString()
    this.kept = [...this.kept, ...messages.map((message) => ({ time, message }))].slice(-maxEvents)
  }
}
