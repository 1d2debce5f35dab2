/**
 * Tells the other members which machines this node runs, and whether its folder has data of a service that does not run.
 * During a deploy or after a rollback the members differ in this, and no single node could tell from its own folder.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as NodeId from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as NodeDeclaration from "../../services/consensus/internal/replica/members/nodeDeclaration.js"
import type { OpenError } from "../../storage/StorageError.js"
import * as Durations from "../../time/Durations.js"
import type { Foundation } from "./foundation.js"
import type { Journals } from "./journals.js"
import { followPastData, type PastData } from "./pastData.js"
import { doubtOf, doubtOfFolder, type Folder, type Knowledge, obstacleTo, type Removal } from "./removalGuard.js"
import type { Findings } from "./Services.js"
import type { InvalidSettings } from "./settings/settings.js"

export interface Inventory {
  readonly pastData: PastData
  readonly findings: Findings
  /** False if that node has declared nothing, or that each journal in its folder is open. */
  readonly mayHaveIdleJournal: (node: NodeId.NodeId) => boolean
  /** Whether that node has taken part in a machine. */
  readonly hasData: (node: NodeId.NodeId, machine: string) => boolean
  readonly obstacleTo: (removal: Removal) => Effect.Effect<string | undefined>
}

/** A member that starts has not yet opened its journals. So a removal is refused only after this many looks. */
const [lookMillis, looks] = [250, 10]

const declareMillis = 1_000

/** A journal counts as a problem after this many declarations, since a slow start may still open it. */
const declarationsOfStart = 30

/** A few names are enough for a person to recognize the service. */
const mostNamed = 5

export interface Options {
  readonly kind: "ClusterNode" | "ActorNode"
  /** The present members, with this node. */
  readonly members: () => ReadonlyArray<NodeId.NodeId>
}

const machinesOf = ({ services }: Foundation) =>
  services.all.flatMap(({ machine, status }) =>
    machine === undefined ? [] : { name: machine, hasBegun: status !== undefined && Effect.runSync(status).term > 0 }
  )

export const takeInventory = (
  node: Foundation,
  journals: Journals,
  options: Options
): Effect.Effect<Inventory, InvalidSettings | OpenError, Scope.Scope> =>
  Effect.gen(function*() {
    const { network, plan, services } = node
    const declarations = yield* NodeDeclaration.make(network, NodeId.make(plan.id))
    const members = () => options.members().filter((one) => one !== plan.id)
    const others = (): Knowledge["others"] =>
      members().map((one) => [one, declarations.isConnected(one) ? declarations.of(one) : { _tag: "Unheard" }])
    const isKnownElsewhere = (machine: string) => members().some((other) => declarations.hasHistory(other, machine))
    const doubtOfOthers = () => others().flatMap(([member, heard]) => doubtOf(member, heard) ?? [])[0]
    const pastData = yield* followPastData(node, journals, {
      declarations,
      others: () => others().flatMap(([, heard]) => NodeDeclaration.declaredIn(heard) ?? []),
      absent: () => others().flatMap(([member, heard]) => heard._tag === "Unheard" ? [member] : []),
      isKnownElsewhere,
      recordsOwn: options.kind === "ClusterNode"
    })
    // A cluster that has never had a `ClusterNode` has no service to roll back. Other journals in its folders belong to
    // services that the application has wired by hand, and are open without this node's knowledge.
    const isGuarded = () => options.kind === "ClusterNode" || journals.isMarked || pastData.hasRecords()
    let folder: Folder = { idleJournals: [], folderError: null }
    const readFolder = Effect.match(Effect.suspend(() => isGuarded() ? journals.idle : Effect.succeed([])), {
      onFailure: ({ message }) => void (folder = { idleJournals: [], folderError: message }),
      onSuccess: (names) => void (folder = { idleJournals: names.slice(0, mostNamed), folderError: null })
    })
    let [declared, doubtfulFor] = ["", 0]
    const declare = Effect.gen(function*() {
      services.watchReadiness()
      pastData.refresh()
      // a journal becomes idle only when its service ends, so a node at rest does not read its folder
      const running = machinesOf(node)
      const present = JSON.stringify([running, services.all.map(({ name }) => name), isGuarded()])
      if (present !== declared || doubtOfFolder(plan.id, folder) !== undefined) yield* readFolder
      declared = present
      doubtfulFor = doubtOfFolder(plan.id, folder) === undefined ? 0 : doubtfulFor + 1
      const starting = services.all.flatMap(({ machine, status }) => status === undefined ? machine ?? [] : [])
      declarations.update(() => ({ ...folder, machines: running, starting }))
    })
    yield* declare
    yield* Microtask.forkScoped(Effect.interruptible(Microtask.forever(Effect.delay(declare, declareMillis))))
    const findings: Findings = {
      isKnownElsewhere,
      hadData: pastData.hadData,
      isMissingElsewhere: ({ machine }) =>
        others().some(([, heard]) =>
          heard._tag === "Declared" && heard.declaration.machines.every(({ name }) => name !== machine)
        ),
      // a rollout that replaces the disks one by one would otherwise destroy each copy of those data
      delay: () => {
        const doubt = journals.hadData || !isGuarded() ? undefined : doubtOfOthers()
        return doubt && `${doubt.cause}, so this node, which began empty, cannot get a copy. ${doubt.remedy}`
      },
      problems: () => {
        const doubt = doubtfulFor > declarationsOfStart ? doubtOfFolder("this node", folder) : undefined
        const ofFolder = doubt && `${doubt.cause}, so no lost copy of them is replaced. ${doubt.remedy}`
        return [ofFolder, pastData.problem()].filter((problem) => problem !== undefined)
      }
    }
    const look = (removal: Removal) =>
      Effect.map(
        readFolder,
        () => obstacleTo(removal, plan.id, { own: { ...folder, machines: machinesOf(node) }, others: others() })
      )
    return {
      pastData,
      findings,
      mayHaveIdleJournal: (other) => doubtOf(other, declarations.of(other)) !== undefined,
      hasData: declarations.hasHistory,
      obstacleTo: (removal) =>
        Effect.gen(function*() {
          if (!isGuarded()) return undefined
          for (let i = 1; i < looks; i++) {
            if ((yield* look(removal)) === undefined) return undefined
            yield* Durations.sleep(lookMillis)
          }
          return yield* look(removal)
        })
    }
  })
