/** The program of a worker thread that runs one actor. See `control.ts`. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as References from "effect/References"
import type * as Scope from "effect/Scope"
import process from "node:process"
import { type MessagePort, parentPort } from "node:worker_threads"
import { buildFresh } from "../../../fibers/Instances.js"
import * as Microtask from "../../../fibers/Microtask.js"
import { layerWorkers } from "../../../network/Network.js"
import { SpawnError } from "../../ActorError.js"
import type { Reason } from "../../DeathWatch.js"
import * as Mailbox from "../../Mailbox.js"
import * as Supervision from "../../Supervision.js"
import { onLeave } from "../actorFiber.js"
import type { List } from "../Cell.js"
import { isRequest } from "../DeclaredFailures.js"
import { Answered, type Ask } from "../Envelope.js"
import { makeLocal } from "../localSystem.js"
import { textOf } from "../remote/addressCodec.js"
import type { Directory } from "../remote/Directory.js"
import { write } from "../remote/messageCodec.js"
import { connect } from "../remote/Remote.js"
import { systemBehind } from "../SystemImpl.js"
import { ActorSystem, type Behavior, type Definition, type Self, type Tagged } from "../types.js"
import type { Command, Report } from "./control.js"
import { type Assignment, type Close, Confirm, link, ownAssignment } from "./control.js"
import { builtIn, errorClassesOf, errorOf, type Fault, faultOf } from "./faults.js"
import { Gate } from "./Gate.js"
import { Tally } from "./Tally.js"

export type Served = Behavior<never, unknown, ActorSystem>

let isServing = false
let classes = builtIn

// oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread's port has no origin
const reportTo = (parent: MessagePort) => (report: Report): void => parent.postMessage(report)

/** Runs the behaviour if this thread was started for it. */
export const serveIfChosen = (module: string, behavior: Served): void => {
  const assignment = ownAssignment()
  if (assignment?.module !== module || assignment.behavior !== behavior.name) return
  if (isServing) throw new RangeError(`${module} has two behaviours for threads with the name ${behavior.name}`)
  isServing = true
  // the import returns when the rest of the module has run
  const loaded = Effect.promise(async () => classes = errorClassesOf(await import(module)))
  Effect.runCallback(serveOn(parentPort!, assignment, behavior, loaded), {
    onExit: () => process.exit() // it ends only this thread
  })
}

/** Serves from the end of `loaded` until the proxy closes the thread. It reports its own failure. */
export const serveOn = (
  parent: MessagePort,
  assignment: Assignment,
  behavior: Served,
  loaded: Effect.Effect<unknown> = Effect.void
): Effect.Effect<void> =>
  Effect.catchCause(
    Effect.andThen(loaded, Effect.scoped(serve(parent, assignment, behavior))),
    (cause) => Effect.sync(() => reportTo(parent)({ _tag: "Failed", fault: faultOf(cause, classes) }))
  )

