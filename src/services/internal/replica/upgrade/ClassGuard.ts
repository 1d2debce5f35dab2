/**
 * Keeps two releases from executing the same command if the constructors of their classes accept different values.
 *
 * `apply` calls those constructors, so such an edit changes `apply`. The votes of `../outcomes/constructors.ts` see that only if
 * `apply` lets the error through. If it catches the error, both releases report a success, and their states differ. So the edit needs
 * a new version, which makes `apply` responsible for the old behaviour, or a clean stop of all nodes, or the word of an operator.
 *
 * | a node | is refused by |
 * |---|---|
 * | starts beside a member with the other release | `DropGate`, with `refusalAt` |
 * | was cut off while the others were stopped | the others, which ignore it (`shuns`) |
 * | meets a command of the other release | `assertExecutable` |
 * | gets a new release after a kill | `assertReplayable`. PBFT has only this, because a liar can name any release in a batch |
 *
 * Nodes that still run the earlier release have neither the token nor the version. So the stamp of each batch (`../sequences.ts`)
 * either allows all releases to execute it, or has the highest version of its proposer.
 *
 * @internal
 */
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { type ClassEdit, classEditsOf } from "../../../../codec/translation/classChecks.js"
import { edition } from "../../../../edition/Schemas.js"
import { CodecError } from "../../../../network/Codec.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { Foreign, OtherConstructors } from "../batch.js"
import { versionIn } from "../divergence/messages.js"
import type { Logged } from "../recovery.js"
import { stampAt, stamps } from "../sequences.js"
import { parse } from "./descriptions.js"
import { relationOf, type Stored } from "./edits.js"

/** The edits between two releases, in both directions, so that a node which goes back finds the same ones. */
export const classEditsBetween = (one: Stored, other: Stored): ReadonlyArray<ClassEdit> => [
  ...classEditsOf(relationOf(one, other)),
  ...classEditsOf(relationOf(other, one))
]

/** It names the edits, so a token that stays in the environment accepts no other ones. */
const tokenOf = (machine: string, edits: ReadonlyArray<ClassEdit>): string => {
  const weights = new Set(edits.map(({ after, before, path }) => weightOf(`${path} ${before} ${after}`)))
  return `${encodeURIComponent(machine)}@classes-${[...weights].reduce((sum, one) => sum + one).toString(36)}`
}

/** Says why these edits matter, and how to deploy them. */
export const classAdvice = (machine: string, edits: ReadonlyArray<ClassEdit>, isSigned: boolean): string => {
  const byVersion = isSigned
    ? ""
    : ", or raise `version` and let `apply` behave as before while the lower one is in force"
  return "The constructor of a class runs in `apply`, so the two releases could execute a command in different ways. " +
    `Stop all nodes cleanly before you start them with the other release${byVersion}. Only if \`apply\` never catches ` +
    "the error of a constructor and tests no value with these Schemas, and callers send none of the new values until " +
    "all nodes have the release, you can instead start the nodes with " +
    `${acceptance}=${tokenOf(machine, edits)} (after a comma, if it has another token already)`
}

/** The stamp of a batch that a release with other classes may execute too. */
const forAll = stamps - 1

/** Stamps repeat, so two versions may have the same one. */
const stampOf = (version: number): number => (version - 1) % forAll

interface Port {
  readonly machine: string
  /** The highest version of this release. */
  readonly version: number
  readonly isSigned: boolean
  /** The releases that the data of this node have had. */
  readonly texts: () => ReadonlyArray<string>
  /** Those that this release has replaced in its journal. */
  readonly predecessors: () => ReadonlyArray<string>
  readonly warn: (warning: string) => void
  readonly constructorsUnder: (text: string, version: number) => OtherConstructors | undefined
}

interface Proposing {
  readonly inForce: number
  /** The declarations of the members with other Schemas. */
  readonly declared: () => ReadonlyArray<string>
  /** True if a member has not connected yet. */
  readonly hasUnmet: () => boolean
  readonly mark: () => Pick<Foreign<unknown>, "typesAt"> | undefined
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

  /** True if the release of this text has other class constructors than the highest version of this one. */
  differsFrom(text: string): boolean {
    return (this.under(text)?.classEdits.length ?? 0) > 0
  }

  /** Why a node that starts must not join a member with this declaration. Of two versions, the higher one has the old behaviour too. */
  refusalAt(member: string, declaration: string): string | undefined {
    const { isSigned, version } = this.port
    if (this.gone.has(member) || (!isSigned && versionIn(declaration) !== version)) return undefined
    return this.refusalOf(`${member} runs a release whose classes accept other values`, this.under(declaration))
  }

