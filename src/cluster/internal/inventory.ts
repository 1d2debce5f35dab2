/**
 * Tells the other members which machines this node runs, and whether its folder has data of a service that does not run.
 * During a deploy or after a rollback the members differ in this, and no single node could tell from its own folder.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { createHash } from "node:crypto"
import * as NodeId from "../../core/NodeId.js"
import * as Declarations from "../../services/internal/replica/history/declarations.js"
import * as Durations from "../../time/Durations.js"
import type { Foundation } from "./foundation.js"
import type { Journals } from "./journals.js"
import type { Membership } from "./membership.js"

export interface Inventory {
  /** True if the folder of that node has a journal that is not open. */
  readonly hasIdleJournal: (node: NodeId.NodeId) => boolean
  /**
   * Why no member may be removed now. A change goes through the machines of the node that is asked. Any other machine
   * would keep its former members, and when a release brings it back, they may all be gone.
   */
  readonly obstacle: Effect.Effect<string | undefined>
}

/** A member that starts has not yet opened its journals. So a removal is refused only after this many looks. */
const [lookMillis, looks] = [250, 10]

const declareMillis = 1_000

/** A journal counts as a problem after this many declarations, since a slow start may still open it. */
const declarationsOfStart = 30

const digestOf = (machine: string): number => createHash("sha256").update(machine).digest().readUIntBE(0, 6)

const ofIdle = (folder: string, journals: ReadonlyArray<string> = []): string =>
  `the folder of ${folder} has data of a service that does not run${
    journals.length === 0 ? "" : ` (${journals.slice(0, 5).join(", ")})`
  }`

const remedy = "Run the release that has this service at each node. If it is gone for good, move its journal out of " +
  "each data folder"

export const takeInventory = (
  { network, plan, services }: Foundation,
  journals: Journals,
  membership: Membership
): Effect.Effect<Inventory, never, Scope.Scope> =>
  Effect.gen(function*() {
    // the declaration is 1 or 0 for an idle journal, and then the digest of each machine, negated until it has begun
    const declarations = yield* Declarations.make(network, NodeId.make(plan.id), "synod/services")
    const machines = (): ReadonlyArray<number> =>
      services.all.flatMap(({ machine, status }) =>
        machine === undefined ? [] : [digestOf(machine) * (status && Effect.runSync(status).term > 0 ? 1 : -1)]
      )
    const machinesOf = (other: NodeId.NodeId) => declarations.of(other)?.slice(1)
    const hasIdleJournal = (other: NodeId.NodeId) => declarations.of(other)?.[0] === 1
    let idle: ReadonlyArray<string> = []
    let [declared, idleFor] = ["", 0]
    const connected = () => membership.present.filter((one) => one !== plan.id && declarations.isConnected(one))
    // a rollout that replaces the disks one by one would otherwise destroy each copy of those data
    services.delay = () => {
      const holder = journals.hadData ? undefined : connected().find(hasIdleJournal)
      return holder && `${ofIdle(holder)}, so this node, which began empty, cannot get a copy. ${remedy}`
    }
    const declare = Effect.gen(function*() {
      if (!services.wasReady) services.health() // it must notice that also if no probe asks
      const describe = () => [Number(idle.length > 0), ...machines()]
      // a journal becomes idle only when its machine ends, so a node at rest does not read its folder
      if (idle.length > 0 || describe().join() !== declared) {
        idle = yield* Effect.orElseSucceed(journals.idle, () => idle)
      }
      idleFor = idle.length > 0 ? idleFor + 1 : 0
      services.problems = idleFor > declarationsOfStart
        ? [`${ofIdle("this node", idle)}, so no lost copy of them is replaced. ${remedy}`]
        : []
      if (describe().join() === declared) return
      declared = describe().join()
      declarations.declare(describe())
    })
    yield* declare
    yield* Effect.forkScoped(Effect.interruptible(Effect.forever(Effect.delay(declare, declareMillis))))
    services.isMissingElsewhere = ({ data, machine = "" }) =>
      connected().some((other) =>
        // a node that declares nothing is an `ActorNode` of its own
        machinesOf(other)?.every((one) => Math.abs(one) !== digestOf(machine)) ?? data !== "actor store"
      )
    const causeOf = (own: ReadonlyArray<string>): string | undefined => {
      if (own.length > 0) return ofIdle("this node", own)
      const here = machines()
      for (const other of connected()) {
        if (hasIdleJournal(other)) return ofIdle(other)
        if (machinesOf(other)?.some((one) => one > 0 && !here.includes(one))) {
          return `${other} runs a service that this node lacks or has not joined`
        }
      }
      return undefined
    }
    const look = Effect.match(journals.idle, {
      onFailure: ({ message }) => message,
      onSuccess: (own) => {
        const cause = causeOf(own)
        return cause && `${cause}. That service would miss the removal, and could lose its majority. ${remedy}`
      }
    })
    const obstacle = Effect.gen(function*() {
      for (let i = 1; i < looks; i++) {
        if ((yield* look) === undefined) return undefined
        yield* Durations.sleep(lookMillis)
      }
      return yield* look
    })
    return { hasIdleJournal, obstacle }
  })
