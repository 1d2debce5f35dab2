/**
 * Imports a state as the beginning of a shared log.
 *
 * The first entry of the log says that a state was imported, and a snapshot at its position contains the state. A node
 * that reads the entry takes the snapshot, so a running node also starts with the state. After other entries the mark
 * has no meaning.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { LogError } from "../../SharedLogError.js"
import { LogRefused } from "../../SharedLogError.js"
import { batched } from "../replica/batchMachine.js"
import type { Machine } from "../replica/machine.js"
import type { Entries } from "./entries.js"
import type { Entry, Log } from "./types.js"

/** The format of this entry. Operations have another one. */
const IMPORT = 2

export const isImport = ({ data }: Entry): boolean => data[0] === IMPORT

/** Makes the state the first one of the log. An interrupted import can be repeated. */
export const importInto = <S, C, R>(
  log: Log,
  entries: Entries<S, C, R>,
  machine: Machine<S, C, R>,
  state: S
) =>
  Effect.gen(function*() {
    const notEmpty = new LogRefused({
      engine: "The shared log",
      reason: "Configuration",
      detail: `the log ${log.name} is not empty, so no state can be imported into it`
    })
    const first = Effect.map(log.read(0, 1), (page) => page.entries[0])
    const before = yield* first
    if (before === undefined) yield* log.append([new Uint8Array([IMPORT])])
    const mark = yield* first
    if (mark === undefined || !isImport(mark)) return yield* notEmpty
    const found = yield* log.snapshot.load
    if (found._tag === "Some") return yield* notEmpty
    const image = { state: { state, revision: 0, version: machine.version ?? 1 }, sessions: [] }
    const data = batched(machine).encode(image)
    yield* log.snapshot.save(entries.snapshot(mark.position, data, log.limits.pieceBytes))
  }).pipe(
    Effect.catchTag("LogCompacted", (): Effect.Effect<never, LogError> =>
      new LogRefused({
        engine: "The shared log",
        reason: "Configuration",
        detail: `the log ${log.name} is in use, so no state can be imported into it`
      }))
  )
