/**
 * Checks the invariants of correct PBFT replicas in a run, after each step. The cost depends only on what the step
 * changed. Faulty replicas are ignored.
 *
 * @since 0.1.0
 */
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import type { Cluster } from "../../../../protocols/pbft/Certificates.js"
import { isSound, isStable } from "../../../../protocols/pbft/Certificates.js"
import { batchOf, slotAt } from "../../../../protocols/pbft/Durable.js"
import type { Asking } from "../../../../protocols/pbft/Images.js"
import { highestOf, published } from "../../../../protocols/pbft/Rules.js"
import type { Durable, Event, Message, Slot, State, Statement } from "../../../../protocols/pbft/Types.js"
import type { Report } from "../../../../protocols/replication/Snapshots.js"
import type { Reply, Request, SnapshotReply } from "../../../../protocols/replication/Types.js"
import type { Violation } from "./Invariants.js"
import { beyondWatermarks, brokenPromise, WatermarkOrder } from "./Invariants.js"

/**
 * A replica as the monitor sees it. `durable` is what is on its disk.
 *
 * @since 0.1.0
 * @category models
 */
export interface Member {
  readonly id: NodeId
  readonly state: State<unknown, unknown, unknown> | undefined
  readonly durable: Durable<unknown>
  readonly isLiar?: boolean
}

/**
 * Observes a cluster, and keeps the first violation.
 *
 * @since 0.1.0
 * @category models
 */
export class Monitor {
  violation: Violation | undefined
  /** The first executed digest of each sequence, and the lowest view that committed it. */
  private readonly executed = new Map<number, { readonly digest: string; view: number }>()
  /**
   * The accepted digests by replica, view and sequence; the prepared ones by view and sequence; and those of the states
   * by sequence.
   */
  private readonly said = new Map<string, string>()
  private readonly asked = new Map<string, string>()
  private readonly answers = new Map<string, Set<NodeId>>()
  /** The last statement of each signer about a sequence, by kind, in any view. */
  private readonly words = new Map<string, Statement>()
  private lastSent: Message<unknown> | undefined
  private readonly cluster: Cluster

  constructor(private readonly given: Cluster, private readonly liars: ReadonlySet<NodeId>) {
    this.cluster = { ...given, rules: published }
  }

  check(members: ReadonlyArray<Member>, changed: number, before: Member): Violation | undefined {
    const { durable, id, state } = members[changed]!
    if (this.violation !== undefined || this.liars.has(id)) return this.violation
    // what never reached the disk was never sent
    if (durable !== before.durable) this.slots(id, durable, before.durable)
    if (state === undefined) return this.violation
    const was = before.state
    const old = was?.durable ?? emptyOf(state.durable)
    if (was !== undefined && state.executed < was.executed) {
      this.violate("ExecutedInOrder", `${id} has executed fewer batches than before`)
    }
    if (was === undefined || state.executed !== was.executed) this.execution(id, state, was?.executed)
    if (state.durable.checkpoint !== old.checkpoint) this.checkpoint(id, state.durable)
    if (state.durable.entered !== old.entered) this.newView(id, state.durable)
    const order = beyondWatermarks(state, this.cluster.window)
    if (order !== undefined) this.violate(WatermarkOrder.name, order)
    return this.violation
  }

  sent(from: Member, to: NodeId, message: Message<unknown>): void {
    if (this.liars.has(from.id)) return
    if (message._tag === "Reply") this.answersOf(to, message.id).add(from.id)
    const broken = brokenPromise(from.durable, message)
    if (broken !== undefined) this.violate("PromisesAreDurable", `${from.id} ${broken}`)
    // a broadcast is one statement
    if (message !== this.lastSent) this.audit(from.id, message)
    this.lastSent = message
  }

  /** Collects the signed statements of correct replicas, and checks that together they prove no lie. */
  private audit(signer: NodeId, message: Message<unknown>): void {
    if (message._tag !== "Prepare" && message._tag !== "PrePrepare") return
    const { digest, sequence, signature, view } = message._tag === "Prepare" ? message : message.proposal
    const statement: Statement = { kind: message._tag, view, sequence, digest, signature }
    const key = `${signer} ${message._tag} ${sequence}`
    const known = this.words.get(key)
    this.words.set(key, statement)
    if (known !== undefined && this.given.rules.isConflict(known, statement)) {
      this.violate(
        "EvidenceSound",
        `${signer} is correct, but two statements that it signed at ${sequence} count as evidence against it`
      )
    }
  }

  requested(node: NodeId, id: RequestId, request: Request<unknown> | Report<unknown, unknown>): void {
    this.asked.set(`${node} ${id}`, request._tag)
  }

