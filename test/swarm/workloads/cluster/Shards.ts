/** The judge of shard locks. It sees the calls of the runners, and knows nothing of the machine behind them. */
import type { RunnerStorage } from "effect/cluster/RunnerStorage"
import * as Effect from "effect/Effect"
import { maxDrift } from "../../foundations/algorithms.js"
import type { Run } from "../../Workload.js"

type Storage = RunnerStorage["Service"]

export const rareEvents = ["a shard is released", "a lease runs out"]

export class Shards {
  /** The last runner that has acquired each shard and has not begun to release it, with the end of its lease. */
  private readonly holders = new Map<string, { readonly node: string; until: number }>()

  constructor(private readonly run: Run, private readonly leaseMillis: number) {}

  judged(node: string, storage: Storage): Storage {
    const { holders, run: { count, now, tell, violation } } = this
    let releases = 0
    const release = (only?: string) =>
      Effect.sync(() => {
        releases++
        for (const [shard, holder] of holders) {
          if (holder.node !== node || shard !== (only ?? shard)) continue
          holders.delete(shard)
          count("cluster: a shard is released")
        }
      })
    const leasing =
      (call: Storage["acquire"], onLease: (shard: string, until: number) => void): Storage["acquire"] =>
      (address, wanted) =>
        Effect.suspend(() => {
          const [until, before] = [now() + this.leaseMillis * (1 - maxDrift), releases]
          return Effect.map(call(address, wanted), (shards) => {
            if (releases === before && now() < until) shards.forEach((shard) => onLease(shard.toString(), until))
            return shards
          })
        })
    const renew = leasing(storage.refresh, (shard, until) => {
      const holder = holders.get(shard)
      if (holder?.node === node) holder.until = Math.max(until, holder.until)
    })
    return {
      ...storage,
      acquire: leasing(storage.acquire, (shard, until) => {
        const last = holders.get(shard)
        tell(`${node} acquires ${shard}`)
        holders.set(shard, { node, until })
        if (last === undefined || last.node === node) return
        if (now() >= last.until) return count("cluster: a lease runs out")
        violation("one runner for each shard", `${node} has ${shard}, and ${last.node} has it until ${last.until}`)
      }),
      // without a heartbeat it only asks, and renews no lease
      refresh: (address, shards, options) =>
        options?.heartbeat === false ? storage.refresh(address, shards, options) : renew(address, shards),
      release: (address, shard) => Effect.andThen(release(shard.toString()), storage.release(address, shard)),
      releaseAll: (address) => Effect.andThen(release(), storage.releaseAll(address))
    }
  }
}
