/**
 * What a client has seen of a log, so that it notices when etcd was restored from a backup.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { type LogError, LogWentBack } from "../../../SharedLogError.js"
import { type Keys, positionOf } from "./keys.js"
import { countOf, exists, get, type Operation, textOf, type Txn, type TxnResponse } from "./requests.js"
import { lacks } from "./writers.js"

/** The operations of `View.operations` are the first ones of their transaction. */
export const viewed = 3

export class View {
  /** The last batch that was seen. */
  seen: string | undefined

  constructor(
    private readonly log: string,
    private readonly keys: Keys,
    private readonly txn: (txn: Txn) => Effect.Effect<TxnResponse, LogError>
  ) {}

  saw(batch: string | undefined): void {
    if (positionOf(batch) > positionOf(this.seen)) this.seen = batch
  }

  /** Reads the head, the floor, and whether the last seen batch exists. `check` must get the answer. */
  look(): {
    readonly operations: () => ReadonlyArray<Operation>
    readonly check: (
      answer: TxnResponse
    ) => Effect.Effect<{ readonly head: string | undefined; readonly floor: number }, LogError>
  } {
    const { keys, log, seen, txn } = this
    return {
      operations: () => [get(keys.head), get(keys.floor), exists(keys.batches + (seen ?? ""))],
      check: (answer) => {
        const head = textOf(answer, 0)
        const floor = Number(textOf(answer, 1) ?? 0)
        const position = positionOf(seen)
        const found = Effect.succeed({ head, floor })
        if (seen === undefined || seen === head || countOf(answer, 2) > 0) return found
        const end = positionOf(head)
        const lost = Effect.failSync(() =>
          new LogWentBack({ log, seen: position, head: end < position ? end : undefined })
        )
        return position > floor ? lost : Effect.flatMap(
          txn({ success: [get(keys.writers), get(keys.floor)] }),
          (now) => lacks(textOf(now, 0), Number(textOf(now, 1) ?? 0), seen) ? lost : found
        )
      }
    }
  }
}
