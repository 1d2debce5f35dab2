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
import * as Stream from "effect/Stream"
import { encodeSync } from "../../../../network/Codec.js"
import type { ServiceHeader } from "../../../internal/backup.js"
import type { LogError } from "../../SharedLogError.js"
import { LogRefused } from "../../SharedLogError.js"
import { batched, headCodec } from "../replica/batchMachine.js"
import type { Machine } from "../replica/machine.js"
import { type Entries, snapshotHead } from "./entries.js"
import { nameOf } from "./name.js"
import type { Entry, Log, SharedLogService } from "./types.js"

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

/** Fills the empty logs of a machine with the bytes of its state from a backup. Returns the name of the log that elects. */
export const restoreLogs = <E>(
  { open }: SharedLogService,
  cluster: string,
  header: ServiceHeader,
  state: Stream.Stream<Uint8Array, E>
) =>
  Effect.scoped(Effect.gen(function*() {
    const { isVersionAssumed, name, revision, schemaHistory, version } = header
    const [schemas, log] = [
      yield* open(nameOf(cluster, name, "schemas")),
      yield* open(nameOf(cluster, name, "commands"))
    ]
    const append = (to: Log, entry: Uint8Array) => Effect.map(to.append([entry]), ({ positions }) => positions[0]!)
    const positions = yield* Effect.forEach(schemaHistory, (text) => append(schemas, new TextEncoder().encode(text)))
    const heads = [
      snapshotHead(positions[schemaHistory.indexOf(header.schemas)]!),
      encodeSync(headCodec(header), { revision, version, ...isVersionAssumed && { isAssumed: true } })
    ]
    const noSessions = Uint8Array.of(0)
    const pieces = Stream.fromIterable(heads).pipe(Stream.concat(state), Stream.concat(Stream.succeed(noSessions)))
    yield* log.snapshot.save({ position: yield* append(log, Uint8Array.of(IMPORT)), pieces })
    return log.name
  }))
