/**
 * The network of a replica on a shared log. The log is one of its nodes.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { encodeSync, Reader } from "../../../../network/Codec.js"
import { ownVersion } from "../../../../network/internal/version.js"
import type { Endpoint, JoinOptions, NetworkService } from "../../../../network/Network.js"
import type { NodeHalted } from "../../../../node/NodeError.js"
import * as Standstill from "../../../../time/Standstill.js"
import type { LogError } from "../../SharedLogError.js"
import type { Entries } from "./entries.js"
import type { Contact, Received } from "./link.js"
import { link } from "./link.js"
import * as Peers from "./peers.js"
import { logId } from "./replica.js"
import type { Log } from "./types.js"

/** The logs of a machine. */
interface Logs {
  readonly commands: Log
  /** The notes that the nodes exchange. */
  readonly notes: Log
  /** Opens the log of notes again, as a client that has seen nothing of it. */
  readonly openNotes: Effect.Effect<Log, LogError, Scope.Scope>
}

/** How long the end of a node waits for the engine, to which it says farewell. It then ends without an answer. */
const farewellMillis = 2_000

/**
 * A Scope for what uses the engine. It closes with the Scope of the node, which does not wait for an engine that does
 * not answer: a node that restarts needs its journal.
 */
const patientScope = (onEnd: () => void): Effect.Effect<Scope.Scope, never, Scope.Scope> =>
  Effect.acquireRelease(Scope.make(), (own, exit) =>
    Effect.gen(function*() {
      onEnd()
      const closing = yield* Microtask.forkDetach(Scope.close(own, exit))
      yield* Effect.interruptible(Effect.raceFirst(Microtask.awaitFiber(closing), Standstill.deadline(farewellMillis)))
    }))

export const logNetwork = <S, C, R>(
  { commands, notes, openNotes }: Logs,
  entries: Entries<S, C, R>,
  contact: Contact,
  /** Ends when the node must stop. */
  halt: Effect.Effect<NodeHalted>
): NetworkService => ({
  join: <M>(options: JoinOptions<M>) => {
    // only the replica joins
    const { channel = "main", codec, node } = options as unknown as JoinOptions<Received<C>>
    let isOver = false
    const receive: JoinOptions<Received<C>>["receive"] = (from, message) => {
      if (!isOver) (options as unknown as JoinOptions<Received<C>>).receive(from, message)
    }
    /** Mail that this release cannot read is lost, as any message may be. */
    const onMail = (from: NodeId, bytes: Uint8Array): void => {
      const message = Result.try(() => codec.decode(new Reader(bytes)))
      if (Result.isSuccess(message)) receive(from, message.success)
    }
    return Effect.flatMap(patientScope(() => void (isOver = true)), (own) =>
      Effect.gen(function*() {
        const peers = yield* Peers.make(notes, openNotes, {
          node,
          speech: { protocol: ownVersion, declaration: codec.declaration ?? "" },
          counts: ({ protocol }) => protocol === ownVersion,
          onMail,
          onLeader: (leader, term) => receive(logId, { _tag: "Led", leader, term })
        })
        contact.members = () => peers.members
        contact.declarations = peers.declarations
        const send = yield* link(
          commands,
          entries,
          node,
          contact,
          (message) => receive(logId, message),
          (term) => peers.leads(term)
        )
        yield* Microtask.forkScoped(Effect.map(halt, (error) => receive(logId, { _tag: "Halt", error })))
        const endpoint: Endpoint<Received<C>> = {
          node,
          channel,
          send: (to, message) => to === logId ? send(message) : peers.send(to, encodeSync(codec, message)),
          reachable: (to) => to === logId || peers.members.includes(to),
          peer: (of) => peers.speechOf(of),
          // the log sends only answers, and the node requests a limited number of them
          pause: () => {},
          resume: () => {}
        }
        return endpoint as unknown as Endpoint<M>
      }).pipe(Scope.provide(own)))
  },
  stats: Effect.succeed({ sent: 0, received: 0, bytesSent: 0, bytesReceived: 0, connections: 0, dropped: {} })
})
