/** What an operator is told about the services of a node that a backup of only its durable actors does not hold. */

export const ofWholeNode = "ClusterNode.backupFile and `synod admin backup` back up all services"

/** `names` is not empty. */
export const omissionOf = (names: ReadonlyArray<string>): string =>
  `holds only the durable actors, and no data of these services: ${names.join(", ")}. After a restore they begin ` +
  "empty, so the fencing tokens of locks begin again"

/**
 * Returns why a store must not be sealed for a move. The operator would retire the source next, and with it the only
 * copy of the other services' data.
 */
export const sealObstacle = (
  names: ReadonlyArray<string>,
  { actorsOnly, seal }: { readonly actorsOnly?: boolean | undefined; readonly seal?: boolean | undefined }
): string | undefined =>
  seal !== true || actorsOnly === true || names.length === 0
    ? undefined
    : "the store was not sealed, because a seal stops only the durable actors, and the move would lose the later " +
      `writes of these services: ${names.join(", ")}. To move all of them, stop the traffic, and run ` +
      "`synod admin backup` without --seal. To move the actors without them, add --actors-only (the option actorsOnly)"
