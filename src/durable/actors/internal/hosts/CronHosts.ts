/** Places the partition of a cron task at a host that has the task. Nobody calls its actor, so no other host would ever start it. */
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { releaseOf } from "./Membership.js"

/** The id of the only actor of a task. */
export const cronId = "cron"

/** These two messages mark the type of a task. */
export const dueTagOf = (task: string): string => `${task}.Due`
export const waitingTagOf = (task: string): string => `${task}.Waiting`

export interface Declarations {
  /** Returns the names of the types of a release that have these messages, and undefined while the release is not known. */
  typesWith(release: string, tagsOf: (type: string) => ReadonlyArray<string>): ReadonlyArray<string> | undefined
}

export class CronHosts {
  /** The partition of each cron task, by the name of its release. */
  private readonly known = new Map<string, ReadonlyArray<number> | undefined>()

  constructor(private readonly releases: Declarations, private readonly partitions: number) {}

  /** Returns how many cron tasks a host has in a partition. */
  readonly affinity = (host: string, partition: number): number =>
    this.partitionsOf(releaseOf(host)).filter((one) => one === partition).length

  private partitionsOf(release: string): ReadonlyArray<number> {
    if (this.known.get(release) === undefined) {
      const tasks = this.releases.typesWith(release, (type) => [dueTagOf(type), waitingTagOf(type)])
      this.known.set(release, tasks?.map((task) => partitionOf(actorKey(task, cronId), this.partitions)))
    }
    return this.known.get(release) ?? []
  }
}
