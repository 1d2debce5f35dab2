/**
 * Remembers which machines have had data in this cluster, so that none returns empty unnoticed.
 *
 * Nothing replicates a service while it is rolled back, and new disks destroy its copies one by one. The knowledge that
 * it had data can outlive them: each node stores it, and takes it over from the members that it is connected to.
 *
 * A machine has a generation, and the highest that any member knows is the valid one:
 *
 * | generation | meaning | it grows when |
 * |---|---|---|
 * | even, or none | the machine may begin empty | the machine has a leader |
 * | odd | the machine has had data | an operator accepts their loss |
 *
 * The token for that acceptance names the generation. One member therefore suffices, and a token that stays in the
 * environment does not accept a second loss.
 */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { acceptance, acceptedTokens } from "../../node/internal/identity/policy.js"
import {
  Generations,
  type NodeDeclaration,
  type NodeDeclarations
} from "../../services/consensus/internal/replica/members/nodeDeclaration.js"
import type { OpenError } from "../../storage/StorageError.js"
import type { Foundation } from "./foundation.js"
import { type Journals, pastDataJournal } from "./journals.js"
import * as Notes from "./notes.js"
import { untilListed } from "./removalGuard.js"
import type { BackupNote } from "./Services.js"
import type { InvalidSettings } from "./settings/settings.js"

export interface PastData {
  /** True if the folder had a record when the node started. */
  readonly wasStored: boolean
  /** Whether any machine of the cluster is recorded. */
  readonly hasRecords: () => boolean
  readonly hadData: (machine: string) => boolean
  /** Records the machines that have a leader, and what the other members know. */
  readonly refresh: () => void
  /** Whether blank replicas of this machine may recognize each other as its first members. */
  readonly mayBegin: (machine: string) => boolean
  /** Returns the cause and the way forward if a machine that is blank here seems to have no copy. */
  readonly lossOf: (machine: string) => string | undefined
  /** Why the record is not on the disk, if it is not. */
  readonly problem: () => string | undefined
  readonly backupNote: BackupNote
}

export interface Port {
  readonly declarations: NodeDeclarations
  /** What the connected members declare. */
  readonly others: () => ReadonlyArray<NodeDeclaration>
  /** The members that are not connected. */
  readonly absent: () => ReadonlyArray<string>
  /** Whether another member has taken part in the machine. */
  readonly isKnownElsewhere: (machine: string) => boolean
  /** A stand-alone `ActorNode` only passes the record on. Its own machine is never rolled back. */
  readonly recordsOwn: boolean
}

/** Twice the number of channels of a connection, of which each machine needs one. Further machines are not recorded. */
const mostMachines = 512

/**
 * The time of the last backup also only grows, and must reach all members. So it is stored as the generation of a
 * machine that does not exist. It is doubled, because an even one claims no data.
 */
const lastBackup = "synod/last-backup"

const tokenOf = (machine: string, generation: number): string => `${encodeURIComponent(machine)}@${generation}`

const ofLoss = (token: string): string =>
  "this service has had data, but no member that answers has a copy, so it does not begin empty. If the earlier " +
  "data folders of a majority still exist, start those nodes on them. To accept the loss of the data, start one " +
  `member once with ${acceptance}=${token}`

const ofAbsent = (members: ReadonlyArray<string>): string =>
  `this service has had data, and waits for ${members.join(", ")} (not connected), which may have a copy. If a ` +
  "member is gone for good, remove it, and take it out of SYNOD_PEERS"

const ifUnreadable =
  `this release cannot read journal-${pastDataJournal}, which lists the services that have had data. Run the ` +
  "release that wrote it, or move it out of the data folder: the other members have the same list"

export const followPastData = (
  node: Foundation,
  journals: Journals,
  { absent, declarations, isKnownElsewhere, others, recordsOwn }: Port
): Effect.Effect<PastData, InvalidSettings | OpenError, Scope.Scope> =>
  Effect.gen(function*() {
    const stored = journals.mayHavePastData ? yield* Notes.load(node, pastDataJournal, Generations, ifUnreadable) : []
    const generations = new Map(stored)
    const wasStored = generations.size > 0
    const { failure, request } = yield* Notes.writerOf(node, pastDataJournal, () => [...generations])
    const generationOf = (machine: string) => generations.get(machine) ?? 0
    const hadData = (machine: string) => generationOf(machine) % 2 === 1
    const raise = (machine: string, generation: number) => {
      if (generation <= generationOf(machine) || (generations.size >= mostMachines && !generations.has(machine))) return
      generations.set(machine, generation)
      request()
    }
    const learn = () => {
      for (const other of others()) for (const [machine, generation] of other.generations) raise(machine, generation)
    }
    /** A member that does not run the machine yet may have it in one of its idle journals. */
    const mayKeep = ({ folderError, idleJournals, machines, starting = [] }: NodeDeclaration, machine: string) =>
      starting.includes(machine) ||
      ((idleJournals.length > 0 || folderError !== null) && machines.every(({ name }) => name !== machine))
    const isLost = (machine: string) =>
      hadData(machine) && !isKnownElsewhere(machine) && !others().some((other) => mayKeep(other, machine))
    const refresh = () => {
      learn()
      const serving: Array<string> = []
      for (const { machine, status } of node.services.all) {
        if (machine === undefined || status === undefined) continue
        const { leader, role, term } = Effect.runSync(status)
        const generation = generationOf(machine)
        if (leader !== undefined) {
          serving.push(machine)
          if (!hadData(machine) && (recordsOwn || generation > 0)) raise(machine, generation + 1)
        } else if (term === 0 && role !== "restarting" && role !== "stopped" && isLost(machine)) {
          if (acceptedTokens().includes(tokenOf(machine, generation))) raise(machine, generation + 1)
        }
      }
      if (failure() !== undefined) request()
      declarations.update((own) => ({ serving, generations: [...generations], ...untilListed(own) }))
    }
    return {
      wasStored,
      backupNote: {
        read: Effect.sync(() => generationOf(lastBackup) / 2),
        write: (time) =>
          Effect.sync(() => {
            raise(lastBackup, 2 * Math.floor(time))
            refresh()
          })
      },
      hasRecords: () => generations.size > 0 || others().some((other) => other.generations.length > 0),
      hadData,
      refresh,
      mayBegin: (machine) => {
        learn()
        // the slower ones among the first members may still need each other when the faster ones have elected a leader
        return !hadData(machine) || others().some(({ serving }) => serving.includes(machine))
      },
      lossOf: (machine) => {
        if (!isLost(machine)) return undefined
        return absent().length > 0 ? ofAbsent(absent()) : ofLoss(tokenOf(machine, generationOf(machine)))
      },
      problem: () => failure() && `this node cannot store which services have had data: ${failure()}`
    }
  })
