/** A job as its owner has it in memory. It is a row from the commit of its step until it has succeeded, was cancelled or was given up. */
import type * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { AnyFiber } from "../../../../actor/internal/fiber.js"
import type { TaskKeys } from "../../../../cluster/contract/actors/data.js"
import type { Suspect } from "../quarantine/marks.js"
import type * as records from "../rows/records.js"
import { nameOf } from "../runtime/Waits.js"
import { declaredTaskOf, taskTitleOf } from "../schemas/taskNames.js"
import { type Charge, chargeOfJob } from "../step/Outbox.js"
import { type Attempted, nameIn } from "./attempts.js"
import { classOf, type Placed } from "./Places.js"
import type { Slot } from "./Pool.js"

/** What a handler knows of its own trouble. The fields are those of a `Trouble`. */
export interface Diagnosis {
  readonly reason: string
  readonly since: number
  readonly isSlow: boolean
}

export interface Job extends Attempted, Placed {
  /** The key of its row. */
  readonly key: string
  /** `waiting` is for its commit, a delay or the quarantine. `queued` is for a concurrency slot. */
  status: "waiting" | "queued" | "paused" | "running" | "removed"
  /** The monotonic time since which this node has it. */
  readonly since: number
  isDelayed?: boolean
  /** The monotonic time at which it last began to wait for a concurrency slot. */
  queuedAt?: number
  /** The monotonic time of its first attempt at this node. */
  firstStartedAt?: number
  /** How the report of its failures names it, if its tag would tell an operator nothing. */
  title?: string
  taskKeys?: TaskKeys | undefined
  lastError: string | undefined
  /** Why it cannot go on although no attempt has failed, and since which monotonic time. `heldUnder` is as in `Earlier`. */
  obstacle?: { readonly text: string; readonly since: number; readonly heldUnder?: string | undefined } | undefined
  formats: records.JobNote["formats"]
  ownKeys: records.JobNote["ownKeys"]
  /** The ticket of the step that has last written its notes, or 0 for an earlier owner's. Undefined if it has none. */
  notedAt: number | undefined
  /** The attempt that runs at this node. */
  attempt?: { disown(reason: string): void; readonly diagnose?: () => Diagnosis | undefined } | undefined
  /** The epoch of the former owner at which it runs instead. */
  lease: number | undefined
  /** True if it runs a `Task`, and may have been a row of its shard. */
  readonly isContinued: boolean
  /** True if the position of its Stream may be stored. */
  hasPosition?: boolean
  /** The fiber of its attempt, or of whatever it waits for. It is interrupted when the job is removed. */
  fiber: AnyFiber | undefined
  /** Whether it was there when the last owner was lost. */
  readonly isEarly: boolean
  suspect: Suspect | undefined
  /** Set if its type has a pool. It then takes none of the places that other jobs share. */
  readonly slot: Slot | undefined
}

/** Returns the title and the keys of the task that a job runs, if any. The job keeps the keys, because reading them decodes the payload. */
export const taskOf = (job: Job) => {
  const { epoch: { env }, row } = job
  const keys = job.taskKeys ?? declaredTaskOf(env, { ...row, message: row.job })
  // before its first attempt, the node may not have fetched its format
  if (job.firstStartedAt !== undefined) job.taskKeys = keys
  return { task: keys && taskTitleOf(row.type, keys), keys }
}

/** Names a job where its actor is known. */
export const labelOf = (job: Job): string => taskOf(job).task ?? `the job ${job.row.job.tag}`

export const subjectOf = (job: Job): string =>
  taskOf(job).task ?? `the job ${job.row.job.tag} of ${nameOf(job.row.type, job.row.id)}`

export const chargeOf = (actorKey: string, { id, job, type }: records.JobRow): Charge =>
  chargeOfJob(actorKey, classOf(type, job.tag), job.bytes.length + id.length)

/** Returns the key of a job's row. It ends with the escaped name, if the job has one. */
export const rowKeyOf = (epoch: number, { key }: records.JobRow, name: string | undefined): string =>
  `${epoch}/${key}${name === undefined ? "" : `/${name}`}`

export { nameIn }

/** Returns the time until the next attempt of a job that has failed. */
export const restOf = ({ epoch, failures }: Job): number =>
  failures === undefined ? 0 : Math.max(0, Math.min(failures.delay, failures.lastAt + failures.delay - epoch.age))

export const noteObstacle = (job: Job, text: string, heldUnder?: string): void => {
  job.obstacle = { text, heldUnder, since: job.obstacle?.since ?? job.epoch.env.tasks.now() }
}

/** Runs an effect for a job that waits, and continues with `onExit` unless the job has been removed. */
export const whileWaiting = <A>(
  job: Job,
  effect: Effect.Effect<A, unknown>,
  onExit: (exit: Exit.Exit<A, unknown>) => void,
  onRemoved?: () => void
): void => {
  let isDone = false
  const fiber = job.epoch.run(effect, (exit) => {
    isDone = true
    job.fiber = undefined
    if (job.status === "waiting") onExit(exit)
    else onRemoved?.()
  })
  if (!isDone) job.fiber = fiber
}

/** A job that waits for the verdict of a transaction, or for room, looks again after this time. */
export const lookAgainMillis = 200

/**
 * True if its actor has prepared a step that cancels it. The caller of that transaction may have its answer already, so the job must
 * neither begin an attempt nor end. A model and its replay order those themselves.
 */
export const awaitsVerdict = ({ actorKey, epoch, key }: Job): boolean =>
  epoch.prepared.get(actorKey)?.step.intents.cancelledJobs.some((name) => name === nameIn(key)) === true &&
  epoch.env.tasks.mode.outside(true) === true
