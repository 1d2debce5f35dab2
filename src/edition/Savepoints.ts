/**
 * Notices inner transactions that overlap. `sql.withTransaction` sets a savepoint, and returns to it if its body fails.
 * All fibers of the work share one connection, so that also undoes what the others have done meanwhile.
 */
import type { SqlClient } from "@effect/sql/SqlClient"
import * as Effect from "effect/Effect"
import * as FiberRef from "effect/FiberRef"
import * as Requests from "./Requests.js"

interface Savepoint {
  /** Whether a statement from outside of its body has followed it. */
  isOverlapped: boolean
}

/** `@effect/sql` names a savepoint by its depth. */
const ofEffect = /^(ROLLBACK TO )?SAVEPOINT (EFFECT_SQL_\d+) /

/** The latest savepoints of a fiber and of those that forked it, by name. */
const own = Requests.makeRef<ReadonlyMap<string, Savepoint>>(new Map())

export class Savepoints {
  /** A rollback returns to the latest savepoint with its name. */
  private readonly latest = new Map<string, Savepoint>()

  /** Only Effect 4 needs the client. */
  // oxlint-disable-next-line no-useless-constructor
  constructor(_client: SqlClient) {}

  /** Notes a statement of the current fiber by its first words. Returns whether it undoes statements of others. */
  see(words: string): Effect.Effect<boolean> {
    return FiberRef.modify(own, (mine) => {
      const [, isRollback, name] = ofEffect.exec(words) ?? []
      if (name === undefined) {
        for (const [name, savepoint] of this.latest) savepoint.isOverlapped ||= mine.get(name) !== savepoint
        return [false, mine]
      }
      if (isRollback !== undefined) {
        return [mine.get(name) !== this.latest.get(name) || mine.get(name)?.isOverlapped === true, mine]
      }
      const savepoint = { isOverlapped: false }
      this.latest.set(name, savepoint)
      return [false, new Map(mine).set(name, savepoint)]
    })
  }
}
