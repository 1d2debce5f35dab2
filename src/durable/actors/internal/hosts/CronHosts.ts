/** Places the partition of a cron task at a host that has the task. Nobody calls its actor, so no other host would ever start it. */
import { cronPartitionsOf } from "../reminders/cronTasks.js"
import type { Manifest } from "../rows/records.js"
import { releaseOf } from "./Membership.js"

export interface Manifests {
  /** Returns the Schemas of the types of a release, and undefined while it is not known. */
  manifestsOf(release: string): ReadonlyArray<Manifest> | undefined
}

export class CronHosts {
  /** The partition of each cron task, by the name of its release. */
  private readonly known = new Map<string, ReadonlyArray<number>>()

  constructor(private readonly releases: Manifests, private readonly partitions: number) {}

  /** Returns how many cron tasks a host has in a partition. */
  readonly affinity = (host: string, partition: number): number =>
    this.partitionsOf(releaseOf(host)).filter((one) => one === partition).length

  private partitionsOf(release: string): ReadonlyArray<number> {
    const manifests = this.known.has(release) ? undefined : this.releases.manifestsOf(release)
    if (manifests !== undefined) this.known.set(release, cronPartitionsOf(manifests, this.partitions))
    return this.known.get(release) ?? []
  }
}
