/**
 * Checks that the replicas of a machine have equal states, independently of the algorithm that orders their commands.
 *
 * ```
 * leader: mark --(log)--> every node digests its state at the mark, and reports it --> a node that differs from a majority of the voters halts
 * leader: every member knows version n --> version n --(log)--> in force at every node from that position on
 * ```
 * Commands cost nothing extra. Digests are made in slices between other work. Marks are so rare that digests take at
 * most a hundredth of the time.
 * After an upgrade that added an optional field, it may be absent at one replica and `undefined` at another. So if the
 * states have optional fields, a difference only makes the nodes use lenient digests from the next mark on.
 * Non-goals: to decide between two halves of the voters. They report that the correct state is unknown.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import { fingerprint } from "../../../../../core/Canonical.js"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { undeclaring } from "../../../../../network/codec/translation/declared.js"
import type { Endpoint } from "../../../../../network/Network.js"
import { CurrentProblems, type Problems } from "../../../../../node/internal/Problems.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { Status, VersionChange } from "../../../ReplicaStatus.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import type { Batch, Results, Versioned } from "../batch.js"
import { Marked } from "../batchMachine.js"
import { controlBatch } from "../controlEntries.js"
import type { Doubts } from "../outcomes/Doubts.js"
import { versionsIn } from "../upgrade/descriptions.js"
import { isNew, rehearse, versionEntry } from "../upgrade/migration.js"
import { describe } from "../upgrade/otherSchema.js"
import { minVersionOf, stageAt } from "../upgrade/stages.js"
import { digestOf, hasOptionalFields, lenientDigestOf } from "./digest.js"
import { Report, versionIn } from "./messages.js"

// Finds the correct state if replicas report different ones: that of a majority of the voters.

type Reports = ReadonlyMap<NodeId, Report>

type Judgement =
  /** All reports are equal. */
  | { readonly _tag: "Equal" }
  /** These nodes differ from a majority. */
  | { readonly _tag: "Outvoted"; readonly nodes: ReadonlyArray<NodeId> }
  /** Some nodes differ, and no majority has reported the same state. */
  | { readonly _tag: "Split" }

/**
 * Ends the kind of a report whose state is an unverified copy. It may share the damage of its original, so it supports
 * no majority.
 */
const unverified = ", unverified"

const isUnverified = ({ kind }: Report): boolean => kind.endsWith(unverified)

const kindOf = (report: Report): string => isUnverified(report) ? report.kind.slice(0, -unverified.length) : report.kind

/** Only states of one kind are compared. A majority counts all voters, including those that have not reported. */
const judge = (voters: ReadonlyArray<NodeId>, reports: Reports): Judgement => {
  const supporters = new Map<string, number>()
  for (const voter of voters) {
    const report = reports.get(voter)
    if (report === undefined || isUnverified(report)) continue
    const state = stateOf(report)
    const count = (supporters.get(state) ?? 0) + 1
    supporters.set(state, count)
    if (2 * count <= voters.length) continue
    const nodes = [...reports].filter(([, other]) => kindOf(other) === report.kind && stateOf(other) !== state)
    return nodes.length === 0 ? { _tag: "Equal" } : { _tag: "Outvoted", nodes: nodes.map(([node]) => node) }
  }
  const all = [...reports.values()]
  return { _tag: new Set(all.map(stateOf)).size > new Set(all.map(kindOf)).size ? "Split" : "Equal" }
}

const stateOf = (report: Report): string => `${kindOf(report)} ${report.digest}`

/**
 * Whether the state of a report is confirmed: a majority has it without unverified copies, or all voters have it and
 * nobody reports another one.
 */
const isConfirmed = (own: Report, voters: ReadonlyArray<NodeId>, reports: Reports): boolean => {
  const isEqual = (report: Report) => stateOf(report) === stateOf(own)
  const equal = voters.flatMap((voter) => reports.get(voter) ?? []).filter(isEqual)
  return 2 * equal.filter((report) => !isUnverified(report)).length > voters.length ||
    (equal.length === voters.length && [...reports.values()].every(isEqual))
}

/** The reports of the voters and of other named nodes, as text. */
const tell = (index: number, voters: ReadonlyArray<NodeId>, reports: Reports): string => {
  const others = [...reports.keys()].filter((node) => !voters.includes(node))
  const told = [...voters, ...others].map((node) => {
    const report = reports.get(node)
    if (report === undefined) return `${node} has not reported`
    return `${node} ${report.digest} (version ${report.version}${isUnverified(report) ? ", an unverified copy" : ""})`
  })
  return `at log index ${index}: ${told.join(", ")}`
}

