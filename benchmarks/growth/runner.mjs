// Measures rows at their usual size and at ten times that size, and judges their growth.
import { fork } from "node:child_process"
import { once } from "node:events"
import { basename } from "node:path"
import process from "node:process"

/** A row may grow this many times as fast as its job. */
const tolerance = 2

/** The rows of these modules, each of which is one feature. */
export const loadRows = async (urls) => {
  const modules = await Promise.all(urls.map((url) => import(url)))
  return urls.flatMap((url, at) =>
    modules[at].rows.map((row, index) => ({ ...row, feature: basename(url, ".mjs"), url, index }))
  )
}

/**
 * Returns the costs and the growth of a row. `measure` gives the CPU seconds and the operations at one size. The usual
 * size comes last, when the compiler is warmest, because a cold run of it would hide growth.
 */
export const judge = async ({ job, size }, measure) => {
  const round = async () => {
    const large = await measure(10 * size)
    const usual = await measure(size)
    const growth = large.seconds / usual.seconds
    const [usualMicros, largeMicros] = [usual, large].map(({ operations, seconds }) => 1e6 * seconds / operations)
    return { verdict: growth <= tolerance * job ? "ok" : "too fast", usualMicros, largeMicros, growth }
  }

  const first = await round()
  return first.verdict === "ok" ? first : round()
}

/** Yields the result of each row. One that throws, or takes longer than `limitSeconds`, has the verdict "failed". */
export async function* runRows(rows, { env, limitSeconds }) {
  let worker
  const stop = () => {
    worker?.stop()
    worker = undefined
  }
  process.prependListener("exit", stop) // before its folder is removed
  try {
    for (const row of rows) {
      if (worker?.url !== row.url) stop()
      const signal = AbortSignal.timeout(1_000 * limitSeconds)
      const measure = (size) => worker.ask({ index: row.index, size }, signal)
      let result
      try {
        if (worker === undefined) {
          worker = startWorker(row.url, env)
          await worker.answer(signal)
          await measure(row.size) // a warm-up
        }
        result = await judge(row, measure)
      } catch (error) {
        stop()
        result = { verdict: "failed", error: signal.aborted ? `did not end within ${limitSeconds} s` : error.message }
      }
      yield { feature: row.feature, name: row.name, through: row.through, size: row.size, job: row.job, ...result }
    }
  } finally {
    stop()
    process.off("exit", stop)
  }
}

/** The worker leads a group of processes, so that its servers end with it. */
const startWorker = (url, env) => {
  const execArgv = ["--expose-gc", "--single-threaded-gc"] // so that no collection of the setup outlasts it
  const options = { env, detached: true, execArgv, stdio: ["ignore", 2, 2, "ipc"] }
  const child = fork(new URL("worker.mjs", import.meta.url), [url], options)
  const ended = once(child, "exit").then(([code, signal]) => [{ error: `its process ended with ${code ?? signal}` }])

  const answer = async (signal) => {
    const [message] = await Promise.race([once(child, "message", { signal }), ended])
    if (message.error !== undefined) throw new Error(message.error)
    return message
  }
  const ask = (request, signal) => {
    child.send(request)
    return answer(signal)
  }
  const stop = () => {
    try {
      process.kill(-child.pid, "SIGKILL")
    } catch (error) {
      if (error.code !== "ESRCH") throw error
    }
  }
  return { url, answer, ask, stop }
}
