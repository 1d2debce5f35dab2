/**
 * The snapshots of a shared log in PostgreSQL.
 *
 * Guarantee: the newest snapshot has all its pieces, however many clients save at the same time.
 *
 * A client first stages its pieces, under another number than that of the log. Then one transaction locks the table of
 * snapshots, moves the pieces to the log, publishes the snapshot, and removes the pieces that nobody needs: those of
 * replaced snapshots, and staged ones whose position is not above the published one.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import * as Microtask from "../../../../../fibers/Microtask.js"
import { bufferOf } from "../../../../../network/codec/slab.js"
import { boolean, bytes, integer, onlyRow, orNull, type Rows } from "../../../../../postgres/columns.js"
import type { LogError } from "../../../SharedLogError.js"
import { LogCompacted, LogRefused, LogUnavailable } from "../../../SharedLogError.js"
import type { Log } from "../types.js"
import { engine, lostRows, tooLarge } from "./errors.js"
import type { Run, Statements } from "./statements.js"
import { idOf, nothing } from "./statements.js"

export const pieceBytes = 1_048_576

const snapshotIn = (rows: Rows) => {
  const row = onlyRow(rows)
  const id = orNull(integer, row, "id")
  return id === null
    ? undefined
    : { id, position: integer(row, "position"), pieces: integer(row, "pieces"), isWhole: boolean(row, "whole") }
}

const positionIn = (rows: Rows): number => orNull(integer, onlyRow(rows), "position") ?? -1

const pieceIn = (rows: Rows) => ({
  data: orNull(bytes, onlyRow(rows), "data"),
  isNewest: boolean(onlyRow(rows), "newest")
})

/** `head` fails if the log has lost entries, whose effect a snapshot of this client would bring back. */
export const snapshotsOf = (run: Run, statements: Statements, name: string, head: Log["head"]): Log["snapshot"] => {
  const log = idOf(name)
  const newest = Effect.suspend(() => run(snapshotIn, statements.load, log))

  const save: Log["snapshot"]["save"] = ({ pieces, position }) =>
    Effect.gen(function*() {
      const before = yield* newest
      const saved = before?.position ?? -1
      if (saved > position || (saved === position && before?.isWhole === true)) return // nodes that stop together save the same
      const id = yield* Random.nextIntBetween(0, Number.MAX_SAFE_INTEGER, { halfOpen: true })
      let count = 0
      yield* run(nothing, statements.announce, log, id, position)
      const after = yield* Stream.runForEach(pieces, (piece) =>
        piece.length > pieceBytes
          ? tooLarge(`a piece with ${piece.length} bytes`)
          : run(nothing, statements.stage, log, id, count++, bufferOf(piece))).pipe(
          Effect.andThen(head),
          Effect.flatMap(() => run(positionIn, statements.publish, log, id, position, count)),
          // pieces that this leaves go with a later snapshot
          Effect.tapError(() => Microtask.forkDetach(Effect.ignore(run(nothing, statements.discard, log, id))))
        )
      if (after >= position) return
      return yield* new LogUnavailable({ engine, detail: `pieces of the snapshot at ${position} were removed` })
    })

  const loadPiece = (id: number, position: number, number: number) =>
    Effect.flatMap(
      run(pieceIn, statements.loadPiece, log, id, number),
      ({ data, isNewest }): Effect.Effect<Uint8Array, LogCompacted | LogError> => {
        if (data !== null) return Effect.succeed(data)
        if (!isNewest) return new LogCompacted({ log: name, floor: position })
        const detail =
          `the snapshot at position ${position} of the log ${JSON.stringify(name)} (id ${log}) lacks its ` +
          `piece ${number}; a node that still runs replaces it with its next snapshot, or else restore the database`
        return new LogRefused({ engine, reason: "Damaged", detail })
      }
    )

  // entries are removed only while a snapshot covers them
  const covering = Effect.flatMap(
    Effect.suspend(() =>
      run((rows) => ({ row: snapshotIn(rows), floor: integer(onlyRow(rows), "floor") }), statements.load, log)
    ),
    ({ floor, row }) =>
      (row?.position ?? 0) < floor
        ? Effect.fail(lostRows(name, "snapshot", "the newest snapshot"))
        : Effect.succeed(row)
  )

  const load: Log["snapshot"]["load"] = Effect.map(
    covering,
    (row) =>
      Option.map(Option.fromNullishOr(row), ({ id, pieces, position }) => {
        const numbers = Stream.take(Stream.iterate(0, (number) => number + 1), pieces)
        return { position, pieces: Stream.mapEffect(numbers, (number) => loadPiece(id, position, number)) }
      })
  )

  return { save, load }
}
