/**
 * The network of one node over connections: a listener for the frames of its peers, and for each peer a fiber that
 * keeps one connection open. The connections are those of a `Wire`: TCP sockets, or links through a message server.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { resolve } from "node:path"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { settlingClock } from "../../../fibers/testClock.js"
import { makeStopwatch } from "../../../time/Durations.js"
import { NetworkJoinError, NetworkListenError } from "../../NetworkError.js"
import type { Address, TcpLimits, TcpOptions, TlsOptions } from "../../TcpOptions.js"
import * as Ledger from "../channels/counters.js"
import { declarationOf } from "../channels/declarations.js"
import { Deliveries, type Inbox, makeInbox } from "../channels/inbox.js"
import { PeerSchemas } from "../channels/peerSchemas.js"
import { tlsProblem } from "../tls.js"
import type { Endpoint, Identified, JoinOptions, NetworkService } from "../types.js"
import { otherVersionAt } from "../version.js"
import { AddressBook } from "./addressBook.js"
import * as Remembered from "./addressFile.js"
import { Admission } from "./Admission.js"
import { converse, type Link } from "./connection.js"
import { Contacts } from "./contacts.js"
import { keepDialled } from "./dialer.js"
import { directoryOf } from "./directory.js"
import { protectionProblem } from "./encryption.js"
import * as Handshake from "./handshake.js"
import { inboundSession } from "./inbound.js"
import { answerInquiry } from "./inquiries.js"
import { endsOf, sockets } from "./sockets.js"
import { Twins } from "./twins.js"
import type { Host, Wire } from "./wire.js"

export const defaultLimits: TcpLimits = {
  maxFrameBytes: 16 * 1024 * 1024,
  maxBufferedBytes: 32 * 1024 * 1024,
  maxReadBytesPerTurn: 1024 * 1024,
  maxConnections: 1_024,
  maxHandshakes: 128,
  maxChannels: 256,
  handshakeTimeoutMillis: 5_000,
  silenceTimeoutMillis: 1_500
}

const closeTimeoutMillis = 5_000
const selfCapacity = 65_536

/** A member needs all three parts. Programs without types may leave one out. */
const memberProblem = ({ ca = "", cert = "", key = "" }: Partial<TlsOptions>) => tlsProblem({ ca, cert, key })

export const makeTcp = (
  options: TcpOptions & Identified
): Effect.Effect<NetworkService, NetworkListenError, Scope.Scope> =>
  Effect.suspend(() => {
    const code = protectionProblem(options) ?? (options.tls && memberProblem(options.tls))
    return code === undefined ? makeLinked(options, sockets) : new NetworkListenError({ ...options.listen, code })
  })

