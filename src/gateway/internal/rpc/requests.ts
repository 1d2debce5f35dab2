/**
 * Runs the requests of all sockets on one `RpcServer`. It gets only checked requests, under numbers that never repeat,
 * and no Cause that it reports reaches a client.
 */
import * as Headers from "@effect/platform/Headers"
import { RequestId } from "@effect/rpc/RpcMessage"
import * as RpcServer from "@effect/rpc/RpcServer"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Server, Session, Subscription } from "../server/types.js"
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
}

/** Ends a request at once. */
export const refuse = (link: Link, id: frames.Id, tag: string, failure: Failure): Effect.Effect<void> =>
  frames.isStream(tag)
    ? Effect.flatMap(link.write(frames.chunk(id, [failure])), () => link.write(frames.exit(id, null)))
    : link.write(frames.exit(id, failure))

export const makeRequests = (server: Server) =>
  Effect.gen(function*() {
    const requests = new Map<RequestId, Request>()
    let count = 0
    const forget = ({ id, number, peer }: Request) => requests.delete(number) && peer.open.delete(id)

    const cancel = (requestId: RequestId): Effect.Effect<void> => {
      const request = requests.get(requestId)
      if (request !== undefined) forget(request)
      return rpc.write(0, { _tag: "Interrupt", requestId, interruptors: [] })
    }

    // it also ends a stream that waits for an acknowledgement
    const revoke = (request: Request) => (failure: Failure) =>
      forget(request)
        ? Effect.zipRight(refuse(request.peer.link, request.id, request.tag, failure), cancel(request.number))
        : Effect.void

    const follow = (request: Request, subscribe: Effect.Effect<Subscription, Failure, Scope>) =>
      Stream.unwrapScoped(Effect.flatMap(
        subscribe,
        ({ guard, updates }) =>
          Effect.as(Effect.forkScoped(Effect.interruptible(Effect.catchAll(guard, revoke(request)))), updates)
      ))

    const finish = (request: Request, exit: Exit.Exit<unknown, Failure>): Effect.Effect<void> => {
      const { id, peer: { link }, tag } = request
      forget(request)
      if (exit._tag === "Success") return link.answer(frames.exit(id, exit.value ?? null))
      const [failure] = Cause.failures(exit.cause)
      if (failure === undefined) return Effect.sync(() => link.close(1011, "a request was interrupted"))
      return frames.isStream(tag)
        ? Effect.flatMap(link.answer(frames.chunk(id, [failure])), () => link.answer(frames.exit(id, null)))
        : link.answer(frames.exit(id, failure))
    }

    // a handler gets the whole request as its payload, and `finish` turns its failure into a value
    const handlers = {
      Hello: ({ payload, peer }: Request<"Hello">) => peer.hello(payload.token),
      Call: ({ payload, session }: Request<"Call">) =>
        Effect.map(server.call(session, payload), (json) => ({ _tag: "Answer", json })),
      Events: (request: Request<"Events">) => follow(request, server.events(request.session, request.payload)),
      Watch: (request: Request<"Watch">) => follow(request, server.watch(request.session, request.payload))
    } as unknown as Record<frames.Name, () => Effect.Effect<never>>

    const rpc = yield* RpcServer.makeNoSerialization(group, {
      disableTracing: true,
      disableFatalDefects: true,
      onFromServer: (response) => {
        if (response._tag === "Defect") return Effect.logError("gateway: RPC has failed", Cause.die(response.defect))
        if (response._tag === "ClientEnd") return Effect.void
        const request = requests.get(response.requestId)
        if (request === undefined) return Effect.void
        if (response._tag === "Exit") return finish(request, response.exit)
        const { id, number, peer: { link } } = request
        return link.send(() => requests.has(number) ? frames.chunk(id, response.values) : undefined)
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
      acknowledge: (requestId: RequestId) => rpc.write(0, { _tag: "Ack", requestId }),
      cancel
    }
  })

export type Requests = Effect.Effect.Success<ReturnType<typeof makeRequests>>
