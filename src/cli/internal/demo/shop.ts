/** The processes of `synod demo shop`: three servers behind one address, and a payment provider. */
import * as Effect from "effect/Effect"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import process from "node:process"
import { plainName } from "../../../core/internal/settingText.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Durations from "../../../time/Durations.js"
import { CheckFailed } from "../../Errors.js"
import { freePorts } from "../process/ports.js"
import { balance } from "./balancer.js"
import { type Child, startChild } from "./child.js"
import { writePrograms } from "./shopPrograms.js"
import { inTime, type Stage } from "./stage.js"

/** Longer than `lostAfter`, so that the other processes take over. */
const downMillis = 5_000

const urlOf = (port: number) => `http://127.0.0.1:${port}`

const isServed = (url: string) => Effect.promise((signal) => fetch(url, { signal }).then(({ ok }) => ok, () => false))

/** Waits until a process answers at each address. It uses no race, which would hold up the failure of a concurrent start. */
const serving = (name: string, { child, ended }: Child, urls: ReadonlyArray<string>) =>
  Effect.gen(function*() {
    for (const url of urls) {
      while (!(yield* isServed(url))) {
        if (child.exitCode !== null || child.signalCode !== null) {
          return yield* new CheckFailed({ message: `${name} did not start: ${yield* ended}` })
        }
        yield* Durations.sleep(200)
      }
    }
  })

/** Runs the shop until the Scope closes. */
export const open = ({ folder, setups, tell }: Stage) =>
  Effect.gen(function*() {
    tell("compiling examples/shop")
    yield* writePrograms(folder)
    // compiling takes seconds, in which other programs may have taken the ports of the stage
    const ports = yield* freePorts(10)
    const [shopPorts, adminPorts, provider] = [ports.slice(0, 3), ports.slice(3, 6), urlOf(ports[6]!)]
    const [shop, admin] = [yield* balance(shopPorts), yield* balance(adminPorts)]
    const token = randomBytes(24).toString("base64url")
    const common = {
      // the variables of this shell may name a real store
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !plainName(name).startsWith("SYNOD_"))),
      HOST: "127.0.0.1",
      SHOP_URL: shop.url,
      PROVIDER_URL: provider,
      WEBHOOK_SECRET: randomBytes(24).toString("base64url")
    }
    const start = (at: number) =>
      Effect.gen(function*() {
        const { directory, node, secret } = setups[at]!
        const env = {
          ...common,
          PORT: String(shopPorts[at]),
          SYNOD_ID: node,
          SYNOD_DATA: directory,
          SYNOD_PEERS: setups.map((peer, i) => `${peer.node}=127.0.0.1:${ports[7 + i]}`).join(),
          SYNOD_PARTITIONS: "12",
          SYNOD_SECRET: secret,
          SYNOD_HTTP: `127.0.0.1:${adminPorts[at]}`,
          SYNOD_TOKENS: JSON.stringify([{ name: "local", token, grants: [{ role: "admin" }] }])
        }
        const server = yield* startChild(join(folder, "server.mjs"), { cwd: folder, env })
        yield* serving(`node ${node}`, server, [`${urlOf(adminPorts[at]!)}/readyz`, urlOf(shopPorts[at]!)])
        tell(`node ${node} serves as process ${server.child.pid}`)
        return server
      })
    const payments = yield* startChild(join(folder, "provider.mjs"), { env: common })
    const servers = yield* inTime(Effect.forEach(setups, (_, at) => start(at), { concurrency: "unbounded" }))
    yield* inTime(serving("the payment provider", payments, [provider]))
    const revive = (at: number) =>
      Effect.gen(function*() {
        yield* servers[at]!.ended
        tell(`node ${setups[at]!.node} has ended; the others take its actors, and it starts again`)
        yield* Durations.sleep(downMillis)
        servers[at] = yield* inTime(start(at))
      })
    return {
      url: shop.url,
      inspector: `${admin.url}/#token=${token}`,
      provider,
      /** The process to which the clients are connected. */
      gateway: () => servers[shop.chosen()]!,
      /** Starts each process again that ends. */
      supervise: Effect.forEach(setups, (_, at) => Microtask.forever(revive(at)), { concurrency: "unbounded" })
    }
  })