/** The functions of its replica that it uses. */
export interface Port<S> {
  readonly node: NodeId
  readonly members: () => Status["members"]
  readonly isLeader: () => boolean
  readonly state: () => Versioned<S> | undefined
  readonly links: () => Pick<Endpoint<never>, "peer" | "reachable" | "send"> | undefined
  /** Proposes a control entry. Returns false if that is not possible yet. */
  readonly order: (entry: Batch<never>) => boolean
  readonly doubts: Pick<Doubts, "endThrough" | "first">
  readonly halt: (error: NodeHalted) => void
  readonly alarm: (text: string) => void
  readonly now: () => number
}

const lookMillis = 1_000
/** Calls may wait for a migration, so the leader looks more often before one. */
const migratingMillis = 50
/** A migration that has failed its rehearsal is tried again after this time, or ten times its duration. */
const rehearsalMillis = 5_000

/**
 * The minimum time between two marks, and a longer one if a member that could report has not. It is also at least this
 * many times the duration of the slowest digest.
 */
const patienceMillis = 60_000
const markMillis = 10_000
const rarity = 100

/** A digest uses a tenth of the time, in slices. */
const sliceMillis = 4
const pauseMillis = 36

/** Maximum number of marks whose reports are kept, for nodes that are behind. */
const maxMarks = 8

/** Digests that were computed differently have another kind. */
const format = 3

/** Begins the kind of a lenient digest. */
const lenient = "lenient "

const isLenient = (report: Report | undefined): boolean => report?.kind.startsWith(lenient) === true

interface Captured<S> {
  readonly index: number
  readonly at: Versioned<S>
}

/** The reports for a mark. */
class Mark {
  readonly reports = new Map<NodeId, Report>()
  /** The number of commands in the state, and the time of this node's report. */
  own: { readonly revision: number; readonly at: number } | undefined
  said = ""
  /** Tells a state on disk that the reports have confirmed it. */
  confirm: (() => void) | undefined
}

export class DivergenceCheck<S, C, R> {
  /** Why this node must never start from its data again. */
  verdict: string | undefined
  /** Why the correct state is unknown. */
  divergence: string | undefined
  private readonly marks = new Map<number, Mark>()
  private readonly version: number
  /** When this node ordered a mark. */
  private ordered: number
  private isDigesting = false
  /** Whether exact digests have differed, at this node or at another one. */
  private hasDiffered = false
  private migrationProblem: string | undefined
  private rehearsalAt = 0

  constructor(
    private readonly machine: Machine<S, C, R>,
    private readonly port: Port<S>,
    private readonly captured: Queue.Queue<Captured<S>>,
    private readonly problems: Problems
  ) {
    this.version = machine.version ?? 1
    this.ordered = port.now()
  }

  /** A control entry was applied. */
  applied(index: number, result: Results<unknown>): void {
    const at = result instanceof Marked ? (result as Marked<S>).take() : undefined // a mark of this machine
    if (at === undefined) return
    this.isDigesting = true
    Queue.offerUnsafe(this.captured, { index, at })
  }

  /** Digests the latest mark, repeatedly. */
  readonly digesting: Effect.Effect<never> = Effect.suspend(() =>
    Microtask.forever(
      Effect.flatMap(Queue.take(this.captured), (captured) =>
        Effect.catchDefect(
          this.digest(captured),
          (defect) =>
            Effect.sync(() => {
              const text = `its state could not be digested, so it is not compared with the other nodes: ${
                String(defect)
              }`
              this.problems.set("digest", text)
              this.port.alarm(text)
            })
        ))
    )
  )

  private digest({ at, index }: Captured<S>): Effect.Effect<void> {
    const { now } = this.port
    this.isDigesting = true
    const stage = stageAt(this.machine, at.version)
    const { state } = stage?.machine ?? this.machine
    const byHand = `by hand, version ${stage?.step.from.version ?? this.version}`
    const isExact = !this.hasDiffered || !this.allowsLeniency(at.version)
    const layout = fingerprint(
      `${format} ${describe(undeclaring(state)) ?? byHand}`
    )
    const ofState = isExact ? layout : lenient + layout
    const steps = (isExact ? digestOf : lenientDigestOf)(state, at.state)
    let millis = 0
    const slice: Effect.Effect<void> = Effect.suspend(() => {
      const begun = now()
      for (;;) {
        const step = steps.next()
        const passed = now() - begun
        if (step.done !== true && passed < sliceMillis) continue
        millis += passed
        if (step.done !== true) return Effect.andThen(Effect.sleep(pauseMillis), slice)
        const digest = step.value.number(at.revision).number(at.version).toString()
        this.mark(index).own = { revision: at.revision, at: now() }
        const { disk } = this.machine
        const kind = disk?.hasDigest() === true
          ? `${ofState} with data${disk.isUnverified(at.state) ? unverified : ""}`
          : ofState
        this.mark(index).confirm = disk?.confirm.bind(disk, at.state)
        this.report(new Report(index, digest, kind, this.version, Math.ceil(millis)))
        return Effect.void
      }
    })
    return slice
  }

