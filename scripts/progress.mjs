// Says on standard error that a long task is still running.
import { Worker } from "node:worker_threads"

// A timer would not fire while the task blocks its thread, as `spawnSync` does.
const ticker = `
  const { everyMillis, isOver, text } = require("node:worker_threads").workerData
  for (let ticks = 1; Atomics.wait(isOver, 0, 0, everyMillis) === "timed-out"; ticks++) {
    try {
      require("node:fs").writeSync(2, text + " (" + Math.round(ticks * everyMillis / 1000) + " s)\\n")
    } catch {} // standard error is full or closed
  }`

/** Prints the text with the elapsed time at each interval. Returns a function that ends this. */
export const showProgress = (text, everyMillis = 5_000) => {
  const isOver = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(ticker, { eval: true, execArgv: [], workerData: { everyMillis, isOver, text } })
  worker.on("error", () => {}).unref() // the task goes on without its progress
  return () => {
    Atomics.store(isOver, 0, 1)
    Atomics.notify(isOver, 0)
  }
}
