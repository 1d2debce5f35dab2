import type { Overview } from "../../../cluster/contract/actors/data.js"
import { time } from "./text.js"

/** The line of `status` about backups. While the store is down, the node may not know of one. */
export const lastBackupLines = ({ lastBackupAt, problem }: Overview): ReadonlyArray<string> =>
  lastBackupAt === undefined || (lastBackupAt === null && problem !== null)
    ? []
    : [`Last complete backup: ${lastBackupAt === null ? "none" : time(lastBackupAt)}.`]
