/**
 * Captures the state of a replica for a backup. A state in memory is immutable, and one on disk gives a copy that later
 * commands do not change. So a capture costs little, and its bytes are made while they are read.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type { Log } from "../../../../core/Log.js"
import { type Codec, Writer } from "../../../../network/Codec.js"
import type { Entry } from "../../../../protocols/replication/Applying.js"
import { Execution } from "../../../../protocols/replication/Execution.js"
import { BackupFailed, type BackupSource, type Capture, type Level } from "../../../internal/backup.js"
import type { Replica } from "../../ReplicatedStateMachine.js"
import type { Algorithm, OpenAlgorithm, Replicating } from "./algorithm.js"
import type { Batch, Versioned } from "./batch.js"
import { briefly, type BriefOptions } from "./client/Reads.js"
import type { ReadTail } from "./logTail.js"
import type { Machine } from "./machine.js"
import { Outcomes } from "./outcomes/Outcomes.js"
import { executorOf } from "./upgrade/executor.js"
import type { SchemaReader } from "./upgrade/schemaReader.js"
import { machineAt } from "./upgrade/stages.js"

interface Parts<S, C, R, P extends Replicating<S, C, R>> {
  readonly machine: Machine<S, C, R>
  readonly algorithm: Algorithm<P>
  readonly host: { readonly state: () => P["state"] | undefined }
  readonly client: { readonly reads: { readonly shown: () => { readonly machine: Versioned<S> } | undefined } }
  readonly tail: ReadTail<C>
}

const pieceBytes = 262_144

const readOptions: Record<Level, BriefOptions> = { latest: {}, stale: { level: "stale", despiteRival: true } }

export const capturing =
  <S, C, R, P extends Replicating<S, C, R>>(
    replica: Replica<S, C, R>,
    parts: Parts<S, C, R, P>
  ): BackupSource["capture"] =>
  (level) =>
    Effect.gen(function*() {
      const { algorithm: { layout }, client, machine, machine: { backup: rule, disk, name } } = parts
      const { applied, divergence, role, term } = yield* replica.status
      if (level === "stale" && (role === "stopped" || (role !== "restarting" && term + applied === 0))) return undefined
      const failed = (detail: string) => new BackupFailed({ detail: `${name} gives no backup: ${detail}` })
      if (divergence !== undefined && level !== "stale") {
        return yield* failed(`${divergence}. To keep the state of one member, take a backup there with --stale`)
      }
      const advice = level === "stale" ? "" : ". If the majority is lost, take a backup with the option stale (--stale)"
      // the functions of a read get a converted state while a migration is due, and a backup needs the stored one
      const read = <A>(f: (stored: Versioned<S>) => A, options: BriefOptions) =>
        replica.read(() => f(client.reads.shown()!.machine), options).pipe(
          Effect.mapError(({ message }) => failed(message + advice)),
          Effect.catchDefect((defect) => failed(defect instanceof Error ? defect.message : String(defect)))
        )
      let copy: ReturnType<NonNullable<typeof disk>["copy"]>
      let isClosed = false
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          isClosed = true
          copy?.close()
        })
      )
      const keep = (found: Versioned<S>) => {
        if (!isClosed) copy = disk?.copy(found.state) // a read also runs after its caller was interrupted
        return found
      }
      const found = yield* read(
        (stored) => level === "stale" ? afterTail(parts, keep) : keep(stored),
        readOptions[level]
      )
      if (disk !== undefined && copy === undefined) return undefined
      const { isAssumed = false, revision, state, version } = found
      const dataOf = (one: Versioned<S>) => rule?._tag === "Participant" ? rule.data(one.state) : one.revision
      const hasData = rule?._tag !== "Locks" && rule?._tag !== "Decisions"
      const capture: Capture = {
        header: rule?._tag === "Decisions" ? undefined : {
          name,
          kind: rule?._tag === "Locks" ? "locks" : disk === undefined ? "memory" : "disk",
          term: Math.max(term, (yield* replica.status).term),
          revision,
          hasFencingRevisions: rule?._tag === "Locks" || rule?._tag === "KeyValue",
          version,
          isVersionAssumed: isAssumed,
          schemas: layout.text,
          schemaHistory: [...new Set([...layout.texts, layout.text])]
        },
        isCurrent: hasData ? read((now) => dataOf(now) === dataOf(found), briefly()) : Effect.succeed(true),
        prepared: rule?._tag === "Participant" ? [...rule.prepared(state)] : [],
        commits: rule?._tag === "Decisions" ? [...rule.commits(state)] : [],
        pieces: (commits) =>
          !hasData ? [] : copy?.pieces ??
            piecesOf(
              machineAt(machine, version).state,
              rule?._tag === "Participant" ? rule.resolved(state, commits) : state
            )
      }
      return capture
    })

/**
 * Passes on the state after all entries of the local log, since any of them may have been acknowledged. The replica does
 * not change. Throws if it cannot tell its data.
 */
const afterTail = <S, C, R, P extends Replicating<S, C, R>>(
  { algorithm, host, tail }: Parts<S, C, R, P>,
  keep: (state: Versioned<S>) => Versioned<S>
): Versioned<S> => {
  const state = host.state()! // a read runs only while there is a state
  if (algorithm.logOf === undefined) return keep(state.machine)
  const found = tail()
  if (Result.isFailure(found)) throw new Error(found.failure)
  const { config } = algorithm as OpenAlgorithm<S, C, R, P> // only these have `logOf`
  const written = algorithm.layout as SchemaReader<S, C, R> // the layout of this machine
  const log = algorithm.logOf(state) as Log<Entry<Batch<C>>>
  const apart = new Outcomes(written.outcomes.port)
  const note = apart.readAhead(state.applied)
  const entries = Array.from({ length: log.last - state.applied }, (_, i) => log.at(state.applied + 1 + i)!)
  entries.forEach((entry, i) => note(entry._tag === "Command" ? entry.command : undefined, state.applied + 1 + i))
  const machine = executorOf(written, { apart })
  const execution = new Execution({ ...config, machine }, state.machine, state.sessions, { emit: () => {} })
  found.success.rehearse(() => {
    entries.forEach((entry, i) => {
      if (entry._tag === "Command" || entry._tag === "OpenSession") execution.run(state.applied + 1 + i, entry)
    })
    keep(execution.state)
  })
  return execution.state
}

function* piecesOf<S>(codec: Codec<S>, state: S): Generator<Uint8Array> {
  const writer = new Writer(4_096)
  function* written(): Generator<Uint8Array> {
    const bytes = writer.finish()
    writer.reset()
    for (let at = 0; at < bytes.length; at += 2 * pieceBytes) yield bytes.subarray(at, at + 2 * pieceBytes)
  }
  if (codec.steps === undefined) codec.encode(state, writer)
  else for (const _ of codec.steps(state, writer)) if (writer.length >= pieceBytes) yield* written()
  yield* written()
}
