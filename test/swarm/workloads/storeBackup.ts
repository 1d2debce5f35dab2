/** A backup of the store of a node, and how it is restored. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Entry } from "../../../src/protocols/key-value/Entries.js"
import type { ReadLevel } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { bootstrapStore } from "../../../src/services/key-value/internal/bootstrap.js"
import { snapshotOf } from "../../../src/services/key-value/internal/snapshot.js"
import { KeyValue } from "../../../src/services/key-value/KeyValue.js"
import type { Backup, Run } from "../Workload.js"

interface Taken extends Omit<Backup, "onRestore"> {
  readonly entries: ReadonlyArray<Entry>
}

/** Reads the content after a pause, as the route of backups does. */
export const takeBackup = (run: Run, level: ReadLevel): Effect.Effect<Option.Option<Taken>, never, KeyValue> =>
  Effect.gen(function*() {
    const { foundation, state } = run.configuration
    if (foundation !== "raft" && foundation !== "multi-paxos") return Option.none()
    const snapshot = yield* (yield* KeyValue).replica.read(snapshotOf, { level })
    yield* Effect.sleep(run.draws.size(1, run.configuration.tempo))
    const { entries, leases } = yield* Effect.ensuring(
      Effect.try(() => ({ leases: [...snapshot.leases], entries: [...snapshot.entries] })), // it may meet damage
      Effect.sync(snapshot.close)
    )
    const { begun, revision } = snapshot
    const store = state === "disk" ? "disk" : "memory"
    const restore: Taken["restore"] = (start) =>
      bootstrapStore({ ...start, algorithm: foundation, store }, (sink) =>
        Effect.sync(() => {
          sink.begin({ begun, revision })
          leases.forEach((lease) => sink.lease(lease))
          entries.forEach((entry) => sink.entry(entry))
          return { begun, revision }
        }))
    return Option.some({ entries, revision, restore })
  }).pipe(Effect.orElseSucceed(() => Option.none()))
