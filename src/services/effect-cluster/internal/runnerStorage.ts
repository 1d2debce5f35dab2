/**
 * `RunnerStorage` of Effect Cluster, based on the machine of `runners.ts`.
 *
 * @internal
 */
import { PersistenceError } from "effect/cluster/ClusterError"
import { makeEncoded, type RunnerStorage } from "effect/cluster/RunnerStorage"
import { ShardingConfig } from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { clampedMillis } from "../../../fibers/clamping.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import * as Durations from "../../../time/Durations.js"
import type { StartError } from "../../consensus/ReplicatedStateMachine.js"
import { Consensus } from "../../consensus/ReplicatedStateMachine.js"
import { runnersMachine } from "./codecs.js"
import { redirect, remoteCallsOf } from "./departure.js"
import type { Command, State } from "./runners.js"
import { maxRunners, registered, Strays, Watch } from "./runners.js"

/** How often the end of a lease is checked during it. */
const looksPerLease = 20

export const make = (
  name: string
): Effect.Effect<RunnerStorage["Service"], StartError, Consensus | ShardingConfig | Scope.Scope> =>
  Effect.gen(function*() {
    const config = yield* ShardingConfig
    if (!config.preemptiveShutdown) {
      yield* ObservedLog.warning(
        "ClusterStorage: turn preemptiveShutdown on, or a runner that stops may interrupt its callers"
      )
    }
    const lease = clampedMillis(config.shardLockExpiration)
    // a runner refreshes its locks this often, and stops its entities if that fails for as long
    const interval = Math.min(clampedMillis(config.shardLockRefreshInterval), lease / 3)
    // a runner that stops while no majority is reachable does not wait long: its leases run out
    const patience = Math.min(interval, 3_000)
    const consensus = yield* Consensus
    const replica = yield* consensus.replicate(runnersMachine(name))
    const now = yield* Durations.makeStopwatch
    let known = 0

    const propose = (command: () => Command, timeout?: number) =>
      Effect.suspend(() => {
        const sentAt = now()
        return Effect.flatMap(replica.propose(command(), { timeout }), (result) => {
          known = Math.max(known, result.revision)
          // this process was paused, so the lease in the answer may have ended
          return timeout !== undefined && now() - sentAt > timeout
            ? Effect.fail(new Error(`the answer took longer than ${timeout} ms, so the lease in it may have ended`))
            : Effect.succeed(result)
        })
      }).pipe(PersistenceError.refail)

    const strays = new Strays()
    const watch = new Watch()
    const look = Effect.gen(function*() {
      const release = (command: Command) => replica.propose(command, { timeout: interval })
      yield* Effect.forEach(strays.take(now() - lease), release, { concurrency: "unbounded" })

      const overdue = yield* replica.read((state) => watch.look(state, now()), { level: "stale" })
      if (overdue.length === 0 || (yield* replica.status).role !== "leader") return
      yield* Effect.forEach(overdue, (command) => replica.propose(command, { timeout: lease }), { discard: true })
    })
    yield* Microtask.forkScoped(
      Microtask.forever(Effect.andThen(Durations.sleep(Math.max(10, lease / looksPerLease)), Effect.ignore(look)))
    )

    return makeEncoded({
      getRunners: Effect.map(
        PersistenceError.refail(replica.read(registered)),
        (all) => all.map(({ registration }) => [registration.runner, registration.isHealthy] as const)
      ),
      register: (address, runner, isHealthy) =>
        Effect.flatMap(
          propose(() => ({ _tag: "Register", address, lease, runner, isHealthy })),
          ({ machine }) =>
            machine === undefined
              ? new PersistenceError({
                cause: new Error(`${maxRunners} runners are registered, which is the maximum`)
              })
              : Effect.succeed(machine)
        ),
      // the first thing that a runner does when it stops
      unregister: (address) =>
        Effect.andThen(
          redirect(remoteCallsOf(consensus)),
          Effect.asVoid(propose(() => ({ _tag: "Unregister", address, known }), patience))
        ),
      setRunnerHealth: (address, isHealthy) =>
        Effect.asVoid(propose(() => ({ _tag: "SetHealth", address, isHealthy }))),
      acquire: (address, shards) =>
        Effect.map(propose(() => ({ _tag: "Acquire", address, lease, shards }), interval), (result) => [
          ...result.shards
        ]),
      refresh: (address, shards, { heartbeat = true } = {}) => {
        // each final reply first asks for its lock, which needs no write
        if (!heartbeat) {
          const heldIn = ({ locks }: State) => shards.filter((shard) => locks.get(shard)?.address === address)
          return PersistenceError.refail(replica.read(heldIn, { timeout: interval }))
        }
        return Effect.map(propose(() => ({ _tag: "Refresh", address, lease }), interval), (result) => {
          strays.note(address, shards, result, now())
          return [...new Set(shards).intersection(new Set(result.shards))]
        })
      },
      release: (address, shard) => Effect.asVoid(propose(() => ({ _tag: "Release", address, shard, known }), interval)),
      releaseAll: (address) =>
        Effect.asVoid(propose(() => ({ _tag: "Release", address, shard: undefined, known }), patience))
    })
  })
