/**
 * The functions that a replica offers to its services: it combines the parts that propose, read, watch and administer.
 *
 * @internal
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Random from "effect/Random"
import type { ProtocolNode } from "../../../node/ProtocolNode.js"
import type { Remembering } from "../../../protocols/replication/Origin.js"
import type { Administration } from "../../../protocols/replication/Types.js"
import type { Replica, Stats, Status, Unavailable } from "../../ReplicatedStateMachine.js"
import { AdministrationRefused } from "../../ReplicatedStateMachine.js"
import type { Algorithm, Replicating, Settings } from "./algorithm.js"
import type { Client } from "./client/Client.js"
import type { Feed } from "./client/Feed.js"
import { administer } from "./client/operatorRequests.js"
import type { BriefOptions } from "./client/Reads.js"
import type { Changes } from "./status/changes.js"

interface Parts<S, C, R, P extends Replicating<S, C, R>> {
  readonly node: ProtocolNode<Remembering<P>>
  readonly client: Client<S, C, R>
  readonly feed: Feed<C, R>
  readonly changes: Changes
  readonly status: () => Status
}

const millisOf = (timeout: Duration.DurationInput | undefined) =>
  timeout === undefined ? undefined : Duration.toMillis(timeout)

export const replicaOf = <S, C, R, P extends Replicating<S, C, R>>(
  { attemptMillis, timeout: patience }: Pick<Settings, "attemptMillis" | "timeout">,
  { isAdministrable }: Pick<Algorithm<P>, "isAdministrable">,
  { changes, client, feed, node, status }: Parts<S, C, R, P>
): Replica<S, C, R> => {
  const operate = (request: Administration, timeout: Duration.DurationInput | undefined) =>
    isAdministrable
      ? administer(node.unsafeRequest, request, { attemptMillis, timeoutMillis: millisOf(timeout) ?? patience })
      : Effect.fail(new AdministrationRefused({ reason: "Unsupported" }))
  return {
    propose: (command, options) =>
      Effect.async((resume) => client.propose(command, resume, millisOf(options?.timeout))),
    read: <A>(f: (state: S, revision: number) => A, options?: BriefOptions) =>
      Effect.async<A, Unavailable>((resume) =>
        client.reads.read(f, resume, options?.level, millisOf(options?.timeout), options?.isBrief)
      ),
    unsafePropose: (command, onDone, timeoutMillis) => client.propose(command, onDone, timeoutMillis),
    unsafeRead: <A>(
      f: (state: S, revision: number) => A,
      onDone: (outcome: Exit.Exit<A, Unavailable>) => void,
      level?: Parameters<Replica<S, C, R>["unsafeRead"]>[2],
      timeoutMillis?: number
    ) => client.reads.read(f, onDone, level, timeoutMillis),
    watch: (options) => feed.watch(options?.from),
    unsafeWatch: (from, onApplied, onEnd) => feed.listen(from, onApplied, onEnd),
    changeMembership: (changes, options) =>
      Effect.flatMap(
        options?.id === undefined ? Effect.map(Random.next, String) : Effect.succeed(options.id),
        (id) => operate({ _tag: "ChangeMembership", id, changes }, options?.timeout)
      ),
    transferLeadership: (options) => operate({ _tag: "TransferLeadership", to: options?.to }, options?.timeout),
    status: Effect.sync(status),
    statusChanges: changes.stream,
    stats: Effect.map(node.stats, (stats): Stats => ({
      restarts: stats.restarts,
      steps: stats.steps,
      batches: stats.batches,
      frames: stats.frames,
      checkpoints: stats.checkpoints,
      droppedReplies: stats.droppedReplies,
      ...client.counters,
      pending: client.size
    })),
    crash: node.crash
  }
}
