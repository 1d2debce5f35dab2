/** DBOS in the process of the client, on one PostgreSQL server with fsync. */
import type { Started } from "../../../harness/Suite.js"
import { loadPeer } from "../peers.js"
import { prepare, type Store, urlOf } from "../rows/stores.js"
import { executing, next, type Order, peerConnections, probe } from "./workload.js"

type Body = (order: Order) => Promise<number>

/** The part of its API that is used here. The package is not installed with the repository, so its types are missing. */
interface Dbos {
  setConfig(config: object): void
  registerWorkflow(body: Body, config: { readonly name: string }): Body
  runStep(work: () => Promise<number>, config: { readonly name: string }): Promise<number>
  withNextWorkflowID(id: string, start: () => Promise<number>): Promise<number>
  launch(): Promise<void>
  shutdown(): Promise<void>
}

export const start = async (store: Store): Promise<Started> => {
  const { DBOS } = loadPeer("@dbos-inc/dbos-sdk") as { readonly DBOS: Dbos }
  const { place, remove } = await prepare(store)
  let starts = 0
  const link = (value: number, position: number) =>
    DBOS.runStep(async () => {
      starts++
      return next(value, position)
    }, { name: `link ${position}` })
  const chain = DBOS.registerWorkflow(async ({ id, length }) => {
    let value = id
    for (let position = 0; position < length; position++) value = await link(value, position)
    return value
  }, { name: "chain" })
  DBOS.setConfig({
    name: "bench",
    systemDatabaseUrl: urlOf(place),
    systemDatabasePoolSize: peerConnections,
    runAdminServer: false,
    logLevel: "warn"
  })
  await DBOS.launch()
  const execute = (order: Order) => DBOS.withNextWorkflowID(String(order.id), () => chain(order))
  await execute(probe)
  return {
    run: executing({ execute, repeat: execute, starts: async () => starts }),
    stop: () => DBOS.shutdown().finally(remove)
  }
}
