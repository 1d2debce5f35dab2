/**
 * `synod demo` shows the main job in seconds: three nodes over TCP with files, clients at work, a crash, a partition,
 * and a verdict on what the clients saw.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import { join } from "node:path"
import { defaultMaxValueBytes } from "../cluster/contract/terms.js"
import { printedCommand } from "../cluster/input/printedCommand.js"
import { generateSecret } from "../cluster/input/userFiles.js"
import * as NodeId from "../core/NodeId.js"
import { checkFile } from "../lab/consistency/CheckFile.js"
import { ImportError, toSynod } from "../lab/consistency/Import.js"
import { makeFaulty } from "../server/member.js"
import * as Durations from "../time/Durations.js"
import { CheckFailed } from "./Errors.js"
import * as Command from "./internal/arguments/command.js"
import * as Options from "./internal/arguments/inputs.js"
import { integer } from "./internal/arguments/options.js"
import { lastingFolder, scopedFolder } from "./internal/demo/folders.js"
import type { Member } from "./internal/demo/story.js"
import { complaint, play } from "./internal/demo/story.js"
import { percentile } from "./internal/demo/workload.js"
import { checkOutput, writeText } from "./internal/output/outputs.js"
import { freePorts } from "./internal/process/ports.js"
import { stopSignal } from "./internal/process/signals.js"
import { printJson, printLine, status } from "./Output.js"

const options = {
  seed: integer("seed", { min: 0, max: Number.MAX_SAFE_INTEGER }).pipe(
    Options.withDefault(1),
    Options.withDescription("seed for the operations of the clients; timing still varies; defaults to 1")
  ),
  history: Options.text("history").pipe(
    Options.withDescription("file for the history; defaults to a temporary folder, which the report names"),
    Options.optional
  ),
  json: Options.boolean("json").pipe(Options.withDescription("print one JSON object"))
}

const ids = ["a", "b", "c"]
const clients = 8

/**
 * The command. The exit status is 1 if the history is not linearizable, an acknowledged write was lost, or something
 * did not happen in time.
 *
 * @category commands
 */
export const demo = Command.make(
  "demo",
  "Run three nodes through a crash and a partition while clients use them, and check the history",
  options,
  (given) =>
    Effect.raceFirst(
      // the output already says what the log would warn about
      Effect.scoped(run(given.seed, Option.getOrUndefined(given.history), given.json)).pipe(
        Effect.provideService(References.MinimumLogLevel, "Error")
      ),
      Effect.flatMap(
        stopSignal,
        (signal) => new CheckFailed({ message: `${signal}: the demo was interrupted` })
      )
    )
)

const run = (seed: number, wanted: string | undefined, json: boolean) =>
  Effect.gen(function*() {
    const elapsed = yield* Durations.makeStopwatch
    const seconds = () => (elapsed() / 1000).toFixed(2).padStart(6)
    const bar = status()
    const tell = (line: string) => json ? bar.show(`${seconds()} s  ${line}`) : printLine(`${seconds()} s  ${line}`)
    yield* Effect.addFinalizer(() => Effect.sync(bar.done))

    const folder = yield* scopedFolder("demo")
    const history = wanted ?? join(yield* lastingFolder("history"), "history.jsonl")
    const output = { option: "--history", file: history }
    yield* checkOutput(output)
    const seen = yield* Effect.scoped(Effect.gen(function*() {
      const members = yield* cluster(folder, tell)
      return yield* play(members, { clients, keys: 4, seed, capacity: 200_000, pauseMillis: 1_000, tell })
    }))
    const text = toSynod(seen.workload.history)
    yield* writeText(output, text)
    tell(`checking the history of ${seen.workload.operations} operations`)
    const verdict = checkFile(text, { format: "synod", model: "kv" })
    bar.done()
    const { acknowledged, failed, latencies, lost, operations, throughput, unknown } = seen.workload
    const report = {
      nodes: ids.length,
      operations,
      acknowledged,
      failed,
      unknown,
      crashes: seen.crashes,
      restarts: seen.restarts,
      partitions: seen.partitions,
      elections: seen.elections,
      linearizable: !(verdict instanceof ImportError) && verdict.verdict === "consistent",
      lostWrites: lost.length,
      throughput,
      latency: { p50: percentile(latencies, 0.5), p99: percentile(latencies, 0.99) },
      elapsedMillis: Math.round(elapsed()),
      history
    }
    if (json) printJson(report)
    else human(report)
    const missing = complaint(seen, verdict instanceof ImportError ? verdict.message : verdict.verdict)
    if (missing !== undefined) return yield* new CheckFailed({ message: missing })
  })

/** Starts three members on free ports. If another process takes a port first, other ports are tried. */
const cluster = (
  folder: string,
  tell: (line: string) => void
): Effect.Effect<ReadonlyArray<Member>, CheckFailed, Scope.Scope> =>
  Effect.gen(function*() {
    const ports = yield* freePorts(ids.length)
    const peers = Object.fromEntries(ids.map((id, i) => [id, { host: "127.0.0.1", port: ports[i]! }]))
    const secret = generateSecret()
    const members = yield* Effect.forEach(ids, (id) =>
      Effect.map(
        makeFaulty({
          cluster: "demo",
          id: NodeId.make(id),
          listen: peers[id]!,
          peers,
          data: join(folder, id),
          join: false,
          algorithm: "raft",
          secret,
          electionTimeoutMillis: 300,
          heartbeatMillis: 60,
          timeoutMillis: 5_000,
          maxValueBytes: defaultMaxValueBytes,
          segmentBytes: 4 * 1024 * 1024,
          snapshotEvery: 1_024,
          checkpointBytes: 4 * 1024 * 1024
        }),
        (member): Member => ({ id: NodeId.make(id), ...member })
      ), { concurrency: "unbounded" })
    tell(`${ids.length} nodes listen on 127.0.0.1, ports ${ports.join(", ")}; their data are in ${folder}`)
    return members
  }).pipe(
    Effect.retry({ while: (error) => error._tag === "NetworkListenError", schedule: Schedule.recurs(4) }),
    Effect.mapError((error) => new CheckFailed({ message: `the cluster did not start: ${error.message}` }))
  )

const human = (report: {
  readonly operations: number
  readonly acknowledged: number
  readonly failed: number
  readonly unknown: number
  readonly linearizable: boolean
  readonly throughput: number
  readonly latency: { readonly p50: number; readonly p99: number }
  readonly crashes: number
  readonly restarts: number
  readonly partitions: number
  readonly elections: number
  readonly history: string
}): void => {
  printLine(
    `${report.operations} operations: ${report.acknowledged} acknowledged, ${report.failed} certainly without effect, ` +
      `${report.unknown} of unknown outcome`
  )
  printLine(
    `${report.throughput} per second; 50 % within ${report.latency.p50} ms, 99 % within ${report.latency.p99} ms`
  )
  printLine(
    `${report.crashes} crash, ${report.restarts} restart, ${report.partitions} partition, ${report.elections} elections`
  )
  printLine(`linearizable: ${report.linearizable ? "yes" : "NO"}`)
  printLine(`again: ${printedCommand("synod check-history", [report.history], { format: "synod", model: "kv" })}`)
}
