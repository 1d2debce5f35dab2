/** When a model makes its tokens. The server and the watchers both know this plan. */
import process from "node:process"

export const tokensPerSecond = 50

export const gapMillis = 1_000 / tokensPerSecond

/** The monotonic clock in milliseconds. All processes of a machine share it. */
export const now = (): number => Number(process.hrtime.bigint()) / 1e6

/** With the default of 64, not all answers would run at once. */
export const maxRunningJobs = 256
