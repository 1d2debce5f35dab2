/**
 * The requests of clients, operators and the application to a node.
 *
 * @since 0.2.0
 */
import type { RequestId } from "../../core/Protocol.js"
import { onRestoration } from "../replication/Snapshots.js"
import type { Asked, Operation, Request, SnapshotMade } from "../replication/Types.js"
import { beginSnapshot, install } from "./Applying.js"
import type { Out } from "./Node.js"
import { ask, copy, look } from "./Node.js"
import type { Config, State } from "./Types.js"

/**
 * Handles a request. Operations and reads wait for the end of the batch, and are then sent to the log together.
 *
 * @internal
 */
export const onRequest = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  request: Asked<C, S, R>,
  out: Out<S, C, R>
): State<S, C, R> => {
  switch (request._tag) {
    case "OpenSession":
    case "Propose":
      out.setTimer("flush", 0)
      return { ...state, forming: [...state.forming, { id, operation: operationOf(request) }] }
    case "Read":
      out.setTimer("flush", 0)
      return { ...state, asking: [...state.asking, id] }
    case "SnapshotMade":
      return onSnapshotMade(config, state, id, request, out)
    case "TakeSnapshot": {
      if (state.applied === state.snapshot.index) {
        out.reply(id, { _tag: "SnapshotKept" })
        return state
      }
      if (!state.isConnected) {
        out.reply(id, { _tag: "SnapshotUnwanted" })
        return state
      }
      const draft = copy(state)
      beginSnapshot(draft, out)
      out.now.reply(id, { _tag: "SnapshotAwaited" })
      return draft
    }
    case "SnapshotRestored":
    case "SnapshotLost":
      return onRestoration<State<S, C, R>, S, R, number>(
        state,
        id,
        request,
        ({ index }) => state.arrived?.snapshot.index === index ? index : undefined,
        (index, image) => {
          const draft = copy(state)
          install(config, draft, index, image, out)
          look(config, draft, out)
          return draft
        },
        out
      )
    default: // there are no voters to change: any node may use the log
      out.reply(id, { _tag: "Refused", refusal: "NotAVoter" })
      return state
  }
}

const operationOf = <C>(request: Exclude<Request<C>, { readonly _tag: "Read" }>): Operation<C> =>
  request._tag === "OpenSession"
    ? { _tag: "OpenSession" }
    : {
      _tag: "Command",
      session: request.session,
      sequence: request.sequence,
      lowest: request.lowest,
      command: request.command
    }

const onSnapshotMade = <S, C, R>(
  { log }: Config<S, C, R>,
  state: State<S, C, R>,
  id: RequestId,
  { data, index }: SnapshotMade,
  out: Out<S, C, R>
): State<S, C, R> => {
  if (state.due?.index !== index) {
    out.now.reply(id, { _tag: "SnapshotUnwanted" })
    return state
  }
  const draft = copy(state)
  const open = ask(draft)
  const compactTo = state.snapshot.index // one snapshot back, so that slower nodes still find their entries
  draft.due = undefined
  // the newer snapshot also answers those who waited for the one before it
  draft.saving = { ...open, index, bytes: data.length, askers: [...(state.saving?.askers ?? []), id] }
  out.send(log, { _tag: "Save", ticket: { life: draft.life, id: open.id }, index, data, compactTo })
  return draft
}
