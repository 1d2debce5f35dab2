/** A job that only computes, for about 20 ms. As the module of a plain worker, this file answers each number. */
import { parentPort, workerData } from "node:worker_threads"

export const compute = (n: number): number => {
  let x = n + 1
  for (let i = 0; i < 10_000_000; i++) x = Math.imul(x ^ x >>> 15, 0x2c1b3c6d) + i | 0
  return x
}

if (workerData === "plain") parentPort?.on("message", (n: number) => parentPort?.postMessage(compute(n), []))