  /**
   * f + 1 replicas support an answer: the client's own, the correct ones that gave it, and faulty ones that may have.
   */
  answered(node: NodeId, id: RequestId, reply: Reply<unknown> | SnapshotReply): void {
    if (this.liars.has(node) || !("index" in reply || reply._tag === "SessionOpened")) return
    const known = this.answersOf(node, id).size + 1 + this.liars.size
    const needed = Math.floor((this.cluster.voters.length - 1) / 3) + 1
    if (known < needed) {
      this.violate("ClientCertificateSound", `${node} answered ${id} with the support of only ${known} replicas`)
    }
  }

  told(node: NodeId, event: Event<unknown, unknown> | Asking<unknown, unknown>): void {
    if (event._tag !== "Evidence" || this.liars.has(node)) return
    const { signer } = event.evidence
    if (!this.liars.has(signer)) {
      this.violate("EvidenceSound", `${node} accuses ${signer}, which is correct: ${JSON.stringify(event.evidence)}`)
    } else if (!isSound(this.cluster, event.evidence)) {
      this.violate("EvidenceSound", `${node} reported evidence that proves nothing`)
    }
  }

  private answersOf(node: NodeId, id: RequestId): Set<NodeId> {
    const key = `${node} ${id}`
    let answers = this.answers.get(key)
    if (answers === undefined) this.answers.set(key, answers = new Set())
    return answers
  }

  private violate(property: string, detail: string): void {
    this.violation ??= { property, detail }
  }

  /** Records a digest under a key, and reports a violation if another one is already there. */
  private once(property: string, key: string, digest: string): void {
    const known = this.said.get(key)
    if (known === undefined) this.said.set(key, digest)
    else if (known !== digest) this.violate(property, `${key}: ${known} and ${digest}`)
  }

  private slots(id: NodeId, { checkpoint, slots }: Durable<unknown>, old: Durable<unknown>): void {
    for (const [i, slot] of slots.entries()) {
      const sequence = checkpoint.sequence + 1 + i
      const before: Slot<unknown> = slotAt(old, sequence)
      if (slot === before) continue
      const { prepared, proposal } = slot
      if (proposal !== undefined && proposal !== before.proposal) {
        this.once("NoDoubleVote", `${id} in view ${proposal.view} at ${sequence}`, proposal.digest)
      }
      if (prepared !== undefined && prepared !== before.prepared) {
        this.once("PreparedUnique", `prepared in view ${prepared.view} at ${sequence}`, prepared.digest)
      }
    }
  }

  private execution(
    id: NodeId,
    { durable, executed }: State<unknown, unknown, unknown>,
    from: number | undefined
  ): void {
    for (let sequence = (from ?? durable.checkpoint.sequence) + 1; sequence <= executed; sequence++) {
      const slot = slotAt(durable, sequence)
      if (slot.executed === undefined) {
        // the state came from other replicas, or is already stable
        if (sequence <= durable.checkpoint.sequence) continue
        return this.violate("ExecutedInOrder", `${id} has executed batches up to ${executed}, but not ${sequence}`)
      }
      const view = slot.prepared?.view === durable.view ? durable.view : Infinity
      const known = this.executed.get(sequence)
      if (known === undefined) this.executed.set(sequence, { digest: slot.executed, view })
      else if (known.digest !== slot.executed) {
        this.violate("PbftAgreement", `${id} executed ${slot.executed} at ${sequence}, another ${known.digest}`)
      } else known.view = Math.min(known.view, view)
      for (const { id: request, operation, origin } of batchOf(slot, slot.executed) ?? []) {
        if (this.liars.has(origin)) continue
        const asked = this.asked.get(`${origin} ${request}`)
        if (asked !== (operation._tag === "Command" ? "Propose" : operation._tag)) {
          this.violate(
            "RequestAuthentic",
            `${id} executed a ${operation._tag} of ${origin}, which ${origin} did not request`
          )
        }
      }
    }
  }

  private checkpoint(id: NodeId, { checkpoint }: Durable<unknown>): void {
    const { digest, sequence } = checkpoint
    this.once("PbftAgreement", `the state at ${sequence}`, digest)
    if (!isStable(this.cluster, checkpoint)) {
      this.violate("StableHasCertificate", `${id} has no certificate for ${checkpoint.sequence}`)
    }
  }

  private newView(id: NodeId, { entered }: Durable<unknown>): void {
    if (entered === undefined) return
    const low = highestOf(entered.changes).sequence
    for (const [sequence, { digest, view }] of this.executed) {
      if (sequence <= low || view >= entered.view) continue
      const proposed = entered.proposals.find((proposal) => proposal.sequence === sequence)?.digest
      if (proposed !== digest) {
        this.violate(
          "NewViewPreservesCommitted",
          `${id} began view ${entered.view} with ${proposed} at ${sequence}, where ${digest} was committed`
        )
      }
    }
  }
}

const emptyOf = (durable: Durable<unknown>): Durable<unknown> => ({ ...durable, entered: undefined, slots: [] })
