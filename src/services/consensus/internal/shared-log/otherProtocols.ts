/**
 * Keeps a node from starting on a shared log while a node of another protocol runs on it. The other direction needs no
 * look: a node halts at an entry or a snapshot of a higher format (`entries.ts`).
 *
 * A killed node leaves its greeting in the notes. It counts as gone as soon as the lease of its name is free.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import { ownVersion } from "../../../../network/internal/version.js"
import type { LogCompacted, LogError } from "../../SharedLogError.js"
import { encodeNote, type Greeting } from "./notes.js"
import { findRunning } from "./peers.js"
import type { Log } from "./types.js"

export const stopAll = "stop all nodes, then start them all with the same version of Synod"

/**
 * Returns why this node must not start, if a node of another protocol runs. `openName` opens the log whose lease is the
 * name of a node. This node must hold its own.
 */
export const refusalOfOtherProtocol = (
  notes: Log,
  node: NodeId,
  openName: (node: NodeId) => Effect.Effect<Log, LogError, Scope.Scope>
): Effect.Effect<string | undefined, LogCompacted | LogError> =>
  Effect.scoped(Effect.gen(function*() {
    const scope = yield* Effect.scope
    const gone = new Set<NodeId>()
    const watch = (other: NodeId) =>
      Effect.scoped(Effect.flatMap(openName(other), (name) => name.campaign(other))).pipe(
        Effect.map(() => gone.add(other)),
        Effect.ignore,
        Effect.interruptible,
        Microtask.forkScoped,
        Scope.provide(scope)
      )
    // others that start now would wait for the last greeting under this name, whose lease this node holds
    const farewell = Effect.ignore(Effect.suspend(() => notes.append([encodeNote({ _tag: "Farewell", from: node })])))
    const isOther = ({ from, protocol }: Greeting) => protocol !== ownVersion && !gone.has(from)
    const running = yield* findRunning(
      notes,
      node,
      isOther,
      (suspects) => Effect.andThen(farewell, Effect.forEach(suspects, watch, { discard: true }))
    )
    if (running === undefined) {
      return undefined
    }
    return `the node ${
      JSON.stringify(running.from)
    } runs another version of Synod (protocol ${running.protocol}, and ` +
      `this node has ${ownVersion}). Nothing was changed. Stop all nodes, then start them all with this version`
  }))
