/** The open requests of one connection. A call has a fiber until its answer, and a stream has a pump. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import { type AnyFiber, fork } from "../../../../actor/internal/fiber.js"
import { interrupt } from "../../../../fibers/resumption.js"
import type { Update } from "../feeds/types.js"
import type { Frame } from "../links/Link.js"
import { type Peer, Pump, type Sink } from "../links/Pump.js"
import type { Seat } from "../presence/Seat.js"
import { overLimit } from "../server/failures.js"
import type { Follower } from "../server/Follower.js"
import { excessOf } from "../server/Place.js"
import type { Gateway } from "../server/Server.js"
import type { Session } from "../server/types.js"
import * as frames from "./frames.js"
import { type Failure, outOfTurn, type Payload } from "./group.js"

/** Calls that wait for an earlier call take no place of their user, so that a slow actor delays no other one. */
const maxWaiting = 64

/** A client learns of an answer one round trip late, and may name that call as a predecessor until then. */
const maxSettled = 128

class Request implements Sink {
  fiber: AnyFiber | undefined = undefined
  pump: Pump | undefined = undefined
  seat: Seat | undefined = undefined
  scope: Scope.Closeable | undefined = undefined
  /** Starts or refuses the call that follows this one. */
  onOutcome: ((isSettled: boolean) => void) | undefined = undefined
  private readonly head: string

  constructor(private readonly requests: Requests, readonly id: frames.Id) {
    this.head = frames.headOfChunk(id)
  }

  frameOf(updates: ReadonlyArray<Update>): Frame {
    return frames.chunk(this.head, updates)
  }

  onEnd(failure: Failure | undefined): void {
    this.seat?.onEnd(failure)
    this.requests.end(this, failure && frames.refusal(this.id, "Events", failure))
  }
}

export class Requests {
  readonly open = new Map<frames.Id, Request>()
  /** The number of open streams of presence. */
  seats = 0
  /** The latest calls whose outcome is stored, so that no further attempt can execute them. */
  private settled: Array<frames.Id> | undefined = undefined
  private waiting = 0

  /** `onEnd` is called when a request has ended. */
  constructor(private readonly server: Gateway, private readonly peer: Peer, private readonly onEnd?: () => void) {}

  /** Starts a call or a stream. The payload has the shape that its tag requires. */
  start(session: Session, { follows, id, payload, tag }: frames.Request): void {
    const { maxCalls, maxSubscriptions } = this.server.limits
    // the quotas count a request only once its fiber runs
    if (this.open.size > maxCalls + maxSubscriptions + this.waiting) {
      return this.refuse(id, tag, overLimit("too many requests are open", 100))
    }
    if (tag !== "Call") return this.follow(this.add(id), session, tag, payload)
    if (follows === undefined || this.settled?.includes(follows) === true) {
      return this.call(this.add(id), session, payload as Payload<"Call">)
    }
    const earlier = this.open.get(follows)
    if (earlier === undefined || earlier.onOutcome !== undefined || this.waiting >= maxWaiting) {
      return this.refuse(id, tag, outOfTurn)
    }
    this.callAfter(earlier, this.add(id), session, payload as Payload<"Call">)
  }

  /** Runs a request whose answer is the result or the failure of a task. */
  answer(id: frames.Id, task: Effect.Effect<unknown, Failure>): void {
    const request = this.add(id)
    const reply = (value: unknown) => this.end(request, [frames.exit(id, value)])
    this.run(request, Effect.match(task, { onSuccess: reply, onFailure: reply }))
  }

  refuse(id: frames.Id, tag: string, failure: Failure): void {
    for (const frame of frames.refusal(id, tag, failure)) this.peer.send(frame)
  }

  cancel(id: frames.Id): void {
    const request = this.open.get(id)
    if (request === undefined) return
    const { fiber } = request
    this.end(request)
    if (fiber !== undefined) interrupt(fiber)
  }

  close(): void {
    for (const id of this.open.keys()) this.cancel(id)
  }

  /** Frees the memory of past calls. A call that names one of them is refused, and its client sends it again. */
  forgetSettled(): void {
    this.settled = undefined
  }

  end(request: Request, last: ReadonlyArray<Frame> = [], isSettled = false): void {
    const { id, onOutcome, pump, scope } = request
    if (!this.isOpen(request)) return
    this.open.delete(id)
    if (isSettled && (this.settled ??= []).push(id) > maxSettled) this.settled.shift()
    if (request.seat !== undefined) this.seats--
    pump?.stop()
    if (scope !== undefined) fork(this.peer.references, Scope.close(scope, Exit.void))
    for (const frame of last) this.peer.send(frame)
    onOutcome?.(isSettled)
    this.onEnd?.()
  }

  private isOpen(request: Request): boolean {
    return this.open.get(request.id) === request
  }

  private add(id: frames.Id): Request {
    const request = new Request(this, id)
    this.open.set(id, request)
    return request
  }

  /** After any other end than a stored outcome the client may repeat the earlier call, which this one must not overtake. */
  private callAfter(earlier: Request, request: Request, session: Session, call: Payload<"Call">): void {
    const { peer: { link }, server: { now } } = this
    const [arrivedAt, bytes] = [now(), JSON.stringify(call).length + excessOf(session.credentials.token)]
    this.waiting++
    earlier.onOutcome = (isSettled) => {
      this.waiting--
      link.hold(-bytes)
      const waited = now() - arrivedAt
      const timeout = call.timeout && call.timeout - waited
      if (isSettled && this.isOpen(request) && (timeout ?? Infinity) >= waited) {
        this.call(request, session, { ...call, age: (call.age ?? 0) + waited, timeout })
      } else this.end(request, [frames.exit(request.id, outOfTurn)])
    }
    link.hold(bytes)
  }

  private call(request: Request, session: Session, call: Payload<"Call">): void {
    const reply = (value: unknown, isSettled: boolean) => this.end(request, [frames.exit(request.id, value)], isSettled)
    this.run(
      request,
      Effect.match(this.server.call(session, call), {
        onSuccess: (json) => reply({ _tag: "Answer", json }, true),
        onFailure: (failure) => reply(failure, failure._tag === "Declared")
      })
    )
  }

  private follow(request: Request, session: Session, tag: string, payload: unknown): void {
    const { server } = this
    const subscribe: Effect.Effect<Follower, Failure, Scope.Scope> = tag === "Presence"
      ? this.attend(request, session, payload as Payload<"Presence">)
      : tag === "Watch"
      ? server.watch(session, payload as Payload<"Watch">)
      : server.events(session, payload as Payload<"Events">)
    this.run(
      request,
      Effect.match(Scope.provide(subscribe, request.scope = Scope.makeUnsafe()), {
        onSuccess: (follower) => {
          if (this.isOpen(request)) request.pump = new Pump(server.pumps, follower, this.peer, request)
        },
        onFailure: (failure) => request.onEnd(failure)
      })
    )
  }

  private attend(request: Request, session: Session, payload: Payload<"Presence">) {
    return Effect.map(this.server.presence(session, payload), (follower) => {
      if (this.isOpen(request)) {
        request.seat = follower.feed
        this.seats++
      }
      return follower
    })
  }

  private run(request: Request, task: Effect.Effect<void>): void {
    request.fiber = fork(this.peer.references, task)
    request.fiber.addObserver((exit) => {
      request.fiber = undefined
      if (exit._tag === "Failure" && this.isOpen(request)) this.peer.link.close(1011, "a request was interrupted")
    })
    // the first steps of the task may have closed the link, before `cancel` could know the fiber
    if (this.peer.link.isClosed && request.fiber !== undefined) interrupt(request.fiber)
  }
}
