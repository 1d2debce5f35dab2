/**
 * The status of a replica as a stream.
 *
 * @internal
 */
import type * as Stream from "effect/Stream"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as Streams from "../../../../../fibers/Streams.js"
import type { Status } from "../../../ReplicaStatus.js"

/**
 * Minimum time between two calls of `onLeader` for one leadership. A node whose log refuses some requests loses its leader
 * with each of them, and finds it again with the next answer. Its client would repeat all requests each time.
 */
const returnMillis = 200

/** Notifies the listeners when the role, the term or the leader changes. */
export class Changes {
  private readonly listeners = new Set<(status: Status) => void>()
  private role: string | undefined
  private term = 0
  private leader: NodeId | undefined
  private announced = { leadership: "", at: 0 }

  constructor(
    private readonly status: () => Status,
    private readonly now: () => number,
    private readonly onLeader: () => void
  ) {}

  see({ leader, role, term }: Pick<Status, "leader" | "role" | "term">): void {
    if (role === this.role && term === this.term && leader === this.leader) return
    const isNew = leader !== undefined && leader !== this.leader
    this.role = role
    this.term = term
    this.leader = leader
    if (isNew) this.announce(`${term} ${leader}`)
    this.publish()
  }

  private announce(leadership: string): void {
    const at = this.now()
    if (leadership === this.announced.leadership && at - this.announced.at < returnMillis) return
    this.announced = { leadership, at }
    this.onLeader()
  }

  publish(): void {
    if (this.listeners.size === 0) return
    const status = this.status()
    if (status.role === "restarting") this.role = undefined
    for (const listener of this.listeners) listener(status)
  }

  readonly stream: Stream.Stream<Status> = Streams.sliding(64, (push, end) => {
    const listener = (status: Status) => {
      push(status)
      if (status.role === "stopped") end()
    }
    this.listeners.add(listener)
    listener(this.status())
    return () => void this.listeners.delete(listener)
  })
}
