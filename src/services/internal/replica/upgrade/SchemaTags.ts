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
import { CodecError } from "../../../../network/Codec.js"
import { Batch, type Foreign } from "../batch.js"
import { maxSchemaTag, schemaTagAt } from "../sequences.js"
import { type BatchReader, cached } from "./BatchReader.js"
import { parse } from "./descriptions.js"
import type { KnownSchemas } from "./KnownSchemas.js"
import type { Tagging } from "./layout.js"

export class SchemaTags<S, C, R> implements Tagging {
  declarations: Tagging["declarations"] = () => []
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
    const foreign = this.foreignOf(tag)
    return foreign === undefined ? batch : new Batch(batch.size, batch.bytes, foreign.decode, foreign)
  }

  private foreignOf(tag: number): Foreign<C> | undefined {
    const others = this.declarations().map(([, text]) => text).filter((text) =>
      this.tagOf(text) !== this.tagOf(this.known.text)
    )
    const isBelieved = (text: string) => others.filter((other) => other === text).length > this.faults
    const text = this.ownTextOf(tag) ?? others.find((one) => this.tagOf(one) === tag && isBelieved(one))
    if (text !== undefined) return this.reader.checkedUnder(text)
    // the Schema is unknown, and may accept what this one refuses
    return others.length > this.faults ? this.reader.checkedUnderWider() : undefined
  }

  /** Throws `CodecError` if a narrower release of these data has the tag of this one, which happens to one edit in 4,095. */
  assertDistinct(): void {
    const twins = this.known.texts.filter((text) => this.tagOf(text) === this.tagOf(this.known.text))
    if (this.reader.narrowestTypes(twins.map((text) => [text, text]), 1) === undefined) return
    const reason =
      "by chance, the Schema of the state has the same short hash as an earlier one, so the members could " +
      "not tell them apart. Change it a little, for example by one more member at the end of a union"
    throw new CodecError({ reason, offset: -1 })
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
