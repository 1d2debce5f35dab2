/** A worker thread that runs one actor, and the connection to it. See `control.ts`. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as NodeId from "../../../core/NodeId.js"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { layerWorkers } from "../../../network/Network.js"
import { sleep } from "../../../time/Durations.js"
import type { Cell, List } from "../Cell.js"
import { Note } from "../Envelope.js"
import { fork } from "../fiber.js"
import { reading } from "../remote/addressCodec.js"
import { classOf, read, type Written } from "../remote/messageCodec.js"
import type { Peer } from "../remote/Peer.js"
import { connect, type Remote } from "../remote/Remote.js"
import { prefixOf, threadToward } from "../remote/threadNames.js"
import { GATED } from "../Status.js"
import { subscribe, unsubscribe } from "../Subscriptions.js"
import { type SystemImpl, systemOf } from "../SystemImpl.js"
import { type Assignment, type Close, type Command, link, ownAssignment, type Report } from "./control.js"
import { builtIn, errorClassesOf, errorOf } from "./faults.js"
import { type ThreadHandle, ThreadPlatform } from "./platform.js"
import { Tally } from "./Tally.js"

/** How long a start waits for the exports of a module. It is loaded already, unless its top level waits for this start. */
const importMillis = 1_000

const crowded =
  "exceeds the capacity of its mailbox, and has no limit on a thread. Unstash sooner, or raise the capacity"

const remotesBySystem = new WeakMap<SystemImpl, Map<string, Remote>>()

/** Returns the connections of a system to its threads. Refs to other nodes keep using the system's network. */
const remotesOf = (system: SystemImpl): Map<string, Remote> => {
  const known = remotesBySystem.get(system)
  if (known !== undefined) return known
  const [remotes, others] = [new Map<string, Remote>(), system.remote]
  system.remote = {
    peer: (node) => {
      const thread = remotes.has(node) ? node : threadToward(system.node, node)
      return thread === undefined ? others?.peer(node) : remotes.get(thread)?.peer(thread)
    }
  }
  remotesBySystem.set(system, remotes)
  return remotes
}

export class Thread {
  /** Opens when the thread has ended, and its last messages have arrived. */
  readonly ended = new Microtask.Latch()
  /** Why the thread ended, unless `close` ended it. */
  error: unknown = undefined
  why: Close["why"] = "restart"
  /** Whether a handler may be running. */
  isBusy = true
  classes = builtIn
  private readonly instance: number
  private isClosing = false
  private hasEnded = false
  /** Opens when the actor has ended. The thread may still pass on the answers to forwarded requests. */
  private readonly released = new Microtask.Latch()
  /** The Scopes of the registrations and subscriptions that the actor has made, by their numbers. */
  private readonly enlistments = new Map<number, Scope.Closeable>()

  /** `ready` ends with the ref of the actor on the thread. */
  private constructor(
    private readonly worker: ThreadHandle,
    private readonly proxy: Cell,
    private readonly scope: Scope.Scope,
    private readonly peer: () => Peer | undefined,
    readonly ready: Deferred.Deferred<Cell>
  ) {
    this.instance = proxy.instance
  }

  /** Starts a thread for the lifetime of the Scope. `onChange` is called when its actor may have crashed or stopped. */
  static start(
    proxy: Cell,
    what: Pick<Assignment, "behavior" | "module">,
    onChange: () => void
  ): Effect.Effect<Thread, never, Scope.Scope> {
    return Effect.uninterruptible(Effect.gen(function*() {
      if (ownAssignment()?.module === what.module) {
        const advice = "Move the behaviour to a module that does not start it"
        return yield* Effect.die(new Error(`a thread of ${what.module} cannot start another one. ${advice}`))
      }
      const system = systemOf(proxy)
      const node = NodeId.make(`${prefixOf(system.node)}${system.nextNumber()}`)
      const platform = yield* ThreadPlatform
      const { port1, port2: port } = platform.channel()
      const ready = yield* Deferred.make<Cell>()
      const connection = yield* Scope.make()
      const remote = yield* buildFresh(layerWorkers({ node: system.node, peers: { [node]: port1 } })).pipe(
        Effect.flatMap((network) => Effect.provide(connect(system, { ...link, nodes: [] }), network)),
        Scope.provide(connection),
        Effect.orDie
      )
      const remotes = remotesOf(system).set(node, remote)
      const disconnect = Effect.map(Scope.close(connection, Exit.void), () => void remotes.delete(node))

      const { address, options: { drain, mailbox, shutdownMillis } } = proxy
      const tally = new Tally(proxy.definition)
      const assignment: Assignment = {
        ...what,
        node,
        port,
        proxy: address,
        shutdownMillis,
        drains: drain === "process",
        capacity: mailbox.capacity,
        counts: tally.counts
      }
      const worker = yield* Effect.onError(
        Effect.sync(() => platform.start(assignment)),
        () => disconnect
      )
      const thread = new Thread(worker, proxy, yield* Effect.scope, () => remote.peer(node), ready)
      worker.on("message", (report: Report) => thread.onReport(report, what.module, onChange))
      worker.on("error", (error) => thread.error ??= error)
      const exit = new Promise<number>((resolve) => worker.once("exit", resolve))
      void Promise.all([exit, new Promise((resolve) => port1.once("close", resolve))]).then(([code]) => {
        for (const _tag of tally.tags()) system.deadLetter(proxy, { _tag }, "terminated")
        thread.onExit(what, code)
        remote.lose(node)
        onChange()
      })
      // one finalizer, because the deadline of a stop would skip a second one
      yield* Effect.addFinalizer(() => thread.close(disconnect))
      return thread
    }))
  }

