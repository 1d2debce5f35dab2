/**
 * The Schemas against which PBFT members check the states and results of a batch (`stateTypes.ts`). A signed batch has the same
 * bytes at all members, and so cannot have a mark. Its sequence has a short hash of the Schemas instead (`../sequences.ts`).
 *
 * A member looks that tag up among the releases that it has run. It believes the declarations of others only if more than f have
 * the tag, because a liar could otherwise make honest members check one batch in different ways.
 *
 * A liar can propose any tag, so outside of a deploy a member does not stop at one that it cannot look up. It guesses, from the declaration of a single
 * member if there is one, and shows the state only when a checkpoint has confirmed or replaced it (`../outcomes/Guesses.ts`).
 *
 * A journal may have checked batches without a tag, from Synod 0.3.0 and 0.4.0.
 *
 * @internal
 */
import * as Result from "effect/Result"
import { CodecError } from "../../../../../network/Codec.js"
import { weightOf } from "../../../../../network/codec/conformance/keyLosses.js"
import { acceptance, acceptedTokens } from "../../../../../node/internal/identity/policy.js"
import { Batch, type Foreign, Invalid, type Results } from "../batch.js"
import { isCheckedAt, maxSchemaTag, schemaTagAt } from "../sequences.js"
import { summarizeFailures } from "../values/check.js"
import type { BatchReader } from "./BatchReader.js"
import { cached } from "./cached.js"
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
  /** True if the others may have another outcome, so that callers must wait for the next checkpoint. */
  readonly isGuess: boolean
  /**
   * True if a command has failed in a deploy. Members that only believe the tag would have to guess after a kill, and could together
   * execute the command. So the log must record the outcome.
   */
  readonly needsVote?: boolean
}

const hasFailure = ({ result }: { readonly result: Results<unknown> }): boolean =>
  result.results.some((one) => one instanceof Invalid)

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

  /**
   * The tag for the next batch of this node: that of the narrowest Schemas that more than f members have, so that even a member
   * without data knows them. Among equivalent ones it prefers the oldest, which the most members have run.
   */
  next(): number {
    const [own, declared] = [this.tagOf(this.known.text), this.declared]
    const common = declared.filter((text) => this.tagOf(text) !== own && this.isBelieved(text))
    if (common.length === 0) return own
    const isRare = declared.filter((text) => this.tagOf(text) === own).length < this.faults
    const positionOf = (tag: number) => this.known.texts.findIndex((text) => this.tagOf(text) === tag)
    const isOlder = (text: string) =>
      positionOf(this.tagOf(text)) >= 0 && positionOf(this.tagOf(text)) < positionOf(own)
    const chosen = this.narrowestOf(common) ??
      common.find((text) => isRare || (isOlder(text) && this.reader.isEquivalent(text)))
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
    return { applied, isGuess: !isKnown, needsVote: isKnown && isInDeploy && hasFailure(applied) }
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
    const others = [...this.known.texts, ...this.declared].filter((text) => this.hasOtherTypes(text))
    if (others.length === 0) return { applied: run(batch, false), isGuess: false }
    const narrowest = this.narrowestOf(others)
    const strict = run(under(batch, narrowest === undefined ? undefined : this.reader.checkedUnder(narrowest)), true)
    const isGuess = hasFailure(strict)
    const isStrict = narrowest === undefined ||
      (isGuess && this.declared.some((text) => this.tagOf(text) === this.tagOf(narrowest) && this.isBelieved(text)))
    return { applied: isStrict ? strict : run(batch, true), isGuess }
  }

  /**
   * Throws `CodecError` if this release must not start on these data. `previous` is the release that has written them, and
   * `hasUntagged` says that it has left commands without a tag after the last checkpoint, or has stopped while more could come.
   */
  assertStartable(machine: string, previous: string | undefined, hasUntagged: boolean): void {
    const refuse = (reason: string): never => {
      throw new CodecError({ reason, offset: -1 })
    }
    const twins = this.known.texts.filter((text) => this.tagOf(text) === this.tagOf(this.known.text))
    if (this.narrowestOf(twins) !== undefined) refuse(sameTag)
    if (!hasUntagged || previous === undefined || !this.hasOtherTypes(previous)) return
    const token = `${encodeURIComponent(machine)}@untagged-${this.tagOf(previous)}-${this.tagOf(this.known.text)}`
    if (!acceptedTokens().includes(token)) refuse(`${untaggedReplay} ${acceptance}=${token}`)
  }

  private get declared(): ReadonlyArray<string> {
    return this.declarations().map(([, text]) => text)
  }

  private hasOtherTypes(text: string): boolean {
    return this.reader.checkedUnder(text)?.typesAt?.(1) !== undefined
  }

  private narrowestOf(texts: ReadonlyArray<string>): string | undefined {
    return this.reader.narrowestTypes(texts.map((text) => [text, text]), 1)?.text
  }

  /** True if more than f members declare these Schemas. A liar can declare others that have the same tag. */
  private isBelieved(text: string): boolean {
    const tag = this.tagOf(text)
    const isAlike = (other: string) => other === text || (this.tagOf(other) === tag && typesIn(other) === typesIn(text))
    return tag !== 0 && this.declared.filter(isAlike).length > this.faults
  }

  /** A release with this tag that the node has run, or believes. */
  private textOf(tag: number): string | undefined {
    const hasTag = (text: string) => this.tagOf(text) === tag
    return this.known.texts.findLast(hasTag) ?? this.declared.find((text) => hasTag(text) && this.isBelieved(text))
  }

  /** A declaration that was too long to be sent has no tag. */
  private tagOf(text: string): number {
    const hashed = () => weightOf(typesIn(text)) % maxSchemaTag + 1
    return cached(this.tags, text, () => Result.getOrElse(Result.try(hashed), () => 0))
  }
}

const typesIn = (text: string): string => {
  const { result, state } = parse(text)
  return `${state} ${result}`
}

export const unreadableCheckpoint = ({ reason }: CodecError): string =>
  `the checkpoint has a value that the Schemas of this node lack (${reason}), so a command was proposed under a wider ` +
  "Schema of the state or the result. Nothing was lost. Start this node with the Schemas of the others"

/** It happens to one edit in 4,095. */
const sameTag = "by chance, the Schemas of the state and the result have the same short hash as earlier ones, so the " +
  "members could not tell them apart. Add one more member at the end of a union, such as a literal that you never use"

const untaggedReplay =
  "the Schemas accept other values than before, and the journal may have commands of Synod 0.4.0 or earlier. " +
  "Commands from that time do not say which Schemas have checked them, so one that has failed might now " +
  "succeed, or the reverse. Nothing was changed. First give all members this version of Synod with the earlier Schemas. " +
  "Then deploy the new Schemas node by node, with clean stops. Only if the cluster has stalled between two releases, " +
  "give all members one of them, and accept that risk with"
