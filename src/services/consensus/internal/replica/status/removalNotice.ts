/**
 * Lets the host of a replica say that its node was removed. The node itself may never get the entry that removes it.
 *
 * @internal
 */
import * as Context from "effect/Context"

/** Returns a sentence for the operator while the node is known to be removed. */
export const RemovalNotice = Context.Reference("synod/internal/RemovalNotice", {
  defaultValue: (): () => string | undefined => () => undefined
})
