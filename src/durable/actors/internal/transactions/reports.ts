/** The open transactions of a partition, for operators. Each host knows only its own records and locks. */
import type { OpenTransaction } from "../../../../cluster/contract/actors/data.js"
import type { Partition } from "../Feature.js"
import { describeActor } from "../step/Outbox.js"
import { describeLock } from "./locks.js"
import type { Transactions } from "./Transactions.js"

const secondsSince = ({ epoch }: Partition, time: number): number => Math.max(0, epoch.env.time.now() - time) / 1_000

export function* openTransactionsOf(transactions: Transactions, partition: Partition): Iterable<OpenTransaction> {
  const [locks, records] = [transactions.locksOf(partition.epoch), transactions.recordsOf(partition.epoch)]
  for (const [key, lock] of locks) {
    const { id, since, type } = lock.draft
    const [seconds, waiting] = [secondsSince(partition, since), partition.actors.get(key)?.mailbox.length ?? 0]
    yield { id: lock.id, role: "lock", actor: { type, id }, seconds, waiting, description: describeLock(lock) }
  }
  for (const [client, running] of records) {
    const common = {
      id: running ?? null,
      role: "record",
      seconds: secondsSince(partition, client.since),
      waiting: 0
    } as const
    if (client._tag === "Call") {
      const key = client.key.isDerived ? "a name" : client.isAnonymous ? "no key" : "a key"
      yield { ...common, actor: null, description: `a call with ${key} has ${client.fingerprints.length} parts` }
      continue
    }
    const parts = client.parts.map(({ actor, message }) => `${message.tag} for ${describeActor(actor)}`).join(", ")
    const failures = client.failures === 0 ? "" : `; ${client.failures} attempts have failed: ${client.lastError}`
    yield { ...common, actor: { type: client.type, id: client.id }, description: `it has started ${parts}${failures}` }
  }
}

export const gaugesOf = (transactions: Transactions, partitions: Iterable<Partition>) => {
  const gauges = { transactions: 0, lockedActors: 0, lock: 0, lockWaiters: 0 }
  for (const partition of partitions) {
    const [locks, records] = [transactions.locksOf(partition.epoch), transactions.recordsOf(partition.epoch)]
    gauges.transactions += records.size
    gauges.lockedActors += locks.length
    for (const [key, { draft }] of locks) {
      gauges.lock = Math.max(gauges.lock, secondsSince(partition, draft.since))
      gauges.lockWaiters += partition.actors.get(key)?.mailbox.length ?? 0
    }
  }
  return gauges
}
