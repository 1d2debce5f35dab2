/**
 * Runs a check on several threads, including the current one. Each thread expands a part of the states, and all share
 * one table of visited states.
 *
 * Guarantee: counts and verdicts are those of `Checker`. A trace is a shortest one, but may differ from run to run if
 * there are several.
 *
 * Limits: properties of whole runs, `exact` and depth-first search are not supported, because they need all results in
 * one place. If the search ends within the first few thousand states, no other thread is started.
 *
 * A model is code and cannot be sent to another thread, so every thread creates its own. The module of a worker creates
 * the exploration and serves it, and the caller creates the same one.
 *
 * @example
 * ```ts
 * import { parentPort, Worker } from "node:worker_threads"
 * import { Checker, CheckWorkers } from "synod/lab"
 *
 * declare const model: Parameters<typeof Checker.start>[0]
 *
 * // worker.ts
 * if (parentPort !== null) CheckWorkers.serve(Checker.start(model), parentPort)
 *
 * // main.ts: two workers, this thread and another
 * const begin = () => new Worker(new URL("./worker.js", import.meta.url))
 * const { distinctStates } = await CheckWorkers.explore(Checker.start(model), [begin]).report
 * ```
 *
 * @since 0.1.0
 */
import type { Exploration, Limits } from "./Checker.js"
import { Coordinator } from "./internal/parallel/Coordinator.js"
import type { Order } from "./internal/parallel/Messages.js"
import type { Port } from "./internal/parallel/Peer.js"
import { Remote } from "./internal/parallel/Peer.js"
import { Worker } from "./internal/parallel/Worker.js"
import { checkOf, complete } from "./internal/search/exploration.js"
import type { Report } from "./internal/search/Report.js"
import { Dependence } from "./internal/space/Audit.js"

export type { Port } from "./internal/parallel/Peer.js"
export { WorkerDied } from "./internal/parallel/Peer.js"

/**
 * A running check.
 *
 * @since 0.1.0
 * @category models
 */
export interface Running<S> {
  /**
   * The report. Rejects with a `Refusal` if the model or the options cannot be checked, and with `WorkerDied` if a
   * worker stops or fails.
   */
  readonly report: Promise<Report<S>>
  /** Stops the search within a few thousand states. The report ends as `interrupted`. */
  readonly stop: () => void
  /** The counts after the last complete level, or after the last pause of all workers. */
  readonly progress: () => Pick<Report<S>, "depth" | "distinctStates" | "generatedStates">
}

/**
 * Limits of the search, and how the current thread takes part.
 *
 * @since 0.1.0
 * @category models
 */
export interface Sharing extends Limits {
  /**
   * Called after some tens of milliseconds of work on this thread, to let its event loop run. By default nothing is
   * called.
   */
  readonly turn?: (() => Promise<void>) | undefined
  /**
   * Stops at the end of the level, or at the next pause of all workers, after a violation was found. The report ends as
   * `interrupted`. Defaults to false.
   */
  readonly untilViolated?: boolean | undefined
}

/**
 * Searches on this thread and on the workers that `others` start. The exploration must not have been run, and each
 * worker must serve the same model. Workers are terminated at the end, if their port supports it.
 *
 * The search stops exactly at `maxStates`, or up to the successors of one state before it. `maxBytes` is checked after
 * every 1,024 states of a worker. `isInterrupted` is called only before the work is shared. Use `stop` after that.
 *
 * @example
 * ```ts
 * import { Worker } from "node:worker_threads"
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker, CheckWorkers } from "synod/lab"
 *
 * const begin = () => new Worker(new URL("./worker.js", import.meta.url)) // its module calls `serve`
 * const exploration = Checker.startSystem(PaxosModel.paxos({ nodes: 3, proposers: 2 }))
 * const running = CheckWorkers.explore(exploration, [begin, begin], { maxStates: 1_000_000 })
 * process.once("SIGINT", running.stop)
 * const { end } = await running.report
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const explore = <S>(
  exploration: Exploration<S>,
  others: ReadonlyArray<() => Port>,
  { turn = () => Promise.resolve(), untilViolated = false, ...limits }: Sharing = {}
): Running<S> => {
  const ports: Array<Port> = []
  const begin = others.map((start, i) => () => {
    const port = start()
    ports.push(port)
    return new Remote(port, i + 1)
  })
  const check = checkOf(exploration)
  const make = () => new Coordinator(check, begin, complete(limits, () => 0), { turn, untilViolated })
  let coordinator = make()
  let isStopped = false
  const again = (error: unknown): Promise<Report<S>> => {
    if (!(error instanceof Dependence)) throw error
    check.keepOrder(error.place)
    coordinator = make()
    if (isStopped) coordinator.stop()
    return coordinator.run()
  }
  const end = async (): Promise<void> => {
    await Promise.all(ports.map((port) => port.terminate?.()))
  }
  return {
    report: coordinator.run().catch(again).then((report) => check.completed(report)).finally(end),
    stop: () => {
      isStopped = true
      coordinator.stop()
    },
    progress: () => {
      const { depth, distinct, generated } = coordinator.counts
      return { depth, distinctStates: distinct, generatedStates: generated }
    }
  }
}

/**
 * Serves an exploration to the `explore` at the other end of the port, until the thread is terminated.
 *
 * @example
 * ```ts
 * import { parentPort } from "node:worker_threads"
 * import { PaxosModel } from "synod/catalogue"
 * import { Checker, CheckWorkers } from "synod/lab"
 *
 * if (parentPort !== null) CheckWorkers.serve(Checker.startSystem(PaxosModel.paxos({ nodes: 3, proposers: 2 })), parentPort)
 * ```
 *
 * @since 0.1.0
 * @category checking
 */
export const serve = <S>(exploration: Exploration<S>, port: Port): void => {
  const worker = new Worker(checkOf(exploration))
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
  port.on("message", (order) => port.postMessage(worker.answer(order as Order))) // only `explore` sends messages here
}
