/**
 * Runs the requests of all sockets on one `RpcServer`. It gets only checked requests, under numbers that never repeat,
 * and no Cause that it reports reaches a client.
 *
 * The handler of a stream writes its chunks itself. With Streams, each one took 54 kB on Effect 3.
 */
import * as Headers from "@effect/platform/Headers"
import { RequestId } from "@effect/rpc/RpcMessage"
import * as RpcServer from "@effect/rpc/RpcServer"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { constVoid } from "effect/Function"
import type { Scope } from "effect/Scope"
import type { AnyFiber } from "../../../actor/internal/fiber.js"
import * as Fibers from "../../../edition/Fibers.js"
import type { Update } from "../feeds/types.js"
import type { Follower } from "../server/Follower.js"
import type { Gateway } from "../server/Server.js"
import type { Session } from "../server/types.js"
import * as frames from "./frames.js"
import { type Failure, group, type Payload } from "./group.js"
import type { Link } from "./Link.js"

export interface Peer {
  readonly link: Link
  /** The numbers of its open requests. */
  readonly open: Map<frames.Id, RequestId>
  readonly hello: (token: string | undefined) => Effect.Effect<unknown, Failure>
}

interface Request<Name extends frames.Name = frames.Name> {
  readonly peer: Peer
  readonly id: frames.Id
  readonly tag: Name
  readonly payload: Payload<Name>
  readonly session: Session
  readonly number: RequestId
  follower?: Follower
  /** It exists only shortly before and during a check of access. */
  guard?: AnyFiber | undefined
  /** Set while a chunk is not acknowledged. */
  onAck?: (() => void) | undefined
}

/** The interval at which `sweep` must run. */
export const sweepMillis = 2_000
const turnMillis = 1_000

const isOpen = ({ id, number, peer }: Request): boolean => peer.open.get(id) === number

const sizeOf = (updates: ReadonlyArray<Update>): number =>
  updates.flatMap((one) => one._tag === "View" ? [one.json] : one.events).reduce((sum, { length }) => sum + length, 0)

/** Reads each chunk when the one before it is acknowledged. It drops one that cannot wait, and reads it again later. */
const pump = (request: Request, follower: Follower): Effect.Effect<void, Failure> => {
  const { link } = request.peer
  const send = (updates: ReadonlyArray<Update>): Effect.Effect<void> =>
    updates.length === 0 ? Effect.void : link.send(() => {
      request.onAck = constVoid
      return isOpen(request) ? frames.chunk(request.id, updates) : undefined
    })
  const offer = (updates: ReadonlyArray<Update>): Effect.Effect<void, Failure> => {
    if (!link.isBehind || updates.length === 0) return send(updates)
    const kept = link.keep(sizeOf(updates), send(updates))
    if (kept !== undefined) return kept
    follower.rewind(updates[0]!)
    // a read can wait through a pause of its actor, so it keeps the turn only for a while
    return Effect.flatten(link.inTurn(Effect.gen(function*() {
      const read = Effect.flatten(Fibers.exitOf(yield* Effect.fork(Effect.exit(follower.next))))
      const early = yield* Effect.timeoutOption(read, turnMillis)
      if (early._tag === "None") return Effect.flatMap(Effect.flatten(read), offer)
      yield* send(yield* early.value)
      return Effect.void
    })))
  }
  const loop = (): Effect.Effect<void, Failure> =>
    Effect.flatMap(request.onAck === undefined ? Effect.flatMap(follower.next, offer) : ackOf(request), loop)
  return loop()
}

const ackOf = (request: Request): Effect.Effect<void> =>
  Effect.async<void>((resume) => {
    if (request.onAck === undefined) resume(Effect.void)
    else request.onAck = () => resume(Effect.void)
  })

/** Ends a request at once. */
export const refuse = (link: Link, id: frames.Id, tag: string, failure: Failure): Effect.Effect<void> =>
  frames.isStream(tag)
    ? Effect.flatMap(link.write(frames.chunk(id, [failure])), () => link.write(frames.exit(id, null)))
    : link.write(frames.exit(id, failure))

