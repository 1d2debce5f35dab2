/**
 * Clients for the model of Raft that do more than repeat one kind of request.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../../core/NodeId.js"
import type * as KeyValue from "../../../protocols/key-value/KeyValue.js"
import type { Raft } from "../../../protocols/raft/Types.js"
import * as Workload from "../../model/Workload.js"

type Vocabulary = Raft<KeyValue.Store, KeyValue.Command, KeyValue.Result>

/** A client's session, its current command, and the number of tries that remain. */
interface Commanding {
  readonly session: number | undefined
  readonly done: number
  readonly tries: number
}

/**
 * Opens a session and then sends commands. It repeats a command if the answer leaves open whether it was executed.
 *
 * @since 0.2.0
 * @category constructors
 */
export const commanding = (
  nodes: ReadonlyArray<NodeId>,
  commands: number,
  tries: number
): Workload.Client<Vocabulary> => {
  const failed = (state: Commanding): Commanding => ({ ...state, tries: state.tries - 1 })
  const request = ({ done, session }: Commanding): Vocabulary["request"] =>
    session === undefined
      ? { _tag: "OpenSession" }
      : {
        _tag: "Propose",
        session,
        sequence: done + 1,
        lowest: done + 1,
        command: { _tag: "Put", key: "k", value: String(done + 1) }
      }
  return Workload.client<Vocabulary, Commanding>({
    initial: { session: undefined, done: 0, tries },
    asks: (state) =>
      state.tries > 0 && state.done < commands ? nodes.map((node) => ({ node, request: request(state) })) : [],
    onReply: (state, reply) =>
      reply._tag === "SessionOpened"
        ? { ...state, session: reply.session }
        : reply._tag === "Applied"
        ? { ...state, done: state.done + 1 }
        : failed(state),
    onLost: failed
  })
}
