/** The state of a machine with its version. */

/**
 * A state, the number of commands that produced it (without those that threw), and the version of the machine that
 * applies the next one.
 */
export interface Versioned<S> {
  readonly state: S
  readonly revision: number
  readonly version: number
}
