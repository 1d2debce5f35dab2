/**
 * Claims of models of replicated logs about snapshots.
 *
 * @since 0.2.0
 */
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import { machine } from "../../../protocols/key-value/KeyValue.js"
import type { Sessions } from "../../../protocols/replication/Sessions.js"

interface Kept {
  readonly snapshot: { readonly index: number; readonly data: Uint8Array } | undefined
}

/** The parts of a node with the key-value store that matter for snapshots. */
interface Node {
  readonly durable: Kept
  readonly state: { readonly durable: Kept; readonly sessions: Sessions<KeyValue.Result> } | undefined
}

/**
 * Whether the images on disk and in memory belong to the index of their snapshot: they contain every session that was
 * used by then, and none that was used later.
 *
 * @since 0.2.0
 * @category predicates
 */
export const areOfTheirIndex = ({ durable, state }: Node): boolean =>
  [durable, state?.durable ?? durable].every(({ snapshot }) => {
    if (snapshot === undefined) return true
    const { data, index } = snapshot
    const { sessions } = machine.decode(data)
    return sessions.every(({ used }) => used <= index) &&
      (state?.sessions ?? []).every(({ id, used }) =>
        id > index || sessions.some((session) => session.id === id && (used > index || session.used === used))
      )
  })
