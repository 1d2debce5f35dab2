/** The engines that run in processes of their own. Both get the same requests, over connections that stay open. */
import { fileURLToPath } from "node:url"
import { freePort } from "../../../harness/Ports.js"
import type { Started } from "../../../harness/Suite.js"
import { open, requestOf } from "../../replicated/httpClient.js"
import { spawnLeashed } from "../../replicated/processes.js"
import type { Server } from "../clients.js"
import { startRestate } from "../peers.js"
import { prepare } from "../rows/stores.js"
import { untilServing } from "../workload.js"
import { executing, next, type Order, probe, shape } from "./workload.js"

const startOf = (order: Order): string =>
  requestOf("POST", `/chain/${order.id}/run`, JSON.stringify(order), "Content-Type: application/json\r\n")

const overHttp = async ({ port, stop }: Server, repetitionOf: (order: Order) => string): Promise<Started> => {
  const { ask, close } = open([port], shape.inFlight)
  const send = (request: string) =>
    new Promise<number>((resolve, reject) =>
      ask(request, (error, body) => error === undefined ? resolve(Number(body)) : reject(error))
    )
  const starts = () => send(requestOf("POST", "/count/starts"))
  await untilServing(starts)
  await send(startOf(probe))
  return {
    run: executing({ execute: (order) => send(startOf(order)), repeat: (order) => send(repetitionOf(order)), starts }),
    stop: () => {
      close()
      return stop()
    }
  }
}

export const synod = async (): Promise<Started> => {
  const [{ place, remove }, port] = [await prepare("on disk"), await freePort()]
  const node = spawnLeashed(process.execPath, [fileURLToPath(new URL("server.js", import.meta.url)), place, `${port}`])
  return overHttp({ port, stop: () => node.stop().finally(remove) }, startOf)
}

const definitions = `
const next = ${next.toString()}
let starts = 0
const link = (context, value, position) =>
  context.run("link " + position, () => {
    starts++
    return next(value, position)
  })
const run = async (context, { id, length }) => {
  let value = id
  for (let position = 0; position < length; position++) value = await link(context, value, position)
  return value
}
const services = [
  restate.workflow({ name: "chain", handlers: { run } }),
  restate.service({ name: "count", handlers: { starts: async () => starts } })
]
`

/** Restate refuses a second start of a workflow, and has a route for its result. */
export const restate = async (): Promise<Started> =>
  overHttp(await startRestate(definitions), ({ id }) => requestOf("GET", `/restate/workflow/chain/${id}/attach`))
