/** The edition for Effect 4 has no `ClusterStorage`. */
export const refusedStorages = []
