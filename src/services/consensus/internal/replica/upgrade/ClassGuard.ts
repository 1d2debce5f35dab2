/**
 * Keeps two releases from executing the same command if the constructors of their classes accept different values.
 *
 * `apply` calls those constructors, so such an edit changes `apply`. The votes of `../outcomes/constructors.ts` see that only if
 * `apply` lets the error through. If it catches the error, both releases report a success, and their states differ. So the edit needs
 * a migration, which keeps the earlier classes until its version is in force, or a clean stop of all nodes, or the word of an operator.
 * A higher version alone is not enough: its `apply` imitates one earlier release, and nothing says which.
 *
 * | a node | is refused by |
 * |---|---|
 * | starts beside a member with the other release | `ReleaseGate`, with `refusalAt` |
 * | was cut off while the others were stopped | the others, which ignore it (`shuns`) |
 * | meets a command of the other release | `assertExecutable` |
 * | gets a new release after a kill | `assertReplayable`. PBFT has only this, because a liar can name any release in a batch |
 *
 * Nodes that still run the earlier release lack the token. So a node that has it gives its batches a stamp (`../sequences.ts`), which
 * allows all releases to execute them.
 *
 * @internal
 */
import { CodecError } from "../../../../../network/Codec.js"
import { weightOf } from "../../../../../network/codec/conformance/keyLosses.js"
import type { ClassEdit } from "../../../../../network/codec/translation/classChecks.js"
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../../node/NodeError.js"
import type { OtherConstructors } from "../batch.js"
import type { Logged } from "../recovery.js"
import { stampAt } from "../sequences.js"

/** It names the edits, so a token that stays in the environment accepts no other ones. */
const tokenOf = (machine: string, edits: ReadonlyArray<ClassEdit>): string => {
  const weights = new Set(edits.map(({ after, before, path }) => weightOf(`${path} ${before} ${after}`)))
  return `${encodeURIComponent(machine)}@classes-${[...weights].reduce((sum, one) => sum + one).toString(36)}`
}

/** Says why these edits matter, and how to deploy them. */
export const classAdvice = (machine: string, edits: ReadonlyArray<ClassEdit>, isSigned: boolean): string =>
  "The constructor of a class runs in `apply`, so the two releases could execute a command in different ways. " +
  `Stop all nodes cleanly before you start them with the other release${
    isSigned ? "" : ", or declare a `migration` from the release that the nodes have now"
  }. Only if both releases execute each command of the deploy in the same way, for example because callers send none ` +
  "of the new values, you can instead start the nodes with " +
  `${acceptance}=${tokenOf(machine, edits)} (after a comma, if it has another token already)`

/** The stamp of a batch that a release with other classes may execute too. */
const forAll = 1

interface Port {
  readonly machine: string
  readonly isSigned: boolean
  /** The releases that the data of this node have had. */
  readonly texts: () => ReadonlyArray<string>
  /** Those that this release has replaced in its journal. */
  readonly predecessors: () => ReadonlyArray<string>
  readonly warn: (warning: string) => void
  /** The edits between this release and that of a text. */
  readonly editsUnder: (text: string) => ReadonlyArray<ClassEdit>
}

export class ClassGuard {
  private gone: ReadonlySet<string> = new Set()
  private readonly tokens = acceptedTokens()
  /** The tokens of the edits that have led to this release. */
  private pastEdits: ReadonlyArray<string> | undefined
  /** The members that have had the classes of this release since it started. */
  private readonly agreed = new Set<string>()

  constructor(private readonly port: Port) {}

  /** A shared log lists a killed node for a while after each start, although these are known not to run. */
  noteGone(members: ReadonlySet<string>): void {
    this.gone = members
  }

  /** True if the release of this text has other class constructors than this one. */
  differsFrom(text: string): boolean {
    return this.port.editsUnder(text).length > 0
  }

  /** Why a node that starts must not join a member with this declaration. */
  refusalAt(member: string, declaration: string): string | undefined {
    if (this.gone.has(member)) return undefined
    const problem = `${member} runs a release whose classes accept other values`
    return this.refusalOf(problem, this.port.editsUnder(declaration), `the release of ${member}`)
  }

