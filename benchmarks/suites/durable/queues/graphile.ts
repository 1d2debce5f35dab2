/** graphile-worker in the process of the client, with its default pool of ten connections. */
import { Client } from "pg"
import type { Started } from "../../../harness/Suite.js"
import { loadPeer } from "../peers.js"
import { prepare, type Store, urlOf } from "../rows/stores.js"
import { pause } from "../workload.js"
import { offering, shape } from "./workload.js"

interface Runner {
  addJob(task: string, payload: object): Promise<unknown>
  stop(): Promise<void>
}

/** The part of its API that is used here. The package is not installed with the repository, so its types are missing. */
interface Graphile {
  readonly Logger: new(factory: () => (level: string, message: string) => void) => object
  run(options: object): Promise<Runner>
}

/** It then fetches many jobs in one statement, and completes many in one. */
const batching = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 }

export const start = async (store: Store, isBatching: boolean): Promise<Started> => {
  const { Logger, run } = loadPeer("graphile-worker") as Graphile
  const { place, remove } = await prepare(store)
  const { handle, runOn } = offering(false)
  const runner = await run({
    connectionString: urlOf(place),
    concurrency: shape.workers,
    noHandleSignals: true,
    parsedCronItems: [],
    // by default it logs a line for each job
    logger: new Logger(() => (level, message) => level === "error" && console.error(message)),
    taskList: { item: ({ item }: { readonly item: number }) => handle(item) },
    preset: { worker: isBatching ? batching : {} }
  })
  const observer = new Client(urlOf(place))
  await observer.connect()
  // a worker does not wait for the deletion of its job
  const settled = async () => {
    while ((await observer.query("SELECT FROM graphile_worker.jobs LIMIT 1")).rowCount !== 0) await pause(1)
  }
  return {
    run: runOn({ offer: (item) => runner.addJob("item", { item }), settled }),
    stop: () => observer.end().then(() => runner.stop()).finally(remove)
  }
}
