/**
 * A machine without replicas. Commands are applied immediately in this process, and services use it through the same
 * interface.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { Machine, Replica } from "../../ReplicatedStateMachine.js"
import { Batch, Results } from "./batch.js"
import { Feed, type HasFeed, openCursor } from "./client/Feed.js"

/** @internal */
export type LocalReplica<S, C, R> = Pick<
  Replica<S, C, R>,
  "unsafePropose" | "unsafeRead" | "read" | "watch" | "unsafeWatch"
>

const noBytes = new Uint8Array(0)

/** @internal */
export const sole = <S, C, R>(
  machine: Machine<S, C, R>,
  watchCapacity = 16_384
): LocalReplica<S, C, R> & HasFeed<C, R> => {
  const feed = new Feed<C, R>(watchCapacity)
  let state = machine.initial
  let revision = 0
  return {
    unsafePropose: (command, onDone) => {
      const [next, result] = machine.apply(state, command, undefined, ++revision)
      state = next
      feed.push({
        index: revision,
        command: new Batch([command], noBytes, () => [command]),
        result: new Results(revision, 1, [result])
      })
      onDone(Exit.succeed(result))
    },
    unsafeRead: (f, onDone) => onDone(Exit.succeed(f(state, revision))),
    read: (f) => Effect.sync(() => f(state, revision)),
    watch: (options) => feed.watch(options?.from),
    [openCursor]: (from, interest) => feed.cursor(from, interest),
    unsafeWatch: (from, onApplied, onEnd) => feed.cursor(from).listen(onApplied, onEnd)
  }
}
