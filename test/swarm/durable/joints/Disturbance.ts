/** The columns of the table of laws. `columns.ts` brings them about. */
export const disturbances = [
  "crash",
  "handover",
  "sleep",
  "deletion",
  "pause",
  "retry",
  "deploy",
  "rollback",
  "restore",
  "full store",
  "slow commit"
] as const

export type Disturbance = (typeof disturbances)[number]
