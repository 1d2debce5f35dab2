/**
 * The Schemas under which the entries of a shared log were written. Each text is stored in a separate log, and
 * entries refer to it by its position there. It is stored again only if its release returns after one that has removed a field
 * of it. A text may also record the initial state (`../replica/upgrade/InitialState.ts`).
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Reader } from "../../../../network/Codec.js"
import { NodeHalted } from "../../../../node/NodeError.js"
import type { LogCompacted, LogError, LogOutcomeUnknown } from "../../SharedLogError.js"
import type { Layout } from "../replica/upgrade/layout.js"
import type { Log } from "./types.js"

/** Reads a value that this node or another one wrote. */
export type Read<A> = (reader: Reader) => A

type Own = Pick<Layout, "follows" | "initial" | "noteConversion" | "noteOrder" | "text">

interface Admission {
  /** Fails if a node with new Schemas must not use the log, which has values under these texts. */
  readonly schemas: (texts: ReadonlyArray<string>) => Effect.Effect<void, LogError>
  /** Fails if the log needs its initial state, which this node cannot reproduce for this reason. */
  readonly initial: (problem: string) => Effect.Effect<void, LogError>
}

export class Schemas {
  private readonly texts = new Map<number, string>()
  private through = 0
  /** The position of the text of this node. */
  own = 0

  private constructor(
    private readonly log: Log,
    private readonly layout: Own,
    private readonly admit: Admission
  ) {}

  /** Reads the texts, and adds that of this node if it is new and `admit` succeeds. */
  static make(log: Log, layout: Own, admit: Admission) {
    const schemas = new Schemas(log, layout, admit)
    return Effect.as(schemas.introduce, schemas)
  }

  private readonly introduce: Effect.Effect<void, LogError | LogCompacted | LogOutcomeUnknown> = Effect.suspend(() =>
    Effect.gen({ self: this }, function*() {
      const { initial, text } = this.layout
      yield* this.update
      const { problem } = initial
      if (problem !== undefined) {
        yield* this.admit.initial(problem)
        initial.reset()
      }
      const found = [...this.texts].find(([, other]) => other === text)
      const hasReturned = this.layout.noteOrder([...this.texts.values()])
      if (found !== undefined && !initial.isMissing && !hasReturned) {
        this.own = found[0]
        return
      }
      yield* this.admit.schemas([...this.texts.values()])
      for (const earlier of this.texts.values()) this.layout.noteConversion(earlier)
      yield* this.log.append([new TextEncoder().encode(initial.stored(text))])
      yield* this.introduce
    })
  )

  /** Reads the texts that were added. If two nodes add the same text, the first position counts. */
  private readonly update: Effect.Effect<void, LogError | LogCompacted> = Effect.suspend(() =>
    Effect.flatMap(this.log.read(this.through, 64), ({ entries, through }) => {
      for (const { data, position } of entries) {
        this.texts.set(position, this.layout.initial.note(new TextDecoder().decode(data)))
      }
      const isMore = through > this.through
      this.through = through
      if (isMore) return this.update
      this.layout.follows(this.layout.text, [...new Set(this.texts.values())])
      this.layout.noteOrder([...this.texts.values()])
      return Effect.void
    })
  )

  /** The text at a position. It was written before the entry that refers to it. */
  textAt(position: number): Effect.Effect<string, LogError | LogCompacted | NodeHalted> {
    const known = this.texts.get(position)
    if (known !== undefined) return Effect.succeed(known)
    return Effect.flatMap(this.update, () => {
      const text = this.texts.get(position)
      return text === undefined
        ? Effect.fail(new NodeHalted({ detail: `the log ${this.log.name} has no Schemas at ${position}` }))
        : Effect.succeed(text)
    })
  }
}