  private allowsLeniency(version = this.port.state()?.version ?? 1): boolean {
    const { disk, state } = stageAt(this.machine, version)?.machine ?? this.machine
    return disk === undefined && hasOptionalFields(state)
  }

  /** Whether lenient digests have to confirm a difference. */
  private needsLeniency(reports: Reports): boolean {
    return !isLenient(reports.get(this.port.node)) && this.allowsLeniency()
  }

  /** Leaves out the exact digests beside a lenient one of this node. Their nodes have restarted, or missed a mark. */
  private conclusive(reports: Reports): Reports {
    const own = reports.get(this.port.node)
    return new Map([...reports].filter(([, { kind }]) => lenient + kind !== own?.kind))
  }

  private report(report: Report): void {
    const { members, node } = this.port
    this.isDigesting = false
    this.problems.set("digest", undefined)
    for (const member of members()) if (member.node !== node) this.send(member.node, report)
    this.received(node, report)
  }

  private send(to: NodeId, report: Report): void {
    const links = this.port.links()
    // reports are not in the type of the endpoint, see `withReports`
    if (links?.peer?.(to) !== undefined) links.send(to, report as never)
  }

  /** A node with a different report may have restarted and missed the report of this node. */
  received(from: NodeId, report: Report): void {
    const { reports } = this.mark(report.index)
    const own = reports.get(this.port.node)
    const isNew = reports.get(from)?.digest !== report.digest
    reports.set(from, report)
    this.hasDiffered ||= isLenient(report)
    if (isNew && own !== undefined && own.digest !== report.digest && from !== this.port.node) this.send(from, own)
    this.compare(report.index)
  }

  private mark(index: number): Mark {
    const known = this.marks.get(index)
    if (known !== undefined) return known
    const mark = new Mark()
    this.marks.set(index, mark)
    if (this.marks.size > maxMarks) this.marks.delete(Math.min(...this.marks.keys()))
    return mark
  }

  private voters(): ReadonlyArray<NodeId> {
    return this.port.members().filter(({ role }) => role !== "learner").map(({ node }) => node)
  }

  /** Waits briefly for further reports, so that the message contains all of them. */
  private compare(index: number): void {
    const { alarm, doubts, halt, node, now } = this.port
    const { confirm, own, reports: received, said } = this.mark(index)
    if (own === undefined || this.verdict !== undefined) return
    const [voters, reports] = [this.voters(), this.conclusive(received)]
    if (now() - own.at < lookMillis && !voters.every((voter) => reports.has(voter))) return
    const report = reports.get(node)
    if (report !== undefined && isConfirmed(report, voters, reports)) {
      confirm?.()
      doubts.endThrough(index)
    }
    const judgement = judge(voters, reports)
    const all = tell(index, voters, reports)
    if (judgement._tag === "Equal") {
      if (voters.every((voter) => reports.has(voter))) this.divergence = undefined
      return
    }
    if (this.needsLeniency(reports)) {
      this.hasDiffered = true
      return
    }
    if (judgement._tag === "Outvoted" && judgement.nodes.includes(node)) {
      // no snapshot has the batches in doubt, so the right release can execute them again
      if (doubts.first < index) {
        const detail = `its state differs from that of the majority ${all}, which has other code in \`apply\`. ` +
          "Nothing was lost. Start this node with their release"
        return halt(new NodeHalted({ blames: "release", detail }))
      }
      this.verdict = `its state differs from that of the majority ${all}. Its data are kept as they are; move its ` +
        `journal's folder away, and the node gets the state of the others`
      return halt(new NodeHalted({ blames: "data", detail: this.verdict }))
    }
    const text = judgement._tag === "Outvoted"
      ? `${judgement.nodes.join(", ")} must stop: the state there differs from that of the majority ${all}`
      : `the replicas hold different states, and no majority agrees on one, so it is unknown which one is right, ${all}`
    this.divergence = judgement._tag === "Split" ? text : undefined
    if (said !== text) alarm(text)
    this.mark(index).said = text
  }

  /** Handles what is due. */
  readonly looking: Effect.Effect<never> = Microtask.forever(
    Effect.suspend(() => {
      const { isAssumed, version } = this.port.state() ?? { isAssumed: minVersionOf(this.machine) > 1, version: 1 }
      const isMigrating = isAssumed === true || stageAt(this.machine, version) !== undefined
      return Effect.delay(Effect.sync(() => this.look()), isMigrating ? migratingMillis : lookMillis)
    })
  )

