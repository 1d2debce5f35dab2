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
 * | meets a command of the other release, after a kill or while it catches up | `assertExecutable` |
 * | is a PBFT member with commands after its checkpoint | `assertReplayable`. A liar can name any release in a batch |
 *
 * @internal
 */
import { Buffer } from "node:buffer"
import { bytesOf } from "../../../../codec/bytes.js"
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { type ClassEdit, classEditsOf, hasRecordInClass } from "../../../../codec/translation/classChecks.js"
import { edition } from "../../../../edition/Schemas.js"
import { CodecError } from "../../../../network/Codec.js"
import { acceptance, acceptedTokens } from "../../../../node/internal/identity/policy.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { OtherConstructors } from "../batch.js"
import { versionIn } from "../divergence/messages.js"
import type { Logged } from "../recovery.js"
import { cached } from "./cached.js"
import { nodeOf, relationOf, type Stored } from "./edits.js"

/** The edits between two releases, in both directions, so that a node which goes back finds the same ones. */
export const classEditsBetween = (one: Stored, other: Stored): ReadonlyArray<ClassEdit> => [
  ...classEditsOf(relationOf(one, other)),
  ...classEditsOf(relationOf(other, one))
]

/** It names the edits, so a token that stays in the environment accepts no other ones. */
const tokenOf = (machine: string, edits: ReadonlyArray<ClassEdit>): string => {
  const weights = new Set(edits.map(({ after, before }) => weightOf(`${before} ${after}`)))
  return `${encodeURIComponent(machine)}@classes-${[...weights].reduce((sum, one) => sum + one).toString(36)}`
}

/** Says why these edits matter, and how to deploy them. */
export const classAdvice = (machine: string, edits: ReadonlyArray<ClassEdit>, isSigned: boolean): string => {
  const byVersion = isSigned
    ? ""
    : ", or raise `version` and let `apply` behave as before while the lower one is in force"
  return "The constructor of a class runs in `apply`, so the two releases could execute a command in different ways. " +
    `Stop all nodes cleanly before you start them with the other release${byVersion}. Only if \`apply\` never catches ` +
    `the error of a constructor, and tests no value with these Schemas, you can instead start the nodes with ` +
    `${acceptance}=${tokenOf(machine, edits)}`
}

/** True if a constructor in `apply` would drop a key `__proto__` that the release with `written` has kept. */
export const dropsProtoKey = (written: Stored, own: Stored): boolean =>
  edition === 3 && hasRecordInClass(nodeOf(own)) &&
  classEditsOf(relationOf(written, own)).some(({ kind }) => kind === "class")

const protoKey = Buffer.from(bytesOf((writer) => writer.string("__proto__")))

/** Takes the bytes of a state. Another string with that text is refused too, which is rare and loses nothing. */
export const assertNoProtoKey = (state: Uint8Array): void => {
  if (!Buffer.from(state.buffer, state.byteOffset, state.length).includes(protoKey)) return
  const reason = "state: a struct has become a class, and the state has the string `__proto__`. The constructors of " +
    "Effect 3 drop a record's key of that name. Nothing was changed. Remove or rename it with the earlier release first"
  throw new CodecError({ reason, offset: -1 })
}

interface Port {
  readonly machine: string
  /** The highest version of this release. */
  readonly version: number
  readonly isSigned: boolean
  /** The releases that the data of this node have had. */
  readonly texts: () => ReadonlyArray<string>
  /** Those that this release has replaced in its journal. */
  readonly predecessors: () => ReadonlyArray<string>
  readonly constructorsUnder: (text: string, version: number) => OtherConstructors | undefined
}

export class ClassGuard {
  private gone: ReadonlySet<string> = new Set()
  private hasChanged: boolean | undefined
  private readonly shunned = new Map<string, boolean>()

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
   * True if this node must ignore a member. One that was cut off while all others were stopped never starts, and so passes no gate.
   * Only a node that has come from the other release ignores it. Any other node may be next in a deploy whose token it lacks.
   */
  shuns(member: string, declaration: string | undefined): boolean {
    this.hasChanged ??= this.port.predecessors().some((text) => this.differsFrom(text))
    return this.hasChanged && declaration !== undefined &&
      cached(this.shunned, declaration, () => this.refusalAt(member, declaration) !== undefined)
  }

  /** Throws `NodeHalted` if this release must not execute a batch of a release with these constructors. */
  assertExecutable(index: number, inForce: number, constructors: OtherConstructors | undefined): void {
    const { isSigned, machine, version } = this.port
    if (constructors === undefined || isSigned || inForce < version) return
    const refusal = this.refusalOf(`the commands at log index ${index} ${unfinished}`, constructors)
    if (refusal !== undefined) throw new NodeHalted({ detail: `machine ${machine}: ${refusal}` })
  }

  /** Throws `CodecError` if this release must not execute the commands that the release `previous` has left after a checkpoint. */
  assertReplayable(previous: string): void {
    const reason = this.refusalOf(`the commands after the last checkpoint ${unfinished}`, this.under(previous))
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

  private under(text: string): OtherConstructors | undefined {
    const { constructorsUnder, isSigned, version } = this.port
    return constructorsUnder(text, isSigned ? 1 : version)
  }

  private refusalOf(problem: string, constructors: OtherConstructors | undefined): string | undefined {
    const [{ isSigned, machine }, edits] = [this.port, constructors?.classEdits ?? []]
    if (edits.length === 0 || acceptedTokens().includes(tokenOf(machine, edits))) return undefined
    return `${problem}. ${edits[0]!.message} Nothing was lost: start this node with that release. ${
      classAdvice(machine, edits, isSigned)
    }`
  }
}

const unfinished = "come from a release whose classes accept other values, and no snapshot of this node covers them"
