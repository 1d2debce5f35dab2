/** What the workflows of one node share: their options, their registered bodies, and the memory of the runs that wait. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Microtask from "../../../fibers/Microtask.js"
import type { Ground } from "../../actors/internal/attachments.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import type { RunningWork } from "../../actors/internal/runtime/Shutdown.js"
import { type AnyWorkflow, type Encoded, type Engine as WorkflowEngine } from "./effectWorkflows.js"
import { metricsOf } from "./metrics.js"
import type { Settings } from "./settings.js"

/**
 * The annotation that gives a workflow a version. An execution keeps the version with which it has started, so register each
 * version for as long as it has open executions. Defaults to 1.
 *
 * @since 0.5.0
 * @category annotations
 */
export const Version = Context.Reference("synod/ActorWorkflows/Version", { defaultValue: () => 1 })

export const versionOf = (workflow: AnyWorkflow): number => {
  const version: number = Context.get(workflow.annotations, Version)
  if (Number.isSafeInteger(version) && version >= 1) return version
  throw new RangeError(`the version of the workflow ${workflow._tag} must be a positive integer, got ${version}`)
}

export interface Registration {
  readonly workflow: AnyWorkflow
  readonly body: Parameters<Encoded["register"]>[1]
  /** The services of the workflow's layer. */
  readonly context: Context.Context<never>
  readonly engine: WorkflowEngine
  /** An activity that outlasted the layer would fail for a closed connection, and its workflow would then undo valid work. */
  readonly runs: RunningWork
}

/** The runs that wait in memory, the oldest first. */
class Waiting {
  private readonly runs = new Map<{ evict(): void }, number>()
  private bytes = 0

  constructor(private readonly maxBytes: number) {}

  add(run: { evict(): void }, bytes: number): void {
    this.bytes += bytes - (this.runs.get(run) ?? 0)
    this.runs.set(run, bytes)
    for (const oldest of this.runs.keys()) {
      if (this.bytes <= this.maxBytes) return
      this.remove(oldest)
      oldest.evict()
    }
  }

  remove(run: { evict(): void }): void {
    this.bytes -= this.runs.get(run) ?? 0
    this.runs.delete(run)
  }
}

/** The layers of workflows are built after their node, and closed before it. For this time, a missing body blocks nothing. */
export const graceMillis = 10_000

export class Engine {
  readonly waiting: Waiting
  /** The names of the workflows that have added a finalizer ahead of their history. They no longer go ahead. */
  readonly addsFinalizers = new Set<string>()
  /** By the names of the workflows, and by their versions. */
  private readonly registrations = new Map<string, Map<number, Registration>>()
  /** It opens at the next registration. */
  private registered = new Microtask.Latch()
  private closings = 0
  private lastChange = { closings: 0, at: 0 }

  constructor(readonly settings: Settings, readonly ground: Ground) {
    this.waiting = new Waiting(settings.maxWaitingBytes)
  }

  /** Adds a body until the Scope closes. */
  register(registration: Registration): Effect.Effect<void, never, Scope.Scope> {
    const [name, version] = [registration.workflow._tag, versionOf(registration.workflow)]
    const versions = this.registrations.getOrInsertComputed(name, () => new Map())
    const { mode, node } = this.ground
    const atHost = (f: (env: Environment) => Effect.Effect<void>) =>
      mode.ofHost(Effect.flatMap(node, ({ env }) => f(env))) ?? Effect.void
    const add = Effect.sync(() => {
      if (versions.has(version)) {
        throw new RangeError(
          `the workflow ${name} is registered twice with version ${version}. Give one of the two another name or version`
        )
      }
      versions.set(version, registration)
      const { registered } = this
      this.registered = new Microtask.Latch()
      registered.openUnsafe()
    })
    const remove = Effect.suspend(() => {
      versions.delete(version)
      this.closings++
      return atHost(({ shutdown }) => shutdown.close(registration.runs))
    })
    const resume = atHost((env) => {
      metricsOf(env, name) // its counters begin at 0
      return Effect.sync(() => env.shutdown.resume())
    })
    return Effect.acquireRelease(Effect.andThen(add, resume), () => remove)
  }

  /** Returns how long a missing body still blocks nothing. `now` is the time since the node's start. A layer takes `closingMillis` to close. */
  graceAt(now: number, closingMillis: number): number {
    const { closings, lastChange } = this
    if (closings !== lastChange.closings) this.lastChange = { closings, at: now + closingMillis }
    return this.ground.mode.patience(this.lastChange.at + graceMillis - now)
  }

  find(name: string, version: number): Registration | undefined {
    return this.registrations.get(name)?.get(version)
  }

  /** True also after its layer has closed. */
  hasRegistered(name: string): boolean {
    return this.registrations.has(name)
  }

  versionsOf(name: string): ReadonlyArray<number> {
    return [...this.registrations.get(name)?.keys() ?? []]
  }

  /** Waits until this version has another registration than the one that a run has found. */
  awaitChange(name: string, version: number, found: Registration | undefined): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.find(name, version) !== found) return Effect.void
      return Effect.andThen(this.registered.await, this.awaitChange(name, version, found))
    })
  }
}

export class CurrentEngine extends Context.Service<CurrentEngine, Engine>()("synod/ActorWorkflows/Engine") {}
