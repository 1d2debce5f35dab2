/** The nodes of a run. It starts them, runs effects at them, and reports their defects, errors and leaks. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import type * as Option from "effect/Option"
import type * as Scope from "effect/Scope"
import * as ActorStore from "../../../src/durable/actors/ActorStore.js"
import type { DurableActors } from "../../../src/durable/actors/DurableActors.js"
import { machineOf } from "../../../src/lab/testing/internal/nodes/cluster.js"
import type { Machine } from "../../../src/lab/testing/internal/nodes/Machine.js"
import type { Process } from "../../../src/lab/testing/internal/Process.js"
import * as Nodes from "../../../src/lab/testing/Nodes.js"
import type { Network } from "../../../src/network/Network.js"
import type { Storage } from "../../../src/storage/Storage.js"
import type { Stage } from "./Setting.js"
import { Stubborn } from "./Stubborn.js"

/** The crashes that the application plants or the operator causes, and those with which the runtime enforces a limit. */
const expectedCrash =
  /planted|is a view|by the operator|stepTimeout|transactionTimeout|maxStepBytes|outboxCapacity|maxOutboxBytes/

export class Cluster {
  readonly nodes = new Map<string, Nodes.Node<DurableActors>>()
  /** The logged errors that the run causes on purpose. */
  expectedError: RegExp | undefined
  /** The defects that the run causes on purpose, beside the planted ones. */
  expectedDefect: RegExp | undefined
  /** Gets the text of each log message. */
  onLog: ((text: string) => void) | undefined
  /** Called when a paused process goes on. */
  onResume: ((process: Process) => void) | undefined

  private readonly expected: Array<{ readonly text: string; isLogged: boolean }> = []

  private constructor(
    private readonly stage: Stage,
    readonly network: Nodes.Cluster,
    readonly stubborn: Stubborn,
    private readonly context: Context.Context<never>
  ) {}

  static make(stage: Stage): Effect.Effect<Cluster, never, Scope.Scope> {
    const { tell, violation } = stage
    const stubborn = new Stubborn()
    let cluster: Cluster | undefined
    const network = Nodes.make({
      allowsDefect: (defect, node) => {
        const isExpected = expectedCrash.test(String(defect)) || cluster?.expectedDefect?.test(String(defect)) === true
        if (!isExpected) violation("no defect", `${node}: ${Cause.pretty(Cause.die(defect))}`)
        return true
      },
      onEvent: ({ kind, leaks, node, text }) => {
        tell(kind === "link" || kind === "fail" ? text : `${node} ${text}`)
        if (kind === "fail") violation("nodes start", text)
        if (kind === "resume") cluster?.onResume?.(cluster.machine(node).process!) // it has just been paused
        if (kind === "start") stubborn.onStart(node)
        const fibers = leaks === undefined || stubborn.explain(node, leaks.fibers.length) ? [] : leaks.fibers
        // Effect does not cancel a sleep whose fiber is interrupted just as it begins
        const leaked = [...fibers, ...leaks?.timers.filter((timer) => !timer.startsWith("a sleep")) ?? []]
        if (leaked.length > 0) violation("no leak", `${node} has left behind: ${leaked.join("; ")}`)
      }
    })
    return Effect.zipWith(
      network,
      Effect.context<never>(),
      (made, context) => cluster = new Cluster(stage, made, stubborn, context)
    )
  }

  /** Starts all nodes, each with the right time of day. */
  start(
    store: { readonly layer: (process: Process) => Layer.Layer<ActorStore.ActorStore, unknown, Network | Storage> },
    actorsOf: (process: Process) => Layer.Layer<DurableActors, unknown, ActorStore.ActorStore>
  ) {
    const { callers, hosts, remote } = this.stage.setting
    const replicas = hosts.filter((host) => !remote.includes(host))
    const layerOf = (process: Process) => {
      const node = process.name
      const own = remote.includes(node) ? ActorStore.layerRemote({ node, replicas }) : store.layer(process)
      return Layer.provide(actorsOf(process), own)
    }
    return Effect.forEach([...hosts, ...callers], (name) => this.add(name, layerOf), { discard: true })
  }

  /** Starts a new node. */
  add(name: string, layerOf: (process: Process) => Layer.Layer<DurableActors, unknown, Network | Storage>) {
    return Effect.gen({ self: this }, function*() {
      const blank = yield* this.network.start(name, Layer.empty)
      const layer = Layer.suspend(() =>
        Layer.provide(
          layerOf(machineOf(blank).process!), // it builds this layer
          Logger.layer([this.loggerOf(name)], { mergeWithExisting: true })
        )
      )
      yield* blank.skew({ offsetMillis: this.stage.setting.beginning })
      this.nodes.set(name, yield* blank.restart({ layer }))
    })
  }

  private loggerOf(node: string): Logger.Logger<unknown, void> {
    return Logger.make(({ cause, logLevel, message }) => {
      const text = [message, ...cause.reasons.length === 0 ? [] : [Cause.squash(cause)]].join(": ")
      this.stage.tell(`${node} logs ${logLevel}: ${text}`)
      this.stubborn.onLog(node, text)
      this.onLog?.(text)
      for (const warning of this.expected) warning.isLogged ||= text.includes(warning.text)
      if (logLevel === "Error" && !this.expectedError?.test(text)) {
        this.stage.violation("no defect", `${node}: ${text}`)
      }
    })
  }

  /** Watches the logs of all nodes for a text, from now on. */
  expectWarning(text: string): { readonly isLogged: boolean } {
    const warning = { text, isLogged: false }
    this.expected.push(warning)
    return warning
  }

  get names(): ReadonlyArray<string> {
    return [...this.nodes.keys()]
  }

  machine(name: string): Machine {
    return machineOf(this.nodes.get(name)!) // names come from the setting
  }

  /** Starts a node unless it has a process. */
  revive(name: string): void {
    if (this.machine(name).process === undefined) this.machine(name).restart()
  }

  /** Stops a node cleanly, and starts it again. Only a fiber with the context of the simulation goes on while that runs. */
  stopFor(name: string, millis: () => number): void {
    const revive = () => this.stage.after(millis(), () => this.revive(name))
    Effect.runForkWith(this.context)(Effect.map(this.machine(name).stop(), revive))
  }

  /** Runs an effect at a node. Returns `None` if the node is down, or ends first. */
  at<A>(name: string, effect: Effect.Effect<A, never, DurableActors>): Effect.Effect<Option.Option<A>> {
    return Effect.catchCause(Effect.asSome(this.nodes.get(name)!.run(effect)), (cause) => {
      if (Cause.hasDies(cause)) this.stage.violation("no defect", `at ${name}: ${Cause.pretty(cause)}`)
      return Effect.succeedNone
    })
  }
}
