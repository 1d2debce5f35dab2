/**
 * The Schemas against which PBFT members check the states and results of a batch (`stateTypes.ts`). A signed batch has the same
 * bytes at all members, and so cannot have a mark. Its sequence has a short hash of the Schemas instead (`../sequences.ts`).
 *
 * A member looks that tag up among the releases that it has run. It believes the declarations of others only if more than f have
 * the tag, because a liar could otherwise make honest members check one batch in different ways.
 *
 * It must not stop at a tag that it cannot look up, because a liar can propose any tag. It guesses, from the declaration of a single
 * member if there is one, and shows the state only when a checkpoint has confirmed or replaced it (`../outcomes/Guesses.ts`).
 *
 * Synod 0.3.0 and 0.4.0 ignore tags, so no batch has one while a member runs such a version.
 *
 * @internal
 */
import * as Either from "effect/Either"
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { CodecError } from "../../../../network/Codec.js"
import { Batch, type Foreign, type Results } from "../batch.js"
import { isCheckedAt, maxSchemaTag, schemaTagAt } from "../sequences.js"
import { hasFailedCheck, summarizeFailures } from "../values/check.js"
import { type BatchReader, cached } from "./BatchReader.js"
import { parse } from "./descriptions.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import type { Tagging } from "./layout.js"

/** True for commands that are checked against a Schema which their sequence does not name. */
export const isUntagged = (batch: Batch<unknown>, sequence: number): boolean =>
  batch.size > 0 && isCheckedAt(sequence) && schemaTagAt(sequence) === 0

/** Executes a batch. With `keepsBefore`, it must leave the earlier state unchanged. */
type Run<C, A> = (batch: Batch<C>, keepsBefore: boolean) => A

interface Executed<A> {
  readonly applied: A
  /** True if some member may have to guess the outcome, so that callers must wait for the next checkpoint. */
  readonly isGuess: boolean
}

const under = <C>(batch: Batch<C>, foreign: Foreign<C> | undefined): Batch<C> =>
  foreign === undefined ? batch : new Batch(batch.size, batch.bytes, foreign.decode, foreign)

export class SchemaTags<S, C, R> implements Tagging {
  declarations: Tagging["declarations"] = () => []
  private readonly tags = new Map<string, number>()
  /** What any member has declared since this node started, by tag. */
  private readonly heard = new Map<string, string>()

  constructor(
    private readonly known: KnownSchemas<S, C, R>,
    private readonly reader: BatchReader<S, C, R>,
    private readonly faults: number
  ) {}

  hear(declaration: string): void {
    cached(this.heard, String(this.tagOf(declaration)), () => declaration)
  }

  /** The tag for the next batch of this node: that of the narrowest member, and among equals one that the others know. */
  next(): number {
    const [own, declared] = [this.tagOf(this.known.text), this.declared]
    const usable = declared.filter((text) => this.tagOf(text) !== own && this.textOf(this.tagOf(text)) !== undefined)
    if (usable.length === 0) return own
    const positionOf = (tag: number) => this.known.texts.findIndex((text) => this.tagOf(text) === tag)
    const isBetterKnown = (tag: number) =>
      positionOf(tag) < 0 ? declared.every((text) => this.tagOf(text) !== own) : positionOf(tag) < positionOf(own)
    const chosen = this.narrowestOf(usable) ??
      usable.find((text) => isBetterKnown(this.tagOf(text)) && this.reader.isEquivalent(text))
    return chosen === undefined ? own : this.tagOf(chosen)
  }

  /** The Schemas that a sequence names, if this node knows them and they are not its own. */
  foreignAt(sequence: number): Foreign<C> | undefined {
    const tag = schemaTagAt(sequence)
    const text = tag === 0 || tag === this.tagOf(this.known.text) ? undefined : this.textOf(tag)
    return text === undefined ? undefined : this.reader.checkedUnder(text)
  }

  /** Executes a batch under the Schemas that its sequence names. */
  execute<A extends { readonly result: Results<R> }>(batch: Batch<C>, sequence: number, run: Run<C, A>): Executed<A> {
    const [tag, own] = [schemaTagAt(sequence), this.tagOf(this.known.text)]
    if (isUntagged(batch, sequence)) return this.executeUntagged(batch, run)
    if (batch.size === 0 || tag === 0) return { applied: run(batch, false), isGuess: false }
    const others = this.declared.filter((text) => this.tagOf(text) !== own).length
    const [isKnown, isInDeploy] = [tag === own || this.textOf(tag) !== undefined, tag !== own || others > 0]
    const applied = run(under(batch, isKnown ? this.foreignAt(sequence) : this.guess(tag, others)), isInDeploy)
    summarizeFailures(applied.result.results)
    // members that only believe the tag would guess after a kill, and could together execute a command that has failed
    return { applied, isGuess: !isKnown || (isInDeploy && applied.result.results.some(hasFailedCheck)) }
  }

