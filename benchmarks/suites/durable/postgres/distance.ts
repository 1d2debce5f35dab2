/**
 * A process that puts PostgreSQL at a distance: it delays all that a client sends. The arguments are its port, the port
 * of the server, and the milliseconds.
 */
import * as Net from "node:net"
import process from "node:process"

const [port, target, millis] = process.argv.slice(2).map(Number)

const host = "127.0.0.1"

/** Timers of the same length fire in their order. */
const later = (action: () => void) => setTimeout(action, millis)

Net.createServer({ noDelay: true }, (near) => {
  const far = Net.connect({ port: target!, host, noDelay: true })
  near.on("data", (data) => later(() => far.write(data)))
  near.on("error", () => {}).on("close", () => later(() => far.end()))
  far.on("error", () => {}).on("close", () => near.destroy()).pipe(near)
}).listen(port, host, () => process.send!("ready"))

process.on("disconnect", () => process.exit())
