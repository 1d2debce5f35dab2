/** Fills a folder or a schema from a backup that was verified. No node starts on it before all is written. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { restoreIntoFolder } from "../../../cluster/internal/backup/intoFolder.js"
import type { Manifest } from "../../../cluster/internal/backup/manifest.js"
import type { Pieces } from "../../../cluster/internal/backup/open.js"
import { marginMillis, slowClock } from "../../../cluster/internal/backup/tokens.js"
import type { Plan } from "../../../cluster/internal/settings/plan.js"
import { describeFolder } from "../../../cluster/internal/storeFolder.js"
import * as Marks from "../../../cluster/internal/unfinishedRestore.js"
import { ownNode, storeOn } from "../../../durable/actors/internal/actor-node/store.js"
import { importInto } from "../../../durable/actors/internal/stores/archive/import.js"
import * as Storage from "../../../storage/Storage.js"
import { type Summary, withProgress } from "./archives.js"

type Step = Effect.Effect<void, { readonly message: string }>

export const fill = (plan: Plan, backup: Pieces, summary: Summary): Step =>
  Effect.gen(function*() {
    const [{ store }, { bytes, manifest, partitions, sha256 }] = [plan, summary]
    const pieces = (what: string) =>
      withProgress(backup, (read) => `${Math.floor(100 * read / bytes)} % restored: ${what}`)
    /** Runs a change of the folder to its end. */
    const inFolder = (change: (data: string) => Promise<void>): Step =>
      store._tag === "Postgres" ? Effect.void : Effect.uninterruptible(
        Effect.tryPromise({ try: () => change(store.data), catch: (cause) => ({ message: String(cause) }) })
      )
    const importActors = (onBegun: Step): Step =>
      partitions === 0 ? onBegun : ownNode({ ...plan, tcp: undefined, isRestoring: true }).pipe(
        Effect.flatMap((node) => storeOn(node, partitions)),
        Effect.flatMap((actors) => importInto(actors, pieces("durable actors"), onBegun)),
        Effect.scoped
      )
    const earliest = (manifest?.takenAt ?? 0) - marginMillis
    if ((yield* Clock.currentTimeMillis) < earliest) return yield* Effect.fail({ message: slowClock("the backup") })
    if (manifest === undefined || manifest.services.length === 0) {
      return yield* Effect.andThen(inFolder(Marks.markRestore), importActors(inFolder(Marks.unmarkRestore)))
    }
    const message = obstacleOf(plan, manifest)
    if (message !== undefined) return yield* Effect.fail({ message })
    if (store._tag === "Postgres") {
      const { restoreIntoPostgres } = yield* Effect.tryPromise({
        try: () => import("../../../cluster/internal/backup/intoPostgres.js"),
        catch: (cause) => ({ message: `install the peer dependency @effect/sql-pg: ${String(cause)}` })
      })
      return yield* restoreIntoPostgres(store, { manifest, sha256 }, pieces("other services"), importActors)
    }
    yield* inFolder(Marks.beginWholeRestore)
    yield* importActors(Effect.void)
    const storage = Storage.layerFile({ directory: store.data })
    yield* Effect.provide(restoreIntoFolder(plan, manifest, pieces("other services")), storage)
    yield* inFolder(Marks.endWholeRestore)
  })

const obstacleOf = ({ algorithm, store }: Plan, { services }: Manifest): string | undefined => {
  if (store._tag === "Postgres") {
    const onDisk = services.filter(({ kind }) => kind === "disk" || kind === "local store").map(({ name }) => name)
    return onDisk.length === 0 ?
      undefined :
      "nodes on PostgreSQL have no disk, and these services keep their data on " +
      `one: ${onDisk.join(", ")}. Restore into a folder with --data`
  }
  if (algorithm === "pbft") {
    return "no member can join a restored node on PBFT. Set SYNOD_ALGORITHM to raft or multi-paxos"
  }
  return Marks.isUsed(store.data)
    ? `${describeFolder(store.data)} has the data of a node; a restore needs a new folder`
    : undefined
}