export const makeLinked = <E>(
  options: TcpOptions & Identified,
  wire: Wire<E>
): Effect.Effect<NetworkService, E, Scope.Scope> =>
  Effect.gen(function*() {
    const ledger = yield* Ledger.make
    const inboxes = new Map<string, Inbox>()
    const toDial = yield* Microtask.queue<NodeId>() // the address book limits it
    const changes = yield* Microtask.queue<void>({ capacity: 1, strategy: "sliding" })
    const uninformed: Omit<Host, "contacts" | "twins"> = {
      options,
      process: Handshake.makeProcess((yield* settlingClock).currentTimeMillisUnsafe()),
      connect: wire.connect,
      hasAddresses: wire.hasAddresses,
      admission: new Admission(),
      limits: { ...defaultLimits, ...options.limits },
      ledger,
      book: new AddressBook(() => Queue.offerUnsafe(changes, undefined)),
      toDial: (peer) => void Queue.offerUnsafe(toDial, peer),
      awaited: new Map(),
      port: 0,
      tls: options.tls,
      renew: () => {},
      inboxes,
      peerSchemas: new PeerSchemas(),
      deliveries: new Deliveries(ledger, selfCapacity, undefined),
      outbound: new Map(),
      inbound: new Map(),
      sockets: new Set(),
      greeting: new Map(),
      isPaused: () => {
        for (const inbox of inboxes.values()) if (inbox.isPaused) return true
        return false
      },
      isClosing: false
    }
    const lost = yield* Deferred.make<string>()
    const onLost = (detail: string): void => void Deferred.doneUnsafe(lost, Effect.succeed(detail))
    const twins = new Twins(uninformed, wire.hasAddresses, yield* makeStopwatch, onLost)
    const host: Host = Object.assign(uninformed, { contacts: new Contacts(uninformed), twins })
    host.peerSchemas.meet(options.node)
    const listening = wire.listen(host, (link) => serve(host, link))
    const stopListening = yield* Effect.acquireRelease(listening, (stop) => close(host, stop))
    const dials = yield* FiberMap.make<NodeId>()
    const disconnect = Effect.andThen(FiberMap.clear(dials), close(host, stopListening))
    yield* Microtask.forkScoped(
      Effect.flatMap(Microtask.awaitDeferred(lost), (detail) => giveWay(host, detail, disconnect))
    )
    // ends connections to an earlier address
    const dial = (peer: NodeId) =>
      FiberMap.run(dials, peer, Effect.andThen(host.admission.granted, keepDialled(host, peer)))
    const meet = ([peer, address]: readonly [string, Address]) => {
      if (!isNodeId(peer) || peer === options.node) return Effect.void
      host.book.configure(peer, address)
      return dial(peer)
    }
    yield* Effect.forEach(Object.entries(options.peers), meet)
    if (options.newPeers !== undefined) yield* Microtask.forkScoped(Stream.runForEach(options.newPeers, meet))
    if (options.newTls !== undefined && options.tls !== undefined) {
      const renew = (tls: TlsOptions) =>
        Effect.try(() => {
          const problem = memberProblem(tls)
          if (problem !== undefined) throw new RangeError(problem)
          host.renew(tls)
          host.tls = tls
        }).pipe(
          Effect.catch(({ cause: error }) =>
            ObservedLog.warning(
              `network: the new certificates cannot be used, so the present ones stay in use: ${error}`
            )
          )
        )
      yield* Microtask.forkScoped(Stream.runForEach(options.newTls, renew))
    }
    const file = options.addressFile && resolve(options.addressFile) // the working directory may change
    if (file !== undefined && options.meetsStrangers === true) {
      host.book.restore(yield* Remembered.read(file))
      for (const [peer] of host.book.entries()) host.toDial(peer)
      const keep = Effect.andThen(Queue.take(changes), Remembered.write(file, host.book))
      yield* Microtask.forkScoped(Microtask.forever(keep))
    }
    yield* Microtask.forkScoped(Microtask.forever(Effect.flatMap(Queue.take(toDial), dial)))
    yield* Effect.addFinalizer(() => finish(host))
    return {
      join: (joining) => join(host, joining),
      expectEndpoint: host.admission.expect,
      problem: () => {
        const peers = [...host.contacts.ofOtherVersion].sort()
        return peers.length === 0 ? undefined : otherVersionAt(peers)
      },
      stats: Effect.sync(() => ledger.snapshot()),
      maxMessageBytes: host.limits.maxFrameBytes
    }
  })

/** Leaves the network to another process with this name. A goodbye would seem to come from that one. */
const giveWay = (host: Host, detail: string, disconnect: Effect.Effect<void>): Effect.Effect<void> =>
  Effect.gen(function*() {
    host.isClosing = true
    yield* ObservedLog.error(`network: ${detail}`)
    yield* disconnect
    host.displacement = detail
    for (const { options } of Array.from(host.inboxes.values())) options.onDisplaced?.(detail)
  })

/**
 * Says goodbye, and waits until the peers have read the last messages. A socket that is closed earlier answers the
 * peer's next heartbeat with a reset, which discards them.
 */
const finish = (host: Host): Effect.Effect<void> =>
  Microtask.callback<ReadonlyArray<NodeId>>((resume) => {
    host.isClosing = true
    host.contacts.leave()
    const behind: Array<NodeId> = []
    let open = host.outbound.size
    if (open === 0) return resume(Effect.succeed(behind))
    for (const [peer, writer] of host.outbound) {
      writer.finish(host.limits.closeTimeoutMillis ?? closeTimeoutMillis, (isSent) => {
        if (!isSent) behind.push(peer)
        if (--open === 0) resume(Effect.succeed(behind))
      })
    }
  }).pipe(Effect.flatMap((behind) =>
    behind.length === 0
      ? Effect.void
      : ObservedLog.warning(`network: closed before the last messages to ${behind.join(", ")} were sent`)
  ))

const close = (host: Host, stop: (done: () => void) => void): Effect.Effect<void> =>
  Microtask.callback((resume) => {
    for (const inbox of host.inboxes.values()) inbox.isOpen = false
    // the listener may report its end before its connections have reported theirs
    let open = host.sockets.size + 1
    const closed = (): void => {
      if (--open === 0) resume(Effect.void)
    }
    for (const socket of host.sockets) {
      socket.once("close", closed)
      socket.destroy()
    }
    // a TLS connection is not in `sockets` before its handshake
    for (const socket of host.greeting.values()) socket.destroy()
    stop(closed)
  })

