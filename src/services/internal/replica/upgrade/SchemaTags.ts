/**
 * The Schema against which PBFT members check the states of a batch (`stateTypes.ts`). A signed batch has the same bytes at all
 * members, and so cannot have a mark. Its sequence has a short hash of the Schema instead (`../sequences.ts`).
 *
 * A member looks that tag up among the releases that it has run. It believes the declarations of others only if more than f have
 * the tag, because a liar could otherwise make honest members check one batch in different ways.
 *
 * @internal
 */
import * as Either from "effect/Either"
import { weightOf } from "../../../../codec/conformance/keyLosses.js"
import { Batch } from "../batch.js"
import { maxSchemaTag, schemaTagAt } from "../sequences.js"
import { type BatchReader, cached } from "./BatchReader.js"
import { parse } from "./descriptions.js"
import type { KnownSchemas } from "./KnownSchemas.js"

export class SchemaTags<S, C, R> {
  /** Returns the members that have other Schemas, with their declarations. The client of the node sets it. */
  declarations: () => ReadonlyArray<readonly [node: unknown, declaration: string]> = () => []
  private readonly tags = new Map<string, number>()

  constructor(
    private readonly known: KnownSchemas<S, C, R>,
    private readonly reader: BatchReader<S, C, R>,
    private readonly faults: number
  ) {}

  /** The tag for the next batch of this node: that of the narrowest member whose release this node has run too. */
  next(): number {
    const familiar = this.declarations().filter(([, text]) => this.ownTextOf(this.tagOf(text)) !== undefined)
    return this.tagOf(this.reader.narrowestTypes(familiar, 1)?.text ?? this.known.text)
  }

  /** Returns the batch with the Schema that its sequence names. */
  resolve(batch: Batch<C>, sequence: number): Batch<C> {
    const tag = schemaTagAt(sequence)
    if (batch.size === 0 || tag === 0 || tag === this.tagOf(this.known.text)) return batch
    const declared = this.declarations().map(([, text]) => text).filter((text) => this.tagOf(text) === tag)
    const text = this.ownTextOf(tag) ??
      declared.find((one) => declared.filter((other) => other === one).length > this.faults)
    const foreign = text === undefined ? undefined : this.reader.checkedUnder(text)
    return foreign === undefined ? batch : new Batch(batch.size, batch.bytes, foreign.decode, foreign)
  }

  private ownTextOf(tag: number): string | undefined {
    return this.known.texts.findLast((text) => this.tagOf(text) === tag)
  }

  /** A declaration that was too long to be sent has no tag. */
  private tagOf(text: string): number {
    const hashed = () => weightOf(parse(text).state) % maxSchemaTag + 1
    return cached(this.tags, text, () => Either.getOrElse(Either.try(hashed), () => 0))
  }
}
