/**
 * Waits until the messages that this node has sent so far are in their mailboxes. An actor that moves passes it before its
 * next activation begins, so what it sends from its next host overtakes nothing.
 *
 * ```
 * the gates send what waits at them
 * this node -> each other   Sync     it lets the earlier messages of this node enter, also into full mailboxes
 *           <-              Synced
 * ```
 * Guarantee: it is passed within twice `lostAfter`. A node that has not answered in time is not awaited until it answers again.
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Gate } from "./Gate.js"
import type { Site } from "./Site.js"

interface Round {
  readonly beganAt: number
  readonly runs: ReadonlyArray<() => void>
  readonly gates: Set<Gate>
  /** The nodes that have yet to answer. Undefined until the gates are done. */
  nodes: Set<NodeId> | undefined
}

export class Barrier {
  private round: Round | undefined = undefined
  private readonly next = new Map<unknown, () => void>()
  private number = 0
  private readonly silent = new Set<NodeId>()

  constructor(private readonly site: Site, private readonly gates: ReadonlyArray<Gate>) {}

  get needsTicks(): boolean {
    return this.round !== undefined
  }

  /** Calls `run` behind the barrier. It replaces a function with the same key whose round has not begun. */
  after(key: unknown, run: () => void): void {
    this.next.set(key, run)
    this.advance()
    this.site.onWait()
  }

  onSynced(from: NodeId, number: number): void {
    this.silent.delete(from)
    if (number === this.number) this.round?.nodes?.delete(from)
    this.advance()
  }

  /** Repeats the requests, and gives up on a round that is too old. */
  tick(): void {
    const { round, silent, site } = this
    if (round === undefined) return
    if (site.system.now() - round.beganAt >= site.lostAfter) {
      for (const node of round.nodes ?? []) silent.add(node)
      round.gates.clear()
      round.nodes = new Set()
    }
    for (const node of round.nodes ?? []) this.sync(node)
    this.advance()
  }

  advance(): void {
    const { next, silent, site } = this
    if (this.round === undefined && next.size === 0) return
    const round = this.round ??= this.begin()
    for (const gate of round.gates) if (!gate.isAboutToSend) round.gates.delete(gate)
    if (round.gates.size > 0) return

    if (round.nodes === undefined) {
      const nodes = new Set(site.system.remote?.nodes?.())
      for (const node of silent.difference(nodes)) silent.delete(node)
      round.nodes = nodes.difference(silent)
      this.number++
      for (const node of nodes) this.sync(node)
    }
    for (const node of round.nodes) if (!site.reaches(node)) round.nodes.delete(node)
    if (round.nodes.size > 0 || this.round !== round) return

    this.round = undefined
    for (const run of round.runs) run()
    this.advance()
  }

  private begin(): Round {
    const runs = [...this.next.values()]
    this.next.clear()
    return { beganAt: this.site.system.now(), runs, gates: new Set(this.gates), nodes: undefined }
  }

  private sync(node: NodeId): void {
    this.site.linkTo(node)?.send({ _tag: "Sync", number: this.number })
  }
}
