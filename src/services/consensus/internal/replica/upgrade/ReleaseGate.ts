/**
 * Stops a starting node whose release cannot run beside that of a member.
 *
 * A node whose data never had a field of the state looks like any member that is not upgraded yet. But if its release is new to it,
 * and has something that the member with the field lacks, the two come from different branches. It then stops. So does a node whose
 * results on disk differ from those of a member (`DiskResults.ts`), or whose classes do (`ClassGuard.ts`).
 *
 * @internal
 */
import type { NodeId } from "../../../../../core/NodeId.js"
import type { Vocabulary } from "../../../../../core/Protocol.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import { schemasIn } from "../divergence/messages.js"
import type { Host } from "../host.js"
import { stillInUse } from "./edits.js"
import type { Layout } from "./layout.js"

export class ReleaseGate<P extends Vocabulary> {
  /** Whether the node has heard from a majority without a conflict. A member that comes later must give way itself. */
  private isAdmitted = false

  constructor(
    private readonly node: NodeId,
    private readonly layout: Pick<
      Layout,
      "classGuard" | "diskResults" | "isUntried" | "lostToBranch" | "outcomes"
    >,
    private readonly host: Pick<Host<P>, "crashNode" | "links" | "members" | "protocolState">
  ) {}

  /** Whether the node must ignore a message of this sender. */
  refuses(from: NodeId): boolean {
    if (from === this.node) return false
    return this.isAdmitted ? this.layout.classGuard.shuns(from, this.declarationOf(from)) : this.meetsBranch(from)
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
}