  private onReport(report: Report, module: string, onChange: () => void): void {
    const system = systemOf(this.proxy)
    switch (report._tag) {
      case "Ready":
        this.isBusy = false
        return void fork(
          this.proxy.inherited,
          Effect.andThen(
            report.exportsErrors ? this.learnClasses(module) : Effect.void,
            Deferred.succeed(this.ready, system.refAt(report.address) as Cell)
          )
        )
      case "Failed":
        return void (this.error ??= errorOf(report.fault, this.classes))
      case "Changed":
        return onChange()
      case "Forwarding":
        this.peer()?.arrivals.flush()
        return this.released.openUnsafe()
      case "Crowded":
        return void fork(this.proxy.inherited, ObservedLog.warning(`the stash of ${this.proxy.path} ${crowded}`))
      case "Enlist":
        return void fork(this.proxy.inherited, this.enlist(report.number, report.list))
      case "Delist":
        return this.delist(report.number)
      case "Unsubscribe": {
        const done = () => this.send({ _tag: "Done", number: report.number, changes: 0 })
        return void fork(this.proxy.inherited, Effect.map(unsubscribe(system, report.topic, this.proxy), done))
      }
      case "Mark":
        return this.mark(report.number)
      case "Unhandled":
        return this.takeBack(report.message)
      case "DeadLetter":
        return system.deadLetter({ address: report.to }, { _tag: report.tag }, report.reason)
    }
  }

  /** The next instance handles the stash of the proxy first. It has begun already if this thread missed its deadline. */
  private takeBack(written: Written): void {
    const { proxy } = this
    const [system, Class] = [systemOf(proxy), classOf(proxy.definition.messages, written._tag)]
    try {
      const message = reading(system, () => read(Class, written, undefined, 0, written.bytes.length))
      if (proxy.status === GATED && proxy.instance === this.instance) proxy.more.stash.push(message)
      else system.deadLetter(proxy, message, "terminated")
    } catch {
      system.deadLetter(proxy, { _tag: written._tag }, "undecodable")
    }
  }

  /** Without the module, errors keep their built-in class. */
  private learnClasses(module: string): Effect.Effect<unknown> {
    const load = Effect.tryPromise(async () => this.classes = errorClassesOf(await import(module)))
    return Effect.interruptible(Effect.raceFirst(Effect.ignore(load), sleep(importMillis)))
  }

  private enlist(number: number, { id, kind }: List): Effect.Effect<void> {
    const { proxy } = this
    const [system, list] = [systemOf(proxy), { id, messages: proxy.definition.messages }]
    const add = kind === "key" ? system.receptionist.register(list, proxy) : subscribe(system, list, proxy)
    return Effect.flatMap(Scope.fork(this.scope, "sequential"), (scope) => {
      this.enlistments.set(number, scope)
      return Effect.map(
        Scope.provide(add, scope),
        () => this.send({ _tag: "Done", number, changes: this.peer()?.directory.announced ?? 0 })
      )
    })
  }

  private delist(number: number): void {
    const scope = this.enlistments.get(number)
    this.enlistments.delete(number)
    if (scope !== undefined) fork(this.proxy.inherited, Scope.close(scope, Exit.void))
  }

  private mark(number: number): void {
    this.proxy.extras?.backlogs?.forEach((backlog) => backlog.flush())
    this.proxy.note(new Note(() => void this.send({ _tag: "Done", number, changes: 0 })))
  }

  private send(command: Command): void {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
    this.worker.postMessage(command)
  }

  private onExit({ behavior, module }: Pick<Assignment, "behavior" | "module">, code: number): void {
    const hint = `: does the top level of ${module} call ActorThread.make?`
    const message = `the thread of ${behavior} exited with code ${code}`
    Deferred.doneUnsafe(this.ready, Exit.die(this.error ?? new Error(code === 0 ? message + hint : message)))
    if (!this.isClosing) this.error ??= new Error(message)
    this.hasEnded = true
    this.ended.openUnsafe()
    this.released.openUnsafe()
  }

  /** Lets the actor stop and run its finalizers. A thread in a handler or past the deadline is terminated instead. */
  private close(disconnect: Effect.Effect<void>): Effect.Effect<void> {
    this.isClosing = true
    this.peer()?.arrivals.flush() // after its deadline, the proxy terminates without waiting for the disconnection
    this.send({ _tag: "Close", why: this.why })
    const system = systemOf(this.proxy)
    const terminate = Effect.sync(() => void this.worker.terminate())
    const abort = Effect.andThen(terminate, disconnect)
    const wait = (until: Effect.Effect<void>) => Effect.onInterrupt(Effect.interruptible(until), () => abort)
    const end = Effect.andThen(wait(this.ended.await), disconnect)
    if (this.isBusy) return Effect.andThen(terminate, end)
    return Effect.flatMap(wait(this.released.await), () => {
      if (this.hasEnded) return disconnect
      return system.closing ? Effect.andThen(terminate, end) : Effect.sync(() => void system.background(end))
    })
  }
}