const serve = (parent: MessagePort, assignment: Assignment, behavior: Served) =>
  Effect.gen(function*() {
    const { counts, node, port, proxy, shutdownMillis } = assignment
    const report = reportTo(parent)
    const network = yield* buildFresh(layerWorkers({ node, peers: { [proxy.node]: port } }))
    // the proxy logs the crashes
    const service = yield* Effect.provideService(makeLocal({ node }), References.MinimumLogLevel, "None")
    const system = systemBehind(service)
    // the actors of a node and of its threads share the lanes of a session, which their incarnations name
    system.incarnations = yield* Random.nextIntBetween(0, 2 ** 52, { halfOpen: true })
    const remote = yield* Effect.provide(connect(system, { ...link, nodes: [proxy.node] }), network)
    // all other nodes are behind that of the proxy; a thread that this one starts adds its own connection
    system.remote = { peer: () => remote.peer(proxy.node) }
    // a report takes another port than the messages, so a watch on no actor first shows that they have arrived
    const arrived = Effect.suspend(() => system.await(system.refAt({ node: proxy.node, path: "/", incarnation: 0 })))
    const forwards = new Forwards(Effect.map(arrived, () => report({ _tag: "Forwarding" })))
    yield* Effect.addFinalizer(() => forwards.finish)
    yield* Effect.addFinalizer(() => system.close(undefined, undefined)) // before the connection closes
    const actor = new Actor(behavior.definition, assignment, report)
    const tally = new Tally(behavior.definition, counts)
    system.deadLetters.listen(({ message, reason, to }) => {
      const { _tag: tag } = message as Tagged // only messages become dead letters
      if (reason === "poison" && to.node === proxy.node && actor.blame(tag)) return
      if (reason === "terminated" && textOf(to) === textOf(proxy) && actor.handBack(message as Tagged)) return
      report({ _tag: "DeadLetter", to, tag, reason })
    })

    const options = {
      mailbox: Mailbox.unbounded,
      supervision: actor.supervision,
      drain: "dead-letter", // the proxy drains
      shutdown: shutdownMillis
    } as const
    const { arrivals, directory } = remote.peer(proxy.node)!
    // without the listings, the actor would find nobody and publish to nobody
    yield* Microtask.callback<void>((resume) => directory.whenKnown(1, () => resume(Effect.void)))
    const commands = new Commands(parent, directory)
    let address = proxy
    const ref = yield* system.spawn(undefined, { ...behavior, definition: actor.definition }, options, (cell) => {
      // `self.ref` stands for the proxy, which all nodes and threads can reach
      address = cell.address
      Object.defineProperty(cell, "address", { value: proxy })
      cell.more.enlist = commands.enlist
      cell.more.unsubscribe = commands.unsubscribe
      cell.more.afterProxy = commands.mark
      cell.more.onForward = forwards.add
      actor.gate = new Gate(cell, tally, () => actor.close?.why === "restart")
      arrivals.onArrival = actor.gate.onArrival
      system.refs.add(textOf(proxy), cell)
    }).pipe(
      Effect.catch((error) =>
        error instanceof SpawnError && error.cause !== undefined ? Effect.failCause(error.cause) : Effect.fail(error)
      ),
      Effect.provide(Context.make(ActorSystem, service))
    )
    yield* Microtask.forkScoped(Effect.map(system.await(ref), () => report({ _tag: "Changed" })))
    report({ _tag: "Ready", address, exportsErrors: classes.size > builtIn.size })
    actor.close = yield* Microtask.awaitDeferred(commands.close)
  })

/** The requests that the actor has forwarded. Their answers pass through the thread, so it outlives the actor. */
class Forwards {
  private readonly open = new Set<Ask>()
  private readonly isEmpty = new Microtask.Latch(true)

  /** `release` lets the proxy terminate. */
  constructor(private readonly release: Effect.Effect<void>) {}

  readonly add = (ask: Ask): void => {
    this.open.add(ask)
    this.isEmpty.closeUnsafe()
    onLeave(ask, () => {
      if (this.open.delete(ask) && this.open.size === 0) this.isEmpty.openUnsafe()
    })
  }

  /** Waits until each has ended, and its answer has left. */
  readonly finish = Effect.suspend(() => {
    if (this.open.size === 0) return Effect.void
    return this.release.pipe(Effect.andThen(this.isEmpty.await), Effect.andThen(Microtask.yieldNow))
  })
}

/** Receives the commands of the proxy. */
class Commands {
  readonly close = Effect.runSync(Deferred.make<Close>())
  private readonly waiting = new Map<number, () => void>()
  private numbers = 0

  constructor(private readonly parent: MessagePort, directory: Directory) {
    parent.on("message", (command: Command) => {
      if (command._tag === "Close") return Deferred.doneUnsafe(this.close, Effect.succeed(command))
      directory.whenKnown(command.changes, this.waiting.get(command.number)!)
      this.waiting.delete(command.number)
    })
  }

  readonly mark = (run: () => void): void => {
    this.waiting.set(++this.numbers, run)
    reportTo(this.parent)({ _tag: "Mark", number: this.numbers })
  }

