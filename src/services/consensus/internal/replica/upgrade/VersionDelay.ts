/** The property of a replica with its versions. It is no part of the public interface. */
export const versions: unique symbol = Symbol("synod/versions")

export interface HasVersions {
  readonly [versions]?: {
    readonly inForce: () => number
    /** For a new cluster, which has no release to go back to. Returns true if this node has proposed the version. */
    readonly skipDelay: () => boolean
  }
}
