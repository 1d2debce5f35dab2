/**
 * Decides whether a member may be removed. A change goes through the machines that the asked node runs. Any other
 * machine would keep its former members, and when a release brings it back, they may all be gone. So the removal is
 * refused if a member has such a machine, and also if this node cannot tell.
 */
import type { MemberChange } from "../../services/consensus/internal/replica/members/machines.js"
import type { Heard, NodeDeclaration } from "../../services/consensus/internal/replica/members/nodeDeclaration.js"

export type Removal = Extract<MemberChange, { readonly _tag: "Remove" }>

export type Folder = Pick<NodeDeclaration, "folderError" | "idleJournals">

/** What the asked node knows. A member that is not connected counts as `Unheard`. */
export interface Knowledge {
  readonly own: Folder & Pick<NodeDeclaration, "machines">
  readonly others: ReadonlyArray<readonly [member: string, heard: Heard]>
}

/** Why a folder has, or may have, data of a service that does not run. */
export interface Doubt {
  readonly cause: string
  readonly remedy: string
}

const ofIdleJournal = "Run the release that has this service at each node. If it is gone for good, move its journal " +
  "out of each data folder"

/**
 * Returns what a declaration must say about the folder while the node has not yet listed it. Otherwise the members would
 * take the node for one without data. The first inventory replaces it.
 */
export const untilListed = ({ starting }: NodeDeclaration): Partial<Folder> =>
  starting === undefined ? { folderError: "the node is still starting" } : {}

export const doubtOfFolder = (owner: string, { folderError, idleJournals }: Folder): Doubt | undefined =>
  folderError !== null
    ? {
      cause: `the folder of ${owner} cannot be read (${folderError}), and may have data of a service that does not run`,
      remedy: `Repair that folder, or stop ${owner} and remove it first`
    }
    : idleJournals.length > 0
    ? {
      cause: `the folder of ${owner} has data of a service that does not run (${idleJournals.join(", ")})`,
      remedy: ofIdleJournal
    }
    : undefined

export const doubtOf = (member: string, heard: Heard): Doubt | undefined =>
  heard._tag === "Declared" ? doubtOfFolder(member, heard.declaration) : heard._tag === "Unreadable"
    ? {
      cause: `this node cannot read what ${member} declares, so ${member} may have data of a service that does not run`,
      remedy: `Run the same release at both nodes, or stop ${member} and remove it first`
    }
    : undefined

const doubtOfMachines = (member: string, heard: Heard, own: Knowledge["own"]): Doubt | undefined => {
  const lacking = heard._tag !== "Declared" ?
    undefined :
    heard.declaration.machines.find((theirs) =>
      theirs.hasBegun && !own.machines.some(({ hasBegun, name }) => hasBegun && name === theirs.name)
    )
  return lacking &&
    {
      cause: `${member} runs a service that this node lacks or has not joined (${lacking.name})`,
      remedy: ofIdleJournal
    }
}

/**
 * A silent member may be dead, and must then be removable, also while another one is dead. So silent members only
 * prevent the removal of one that runs, which can wait.
 */
const doubtOfSilence = (
  { others }: Knowledge,
  { force, node, successor }: Removal,
  self: string
): Doubt | undefined => {
  const silent = others.flatMap(([member, { _tag }]) => _tag === "Unheard" && member !== successor ? [member] : [])
  const isRunning = node === self || others.some(([member, { _tag }]) => member === node && _tag !== "Unheard")
  const names = silent.join(", ")
  return force || !isRunning || silent.length === 0 ? undefined : {
    cause: `this node is not connected to ${names}, which may have data of a service that does not run`,
    remedy: `Start ${names}, or first remove each member that is gone for good. --force skips this check`
  }
}

/** Returns the cause and the way forward if the removal must be refused. */
export const obstacleTo = (removal: Removal, self: string, knowledge: Knowledge): string | undefined => {
  const { others, own } = knowledge
  const doubt = [
    doubtOfFolder("this node", own),
    ...others.map(([member, heard]) => doubtOf(member, heard) ?? doubtOfMachines(member, heard, own)),
    doubtOfSilence(knowledge, removal, self)
  ].find((one) => one !== undefined)
  return doubt && `${doubt.cause}. That service would miss the removal, and could lose its majority. ${doubt.remedy}`
}