const serve = (host: Host, socket: Link): void => {
  const { book, contacts, inbound, ledger, limits, options, sockets, peerSchemas } = host
  sockets.add(socket)
  let peer: NodeId | undefined
  const identity = { ...options, process: host.process }
  // an inquiry comes under the name of this node
  const isWelcome = (node: NodeId) =>
    options.meetsStrangers === true || node === options.node || book.isConfigured(node)
  const lookForTwin = host.twins.accept(socket)
  converse(socket, {
    limits,
    ledger,
    peer: "unknown",
    isPaused: host.isPaused,
    isClosing: () => host.isClosing,
    patienceMillis: (of) => contacts.patienceMillis(of),
    step: Handshake.accept(identity, isWelcome).onFrame,
    onEstablished: (other) => {
      const { peer: from, port } = other
      peer = from
      host.greeting.delete(endsOf(socket))
      if (from === options.node) return answerInquiry(host, socket)
      lookForTwin(other)
      // a peer that dials again has lost its old connection, and frames of both could arrive in the wrong order
      inbound.get(from)?.destroy()
      inbound.set(from, socket)
      peerSchemas.meet(from)
      contacts.met(from, socket, port)
      host.awaited.get(from)?.()
      return inboundSession(host, other, socket)
    },
    onClose: () => {
      sockets.delete(socket)
      if (peer !== undefined && inbound.get(peer) === socket) inbound.delete(peer)
    }
  })
}

const join = <M>(host: Host, joining: JoinOptions<M>): Effect.Effect<Endpoint<M>, NetworkJoinError, Scope.Scope> => {
  const { deliveries, inboxes, ledger, options, outbound, peerSchemas } = host
  const { node } = joining
  const channel = joining.channel ?? "main"
  const acquire = Effect.suspend(() => {
    const reason = node !== options.node
      ? "not-hosted"
      : !isNodeId(channel)
      ? "bad-channel"
      : inboxes.has(channel)
      ? "taken"
      : undefined
    if (reason !== undefined) return Effect.fail(new NetworkJoinError({ node, channel, reason }))
    // one map contains endpoints of every type, and each has a codec that fits its receiver
    const inbox = makeInbox(joining as unknown as JoinOptions<unknown>)
    inboxes.set(channel, inbox)
    ledger.joined(channel)
    const declaration = declarationOf(joining.codec)
    peerSchemas.hear(node, channel, declaration)
    for (const writer of outbound.values()) writer.introduce(channel, declaration)
    for (const peer of outbound.keys()) host.contacts.tellLimits(peer, channel)
    if (host.displacement !== undefined) {
      inbox.isOpen = false
      joining.onDisplaced?.(host.displacement)
    }
    return Effect.succeed(inbox)
  })
  const resumeAll = (): void => {
    if (host.isPaused()) return
    for (const socket of host.inbound.values()) if (socket.isPaused()) socket.resume()
  }
  const leave = (inbox: Inbox) =>
    Effect.sync(() => {
      inbox.isOpen = false
      inboxes.delete(channel)
      resumeAll()
    })

  const joined = Effect.tap(Effect.acquireRelease(acquire, leave), host.admission.join(joining.admitted))
  return Effect.map(joined, (inbox): Endpoint<M> => ({
    node,
    channel,
    send: (to, message) => {
      if (inbox.isOpen && to === node) {
        ledger.sent++
        if (!deliveries.offer(inbox, node, message)) joining.onDrop?.(to, message, "buffer-full")
        return
      }
      const writer = inbox.isOpen ? outbound.get(to) : undefined
      const failure = writer === undefined ? "unreachable" : writer.send(channel, inbox.options.codec, message)
      if (failure === undefined) return void ledger.sent++
      if (failure === "unreachable" || failure === "buffer-full") ledger.drop(failure)
      else ledger.refuse(to, failure, failure === "oversized" ? `more than ${host.limits.maxFrameBytes} bytes` : "")
      joining.onDrop?.(to, message, failure)
    },
    isBusy: (to, onDrain) => outbound.get(to)?.isBusy(onDrain) === true,
    reachable: (to) => inbox.isOpen && (to === node || outbound.has(to)),
    isReachedBy: (from) => from === node || host.inbound.has(from),
    directory: directoryOf(host, channel),
    isAbsent: (of) => host.contacts.absent.has(of),
    hasAddress: (to) => to === node || host.book.of(to).length > 0,
    peer: (of) => peerSchemas.of(of, channel),
    pause: () => {
      inbox.isPaused = true
      for (const socket of host.inbound.values()) socket.pause()
    },
    resume: () => {
      deliveries.resume(inbox)
      resumeAll()
    }
  }))
}
