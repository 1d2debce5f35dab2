/** The versions of the protocol between nodes, on every transport. */

/** The version in every HELLO, and that of a peer without a mark. */
export const firstVersion = 3

/**
 * The version of this release. From version 4 on, a node declares the meaning of the bytes on its channels. From
 * version 5 on, a replica checks the states that its commands produce, and actor systems use credits. From version 6 on,
 * nodes compare their disks. From version 7 on, replicas vote on the outcomes of batches. Two nodes use the lower one of their versions.
 */
export const ownVersion = 7
