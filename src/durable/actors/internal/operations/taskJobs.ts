/** What only the owner of a shard of tasks knows: how far its jobs have come, and how many dead letters it has. */
import type { TaskCount, TaskState } from "../../../../cluster/contract/actors/tasks.js"
import { noTasks } from "../../../../cluster/contract/actors/taskTexts.js"
import * as Codec from "../../../../network/Codec.js"
import { Reader } from "../../../../network/codec/bytes.js"
import type { Job } from "../jobs/Job.js"
import type { JobRunner } from "../jobs/JobRunner.js"
import type { Epoch } from "../partition/Epoch.js"
import type { Value } from "../rows/records.js"
import { RunHead } from "../schemas/taskMessages.js"
import { readable } from "../stores/listings.js"

export type Head = typeof RunHead.Type

export interface JobQuery {
  /** The key of the last job of the previous page. */
  readonly after?: string | undefined
  readonly serialKey?: string | undefined
}

export interface TaskJob {
  /** The key of its row. */
  readonly key: string
  readonly head: Head
  readonly tag: string
  readonly bytes: number
  readonly state: TaskState
  readonly failures: number
  readonly cause: string | null
  readonly nextAt: number | null
}

export interface JobReport {
  /** Those of the whole shard, without the rows of its collections. */
  readonly counts: TaskCount["counts"]
  readonly jobs: ReadonlyArray<TaskJob>
  readonly hasMore: boolean
}

const headCodec = Codec.fromSchema(RunHead)

/** Reads the fields before the payload in the job of a task. Returns undefined if they are damaged. */
export const headOf = ({ bytes }: Value): Head | undefined => readable(() => headCodec.decode(new Reader(bytes)))[0]

const stateOf = ({ failures, lease, status }: Job): TaskState => {
  if (status === "running" || lease !== undefined) return "Running"
  return failures === undefined ? "Waiting" : "Retrying"
}

const nextAttemptOf = ({ epoch, failures, isDelayed }: Job): number | null =>
  isDelayed === true && failures !== undefined
    ? Math.ceil(epoch.env.time.now() + failures.lastAt + failures.delay - epoch.age)
    : null

export const jobReportOf = (
  runner: JobRunner,
  { epoch, key }: { readonly epoch: Epoch; readonly key: string },
  { after = "", serialKey }: JobQuery,
  limit: number
): JobReport => {
  const counts = { ...noTasks, Failed: runner.letters.get(epoch)?.countOf(key) ?? 0 }
  const jobs: Array<TaskJob> = []
  for (const job of runner.all(epoch)) {
    if (job.actorKey !== key) continue
    const state = stateOf(job)
    counts[state]++

    const message = job.row.job
    const head = job.key > after ? headOf(message) : undefined
    if (head === undefined || (serialKey !== undefined && head.serialKey !== serialKey)) continue
    jobs.push({
      key: job.key,
      head,
      tag: message.tag,
      bytes: message.bytes.length,
      state,
      failures: job.failures?.count ?? 0,
      cause: job.lastError ?? null,
      nextAt: nextAttemptOf(job)
    })
  }
  jobs.sort((a, b) => a.key < b.key ? -1 : 1)
  return { counts, jobs: jobs.slice(0, limit), hasMore: jobs.length > limit }
}
