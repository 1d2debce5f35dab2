/** Effect runs inner transactions one after the other. Other fibers of the work can still send statements meanwhile. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { SqlClient } from "effect/sql/SqlClient"

/** Effect names a savepoint by its depth. */
const ofEffect = /^(ROLLBACK TO |RELEASE )?SAVEPOINT EFFECT_SQL_(\d+) /

export class Savepoints {
  /** For the latest savepoint of each depth: whether a statement from outside of its body has followed it. */
  private readonly isOverlapped: Array<boolean> = []

  constructor(private readonly client: SqlClient) {}

  /** Notes a statement of the current fiber by its first words. Returns whether it undoes statements of others. */
  see(words: string): Effect.Effect<boolean> {
    return Effect.map(Effect.serviceOption(this.client.transactionService), (transaction) => {
      const [, verb, depth] = ofEffect.exec(words) ?? []
      if (depth === undefined) this.isOverlapped.fill(true, (Option.getOrUndefined(transaction)?.[1] ?? 0) + 1)
      else if (verb === undefined) this.isOverlapped[Number(depth)] = false
      return verb === "ROLLBACK TO " && this.isOverlapped[Number(depth)] === true
    })
  }
}
