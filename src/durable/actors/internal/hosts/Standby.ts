/** Applies the rule of `Standby` to the releases that the hosts run. */
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import { preferredTo } from "../../../../protocols/placement/Standby.js"
import { releaseOf } from "./Membership.js"
import type { Host } from "./notes.js"

/** The names of the types of this host, and of those of a release, which are undefined while they are read. */
export interface Releases {
  readonly types: ReadonlyArray<string>
  typesOf(release: string): ReadonlyArray<string> | undefined
}

/** The maximum number of types that a message names. */
const maxNamed = 5

export class Standby {
  /** Why this host stands by, while it does. */
  cause: string | undefined = undefined
  /** The types that this host lacks, and that had stored actors at its start, or a host while it did not serve. */
  private readonly leftOut = new Set<string>()

  constructor(private readonly releases: Releases) {}

  leaveOut(types: ReadonlyArray<string>): void {
    for (const type of types) if (!this.releases.types.includes(type)) this.leftOut.add(type)
  }

  /** Returns whether this host may serve. It does not begin to before it has read the releases of the others. */
  allows(id: string, isServing: boolean, hosts: ReadonlyArray<Host>): boolean {
    const { leftOut, releases } = this
    const staying = hosts.filter(({ isLeaving }) => !isLeaving)
    const others = staying.flatMap((host) => {
      const types = releases.typesOf(releaseOf(host.id))
      return types === undefined ? [] : [{ id: host.id, isServing: host.isServing, types }]
    })
    if (!isServing) this.leaveOut(others.flatMap(({ types }) => types))

    const preferred = preferredTo({ id, isServing, types: releases.types }, leftOut, others)
    if (preferred !== undefined) {
      const lacking = preferred.types.filter((type) => leftOut.has(type))
      const unserved = releases.types.filter((type) => !others.some(({ types }) => types.includes(type)))
      this.cause = causeOf(nodeOf(preferred.id), lacking, unserved)
      return false
    }
    if (!isServing && others.length < staying.length) return false
    this.cause = undefined
    return true
  }
}

const causeOf = (node: string, lacking: ReadonlyArray<string>, unserved: ReadonlyArray<string>): string =>
  `this host stands by, and takes no actors, because it lacks ${
    listOf(lacking)
  }, which ${node} has. It takes over when ` +
  `all such hosts have stopped${unserved.length === 0 ? "" : `, and until then nobody serves ${listOf(unserved)}`}. ` +
  "If this process only calls actors, use ActorNode.layerCaller"

const listOf = (types: ReadonlyArray<string>): string =>
  types.slice(0, maxNamed).map((type) => JSON.stringify(type)).join(", ") +
  (types.length > maxNamed ? ` and ${types.length - maxNamed} more` : "")
