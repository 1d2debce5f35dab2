/**
 * How long the turns of an event loop take. A member of ours loads this module first (`node --import`). One message of
 * its parent starts a measurement, and the next one ends it and is answered with the longest turn. A timer of 1 ms comes
 * once a turn, and sees what passed since the last time. It must not run otherwise: in an idle member it takes up to a
 * ninth of a processor, which the other store would lack in its rounds.
 */
import { closeSync, openSync, readSync } from "node:fs"
import process from "node:process"
import { isMainThread } from "node:worker_threads"

const buffer = new Uint8Array(64)

/** Of this thread alone: Linux tells nanoseconds on the processor, then two other numbers. */
const cpuMillis = (): number => {
  const file = openSync(`/proc/self/task/${process.pid}/schedstat`, "r")
  const length = readSync(file, buffer)
  closeSync(file)
  return Number(new TextDecoder().decode(buffer.subarray(0, length)).split(" ")[0]) / 1e6
}

if (isMainThread && process.send !== undefined) {
  let at = 0
  let longest = 0
  let timer: NodeJS.Timeout | undefined
  const look = (): void => {
    const before = at
    at = cpuMillis()
    longest = Math.max(longest, at - before)
  }
  process.on("message", () => {
    process.send?.(longest)
    longest = 0
    at = cpuMillis()
    clearInterval(timer)
    timer = timer === undefined ? setInterval(look, 1).unref() : undefined
  })
  // the member ends with the bench, however that ends
  process.once("disconnect", () => process.exit(1))
  process.channel?.unref()
}
