/** What only the owner of a shard of tasks knows: how far its jobs have come, and how many dead letters it has. */
import type { TaskCount, TaskState } from "../../../../cluster/contract/actors/tasks.js"
import { noTasks } from "../../../../cluster/contract/actors/taskTexts.js"
import { type Job, restOf } from "../jobs/Job.js"
import type { JobRunner } from "../jobs/JobRunner.js"
import type { Epoch } from "../partition/Epoch.js"
import { type Head, headOf } from "../schemas/taskKeys.js"
import { readable } from "../stores/listings.js"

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

const stateOf = ({ failures, lease, status }: Job): TaskState => {
  if (status === "running" || lease !== undefined) return "Running"
  return failures === undefined ? "Waiting" : "Retrying"
}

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
    const head = job.key > after ? readable(() => headOf(message))[0] : undefined
    if (head === undefined || (serialKey !== undefined && head.serialKey !== serialKey)) continue
    jobs.push({
      key: job.key,
      head,
      tag: message.tag,
      bytes: message.bytes.length,
      state,
      failures: job.failures?.count ?? 0,
      cause: job.lastError ?? null,
      nextAt: state === "Retrying" && restOf(job) > 0 ? epoch.env.time.now() + restOf(job) : null
    })
  }
  jobs.sort((a, b) => a.key < b.key ? -1 : 1)
  return { counts, jobs: jobs.slice(0, limit), hasMore: jobs.length > limit }
}
