/** The version of the protocol between nodes, on every transport. */

/** Two nodes talk only if their numbers are equal. Raise it with each change to what nodes send each other. */
export const ownVersion = 9

/** The cause and the remedy for peers that have another number. */
export const otherVersionAt = (peers: ReadonlyArray<string>): string =>
  `${peers.join(", ")} ${peers.length === 1 ? "runs" : "run"} another version of Synod. ` +
  "Stop all nodes, and start them all with the same version"
