import { expect, it } from "vitest"
import { MemoryFile, MemoryLmdb } from "../../../src/lab/testing/internal/states/MemoryLmdb.js"

it("a simulated state closes only after all its syncs, also if a later one ends first", async () => {
  const waiting: Array<() => void> = []
  const later = <A>(run: () => A) => new Promise<A>((resolve) => waiting.push(() => resolve(run())))
  const turn = () => new Promise((resolve) => setImmediate(resolve))
  const lmdb = new MemoryLmdb(new MemoryFile(), { later, assertAlive: () => {} }, () => {})
  const rows = lmdb.openDB({ name: "rows" })
  for (const key of ["a", "b"]) {
    void rows.put(Buffer.from(key), Buffer.from("x"))
    waiting.pop()!() // the commit, which begins a sync
  }
  let isClosed = false
  const closing = lmdb.close().then(() => isClosed = true)
  waiting.pop()!()
  await turn()
  expect(isClosed).toBe(false)
  waiting.pop()!()
  await closing
})
