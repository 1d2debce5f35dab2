/** An import owns all partitions of its store until it is complete. No host may claim such a partition. */

/** A node id has no control character, so no host has such a name. */
const prefix = "\timport "

/** Returns the owner for one attempt to import. */
export const importerOf = (attempt: number): string => `${prefix}${attempt}`

export const isImporter = (owner: string): boolean => owner.startsWith(prefix)

/** Whether an owner may answer calls. */
export const isHost = (owner: string): boolean => owner !== "" && !isImporter(owner)
