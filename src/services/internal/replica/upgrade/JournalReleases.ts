/**
 * The releases under which a node has had the batches of its journal. A signed batch cannot name the Schema that checks it
 * (`stateTypes.ts`), so a PBFT member takes that from its own journal: a command that has failed there must fail in each replay.
 *
 * @internal
 */
export class JournalReleases {
  /** The texts of the releases that have run, in their order, as far as the journal is read. */
  private readonly texts: Array<string> = []
  private readonly firstOf = new WeakMap<object, number>()

  /** The following records were written under this text. */
  follows(text: string): void {
    if (this.texts.at(-1) !== text) this.texts.push(text)
  }

  /** Call it for each batch that is read from the journal. */
  note<A extends object>(batch: A): A {
    this.firstOf.set(batch, Math.max(0, this.texts.length - 1))
    return batch
  }

  /** The texts of the releases that have had a batch. A batch that has arrived since the start has none. */
  of(batch: object): ReadonlyArray<string> {
    return this.texts.slice(this.firstOf.get(batch) ?? this.texts.length)
  }
}
