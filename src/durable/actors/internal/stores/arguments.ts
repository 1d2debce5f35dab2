/** The checks of what a store is given. Each returns the refusal, or `undefined`. */
import { Buffer } from "node:buffer"
import { maxPartitions } from "../../../../cluster/internal/settings/plan.js"
import type { Batch, Claim, ForeignWrites, Table, Write } from "../../../../protocols/durable-actors/Rows.js"
import { maxKeyLength, overheadBytes, ownedTables, sharedTables } from "../../../../protocols/durable-actors/Rows.js"
import { ActorStoreError, type ActorStoreService } from "./types.js"

export const defaultPartitions = 64

type Limits = Pick<ActorStoreService, "maxCommitBytes" | "partitions">

const refusal = (detail: string | undefined) => detail === undefined ? undefined : new ActorStoreError({ detail })

/** Checks the option `partitions`. */
export const checkPartitions = (wished: number | undefined): ActorStoreError | undefined =>
  wished === undefined || (Number.isInteger(wished) && wished >= 1 && wished <= maxPartitions)
    ? undefined
    : refusal(`the option partitions must be an integer from 1 to ${maxPartitions}, got ${wished}`)

/** Compares the number of partitions of a node with that of its store. */
export const checkRecorded = (wished: number | undefined, recorded: number): ActorStoreError | undefined =>
  wished === undefined || wished === recorded ? undefined : refusal(
    `the store has ${recorded} partitions, and this node has started with ${wished}; the number cannot change, ` +
      `so start the node with the option partitions: ${recorded}`
  )

export const checkCoordinate = (
  limits: Limits,
  writes: ReadonlyArray<Write<Uint8Array>>,
  claims: ReadonlyArray<Claim>
): ActorStoreError | undefined => {
  let bytes = bytesOf(writes)
  for (const { epoch, owner, partition } of claims) {
    const problem = partitionProblem(limits, partition) ?? numberProblem(epoch)
    if (problem !== undefined) return refusal(problem)
    bytes += overheadBytes + Buffer.byteLength(owner)
  }
  return refusal(writesProblem(writes, sharedTables) ?? sizeProblem(limits, bytes))
}

export const checkCommit = (limits: Limits, batches: ReadonlyArray<Batch<Uint8Array>>): ActorStoreError | undefined => {
  let bytes = 0
  for (const batch of batches) {
    for (const { epoch, partition, writes } of partsOf(batch)) {
      const problem = partitionProblem(limits, partition) ?? numberProblem(epoch) ?? numberProblem(batch.sequence) ??
        writesProblem(writes, ownedTables)
      if (problem !== undefined) return refusal(problem)
    }
    bytes += bytesOfBatch(batch)
  }
  return refusal(sizeProblem(limits, bytes))
}

export const hasForeign = ({ foreign }: Batch<unknown>): boolean => foreign !== undefined && foreign.length > 0

/** The writes of a batch to its own partition, and then its foreign writes. */
export const partsOf = <V>(batch: Batch<V>): ReadonlyArray<ForeignWrites<V>> =>
  batch.foreign === undefined ? [batch] : [batch, ...batch.foreign]

export const writesOf = <V>(batch: Batch<V>): ReadonlyArray<Write<V>> =>
  batch.foreign === undefined ? batch.writes : partsOf(batch).flatMap(({ writes }) => writes)

export const bytesOfBatch = (batch: Batch<Uint8Array>): number =>
  partsOf(batch).reduce((sum, { writes }) => sum + overheadBytes + bytesOf(writes), 0)

export const bytesOf = (writes: ReadonlyArray<Write<Uint8Array>>): number =>
  writes.reduce((sum, { key, value }) => sum + overheadBytes + key.length + (value?.length ?? 0), 0)

const printable = /^[ -~]+$/

const writesProblem = (writes: ReadonlyArray<Write<unknown>>, tables: ReadonlyArray<Table>): string | undefined => {
  for (const { key, table } of writes) {
    if (!tables.includes(table)) return `this call cannot write the table ${table}`
    if (key.length > maxKeyLength || !printable.test(key)) {
      return `a key must have 1 to ${maxKeyLength} printable ASCII characters, got ${JSON.stringify(key.slice(0, 80))}`
    }
  }
  return undefined
}

const partitionProblem = ({ partitions }: Limits, partition: number): string | undefined =>
  Number.isInteger(partition) && partition >= 0 && partition < partitions
    ? undefined
    : `the store has ${partitions} partitions, and none has the number ${partition}`

const numberProblem = (value: number): string | undefined =>
  Number.isSafeInteger(value) && value >= 0 ? undefined : `${value} is not an epoch or a sequence number`

const sizeProblem = ({ maxCommitBytes }: Limits, bytes: number): string | undefined =>
  bytes <= maxCommitBytes ? undefined : `the call has ${bytes} bytes, and the limit is ${maxCommitBytes}`
