/** A gateway in a process of its own. It answers each message with the memory that it holds. */
import { Effect, References, Scope } from "effect"
import process from "node:process"
import { DeskLive, Desks } from "./desk.js"
import { served } from "./served.js"

const limits = { maxTransitBytes: 2_000_000, maxRequestsPerSecond: 1e6, accessTimeout: 60_000 }
const authenticate = ({ request, token }) => token ? { id: token } : Effect.as(request.text, undefined)

const { url } = await Effect.runPromise(
  Scope.provide(served(DeskLive, Desks, { authenticate, limits }), Effect.runSync(Scope.make()))
    .pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
process.on("disconnect", () => process.exit()).on("message", () => {
  gc()
  gc() // buffers are freed one collection later
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  process.send(arrayBuffers + heapUsed)
}).send(url)