  /**
   * True if this node must ignore the sender of a message, because that has missed the stop of all nodes and still runs the earlier
   * release. Any other member with other classes has passed its gate, and so has a token.
   */
  shuns(member: string, declaration: string | undefined): boolean {
    const { machine, predecessors, warn } = this.port
    const editsUnder = (text: string) => this.under(text)?.classEdits ?? []
    this.pastEdits ??= predecessors().filter((text) => this.differsFrom(text)).map((text) =>
      tokenOf(machine, editsUnder(text))
    )
    if (this.pastEdits.length === 0 || declaration === undefined || this.agreed.has(member)) return false
    if (this.refusalAt(member, declaration) === undefined) return !this.agreed.add(member)
    if (!this.pastEdits.includes(tokenOf(machine, editsUnder(declaration)))) return false
    warn(`this node ignores ${member}, whose release has the earlier classes. Give it the release of this node`)
    return true
  }

  /** The stamp for the next batch of this node. */
  stamp({ declared, hasUnmet, inForce, mark }: Proposing): number {
    const { texts, version } = this.port
    const isAccepted = (text: string) => this.differsFrom(text) && this.isAccepted(this.under(text))
    const mayAccept = this.tokens.length > 0 || edition === 4
    if (mayAccept && [...declared(), ...hasUnmet() ? texts() : []].some(isAccepted)) return forAll
    if (this.hasStampOf(inForce)) return forAll
    // a batch with the mark of a narrower member counts as one of that member
    return stampOf(inForce < version && mark()?.typesAt?.(inForce)?.constructors !== undefined ? inForce : version)
  }

  /** True if this release may execute the same commands as that of this text, while a version is in force. */
  admits(text: string, inForce: number): boolean {
    return inForce < this.port.version || this.isAccepted(this.under(text))
  }

  /** Throws `NodeHalted` if this release must not execute a batch of a release with these constructors. */
  assertExecutable(
    index: number,
    sequence: number,
    inForce: number,
    constructors: OtherConstructors | undefined
  ): void {
    const { isSigned, machine, version } = this.port
    if (constructors === undefined || isSigned || this.hasStampOf(inForce)) return
    // of two versions, the higher one has the old behaviour too. Synod 0.4.0 makes no stamps
    if ((stampAt(sequence) ?? stampOf(inForce)) !== stampOf(version)) return
    const refusal = this.refusalOf(`the commands at log index ${index} ${unfinished}`, constructors)
    if (refusal !== undefined) throw new NodeHalted({ detail: `machine ${machine}: ${refusal}` })
  }

  /**
   * Throws `CodecError` if this release must not execute the commands that the release `previous` has left. A higher version is no
   * excuse: its `apply` imitates the release before it, and a node that was down may have missed that one.
   */
  assertReplayable(previous: string): void {
    const version = parse(previous).migrations.at(-1)?.[0] ?? 1
    const problem = `the last commands of this node ${unfinished}, as after a kill`
    const reason = this.refusalOf(problem, this.port.constructorsUnder(previous, version))
    if (reason !== undefined) throw new CodecError({ reason, offset: -1 })
  }

  /** Cuts the commands of other classes from a log, as far as a snapshot covers them. A member that is behind then gets the snapshot. */
  withoutCovered<L extends Logged["log"]>(log: L, covered: number): L {
    const { texts, version } = this.port
    if (!texts().some((text) => this.differsFrom(text))) return log
    for (let index = Math.min(covered, log.last); index > log.floor; index--) {
      const edits = log.at(index)?.command?.foreign?.typesAt?.(version)?.constructors?.classEdits ?? []
      if (edits.length > 0) return log.compactTo(index) as L // a log keeps its type
    }
    return log
  }

  /** True if a lower version is in force, and stamps cannot tell it from that of this release. */
  private hasStampOf(inForce: number): boolean {
    return inForce < this.port.version && stampOf(inForce) === stampOf(this.port.version)
  }

  private under(text: string): OtherConstructors | undefined {
    const { constructorsUnder, isSigned, version } = this.port
    return constructorsUnder(text, isSigned ? 1 : version)
  }

  private isAccepted(constructors: OtherConstructors | undefined): boolean {
    const edits = constructors?.classEdits ?? []
    return edits.every(({ kind }) => kind === "date" && edition === 4) ||
      this.tokens.includes(tokenOf(this.port.machine, edits))
  }

  private refusalOf(problem: string, constructors: OtherConstructors | undefined): string | undefined {
    if (constructors === undefined || this.isAccepted(constructors)) return undefined
    const [{ isSigned, machine }, edits] = [this.port, constructors.classEdits]
    return `${problem}. ${edits[0]!.message} Nothing was lost: give this node the release that has the other Schema. ${
      classAdvice(machine, edits, isSigned)
    }`
  }
}

const unfinished = "come from a release whose classes accept other values, and no snapshot of this node covers them"
