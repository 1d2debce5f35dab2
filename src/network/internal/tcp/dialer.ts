/**
 * Keeps one connection to a peer open, for the messages of this node.
 *
 * The connection must return soon after an interruption ends. The operating system repeats a lost connection request
 * after 1, 3 and 7 seconds. It never repeats one that a faulty middlebox dropped. So if an attempt gets no answer
 * within a second, another one starts, at the next address of the peer. The first attempt that completes its handshake
 * is kept, and the others are closed. If the peer dials this node, this node dials back immediately.
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type { NodeId } from "../../../core/NodeId.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { makeStopwatch, sleep } from "../../../time/Durations.js"
import { driverOf } from "../../../time/ScheduleDriver.js"
import type { Address } from "../../TcpOptions.js"
import { declarationOf } from "../channels/declarations.js"
import { converse, type Link } from "./connection.js"
import { frame } from "./frame.js"
import * as Handshake from "./handshake.js"
import { Outbound } from "./outbound.js"
import type { Host } from "./wire.js"

const defaultReconnect: Schedule.Schedule<unknown> = Schedule.min([
  Schedule.exponential("50 millis"),
  Schedule.spaced("400 millis")
]).pipe(Schedule.jittered)

/**
 * A connection that ends earlier was refused after its handshake. A peer that cannot read this node's messages must not
 * be dialled without a pause.
 */
const settledMillis = 1_000
const attemptMillis = 1_000
/** A peer that restarts is expected back within this time. */
const restartMillis = 5_000
const longestPauseMillis = 60_000

export const keepDialled = (host: Host, peer: NodeId): Effect.Effect<void> =>
  Effect.gen(function*() {
    const driver = yield* driverOf(host.options.reconnect ?? defaultReconnect)
    const now = yield* makeStopwatch
    let first = 0
    let lastContact = now()
    while (!host.isClosing) {
      const addresses = host.book.of(peer)
      if (addresses.length === 0) return host.contacts.forget(peer)
      const begun = now()
      const wasEstablished = yield* dial(host, peer, (attempt) => {
        const present = host.book.of(peer)
        return present[(first + attempt) % present.length] ?? addresses[0]!
      })
      const wasRefused = wasEstablished && now() - begun < settledMillis
      if (wasEstablished) lastContact = now()
      else first++
      if (wasEstablished && !wasRefused) yield* driver.reset
      const extra = extraMillis(host, peer, now() - lastContact)
      const pause = extra === 0 ? driver.next(undefined) : Effect.andThen(sleep(extra), driver.next(undefined))
      yield* wasRefused ? pause : Effect.raceFirst(pause, Effect.andThen(heardOf(host, peer), driver.reset))
    }
  }).pipe(
    Effect.catch(() =>
      ObservedLog.warning(`network: stopped connecting to ${peer}, because the schedule \`reconnect\` has ended`)
    )
  )

/**
 * The pause in addition to the schedule. A peer that is not configured may have left for good, so its pause grows with
 * its absence: quickly if it said goodbye, and slowly if it may be behind a partition.
 */
const extraMillis = ({ book, contacts, inbound }: Host, peer: NodeId, absentMillis: number): number => {
  if (book.isConfigured(peer) || contacts.isListed(peer) || inbound.has(peer) || absentMillis < restartMillis) {
    return 0
  }
  return Math.min((absentMillis - restartMillis) / (contacts.hasLeft(peer) ? 2 : 16), longestPauseMillis)
}

/** Ends when the peer has dialled this node. */
const heardOf = ({ awaited }: Host, peer: NodeId): Effect.Effect<void> =>
  Microtask.callback((resume) => {
    awaited.set(peer, () => resume(Effect.void))
    return Effect.sync(() => awaited.delete(peer))
  })

/** Ends when the connection has ended. Returns true if it was ever established. */
const dial = (host: Host, peer: NodeId, addressOf: (attempt: number) => Address): Effect.Effect<boolean> =>
  Microtask.callback((resume) => {
    const attempts = new Set<Link>()
    let count = 0
    const onEnd = (wasEstablished: boolean): void => {
      if (attempts.size > 0) return
      stop()
      resume(Effect.succeed(wasEstablished))
    }
    const attempt = (): void => {
      const socket = open(host, peer, addressOf(count++), () => {
        stop()
        for (const other of attempts) if (other !== socket) other.destroy()
      }, (wasEstablished) => {
        attempts.delete(socket)
        onEnd(wasEstablished)
      })
      attempts.add(socket)
    }
    const timer = setInterval(attempt, attemptMillis)
    const stop = (): void => {
      clearInterval(timer)
      host.awaited.delete(peer)
    }
    // the first attempt may be about to succeed
    host.awaited.set(peer, () => attempts.size > 1 && attempt())
    attempt()
    return Microtask.callback<void>((done) => {
      stop()
      let open = attempts.size
      if (open === 0) return done(Effect.void)
      for (const socket of attempts) {
        socket.once("close", () => --open === 0 && done(Effect.void))
        socket.destroy()
      }
    })
  })

const open = (
  host: Host,
  peer: NodeId,
  address: Address,
  onEstablished: () => void,
  onClose: (wasEstablished: boolean) => void
): Link => {
  const { contacts, inboxes, ledger, limits, options, outbound, peerSchemas } = host
  const { hello, onFrame } = Handshake.dial({ ...options, port: host.port, process: host.process }, peer)
  let isConnected = false
  const socket = host.connect(host, peer, address, () => {
    isConnected = true
    contacts.absent.delete(peer)
    socket.write(frame(hello))
  })
  const writer = new Outbound(socket, limits, (bytes) => {
    ledger.bytesSent += bytes
  })
  converse(socket, {
    limits,
    ledger,
    peer,
    isPaused: () => false,
    isClosing: () => host.isClosing || (outbound.has(peer) && outbound.get(peer) !== writer),
    patienceMillis: (of) => contacts.patienceMillis(of),
    step: onFrame,
    onEstablished: ({ process }) => {
      onEstablished()
      writer.process = process
      peerSchemas.meet(peer)
      outbound.set(peer, writer)
      for (const [channel, { options: { codec } }] of inboxes) writer.introduce(channel, declarationOf(codec))
      contacts.reached(peer)
      return (data, start, end) => {
        if (host.twins.hear(peer, data.subarray(start, end))) return true
        ledger.refuse(peer, "malformed", "a listener does not send frames")
        return false
      }
    },
    onClose: (wasEstablished, refusal) => {
      writer.close()
      if (refusal === "wrong-version" && !outbound.has(peer)) contacts.ofOtherVersion.add(peer)
      else contacts.ofOtherVersion.delete(peer)
      if (outbound.get(peer) === writer) outbound.delete(peer)
      if (!isConnected && !outbound.has(peer) && host.book.of(peer).length > 0) contacts.absent.add(peer)
      onClose(wasEstablished)
    }
  })
  return socket
}