  /**
   * True if this node must ignore the sender of a message, because that has missed the stop of all nodes and still runs the earlier
   * release. Any other member with other classes has passed its gate, and so has a token.
   */
  shuns(member: string, declaration: string | undefined): boolean {
    const { editsUnder, machine, predecessors, warn } = this.port
    this.pastEdits ??= predecessors().filter((text) => this.differsFrom(text)).map((text) =>
      tokenOf(machine, editsUnder(text))
    )
    if (this.pastEdits.length === 0 || declaration === undefined || this.agreed.has(member)) return false
    if (this.refusalAt(member, declaration) === undefined) return !this.agreed.add(member)
    if (!this.pastEdits.includes(tokenOf(machine, editsUnder(declaration)))) return false
    warn(`this node ignores ${member}, whose release has the earlier classes. Give it the release of this node`)
    return true
  }

  /** The stamp for the next batch. `declared` are the releases of the members, and `hasUnmet` is true if one has not connected. */
  stamp(declared: () => ReadonlyArray<string>, hasUnmet: () => boolean): number {
    if (this.tokens.length === 0) return 0
    const others = [...declared(), ...hasUnmet() ? this.port.texts() : []]
    return others.some((text) => this.differsFrom(text) && this.admits(text)) ? forAll : 0
  }

  /** True if this release may execute the same commands as that of this text. */
  admits(text: string): boolean {
    return this.isAccepted(this.port.editsUnder(text))
  }

  /** Throws `NodeHalted` if this release must not execute a batch of a release with these constructors. */
  assertExecutable(index: number, sequence: number, constructors: OtherConstructors | undefined): void {
    const { isSigned, machine } = this.port
    if (constructors === undefined || isSigned || stampAt(sequence) === forAll) return
    const problem = `the commands at log index ${index} ${unfinished}`
    const refusal = this.refusalOf(problem, constructors.classEdits, "the release that has the other Schema")
    if (refusal !== undefined) throw new NodeHalted({ blames: "release", detail: `machine ${machine}: ${refusal}` })
  }

  /** Throws `CodecError` if this release must not execute the commands that the release `previous` has left. */
  assertReplayable(previous: string): void {
    const problem = `the last commands of this node ${unfinished}, as after a kill`
    const reason = this.refusalOf(problem, this.port.editsUnder(previous), "the release that it had before")
    if (reason === undefined) return
    const otherwise = "If the other nodes serve with the release that was refused here, move the folder of this " +
      "machine's journal out of the data folder instead. The node then copies their state"
    throw new CodecError({ reason: `${reason}. ${otherwise}`, offset: -1 })
  }

  /** Cuts the commands of other classes from a log, as far as a snapshot covers them. A member that is behind then gets the snapshot. */
  withoutCovered<L extends Logged["log"]>(log: L, covered: number, versions: ReadonlyArray<number>): L {
    if (!this.port.texts().some((text) => this.differsFrom(text))) return log
    for (let index = Math.min(covered, log.last); index > log.floor; index--) {
      const typesAt = log.at(index)?.command?.foreign?.typesAt
      const isOther = versions.some((version) => (typesAt?.(version)?.constructors?.classEdits.length ?? 0) > 0)
      if (isOther) return log.compactTo(index) as L // a log keeps its type
    }
    return log
  }

  private isAccepted(edits: ReadonlyArray<ClassEdit>): boolean {
    return edits.every(({ kind }) => kind === "date") ||
      this.tokens.includes(tokenOf(this.port.machine, edits))
  }

  private refusalOf(problem: string, edits: ReadonlyArray<ClassEdit>, release: string): string | undefined {
    if (this.isAccepted(edits)) return undefined
    const advice = classAdvice(this.port.machine, edits, this.port.isSigned)
    return `${problem}. ${edits[0]!.message} Nothing was lost: give this node ${release}. ${advice}`
  }
}

const unfinished = "come from a release whose classes accept other values, and no snapshot of this node covers them"
