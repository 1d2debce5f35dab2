/** The jobs of one shard, as its owner has them in memory. The steps of the shard and its attempts meet here. */
import type { AnyFiber } from "../../../actor/internal/fiber.js"
import { isFromFormat8 } from "../../actors/internal/jobs/callKeys.js"
import type { Job } from "../../actors/internal/jobs/Job.js"
import type { Node } from "../../actors/internal/node.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import type { Epoch } from "../../actors/internal/partition/Epoch.js"
import { chargeOfJob } from "../../actors/internal/step/Outbox.js"
import { type Keys, laneOf } from "./names.js"

/** The jobs that a step is about to remove. Their attempts ask the shard first, and so wait for the outcome of that step. */
export const doomed = new WeakSet<Job>()

/** The jobs for which this host has called the code of the task. */
export const begun = new WeakSet<Job>()

/** The jobs whose attempts wait for the rows of the SQL inbox, and so have not called that code yet. */
export const awaitingRows = new WeakSet<Job>()

/** True if a former owner of the partition has added the job. */
export const isInherited = (job: Job): boolean => !job.key.startsWith(`${job.epoch.epoch}/`)

/** True if no host has called the code of the task since the job was added or resumed. */
export const isUntouched = (job: Job): boolean => !isInherited(job) && !begun.has(job)

const attemptCounts = new WeakMap<Job, number>()

/** Call it at the start of each attempt of a task with a key. */
export const countAttempt = (job: Job): void => {
  attemptCounts.set(job, (attemptCounts.get(job) ?? 0) + 1)
}

/**
 * True if the present attempt of a job may not be its first. An addition waits behind a running attempt, also behind one that never
 * reaches the code of the task. It replaces the job instead of a further attempt. Format 8 has promised a further one after a move.
 */
export const isRepeated = (job: Job): boolean =>
  (isInherited(job) && !isFromFormat8(job)) || (attemptCounts.get(job) ?? 0) > 1

/** True if a job can be put back into its queue. */
export const isWithdrawable = (job: Job): boolean => job.status !== "running" && isUntouched(job)

/** True if a job has failed or met an obstacle. It then keeps its lane while it waits. */
export const isHeldUp = (job: Job): boolean => job.failures !== undefined || job.obstacle !== undefined

interface Lock {
  readonly job: Job
  readonly fiber: AnyFiber
}

const locks = new WeakMap<Environment, Map<string, Lock>>()

/** The attempts at one host by `lockOf`, until their finalizers have ended. */
export const locksAt = (env: Environment): Map<string, Lock> => locks.getOrInsertComputed(env, () => new Map())

export const lockOf = (job: Job, task: Keys): string => `${job.actorKey}/${laneOf(task)}`

/** True if an attempt of a job with a lane may be in the code of the task, here or at a former owner. */
export const isUnderWay = (job: Job, task: Keys): boolean =>
  job.lease !== undefined || locksAt(job.epoch.env).get(lockOf(job, task))?.job === job

const calm = new WeakMap<Epoch, Set<string>>()

/** The keys of the shards in which nothing waits. A task without keys need not tell these of its success. */
export const calmShardsOf = (epoch: Epoch): Set<string> => calm.getOrInsertComputed(epoch, () => new Set())

/**
 * Returns how many more jobs a shard may start. A step that overfilled the outbox would be refused, so large payloads narrow the
 * window: a shard takes between a 64th and an eighth of the outbox, and leaves as much of its first half as it takes.
 * With a `part` below 1, it counts only that part of both limits.
 */
export const roomFor = (
  { hosting: { outbox } }: Node,
  epoch: Epoch,
  actorKey: string,
  className: string,
  part = 1
): number => {
  if (outbox.shortage(() => [chargeOfJob(actorKey, className, 0)]) !== undefined) return 0
  const { maxOutboxBytes, outboxCapacity } = epoch.env.settings
  const usedShare = outbox.usedBy(`f${actorKey}`) / maxOutboxBytes
  const othersShare = outbox.bytes / maxOutboxBytes - usedShare
  const share = Math.max(1 / 64, Math.min(1 / 8, (1 / 2 - othersShare) / 2))
  return usedShare > part * share ? 0 : Math.floor(part * outboxCapacity) - outbox.countOf(epoch, actorKey)
}