  readonly unsubscribe = (topic: string): Effect.Effect<void> =>
    Microtask.callback<void>((resume) => {
      this.waiting.set(++this.numbers, () => resume(Effect.void))
      reportTo(this.parent)({ _tag: "Unsubscribe", number: this.numbers, topic })
    })

  /** Returns when the proxy is in the list. It stays there until the Scope closes. */
  readonly enlist = (list: List): Effect.Effect<void, never, Scope.Scope> =>
    Effect.suspend(() => {
      const number = ++this.numbers
      const enlisted = Microtask.callback<void>((resume) => {
        this.waiting.set(number, () => resume(Effect.void))
        reportTo(this.parent)({ _tag: "Enlist", number, list })
      })
      return Effect.acquireRelease(enlisted, () => Effect.sync(() => reportTo(this.parent)({ _tag: "Delist", number })))
    })
}

/** The user's actor with a handler for `Confirm`. After a crash it keeps its state, until the proxy has decided. */
class Actor {
  readonly definition: Definition
  close: Close | undefined = undefined
  gate: Gate | undefined = undefined
  private crash: Fault | undefined = undefined
  private culprit: string | undefined = undefined
  private wantsStop = false
  private isCrowded = false

  readonly supervision: Supervision.Supervision = {
    ...Supervision.resume,
    decide: (cause) => {
      this.crash ??= faultOf(cause, classes)
      this.gate!.close()
      this.report({ _tag: "Changed" })
      return "resume"
    }
  }

  /** The mailbox is at the proxy, so the actor goes on until the proxy has emptied it. */
  private readonly stopLater = (): void => {
    this.wantsStop = true
    this.report({ _tag: "Changed" })
  }

  /** Called before `decide`. Returns whether the proxy will hear of this message, and report it. */
  blame(tag: string): boolean {
    if (this.crash === undefined) this.culprit = tag
    return this.crash === undefined
  }

  /** At a restart, gives an unhandled message to the next instance. Returns whether it did. */
  handBack(message: Tagged): boolean {
    if (this.close?.why !== "restart" || isRequest(message)) return false
    try {
      this.report({ _tag: "Unhandled", message: write(message) })
      return true
    } catch {
      return false // a message that stays on its thread needs no Schema
    }
  }

  private observeStash(self: Self<never>, capacity: number): void {
    const stash = self.unsafeStash.bind(self)
    const unsafeStash = (message: never): boolean => {
      if (!stash(message)) return false
      if (this.gate!.stashed() <= capacity || this.isCrowded) return true
      this.isCrowded = true
      this.report({ _tag: "Crowded" })
      return true
    }
    Object.assign(self, { unsafeStash })
  }

  private readonly confirm = (state: unknown) => {
    const { crash, culprit } = this
    this.crash = this.culprit = undefined
    if (crash === undefined) return new Answered(this.wantsStop, state)
    this.report({ _tag: "Changed" }) // if the proxy resumes, its `Confirm` opens the gate
    return Effect.fail({ fault: crash, tag: culprit, isEarlier: this.gate!.report() })
  }

  constructor(
    definition: Definition,
    { capacity, drains }: Assignment,
    private readonly report: (report: Report) => void
  ) {
    const { afterBatch, handlers, messages, stopping } = definition
    this.definition = {
      ...definition,
      messages: [...messages, Confirm],
      handlers: (self) => {
        this.observeStash(self, capacity)
        if (drains) Object.assign(self, { stop: this.stopLater })
        return { ...typeof handlers === "function" ? handlers(self) : handlers, "synod/Confirm": this.confirm }
      },
      afterBatch: (state) => {
        this.gate!.handled()
        return afterBatch !== undefined && this.gate!.isOpen ? afterBatch(state) : state
      },
      stopping: stopping && ((state, reason) => {
        const why = this.close?.why ?? "stop"
        if (why === "restart") return Effect.void
        const given: Reason = why === "stop" ? reason : { _tag: "Failed", cause: Cause.die(errorOf(why, classes)) }
        return stopping(state, given)
      })
    }
  }
}
