/** Whether a node can serve calls now. */
import * as Effect from "effect/Effect"
import { withReplica } from "../../../cluster/internal/replicaHealth.js"
import { isImporter, obstacleOf } from "../../../protocols/durable-actors/Imports.js"
import type { Health } from "../../../services/internal/types.js"
import type { Node } from "./node.js"
import type { Environment } from "./partition/Environment.js"
import { holdsOf } from "./runtime/Holds.js"
import { replicaProblemOf, replicasOf } from "./stores/replicas.js"

export type { Health }

/** A failover makes all nodes wait. They stay ready for this multiple of `lostAfter`, so that they do not all lose traffic. */
const patience = 1.5

const ended = (problem: string, isLive: boolean): Health => ({ isReady: false, isLive, problems: [problem] })

export const healthOf = ({ caller, env, hosting, refusal }: Node): Health => {
  const replica = replicaProblemOf(env.store)
  const replicas = replicasOf(env.store)
  const status = replicas && Effect.runSync(replicas.status)
  // no restart mends a release that is refused
  if (caller.problem !== undefined) return ended(caller.problem.detail, refusal.isKnown())
  if (replica?.isFinal === true) return ended(replica.detail, status?.haltedBy !== undefined)
  const obstacles = [...obstaclesOf(env)]
  const full = env.capacity.isTight ? "the store is full, and refuses steps that make it grow" : undefined
  const lease = env.tenant?.hasLostLease() === true
    ? "the lease of this node has run out, so it runs no virtual actors until the store renews it"
    : undefined
  const others = [env.driver.progress.hasView ? env.driver.peers.problem : undefined, full, lease, replica?.detail]
  const unserved = hosting.named.unservedSingletons.problems
  const held = holdsOf(env)?.problems(hosting.named.taskCauses.held()) ?? []
  const problems = [...new Set([...obstacles, ...others, ...unserved, ...held])].filter((one) => one !== undefined)
  const health = { isReady: obstacles.length === 0, isLive: true, problems }
  return status === undefined ? health : withReplica(health, status)
}

function* obstaclesOf(
  { driver: { isStopping, peers, progress, state }, reads: { lastFailure }, settings, store, tasks, timelines }:
    Environment
): Iterable<string> {
  const isLongAgo = (time: number) => tasks.now() - time > patience * settings.lostAfter
  const since = (time: number) =>
    `for ${Math.round((tasks.now() - time) / 100) / 10} seconds` +
    (lastFailure.at >= time ? `. Its last error: ${lastFailure.text}` : "")
  if (isStopping) yield "the node is stopping"
  const rivalry = timelines.rules.problem ?? store.services?.rivalry()
  if (rivalry !== undefined) return yield rivalry
  if (!progress.hasView) return yield "the node is starting, and waits for the store"
  if (isLongAgo(progress.askedAt)) return yield `the store has not answered ${since(progress.askedAt)}`
  const pendingAt = progress.pendingAt(state)
  if (isLongAgo(pendingAt)) yield `the store has not completed a commit or a read ${since(pendingAt)}`
  for (const { owner } of state.routes) if (isImporter(owner)) yield obstacleOf(owner)
  // a host that stands by is ready as a caller is, or a deploy that drops a type would never stop the former hosts
  if (peers.isHost && !peers.isServing && peers.standby.cause === undefined) yield peers.problem!
  else if (!peers.isServed && isLongAgo(progress.servedAt)) {
    yield peers.others.length === 0 ? "no host runs" : `this node has ${peers.lackOf(peers.others)}`
  }
}
