/**
 * `DistributedLock` whose log is in etcd or in PostgreSQL, in the process of the callers. All of them are owners at one
 * node.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import type { SharedLog, SharedLogError } from "synod"
import * as Network from "synod/network/Network"
import type { LockOptions } from "synod/services/DistributedLock"
import { DistributedLock } from "synod/services/DistributedLock"
import * as EtcdLog from "synod/services/EtcdLog"
import * as LogConsensus from "synod/services/LogConsensus"
import * as PostgresLog from "synod/services/PostgresLog"
import { start } from "../commit/postgres.js"
import type { Client } from "../lock/Client.js"
import { startMembers } from "../replicated/etcd.js"

type Fairness = LockOptions["fairness"]

export const connectEtcd = async (fairness?: Fairness): Promise<Client> => {
  const { clientPorts, stop } = await startMembers()
  const engine = EtcdLog.layer({ endpoints: clientPorts.map((port) => `http://127.0.0.1:${port}`) })
  // the members have just started
  const retried = Layer.effectContext(
    Effect.retry(Layer.build(Layer.fresh(engine)), { schedule: Schedule.spaced(100), times: 100 })
  )
  return connect(retried, stop, fairness)
}

export const connectPostgres = async (fairness?: Fairness): Promise<Client> => {
  const { host, port, stop, username } = await start({ fsync: true })
  return connect(PostgresLog.layerConnect({ host, port, username, database: "postgres" }), stop, fairness)
}

const connect = async (
  engine: Layer.Layer<SharedLog.SharedLog, SharedLogError.LogError>,
  stop: () => Promise<void> | void,
  fairness: Fairness
): Promise<Client> => {
  const scope = await Effect.runPromise(Scope.make())
  const live = DistributedLock.layer().pipe(
    Layer.provide(LogConsensus.layer({ node: "a", cluster: "bench", application: "bench" })),
    Layer.provide(engine),
    Layer.provide(Network.layerMemory())
  )
  const locks = Context.get(await Effect.runPromise(Layer.buildWithScope(live, scope)), DistributedLock)
  /** Ends the body of the caller, and reports the end of `withLock`. */
  const leave = new Map<number, (done: (error?: Error) => void) => void>()
  return {
    lock: (caller, name, done) => {
      let left: ((error?: Error) => void) | undefined
      const body = (token: bigint) =>
        Effect.callback<void>((resume) => {
          leave.set(caller, (done) => {
            left = done
            resume(Effect.void)
          })
          done(undefined, token)
        })
      const locked = locks.withLock(name, { owner: `caller-${caller}`, fairness })((grant) => body(grant.token))
      Effect.runCallback(locked, {
        onExit: (exit) => {
          const error = Exit.isSuccess(exit) ? undefined : new Error(String(exit.cause))
          if (left === undefined) done(error, 0n)
          else left(error)
        }
      })
    },
    unlock: (caller, done) => leave.get(caller)!(done),
    stop: async () => {
      await Effect.runPromise(Scope.close(scope, Exit.void))
      await stop()
    }
  }
}
