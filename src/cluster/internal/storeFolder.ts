/** Applies the rules of `StoreChoice` to a data folder. */
import { readdirSync } from "node:fs"
import { homedir } from "node:os"
import { basename, dirname, join, resolve } from "node:path"
import { shown } from "../../core/internal/settingText.js"
import { hasJournal, hasJournals, journalAround, ownersOf } from "../../storage/internal/owners.js"
import { refusalOfNewStore } from "./settings/ban.js"
import type { Plan } from "./settings/plan.js"
import { looksLike, type Places, type StoreChoice } from "./settings/StoreChoice.js"

export const describeFolder = (folder: string): string => `the folder ${shown(resolve(folder))}`

const namesIn = (folder: string): ReadonlyArray<string> => {
  try {
    return readdirSync(folder)
  } catch {
    return [] // a node needs no right to list the folders above its own
  }
}

/** Returns a path, and those that differ from it only in the capitalization, the quotes or the blanks of any part. */
const spellingsOf = (path: string): ReadonlyArray<string> => {
  const [above, name] = [dirname(path), basename(path)]
  if (above === path) return [path]
  return spellingsOf(above).flatMap((parent) =>
    [name, ...namesIn(parent).filter((other) => other !== name && looksLike(other, name))]
      .map((spelling) => join(parent, spelling))
  )
}

const folders: Places = {
  setting: "data",
  hasStore: hasJournals,
  // taken literally, a path in quotes or with a ~ is below the working directory
  near: (folder) => [
    ...spellingsOf(folder),
    `"${folder}"`,
    `'${folder}'`,
    ...folder.startsWith(homedir()) ? [`~${folder.slice(homedir().length)}`] : []
  ],
  describe: describeFolder
}

/** The name of the machine of durable actors, and of its journal. */
export const actorMachine = "actor-store"

export const hasActorStore = (folder: string): boolean => hasJournal(folder, actorMachine)

export const hasOnlyOtherServices = (folder: string): boolean => hasStore(folder) && !hasActorStore(folder)

/** Returns the refusal of a new store within a journal. A store that an earlier release has made there still opens. */
export const nestingOf = (folder: string): string | undefined => {
  const journal = hasJournals(folder) ? undefined : journalAround(folder)
  return journal && `${describeFolder(folder)} is a part of the store in ${describeFolder(dirname(journal))}, so no ` +
      "new store can be created in it. To open the existing store, name that outer folder. For a second store, choose " +
      "a folder outside it"
}

interface Names {
  readonly data: string
  readonly id: string
  readonly cluster: string
}

/** A journal records the name of its service after that of the cluster. */
const isOfCluster = (recorded: string, cluster: string): boolean => `${recorded}/`.startsWith(`${cluster}/`)

/** Returns the refusal of a restore beside the journals of another node. No settings would open all of them afterwards. */
export const otherOwnerOf = ({ cluster, data, id }: Names): string | undefined => {
  const owners = ownersOf(data)
  const [first] = owners
  if (first === undefined || owners.some((one) => one.node === id && isOfCluster(one.cluster, cluster))) {
    return undefined
  }
  return `${describeFolder(data)} belongs to the node with SYNOD_ID=${shown(first.node)} and ` +
    `SYNOD_CLUSTER=${shown(first.cluster.replace(/\/[^/]*$/, ""))}; under other names, a restore needs a new folder`
}

/** Adds the problems of a folder and of the names under which a node would open it. */
export const checkFolder = (choice: StoreChoice, { cluster, data, id }: Names): void => {
  choice.checkPlace(folders, data)
  const nesting = nestingOf(data)
  if (nesting !== undefined) choice.problems.push(nesting)
  choice.checkName("id", id, (name) => ownersOf(data).some(({ node }) => node === name))
  choice.checkName("cluster", cluster, (name) => ownersOf(data).some((owner) => isOfCluster(owner.cluster, name)))
}

/** The journals in which a node keeps notes on its cluster. They are no store. */
export const ownJournals = { marker: "synod-cluster", pastData: "synod-past-data", rivals: "synod-rivals" } as const

export const hasStore = (folder: string): boolean => hasJournals(folder, Object.values(ownJournals))

/** Returns the refusal of a folder without a store. A node that joins is exempt, because it begins no history of its own. */
export const refusalOfFolder = ({ algorithm, ban, store }: Plan): string | undefined => {
  if (ban === undefined || store._tag === "Postgres" || hasStore(store.data)) return undefined
  if (store._tag === "Raft" && store.joins) return undefined
  const canJoin = store._tag === "Raft" && algorithm !== "pbft"
  return refusalOfNewStore(
    `${describeFolder(store.data)} has no store`,
    ban,
    canJoin ? lostDisk("SYNOD_JOIN=true") : ""
  )
}

export const lostDisk = (joinSetting: string): string =>
  `If this member has lost its disk and the others run, start it with ${joinSetting}. `
