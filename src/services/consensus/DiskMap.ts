/**
 * Strings by key, on disk, in the order of the keys. It is the data of `DiskState` machines and of
 * `DiskKeyValue.layer`, and is kept in LMDB.
 *
 * Cost: a change is collected in memory, and written to disk with others in the background. A read that finds its page
 * in the page cache of the operating system takes about a microsecond. Otherwise it waits for the disk, and the event
 * loop waits with it.
 *
 * Damage: each row has a checksum. A read that finds damage throws `StorageCorrupt`, and the node stops using the state.
 *
 * Limits: an encoded key has at most 1,899 bytes. `set` refuses a longer one with a `RangeError`, and reads do not find it.
 *
 * @since 0.2.0
 */
import * as Effect from "effect/Effect"
import type { Engine } from "./DiskState.js"
import { openLmdb } from "./internal/replica/disk/lmdb/map.js"
import type { DiskMap } from "./internal/replica/disk/mapTypes.js"
import { tableOf } from "./internal/replica/disk/tables.js"

export type { DiskMap, DiskMapVersion, Range, ReadonlyDiskMap } from "./internal/replica/disk/mapTypes.js"

/**
 * Keeps the map in LMDB.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { DiskMap } from "synod"
 * import * as DiskState from "synod/services/DiskState"
 *
 * class Visits extends DiskState.Tag<Visits>()("Visits", {
 *   engine: DiskMap.engine,
 *   command: Schema.Struct({ page: Schema.String, user: Schema.String }),
 *   result: Schema.Int,
 *   apply: (visits, { page, user }) => {
 *     visits.set(`${page}/${user}`, "")
 *     return visits.count(`${page}/`) // the number of different users
 *   }
 * }) {}
 * ```
 *
 * @since 0.2.0
 * @category constructors
 */
export const engine: Engine<DiskMap> = {
  open: (folder) => Effect.map(openLmdb(folder), (state) => ({ ...state, isDiskMap: true, data: tableOf(state, "") }))
}
