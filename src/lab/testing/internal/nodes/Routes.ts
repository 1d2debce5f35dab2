/**
 * Decides which machine gets the messages for a name. A twin shares the name of a node (Bano et al., "Twins: BFT Systems
 * Made Robust"), so each machine also has an *address*: `a` for a node, and `a'` for its twin.
 *
 * Under each name a machine talks to at most one other machine, and that one talks to it.
 */
import type { Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"

interface Twin {
  readonly name: NodeId
  /** The addresses that talk to the twin instead of the original. */
  readonly side: ReadonlyArray<NodeId>
  isUp: boolean
}

export class Routes {
  /** By address, from the oldest to the newest. */
  private readonly twins = new Map<NodeId, Twin>()
  /** For each address, the partners that twins have brought about, by their names. */
  private readonly partners = new Map<NodeId, Map<NodeId, NodeId>>()

  nameOf(address: NodeId): NodeId {
    return this.twins.get(address)?.name ?? address
  }

  /** Returns the address that gets the messages of `from` for a name, or undefined if they reach nobody. */
  addressOf(from: NodeId, name: NodeId): NodeId | undefined {
    if (this.twins.size === 0) return name
    if (name === this.nameOf(from)) return from
    const partner = this.partners.get(from)?.get(name)
    if (partner !== undefined) return partner
    const isTaken = this.partners.get(name)?.has(from) === true
    return this.twins.has(from) || this.twins.has(name) || isTaken ? undefined : name
  }

  /** Throws if the side has the name of the twin, or a name twice. */
  addTwin(address: NodeId, name: NodeId, side: ReadonlyArray<NodeId>): void {
    const names = [name, ...side.map((one) => this.nameOf(one))]
    if (new Set(names).size < names.length) {
      throw new RangeError(
        `twin: talksTo needs nodes with different names other than ${name}, got [${side.join(", ")}]`
      )
    }
    this.twins.set(address, { name, side, isUp: false })
  }

  /** Called when a process starts or ends. While a twin is down, its side talks to the original. */
  setStatus(address: NodeId, status: "up" | "down"): void {
    const changed = this.twins.get(address)
    if (changed === undefined) return
    changed.isUp = status === "up"
    this.partners.clear()
    for (const [twin, { isUp, side }] of this.twins) {
      for (const other of isUp ? side : []) if (this.twins.get(other)?.isUp !== false) this.pair(twin, other)
    }
  }

  /**
   * Draws the side of a new twin among `addresses`. It has at least one peer, and leaves one to the original if there are
   * two. Twins of different nodes do most harm on one side, so half of them join an earlier twin.
   */
  drawSide(name: NodeId, addresses: ReadonlyArray<NodeId>, choice: Choice): ReadonlyArray<NodeId> {
    const isPeer = (address: NodeId) => this.nameOf(address) !== name
    const peers = addresses.filter((address) => isPeer(address) && !this.twins.has(address))
    const ally = [...this.twins].findLast(([address, { isUp }]) => isUp && isPeer(address))?.[0]
    if (ally !== undefined && choice.below(2, "apart") === 0) {
      return [ally, ...this.partners.get(ally)?.values() ?? []].filter(isPeer)
    }
    const size = Math.min(peers.length, 1 + choice.below(Math.max(1, peers.length - 1), "size"))
    return Array.from({ length: size }, () => peers.splice(choice.below(peers.length, "peer"), 1)[0]!)
  }

  /** Makes two machines partners. A machine that one of them replaces loses its partner. */
  private pair(a: NodeId, b: NodeId): void {
    for (const [own, other] of [[a, b], [b, a]] as const) {
      const partners = this.partners.get(own) ?? new Map<NodeId, NodeId>()
      const former = partners.get(this.nameOf(other))
      if (former !== undefined) this.partners.get(former)?.delete(this.nameOf(own))
      this.partners.set(own, partners.set(this.nameOf(other), other))
    }
  }
}
