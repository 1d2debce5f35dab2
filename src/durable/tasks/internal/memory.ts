/** The jobs of one shard, as its owner has them in memory. The steps of the shard and its attempts meet here. */
import { type AnyFiber, interrupt } from "../../../actor/internal/fiber.js"
import type { Job } from "../../actors/internal/jobs/Job.js"
import type { Node } from "../../actors/internal/node.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import type { Epoch } from "../../actors/internal/partition/Epoch.js"
import { cached } from "../../actors/internal/schemas/manifests.js"
import { chargeOfJob } from "../../actors/internal/step/Outbox.js"
import { type Keys, laneOf } from "./names.js"

/** The jobs that a step is about to remove. Their attempts ask the shard first, and so wait for the outcome of that step. */
export const doomed = new WeakSet<Job>()

/** The jobs for which this host has called the code of the task. */
export const begun = new WeakSet<Job>()

/** The jobs whose attempts wait for the rows of the SQL inbox, and so have not called that code yet. */
export const awaitingRows = new WeakSet<Job>()

/** True if an earlier attempt has failed, or was interrupted at this host, as by the quarantine. */
export const hasRun = (job: Job): boolean => job.lastError !== undefined || begun.has(job)

/** True if a former owner of the partition has added the job. */
const isInherited = (job: Job): boolean => !job.key.startsWith(`${job.epoch.epoch}/`)

/** True if no host has called the code of the task since the job was added, or since an operator retried it. */
export const isUntouched = (job: Job): boolean => !isInherited(job) && !begun.has(job)

const attemptCounts = new WeakMap<Job, number>()

/** Call it at the start of each attempt of a task with a key. */
export const countAttempt = (job: Job): void => {
  attemptCounts.set(job, (attemptCounts.get(job) ?? 0) + 1)
}

/**
 * True if the present attempt of a job may not be its first. An addition waits behind a running attempt, also behind one that never
 * reaches the code of the task. It replaces the job instead of a further attempt.
 */
export const isRepeated = (job: Job): boolean =>
  job.lastError !== undefined || isInherited(job) || (attemptCounts.get(job) ?? 0) > 1

/** True if a job can be put back into the queue. Any other would lose its idempotency key. */
export const isWithdrawable = (job: Job): boolean =>
  job.status !== "running" && job.lastError === undefined && isUntouched(job)

interface Lock {
  readonly job: Job
  readonly fiber: AnyFiber
}

const locks = new WeakMap<Environment, Map<string, Lock>>()

/** The attempts at one host by `lockOf`, until their finalizers have ended. */
export const locksAt = (env: Environment): Map<string, Lock> => cached(locks, env, () => new Map())

export const lockOf = (job: Job, task: Keys): string => `${job.actorKey}/${laneOf(task)}`

/** True if an attempt of a job with a lane may be in the code of the task, here or at a former owner. */
export const isUnderWay = (job: Job, task: Keys): boolean =>
  job.lease !== undefined || locksAt(job.epoch.env).get(lockOf(job, task))?.job === job

/** Ends the wait of a job whose shard has told it to wait. */
export const wake = ({ fiber, isDelayed, status }: Job): void => {
  if (status === "waiting" && isDelayed !== true && fiber !== undefined) interrupt(fiber)
}

const calm = new WeakMap<Epoch, Set<string>>()

/** The keys of the shards in which nothing waits. A task without keys need not tell these of its success. */
export const calmShardsOf = (epoch: Epoch): Set<string> => cached(calm, epoch, () => new Set())

/** Each task that awaits a retry is a job of about 10 kB in memory. At this number a shard starts no more, as when a provider is down. */
const maxJobs = 512

/**
 * The parts of `maxOutboxBytes` that the jobs of one shard may take. It gets more than the least only from the first half of the
 * outbox, in which no work is refused. The most is a bound for a host that takes over the shards of others.
 */
const leastShare = 1 / 64
const mostShare = 1 / 8

/** Beyond both caps, urgent tasks get this many jobs, and `leastShare` once more. */
const reservedJobs = 32

/** How many more jobs a shard may start, without its reserve and with it. */
export interface Room {
  readonly ordinary: number
  readonly urgent: number
}

/** A step that overfilled the outbox would be refused. */
export const roomFor = ({ hosting: { outbox } }: Node, epoch: Epoch, actorKey: string, className: string): Room => {
  if (outbox.shortage(() => [chargeOfJob(actorKey, className, 0)]) !== undefined) return { ordinary: 0, urgent: 0 }
  const { maxOutboxBytes, outboxCapacity } = epoch.env.settings
  const usedShare = outbox.usedBy(`f${actorKey}`) / maxOutboxBytes
  const othersShare = outbox.bytes / maxOutboxBytes - usedShare
  // it leaves as much of that half as it takes
  const share = Math.max(leastShare, Math.min(mostShare, (1 / 2 - othersShare) / 2))
  const count = outbox.countOf(epoch, actorKey)
  return {
    ordinary: usedShare > share ? 0 : Math.min(maxJobs, outboxCapacity) - count,
    urgent: usedShare > share + leastShare ? 0 : Math.min(maxJobs + reservedJobs, outboxCapacity) - count
  }
}
