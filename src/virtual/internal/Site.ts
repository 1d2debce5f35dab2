/** What all parts of the virtual actors of one node share: the actor system, the timers, and the way to other nodes. */
import * as Effect from "effect/Effect"
import { onLeave } from "../../actor/internal/actorFiber.js"
import type { Ask } from "../../actor/internal/Envelope.js"
import { type AnyFiber, interrupt, type References } from "../../actor/internal/fiber.js"
import type { Handover } from "../../actor/internal/remote/frames.js"
import type { Peer } from "../../actor/internal/remote/Peer.js"
import { Ring } from "../../actor/internal/Ring.js"
import type { SystemImpl } from "../../actor/internal/SystemImpl.js"
import type { NodeId } from "../../core/NodeId.js"
import * as Microtask from "../../fibers/Microtask.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import * as Durations from "../../time/Durations.js"

/** A warning is repeated after this time at the earliest. */
const quietMillis = 10_000

/** The placement of the node, once it runs. */
export interface Placement {
  /** The name of this lifetime of the node among the members. */
  readonly id: string
  /** The services of the actors. */
  readonly references: References
  /** Returns the types of a host: undefined while they are read, and none if the store lacks them. */
  readonly typesOf: (host: string) => ReadonlyArray<string> | undefined
  /** Begins a round with the store soon. */
  readonly refresh: () => void
}

export class Site {
  placement: Placement = undefined! // `Host.attach` sets it before any view or message
  /** The messages that wait at all gates. */
  heldCount = 0
  /** The steps of a stop are in `stop.ts`. */
  phase: "running" | "resting" | "leaving" | "ended" = "running"
  /** Set while the last host stops. The messages of other nodes then wait there for the next host. */
  isLast = false
  /** Called when some part has begun to wait, and needs ticks. */
  onWait = (): void => {}
  onChange = (): void => {}
  /** The asks whose answers have yet to pass through this node, because an actor has forwarded them or has moved. */
  readonly relayed = new Set<Ask>()
  private readonly timers = new Set<AnyFiber>()
  private readonly chores = new Ring<() => void>()
  private isWorking = false
  private readonly warned = new Map<string, number>()
  private readonly conditions = new Set<() => void>()

  /** `receive` takes the messages that this node sends itself. */
  constructor(
    readonly system: SystemImpl,
    readonly lostAfter: number,
    private readonly receive: (from: NodeId, message: Handover) => void
  ) {}

  peerOf(node: NodeId): Peer | undefined {
    return this.system.remote?.peer(node) as Peer | undefined // only threads have other connections
  }

  /** Returns the connection to another node, if a frame could be sent now. */
  linkTo(node: NodeId): Peer | undefined {
    const peer = this.peerOf(node)
    return peer?.isLinked === true ? peer : undefined
  }

  reaches(node: NodeId): boolean {
    return node === this.system.node || (node !== "" && this.linkTo(node) !== undefined)
  }

  /** The message follows all that this node has sent to the actors there. It may be lost. */
  send(to: NodeId, message: Handover): void {
    if (to === this.system.node) this.receive(to, message)
    else if (to !== "") this.linkTo(to)?.send({ _tag: "Handover", message })
  }

  after(millis: number, run: () => void): void {
    if (this.phase === "ended" || millis === Infinity) return
    const timer = this.system.background(Effect.map(Durations.sleep(Math.max(0, millis)), run))
    if (timer.pollUnsafe() === undefined) this.timers.add(timer)
    timer.addObserver(() => this.timers.delete(timer))
  }

  /** Runs a start or an end of an activation after the running code. Very many are spread over turns of the event loop. */
  enqueue(chore: () => void): void {
    this.chores.push(chore)
    if (this.isWorking) return
    this.isWorking = true
    this.system.background(Effect.andThen(Microtask.yieldNow, this.work))
  }

  private readonly work: Effect.Effect<void> = Effect.suspend(() => {
    const { chores, system: { pace } } = this
    for (let count = 1; chores.length > 0; count++) {
      if (count % 16 === 0 && pace.isOver()) return Effect.andThen(pace.nextTurn, this.work)
      chores.shift()!()
    }
    this.isWorking = false
    return Effect.void
  })

  /** Waits until a condition holds. It is tested at each `changed`. */
  until(holds: () => boolean): Effect.Effect<void> {
    return Microtask.callback((resume) => {
      const test = (): void => {
        if (!holds()) return
        this.conditions.delete(test)
        resume(Effect.void)
      }
      this.conditions.add(test)
      test()
      return Effect.sync(() => this.conditions.delete(test))
    })
  }

  readonly relay = (ask: Ask): void => {
    this.relayed.add(ask)
    onLeave(ask, () => this.relayed.delete(ask) && this.relayed.size === 0 && this.changed())
  }

  changed(): void {
    this.onChange()
    for (const test of this.conditions) test()
  }

  /** Logs a warning, unless one about the same topic is recent. */
  warn(topic: string, text: string): void {
    const now = this.system.now()
    if (now - (this.warned.get(topic) ?? -Infinity) < quietMillis) return
    if (this.warned.size >= 1_000) this.warned.clear()
    this.warned.set(topic, now)
    this.system.background(ObservedLog.warning(`virtual actors: ${text}`))
  }

  end(): void {
    this.phase = "ended"
    for (const timer of this.timers) interrupt(timer)
  }
}
