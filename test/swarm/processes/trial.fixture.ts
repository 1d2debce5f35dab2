/** The clients and judges of the swarm's HTTP workload, against real processes that are killed, stopped and paused. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, Context, Effect, Fiber, Layer, References } from "effect"
import { HttpClient } from "effect/http"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { performance } from "node:perf_hooks"
import process from "node:process"
import * as Choice from "../../../src/core/Choice.js"
import * as NodeHttp from "../../../src/server/client/NodeHttp.js"
import { loopback } from "../../network/certificates.js"
import { Draws } from "../Draws.js"
import { Observations } from "../Observations.js"
import type { Run } from "../Workload.js"
import { Visitors } from "../workloads/http/Visitors.js"
import { nodes, type Place, type System, systems } from "./systems.js"

interface Options extends Omit<Place, "folder"> {
  readonly names: ReadonlyArray<string>
  readonly seconds: number
  readonly seed: number
}

const tempo = 500
const liveness = { boundMillis: 90_000, pauseMillis: tempo }

/** One fault after the other. Each ends before the next one begins. */
const disturb = ({ count, draws, tell }: Run, { engine, members }: System, until: number) =>
  Effect.gen(function*() {
    while (performance.now() < until) {
      yield* Effect.sleep(draws.between(2, 6) * tempo)
      const [name, member] = draws.pick([...members])
      const all = [...members.values()]
      const [fault, begin, end] = draws.pick([
        ["kill", member.kill, member.start],
        ["stop", member.stop, member.start],
        ["pause", member.pause, member.resume],
        ["kill of all", Effect.forEach(all, ({ kill }) => kill), Effect.forEach(all, ({ start }) => start)],
        ...engine === undefined ? [] : [
          ["kill of the engine", engine.kill, engine.start] as const,
          ["pause of the engine", engine.pause, engine.resume] as const
        ]
      ])
      count(fault)
      tell(`${fault} (${name})`)
      yield* Effect.acquireUseRelease(
        Effect.interruptible(begin),
        () => Effect.sleep(draws.size(1, 8) * tempo),
        () => end
      )
    }
  })

/** A node on a shared log does not start while its engine is away, so it is started again, as a service manager would. */
const supervise = ({ count, violation }: Run, { engine, members }: System) =>
  Effect.forEach(members, ([name, { exit, start }]) => {
    if (exit === undefined) return Effect.void
    if (engine === undefined) violation("no crash", `${name} has ended with ${exit}`)
    count("restart after an exit")
    return start
  }).pipe(Effect.delay(tempo), Effect.forever)

const perform = (system: System, observations: Observations, draws: Draws, seconds: number) =>
  Effect.gen(function*() {
    const off = ["members", "restore", "long faults", ...system.setTokens === undefined ? ["tokens"] : []]
    let isHealed = false
    const run: Run = {
      ...observations,
      now: observations.now,
      configuration: { foundation: "raft", state: "whole", nodes, tempo, options: {} },
      draws,
      allows: (feature) => !off.includes(feature),
      members: () => nodes,
      isHealed: () => isHealed,
      eventually: (property, obstacle) => observations.eventually(property, obstacle, liveness),
      onEvent: () => {},
      strike: () => {},
      restart: () => Effect.die(new Error("the HTTP workload restarts no node"))
    }
    const way = {
      http: Effect.map(Layer.build(NodeHttp.layer({ ca: loopback.cert })), Context.get(HttpClient.HttpClient)),
      originOf: (node: string) => system.origins.get(node)!,
      setTokens: system.setTokens ?? (() => {})
    }
    const visitors = new Visitors(run, way, yield* Effect.scope)
    yield* Effect.forEach(system.members.values(), ({ start }) => start)
    yield* Effect.forkScoped(supervise(run, system))
    yield* visitors.ready
    if (observations.violations.length > 0) return
    const clients = yield* Effect.forkScoped(visitors.clients)
    yield* disturb(run, system, performance.now() + 1_000 * seconds)
    isHealed = true
    yield* run.eventually("operations end", Effect.as(Fiber.join(clients), undefined))
    yield* visitors.settle
    visitors.judge()
    return visitors.keys.operations
  })

const trial = (name: string, options: Options) =>
  Effect.gen(function*() {
    const folder = mkdtempSync(join(tmpdir(), "synod-swarm-"))
    const draws = new Draws(Choice.random(options.seed).fork(name))
    const observations = new Observations(draws.fork("features"), () => Math.round(performance.now()), false)
    const operations = yield* Effect.flatMap(
      systems[name]!({ ...options, folder }),
      (system) => Effect.scoped(perform(system, observations, draws, options.seconds))
    ).pipe(
      Effect.timeoutOrElse({
        duration: 1_000 * options.seconds + 3 * liveness.boundMillis,
        orElse: () => Effect.fail("too slow")
      }),
      Effect.scoped,
      Effect.catchCause((cause) => Effect.sync(() => observations.violation("the run ends", String(cause))))
    )
    const { counts, violations } = observations
    const logs = violations.length > 0 ? folder : undefined
    yield* Console.log(
      JSON.stringify({ system: name, operations, violations, logs, events: Object.fromEntries(counts) })
    )
    if (logs === undefined) rmSync(folder, { recursive: true })
    else process.exitCode = 1
  })

export const main = (options: Options): void => {
  const unknown = options.names.find((name) => !Object.hasOwn(systems, name))
  if (unknown !== undefined) throw new RangeError(`no system ${unknown}; there are ${Object.keys(systems).join(", ")}`)
  Effect.forEach(options.names.length > 0 ? options.names : Object.keys(systems), (name) => trial(name, options)).pipe(
    Effect.provideService(References.MinimumLogLevel, "Error"),
    NodeRuntime.runMain({
      teardown: (exit, onExit) => onExit(exit._tag === "Success" ? Number(process.exitCode ?? 0) : 1)
    })
  )
}
