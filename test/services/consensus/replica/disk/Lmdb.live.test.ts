/** LMDB satisfies the laws of a map on disk. */
import * as Effect from "effect/Effect"
import * as DiskMap from "synod/services/consensus/DiskMap"
import { temporary } from "../../../../storage/support.js"
import { mapLaws } from "./mapLaws.js"

// closing a map drops the changes that are not being committed
mapLaws("LMDB", () => ({ folder: Effect.map(temporary, DiskMap.engine.open), crash: () => {} }))