export const makeRequests = (server: Gateway) =>
  Effect.gen(function*() {
    const requests = new Map<RequestId, Request>()
    let count = 0
    const forget = ({ guard, id, number, peer }: Request) => {
      if (guard !== undefined) Fibers.interrupt(guard)
      return requests.delete(number) && peer.open.delete(id)
    }

    const cancel = (requestId: RequestId): Effect.Effect<void> => {
      const request = requests.get(requestId)
      if (request !== undefined) forget(request)
      return rpc.write(0, { _tag: "Interrupt", requestId, interruptors: [] })
    }

    const end = (request: Request, failure: Failure): Effect.Effect<void> => {
      const { id, number, peer: { link } } = request
      if (!forget(request)) return Effect.void
      const last = Effect.flatMap(link.answer(frames.chunk(id, [failure])), () => link.answer(frames.exit(id, null)))
      return Effect.asVoid(Effect.forkDaemon(Effect.zipRight(cancel(number), last)))
    }

    const isDue = ({ follower }: Request) => follower !== undefined && follower.dueAt <= server.now() + 2 * sweepMillis

    const guard = (request: Request): Effect.Effect<void> => {
      if (request.guard !== undefined || !isOpen(request) || !isDue(request)) return Effect.void
      const review = Effect.matchEffect(request.follower!.review(), {
        onSuccess: () => {
          request.guard = undefined
          return guard(request)
        },
        onFailure: (failure) => {
          request.guard = undefined
          return end(request, failure)
        }
      })
      return Effect.map(Effect.forkDaemon(Effect.interruptible(review)), (fiber) => {
        if (Fibers.poll(fiber) === null) request.guard = fiber
      })
    }

    const follow = (request: Request, subscribe: Effect.Effect<Follower, Failure, Scope>) =>
      Effect.catchAll(
        Effect.flatMap(subscribe, (follower) => {
          request.follower = follower
          return Effect.zipRight(guard(request), pump(request, follower))
        }),
        (failure) => Effect.zipRight(end(request, failure), Effect.interrupt)
      )

    // a handler gets the whole request as its payload
    const handlers = {
      Hello: ({ payload, peer }: Request<"Hello">) => Effect.catchAll(peer.hello(payload.token), Effect.succeed),
      Call: ({ payload, session }: Request<"Call">) =>
        Effect.match(server.call(session, payload), {
          onSuccess: (json) => ({ _tag: "Answer", json }),
          onFailure: (failure) => failure
        }),
      Events: (request: Request<"Events">) => follow(request, server.events(request.session, request.payload)),
      Watch: (request: Request<"Watch">) => follow(request, server.watch(request.session, request.payload))
    } as unknown as Record<frames.Name, () => Effect.Effect<never>>

    const rpc = yield* RpcServer.makeNoSerialization(group, {
      disableTracing: true,
      disableClientAcks: true,
      disableFatalDefects: true,
      onFromServer: (response) => {
        if (response._tag === "Defect") return Effect.logError("gateway: RPC has failed", Cause.die(response.defect))
        if (response._tag !== "Exit") return Effect.void
        const { exit, requestId } = response
        const request = requests.get(requestId)
        if (request === undefined) return Effect.void
        forget(request)
        return exit._tag === "Success"
          ? request.peer.link.answer(frames.exit(request.id, exit.value))
          : Effect.sync(() => request.peer.link.close(1011, "a request was interrupted"))
      }
    }).pipe(Effect.provide(group.toLayer(handlers)))

    return {
      /** The payload has the shape that its tag requires. Only `Hello` may lack a session. */
      start: (peer: Peer, session: Session | undefined, { id, payload, tag }: frames.Frame & { _tag: "Request" }) => {
        const number = RequestId(String(count++))
        const request = { peer, id, tag, payload, session, number } as Request
        requests.set(number, request)
        peer.open.set(id, number)
        const { empty: headers } = Headers
        return rpc.write(0, { _tag: "Request", id: number, tag: request.tag, payload: request as never, headers })
      },
      acknowledge: (requestId: RequestId) => {
        const request = requests.get(requestId)
        if (request?.onAck === undefined) return
        const { onAck } = request
        request.onAck = undefined
        onAck()
      },
      sweep: () => Effect.forEach([...requests.values()].filter(isDue), guard, { discard: true }),
      cancel
    }
  })

export type Requests = Effect.Effect.Success<ReturnType<typeof makeRequests>>