  private look(): void {
    for (const index of this.marks.keys()) this.compare(index)
    const { isLeader, now, order, state } = this.port
    const at = state()
    if (at === undefined || !isLeader()) return
    const next = Math.min(...this.port.members().map(({ node }) => this.versionOf(node)))
    if (at.isAssumed === true) order(controlBatch({ _tag: "Version", version: at.version }))
    else if (next > at.version) this.raise(at, next)
    if (this.isDue(at.revision) && order(controlBatch({ _tag: "Mark" }))) this.ordered = now()
  }

  /** Puts a version in force. A migration that fails would stop every member, so the leader tries it first. */
  private raise(at: Versioned<S>, next: number): void {
    const { alarm, now, order } = this.port
    const begun = now()
    if (begun < this.rehearsalAt) return
    const problem = this.disagreement(at, next) ??
      (stageAt(this.machine, at.version) && rehearse(this.machine, at, next))
    if (problem !== undefined && problem !== this.migrationProblem) alarm(problem)
    this.migrationProblem = problem
    const millis = now() - begun
    if (problem === undefined) order(controlBatch(versionEntry(this.machine, next)))
    this.rehearsalAt = now() + (problem === undefined ? millis : Math.max(rehearsalMillis, 10 * millis))
  }

  /** A member with other migrations than the leader would stop at the entry. */
  private disagreement(at: Versioned<S>, next: number): string | undefined {
    const { links, members, node } = this.port
    const inForce = at.version
    const own = versionEntry(this.machine, next).migrations ?? []
    // a new cluster has nothing to convert, so a member may begin after a migration
    const maySkip = this.machine.disk === undefined && own.length > 0 && isNew(this.machine, at)
    const others = members().map((member) => member.node).filter((member) => {
      const declared = versionsIn(links()?.peer?.(member)?.declaration ?? "")
      if (member === node || declared === undefined) return false
      const first = maySkip ? Math.max(inForce, declared.minVersion) : inForce
      const due = (versions: ReadonlyArray<number>) => versions.filter((one) => first < one && one <= next).join()
      return due(declared.migrations) !== due(own)
    })
    if (others.length === 0) return undefined
    return `version ${inForce} stays in force, because ${node} and ${others.join(", ")} have different migrations ` +
      `up to version ${next}; start every member with the release that has them`
  }

  /** Whether a mark is due and could show anything new. */
  private isDue(revision: number): boolean {
    const { links, members, node, now } = this.port
    const others = members().filter((member) => member.node !== node).map((member) => member.node)
    if (this.isDigesting || revision === 0 || others.length === 0) return false
    const last = this.marks.get(Math.max(...this.marks.keys()))
    const isMissed = others.some((other) => last?.reports.has(other) === false && links()?.reachable(other) === true)
    const slowest = Math.max(0, ...Array.from(last?.reports.values() ?? [], ({ millis }) => millis))
    const own = last?.reports.get(node)
    const isUnconfirmed = this.hasDiffered && own !== undefined && !isLenient(own) && this.allowsLeniency()
    const isMixed = last !== undefined && this.conclusive(last.reports).size < last.reports.size
    if (isUnconfirmed || isMixed) return now() - this.ordered >= lookMillis
    if (now() - this.ordered < Math.max(isMissed ? patienceMillis : markMillis, rarity * slowest)) return false
    return isMissed || last?.own?.revision !== revision
  }

  /** The highest version that a member declares. 0 if it has declared none. */
  private versionOf(node: NodeId): number {
    if (node === this.port.node) return this.version
    const declaration = this.port.links()?.peer?.(node)?.declaration
    return declaration === undefined ? 0 : versionIn(declaration)
  }

  /** The version that this node knows and that is not in force. */
  versionChange(inForce: number): VersionChange | undefined {
    const { version } = this
    if (version <= inForce) return undefined
    const waitsFor = this.port.members().map(({ node }) => node).filter((node) => this.versionOf(node) < version)
    const problem = this.migrationProblem
    return { version, waitsFor, ...(problem !== undefined && { problem }) }
  }
}

/** Starts to check a replica. Ends with the Scope. */
export const oversee = <S, C, R>(
  machine: Machine<S, C, R>,
  port: Port<S>
): Effect.Effect<DivergenceCheck<S, C, R>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const divergenceCheck = new DivergenceCheck(
      machine,
      port,
      yield* Microtask.queue<Captured<S>>({ capacity: 1, strategy: "sliding" }),
      yield* CurrentProblems
    )
    yield* Microtask.forkScoped(divergenceCheck.digesting)
    yield* Microtask.forkScoped(divergenceCheck.looking)
    return divergenceCheck
  })