  /** The likeliest Schemas of an unknown tag. `others` is the number of members that have other Schemas than this one. */
  private guess(tag: number, others: number): Foreign<C> | undefined {
    const text = this.heard.get(String(tag))
    if (text !== undefined && this.narrowestOf([text]) !== undefined) return this.reader.checkedUnder(text)
    // in a deploy, an unknown Schema may accept what this one refuses
    return others > this.faults ? this.reader.checkedUnderWider() : undefined
  }

  /** The outcome is certain if no release that this node knows of would fail a check. */
  private executeUntagged<A extends { readonly result: Results<R> }>(batch: Batch<C>, run: Run<C, A>): Executed<A> {
    const others = [...this.known.texts, ...this.declared].filter((text) => this.hasOtherState(text))
    if (others.length === 0) return { applied: run(batch, false), isGuess: false }
    const narrowest = this.narrowestOf(others)
    const strict = run(under(batch, narrowest === undefined ? undefined : this.reader.checkedUnder(narrowest)), true)
    const isGuess = strict.result.results.some(hasFailedCheck)
    const isStrict = narrowest === undefined || (isGuess && this.isBelieved(this.tagOf(narrowest)))
    return { applied: isStrict ? strict : run(batch, true), isGuess }
  }

  /**
   * Throws `CodecError` if this release must not start on these data. `previous` is the release that has written them, and
   * `hasUntagged` says that it has left commands without a tag after the last checkpoint.
   */
  assertStartable(previous: string | undefined, hasUntagged: boolean): void {
    const refuse = (reason: string): never => {
      throw new CodecError({ reason, offset: -1 })
    }
    const twins = this.known.texts.filter((text) => this.tagOf(text) === this.tagOf(this.known.text))
    if (this.narrowestOf(twins) !== undefined) refuse(sameTag)
    if (hasUntagged && previous !== undefined && this.hasOtherState(previous)) refuse(untaggedReplay)
  }

  private get declared(): ReadonlyArray<string> {
    return this.declarations().map(([, text]) => text)
  }

  private hasOtherState(text: string): boolean {
    const other = this.reader.checkedUnder(text)?.stateAt?.(1)
    return other !== undefined && (other._tag === "Wider" || other.check !== undefined)
  }

  private narrowestOf(texts: ReadonlyArray<string>): string | undefined {
    return this.reader.narrowestTypes(texts.map((text) => [text, text]), 1)?.text
  }

  private isBelieved(tag: number): boolean {
    return this.declared.filter((text) => this.tagOf(text) === tag).length > this.faults
  }

  /** A release with this tag that the node has run, or that more than f members declare. */
  private textOf(tag: number): string | undefined {
    const hasTag = (text: string) => this.tagOf(text) === tag
    const { declared } = this
    // a liar can declare other Schemas that have the tag of honest members
    const isVouched = (text: string) =>
      declared.filter((other) => hasTag(other) && typesIn(other) === typesIn(text)).length > this.faults
    return this.known.texts.findLast(hasTag) ?? declared.find((text) => tag !== 0 && hasTag(text) && isVouched(text))
  }

  /** A declaration that was too long to be sent has no tag. */
  private tagOf(text: string): number {
    const hashed = () => weightOf(typesIn(text)) % maxSchemaTag + 1
    return cached(this.tags, text, () => Either.getOrElse(Either.try(hashed), () => 0))
  }
}

const typesIn = (text: string): string => {
  const { result, state } = parse(text)
  return `${state} ${result}`
}

/** It happens to one edit in 4,095. */
const sameTag = "by chance, the Schemas of the state and the result have the same short hash as earlier ones, so the " +
  "members could not tell them apart. Change one a little, for example by one more member at the end of a union"

const untaggedReplay =
  "the Schema of the state accepts other values than before, and this node must execute commands " +
  "again that were proposed while a member had Synod 0.4.0 or earlier. Those do not say which Schema has checked " +
  "them, so one that has failed might now succeed, or the reverse. Nothing was changed. First give all members this " +
  "version of Synod with the earlier Schemas. Then deploy the new Schemas node by node, with clean stops"
