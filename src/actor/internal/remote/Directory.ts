/**
 * Exchanges the registered actors with one other node. Each change is announced immediately, with the number of changes
 * so far. If the other node missed a change, it does not confirm the next one. It then receives the complete list
 * repeatedly until it confirms it. So both nodes agree soon after a partition has healed, whatever was lost.
 *
 * The two directions of a connection open at different times. Announcements that arrive before this node can answer are
 * held back, so that every actor that is found can be reached.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { SystemImpl } from "../SystemImpl.js"
import type { ActorRef } from "../types.js"
import type { Frame, Of } from "./frames.js"

type Listing = Of<"Listing">
type Refs = ReadonlyArray<ActorRef<never>>

/** The version before the first announcement. */
const nothing = -1

/**
 * The maximum number of announcements that are held back. If there are more, the other node repeats the complete list.
 */
const maxHeld = 1_024

const entryOf = (key: string, refs: Refs): Listing["entries"][number] => ({
  key,
  places: refs.map(({ address: { incarnation, path } }) => ({ path, incarnation }))
})

/** The registered actors of this node. */
export interface Registry {
  readonly system: SystemImpl
  /** Counts their changes. */
  readonly version: number
}

/** The connection to the other node (see `Peer`). */
interface Connection {
  readonly node: NodeId
  readonly isReachable: boolean
  send(frame: Frame): void
  awaitLink(): void
}

export class Directory {
  /** The version of this node's list that the other node has confirmed. */
  private confirmed = nothing
  /** The version of the other node's list that this node has. `keys` are the keys in it. */
  private known = nothing
  private readonly keys = new Set<string>()
  /** Announcements that arrived while the other node was unreachable. */
  private held: ReadonlyArray<Listing> = []

  constructor(private readonly remote: Registry, private readonly peer: Connection) {}

  announce(key: string, refs: Refs): void {
    if (this.peer.isReachable) this.sendListing([entryOf(key, refs)], false)
  }

  repeat(): void {
    if (this.confirmed === this.remote.version) return
    this.sendListing([...this.remote.system.receptionist.owned()].map(([key, refs]) => entryOf(key, refs)), true)
  }

  private sendListing(entries: Listing["entries"], isWhole: boolean): void {
    this.peer.send({ _tag: "Listing", version: this.remote.version, isWhole, entries })
  }

  confirm(version: number): void {
    this.confirmed = version
  }

  receive(listing: Listing): void {
    if (!this.peer.isReachable) {
      this.held = listing.isWhole ? [listing] : [...this.held, listing].slice(-maxHeld)
      this.peer.awaitLink()
      return
    }
    this.release()
    this.take(listing)
  }

  /** Called when the other node is reachable. Processes the announcements that were held back. */
  release(): void {
    const { held } = this
    this.held = []
    for (const listing of held) this.take(listing)
  }

  private take({ entries, isWhole, version }: Listing): void {
    if (version !== this.known && (isWhole || version === this.known + 1)) {
      this.known = version
      const left = isWhole ? [...this.keys].filter((key) => !entries.some((entry) => entry.key === key)) : []
      for (const key of left) this.replace({ key, places: [] })
      for (const entry of entries) this.replace(entry)
    }
    if (version === this.known) this.peer.send({ _tag: "Listed", version })
  }

  private replace({ key, places: locations }: Listing["entries"][number]): void {
    const { node } = this.peer
    const { receptionist, refAt } = this.remote.system
    if (locations.length === 0) this.keys.delete(key)
    else this.keys.add(key)
    receptionist.replace(node, key, locations.map((location) => refAt({ node, ...location })))
  }

  lose(): void {
    this.confirmed = nothing
    this.known = nothing
    this.keys.clear()
    this.held = []
    this.remote.system.receptionist.lose(this.peer.node)
  }
}
