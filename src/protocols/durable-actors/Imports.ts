/**
 * The owners that are no hosts: an import until it is complete, and a seal until an operator removes it. No host claims
 * their partitions. They share one prefix.
 */

/** A node id has no control character, so no host has such a name. */
const prefix = "\timport "

/** Returns the owner for one attempt to import. */
export const importerOf = (attempt: number): string => `${prefix}${attempt}`

/** The seal of a store whose actors move to another one. */
export const moved = `${prefix}moved`

/** The seal of a store that has lost confirmed commits. */
export const rolledBack = `${prefix}rolled back`

/** Whether the owner is an import or a seal. */
export const isImporter = (owner: string): boolean => owner.startsWith(prefix)

export const isSeal = (owner: string): boolean => owner === moved || owner === rolledBack

/** Whether the partition may have only a part of its rows. */
export const isIncomplete = (owner: string): boolean => isImporter(owner) && !isSeal(owner)

/** Whether no host and no import has ever owned a partition. Each claim raises an epoch, so the store has no actors. */
export const isUnused = (partitions: ReadonlyArray<{ readonly epoch: number }>): boolean =>
  partitions.every(({ epoch }) => epoch === 0)

/** Whether an owner may answer calls. */
export const isHost = (owner: string): boolean => owner !== "" && !isImporter(owner)

/** Tells a person why no host serves the partition of an import or a seal. */
export const obstacleOf = (owner: string): string =>
  owner === moved
    ? "the store is sealed, because its actors move. Use the new store, or cancel the move with `synod actors unseal`"
    : owner === rolledBack
    ? "the store has lost confirmed commits, and is sealed. Bring back the newer data, or accept the loss with " +
      "`synod actors recover` while the nodes are stopped, or with `synod actors unseal` at a restarted node"
    : "an import into the store is not complete. If it has failed, stop the hosts and run it again"
