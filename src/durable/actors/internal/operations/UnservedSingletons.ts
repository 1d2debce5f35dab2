/**
 * Finds the singletons of this host that cannot start. Only the owner of a partition starts its singletons, so one that only some
 * hosts have may belong to a host that has never heard of it. A cron task attracts its partition, but may lose it to other tasks.
 * Nothing is stored of such a singleton, and only the hosts that have it can tell.
 */
import { isHost } from "../../../../protocols/durable-actors/Imports.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import type { Feature } from "../Feature.js"
import { releaseOf } from "../hosts/Membership.js"
import type { Environment } from "../partition/Environment.js"
import { isCronTask } from "../reminders/cronTasks.js"
import { actorKey, partitionOf } from "../rows/rowKeys.js"
import { nameOf } from "../runtime/Waits.js"

/** A quick rolling deploy ends within this time, and is not reported. */
const patienceMillis = 30_000

const surveyMillis = 2_000

export class UnservedSingletons implements Feature {
  /** One sentence for each type whose singleton has had such an owner for a while. */
  problems: ReadonlyArray<string> = []
  /** By the name of the type: the monotonic time since which its owners have lacked it. */
  private since = new Map<string, number>()
  private surveyedAt = -Infinity

  constructor(private readonly env: Environment) {}

  /** A node that has other hosts ticks at each heartbeat, so this asks for no tick of its own. */
  tick(): number {
    const { tasks } = this.env
    const now = tasks.now()
    if (now - this.surveyedAt < surveyMillis) return Infinity
    this.surveyedAt = now

    const found = this.survey()
    this.since = new Map(Array.from(found.keys(), (name) => [name, this.since.get(name) ?? now]))
    const problems = [...found].flatMap(([name, text]) => now - this.since.get(name)! >= patienceMillis ? [text] : [])
    for (const text of problems) if (!this.problems.includes(text)) tasks.log(text)
    this.problems = problems
    return Infinity
  }

  /** Returns the problems by the names of their types. */
  private survey(): ReadonlyMap<string, string> {
    const { driver, releases, store, tenant, types } = this.env
    const found = new Map<string, string>()
    if (!driver.peers.isHost || driver.peers.others.length === 0) return found
    const check = (name: string, partition: number, title: string): void => {
      const { owner } = driver.state.routes[partition]!
      const known = isHost(owner) ? releases.typesOf(releaseOf(owner)) : undefined
      // a release whose row the store lacks has no types
      if (known === undefined || known.length === 0 || known.includes(name)) return
      found.set(name, `${title} does not run, because its host ${nodeOf(owner)} lacks it. Deploy it to all hosts`)
    }

    for (const [name, partition] of tenant?.singletons ?? []) {
      check(name, partition, `the singleton ${JSON.stringify(name)}`)
    }
    for (const [name, { type }] of types) {
      for (const id of type.declared.singletons ?? []) {
        const title = isCronTask({ id, type }) ? `the cron task ${JSON.stringify(name)}` : nameOf(name, id)
        check(name, partitionOf(actorKey(name, id), store.partitions), title)
      }
    }
    return found
  }
}
