/** How the keys of a task choose its shard and its lane. All of this is a stored format, and must never change. */
import { type Keys, type Numbered, shardOf } from "../../actors/internal/schemas/taskKeys.js"

export { headOf, idOf, jobNameOf, laneOf, shardOf } from "../../actors/internal/schemas/taskKeys.js"
export type { Keys, Numbered }

/** The number does not matter for a task with a key. */
export const named = ({ key, serialKey }: Keys): Numbered => ({ key, serialKey, seq: 0 })

export const hasLane = ({ key, serialKey }: Keys): boolean => serialKey !== "" || key !== ""

export const shardOfKeys = ({ key, serialKey }: Keys): string => shardOf(serialKey || key)

export const isSameLane = (a: Keys, b: Keys): boolean =>
  hasLane(a) && a.serialKey === b.serialKey && (a.serialKey !== "" || a.key === b.key)
