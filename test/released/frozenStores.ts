/**
 * Stores of durable actors as released hosts have left them. `COMMIT/NAME.json.br` has each row, the owner of each partition, and the
 * time of day. Hosts of that commit have written the rows, with the programs of the test that opens the file.
 */
import { Clock, Effect } from "effect"
import { readFileSync } from "node:fs"
import { brotliDecompressSync } from "node:zlib"
import { sharedTables } from "synod/protocols/durable-actors/Rows"

interface Frozen {
  readonly time: number
  readonly partitions: ReadonlyArray<{ readonly owner: string; readonly epoch: number }>
  /** A value is in base 64. */
  readonly rows: ReadonlyArray<readonly [table: string, partition: number, key: string, value: string]>
  /** What the code of tasks has seen at those hosts. */
  readonly attempts?: ReadonlyArray<{ readonly text: string; readonly key: string; readonly at: number }>
}

/** Fills the empty store of a stage from the file `COMMIT/NAME`, and waits until the time at which it was frozen. */
export const thaw = ({ store }, name: string) =>
  Effect.gen(function*() {
    const bytes = brotliDecompressSync(readFileSync(new URL(`${name}.json.br`, import.meta.url)))
    const { attempts, partitions, rows, time }: Frozen = JSON.parse(bytes.toString())
    const writes = rows.map(([table, partition, key, value]) => ({
      table,
      partition,
      key,
      value: new Uint8Array(Buffer.from(value, "base64"))
    }))
    const isShared = ({ table }) => sharedTables.includes(table)

    yield* store.coordinate(writes.filter(isShared), [])
    for (const [partition, { epoch, owner }] of partitions.entries()) {
      for (let before = 0; before < epoch; before++) yield* store.coordinate([], [{ partition, owner, epoch: before }])
      const own = writes.filter((write) => !isShared(write) && write.partition === partition)
      yield* store.commit([{ partition, epoch, sequence: 1, writes: own }])
    }

    yield* Effect.sleep(Math.max(0, time - (yield* Clock.currentTimeMillis)))
    return attempts
  })
