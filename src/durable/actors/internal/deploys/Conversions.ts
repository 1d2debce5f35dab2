/**
 * Starts and stops the conversions of a host. A row `#migrate/type/format` of `members` requests one, and has its number. A
 * host with another format of the type deletes that row, because it writes values that need a new conversion.
 */
import * as Semaphore from "effect/Semaphore"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import type { Collections } from "../collections/Collections.js"
import type { Feature, Host, Partition } from "../Feature.js"
import type { Jobs } from "../jobs/Jobs.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { part } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import { Conversion, progressKey, type Site } from "./Conversion.js"

const prefixOf = ({ name }: ActorType): string => `#migrate/${part(name)}/`

export const requestKey = (type: ActorType): string => prefixOf(type) + type.format

/** Whether a row of `members` requests a conversion into another format of one of these types. */
export const isForeignRequest = (types: Environment["types"], key: string): boolean =>
  [...types.values()].some(({ type }) => key.startsWith(prefixOf(type)) && key !== requestKey(type))

interface Run {
  readonly request: number
  fiber?: AnyFiber | undefined
}

export class Conversions implements Feature {
  private readonly runs = new WeakMap<Epoch, Map<ActorType, Run>>()
  private readonly turns = Semaphore.makeUnsafe(1)

  constructor(
    private readonly host: Host,
    private readonly features: {
      readonly collections: Collections
      readonly jobs: Jobs
      readonly transactions: { started(epoch: Epoch): ReturnType<Site["started"]> }
    }
  ) {}

  /** Lets the conversions of a partition follow the requests. */
  heartbeat({ epoch, locks }: Partition): void {
    const { features: { collections, jobs, transactions }, host, turns } = this
    const { membership, releases, types } = host.env
    const runs = this.runs.getOrInsertComputed(epoch, () => new Map<ActorType, Run>())
    if (runs.size === 0 && !membership.hasRequests) return
    for (const { type } of types.values()) {
      const isAllowed = epoch.status === "serving" && !releases.hasOther(type)
      const request = isAllowed ? membership.notes.get(requestKey(type)) : undefined
      const earlier = runs.get(type)
      if (earlier?.request === request) continue
      runs.delete(type)
      if (earlier?.fiber !== undefined) interrupt(earlier.fiber)
      if (request !== undefined) {
        const started = () => transactions.started(epoch)
        this.begin({ collections, epoch, host, jobs: jobs.runner, locks, started, turns }, type, request, runs)
      }
    }
  }

  private begin(site: Site, type: ActorType, request: number, runs: Map<ActorType, Run>): void {
    const { epoch } = site
    const value = epoch.inheritance.notes.get(progressKey(type.name))
    const stored = value && records.progressRow.decode(value)
    const blank = { request, table: 0, after: "", converted: 0, obstacle: undefined, isFinished: false }
    const progress = stored?.request === request ? stored : blank
    const run: Run = { request }
    runs.set(type, run)
    if (progress.isFinished) return
    run.fiber = epoch.fork(new Conversion(site, type, progress).run, (exit) => {
      if (exit._tag === "Success" || runs.get(type) !== run || !epoch.isOpen) return
      epoch.env.reads.report(exit.cause)
      runs.delete(type) // the next heartbeat starts it again
    })
  }
}
