/**
 * The branches of a participant without an owner, which all nodes of a cluster share.
 *
 * In their names the owner is `LOG@HOST`: the id of the log that decides them, and a hash of the name of the node. So
 * no cluster ends a branch of another one, also not of the cluster from which it was restored or copied.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import { unescape } from "../../../../core/Names.js"
import { codeOf } from "../../../../postgres/sql.js"
import type { Decision, TxId } from "../../AtomicCommit.js"
import type { ClusterWide, Place } from "../clusterWide.js"
import { setProblem, warnOf } from "../conditions.js"
import { code } from "./branch.js"
import { endPrepared, transient } from "./branches.js"
import { type BranchNames, make as branchNames } from "./branchNames.js"
import type { Access } from "./connections.js"

/** A branch is reported when this many lists in a row have had it, which takes about as many seconds. */
const quietLists = 15

interface Found {
  readonly name: string
  readonly tx: TxId
  readonly isOurs: boolean
  readonly age: number
}

export class ClusterBranches implements ClusterWide {
  readonly mustJoin = true
  private joined: { readonly prefix: string; readonly own: BranchNames; readonly former: BranchNames } | undefined
  /** The last list, by name. */
  private found = new Map<string, Found>()

  constructor(private readonly access: Access, private readonly id: string) {}

  /** The names of this node's branches. Its journal may still have promises from a release with an owner. */
  readonly names: BranchNames = {
    of: (tx) => this.place().own.of(tx),
    all: (tx) => [this.names.of(tx), this.place().former.of(tx)],
    txOf: (name) => this.place().own.txOf(name)
  }

  readonly join = ({ logId, node }: Place): Effect.Effect<void> =>
    Effect.map(logId, (log) => {
      const host = createHash("sha256").update(node).digest("base64url").slice(0, 10)
      const own = branchNames(`${log}@${host}`, this.id, { mayHash: false })
      this.joined = { prefix: `${log}@`, own, former: branchNames(node, this.id) }
    })

  readonly branches: ClusterWide["branches"] = (level) =>
    Effect.gen({ self: this }, function*() {
      const names = yield* Effect.mapError(level === "stale" ? this.access.prepared : this.access.durable, transient)
      const all = names.flatMap((name) => this.parse(name) ?? [])
      const before = this.found
      this.found = new Map(all.map((one) => [one.name, one]))
      for (const name of before.keys()) if (!this.found.has(name)) yield* setProblem(name, undefined)
      for (const { age, isOurs, name } of all) {
        if (!isOurs && age === quietLists) yield* warnOf(name, foreign(name))
      }
      // a certain list also has the branches of a node that still names an owner
      return all.flatMap(({ isOurs, tx }) => isOurs || level === "certain" ? [tx] : [])
    })

  readonly conclude = (tx: TxId, decision: Decision): Effect.Effect<void> =>
    Effect.forEach(
      [...this.found.values()].filter((one) => one.isOurs && one.tx === tx),
      ({ age, name }) =>
        Effect.catch(
          endPrepared(this.access, decision === "commit" ? "COMMIT" : "ROLLBACK", name),
          // at first it may fail because another node is ending it
          (error) =>
            age !== quietLists || codeOf(error) === code.undefinedObject
              ? Effect.void
              : warnOf(name, `PostgreSQL cannot end the prepared transaction ${name} yet: ${transient(error).reason}`)
        ),
      { discard: true }
    )

  private parse(name: string): Found | undefined {
    const owner = unescape(name.split(":")[1] ?? "", ":")
    const tx = branchNames(owner, this.id).txOf(name)
    return tx && { name, tx, isOurs: owner.startsWith(this.place().prefix), age: (this.found.get(name)?.age ?? 0) + 1 }
  }

  private place(): NonNullable<ClusterBranches["joined"]> {
    if (this.joined !== undefined) return this.joined
    throw new RangeError(
      `the participant ${this.id} has no owner, so pass it to TwoPhaseCommit.layerReplicated on a ClusterNode. ` +
        "A wrapper must begin with { ...participant }"
    )
  }
}

const foreign = (name: string): string =>
  `PostgreSQL has the prepared transaction ${name}, which keeps its locks and which this node will not end. It belongs to a participant with an owner, to another cluster, or to this cluster before a restore or a copy. If that is gone, look at the other participants, and end it with COMMIT PREPARED or ROLLBACK PREPARED.`
