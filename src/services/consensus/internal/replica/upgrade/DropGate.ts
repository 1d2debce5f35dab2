/**
 * Keeps a node out of its cluster while its release lacks a field of the state, does not declare that, and a member may
 * still have the field. That member would keep writing it, and the states would differ when the field returns.
 *
 * Until its first snapshot without the field, the node ignores all messages unless every voter is known to lack the field
 * too, and stops at a message of a member that has it. It has then neither voted nor replaced its snapshot, so it can
 * start again with a release that has the field.
 *
 * A node whose data never had the field looks like any member that is not upgraded yet. But if its release is new to it, and
 * has something that the member with the field lacks, the two come from different branches. It then stops too. So does any
 * starting node whose results on disk differ from those of a member (`DiskResults.ts`), or whose classes do (`ClassGuard.ts`).
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../../core/Protocol.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { schemasIn } from "../divergence/messages.js"
import type { Host } from "../host.js"
import { namesOf, stillInUse } from "./edits.js"
import type { Layout } from "./layout.js"

export class DropGate<P extends Vocabulary> {
  /** Whether the node has heard from a majority without a conflict. A member that comes later must give way itself. */
  private isAdmitted = false

  constructor(
    private readonly node: NodeId,
    private readonly layout: Pick<
      Layout,
      "classGuard" | "diskResults" | "dropping" | "isUntried" | "lostFrom" | "lostToBranch" | "outcomes"
    >,
    private readonly host: Pick<Host<P>, "crashNode" | "links" | "members" | "protocolState">
  ) {}

  /** Whether the node must ignore a message of this sender. */
  refuses(from: NodeId): boolean {
    if (from === this.node) return false
    if (this.isAdmitted && this.layout.classGuard.shuns(from, this.declarationOf(from))) return true
    if (!this.isAdmitted && this.meetsBranch(from)) return true
    if (this.layout.dropping.length === 0) return false
    if (this.host.protocolState() === undefined) return true
    const lost = this.lostAt(from) ?? []
    if (lost.length === 0) return this.awaited().length > 0
    if (this.host.members().some(({ node }) => node === from)) this.halt(stillInUse(from, lost))
    return true
  }

  private halt(detail: string): void {
    const halted = new NodeHalted({ blames: "release", detail })
    halted.stack = "" // no code is at fault
    this.host.crashNode(halted)
  }

  /**
   * Stops the node if a connected member comes from another branch. One that was refused itself has left its declaration behind, and
   * is not connected. A node that joins knows only the sender.
   */
  private meetsBranch(from: NodeId): boolean {
    if (this.host.protocolState() === undefined) return false
    const [members, links] = [this.host.members().map(({ node }) => node), this.host.links()]
    const met = (members.length === 0 ? [from] : members).filter((node) =>
      node === from || (node !== this.node && links?.reachable(node) === true && this.declarationOf(node) !== undefined)
    )
    const conflicts = new Map(met.flatMap((node) => {
      const declaration = this.declarationOf(node)
      const conflict = declaration === undefined ? undefined : this.conflictWith(node, declaration)
      return conflict === undefined ? [] : [[node, conflict] as const]
    }))
    // in PBFT a liar may declare anything
    if (conflicts.size > (this.layout.outcomes.port.signers?.faults ?? 0)) {
      this.halt([...conflicts.values()][0]!)
      return true
    }
    const agreeing = 1 + met.length - conflicts.size
    this.isAdmitted = members.length > 0 && (2 * agreeing > members.length || links?.peer === undefined)
    return conflicts.has(from)
  }

  private declarationOf(node: NodeId): string | undefined {
    return this.host.links()?.peer?.(node)?.declaration
  }

  private conflictWith(node: NodeId, declaration: string): string | undefined {
    const lost = this.layout.isUntried ? this.layout.lostToBranch(schemasIn(declaration)) : []
    if (lost.length > 0) return stillInUse(node, lost)
    return this.layout.diskResults.refusalAt(node, declaration) ?? this.layout.classGuard.refusalAt(node, declaration)
  }

  /** Why the node takes no part yet. */
  get problem(): string | undefined {
    const { dropping } = this.layout
    const awaited = dropping.length === 0 ? [] : this.awaited()
    if (awaited.length === 0) return undefined
    return `this release lacks ${namesOf(dropping)} in its state, so the node waits for ${awaited.join(", ")} to ` +
      `start with such a release too. ${dropping.map(({ message }) => message).join(" ")}`
  }

  /** The voters that have a field which this node lacks, or have not declared their Schemas. */
  private awaited(): ReadonlyArray<NodeId> {
    return this.host.members()
      .filter(({ node, role }) => node !== this.node && role !== "learner" && this.lostAt(node)?.length !== 0)
      .map(({ node }) => node)
  }

  private lostAt(node: NodeId) {
    const links = this.host.links()
    if (links?.peer === undefined) return [] // this network has no declarations
    const declaration = links.peer(node)?.declaration
    return declaration === undefined ? undefined : this.layout.lostFrom(schemasIn(declaration))
  }
}
