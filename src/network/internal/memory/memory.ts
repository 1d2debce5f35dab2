/** The network of one process: the members of each channel, with one queue each. */
import * as Effect from "effect/Effect"
import { isNodeId, type NodeId } from "../../../core/NodeId.js"
import * as Codec from "../../Codec.js"
import { NetworkJoinError } from "../../NetworkError.js"
import * as Ledger from "../channels/counters.js"
import { declarationOf } from "../channels/declarations.js"
import { callAll, Deliveries, type Inbox, makeInbox } from "../channels/inbox.js"
import { Incompatible, Line } from "../channels/peerChannel.js"
import { PeerSchemas } from "../channels/peerSchemas.js"
import type { DropReason, Endpoint, JoinOptions, MemoryOptions, NetworkService } from "../types.js"

interface Member {
  readonly inbox: Inbox
  readonly channel: string
  /** All members of the channel. */
  readonly members: Map<NodeId, Member>
  readonly declaration: string | undefined
  /** How the other members read the messages of this one. */
  readonly lines: WeakMap<Member, Line>
}

/** Bytes that a simulated liar sends in place of a message. The receiver may be unable to decode them. */
export class RawFrame {
  constructor(readonly bytes: Uint8Array) {}
}

/** Returns the reason to drop an encoded message. */
type Limit = (from: NodeId, to: NodeId, bytes: number) => DropReason | undefined

const lineOf = (from: Member, to: Member, ledger: Ledger.Ledger): Line => {
  const known = from.lines.get(to)
  if (known !== undefined) return known
  const line = new Line(from.channel, from.declaration)
  const refusal = line.open(to.inbox)
  if (refusal !== undefined) ledger.differ(from.inbox.options.node, line.channel, refusal)
  from.lines.set(to, line)
  return line
}

const bytesOf = (sender: Member, message: unknown): Uint8Array =>
  message instanceof RawFrame ? message.bytes : Codec.encodeSync(sender.inbox.options.codec, message)

export const makeMemory = (options: MemoryOptions, limit?: Limit): Effect.Effect<NetworkService> =>
  Effect.map(Ledger.make, (ledger) => {
    const channels = new Map<string, Map<NodeId, Member>>()
    const deliveries = new Deliveries(ledger, options.capacity ?? 65_536, options.schedule)
    const peerSchemas = new PeerSchemas()

    /** Returns the reason if this node dropped the message. */
    const send = (self: Member, to: NodeId, message: unknown): DropReason | undefined => {
      const { inbox: { isOpen, options: { node } }, members } = self
      const member = members.get(to)
      if (member === undefined || !isOpen) {
        ledger.drop("unreachable")
        return "unreachable"
      }
      const line = lineOf(self, member, ledger)
      let arriving = message
      if (options.serialise === true || line.isForeign) {
        try {
          const bytes = bytesOf(self, message)
          const reason = limit?.(node, to, bytes.length)
          if (reason !== undefined) {
            ledger.drop(reason)
            return reason
          }
          ledger.bytesSent += bytes.length
          arriving = line.read(member.inbox, bytes)
          ledger.bytesReceived += bytes.length
        } catch (error) {
          if (error instanceof Incompatible) return void ledger.incompatible(node, line.channel, error.message)
          const reason = message instanceof RawFrame ? "malformed" : "unencodable"
          ledger.refuse(node, reason, String(error))
          return reason
        }
      }
      ledger.sent++
      return deliveries.offer(member.inbox, node, arriving) ? undefined : "buffer-full"
    }

    const join = <M>(joining: JoinOptions<M>) =>
      Effect.acquireRelease(
        Effect.suspend(() => {
          const { channel = "main", codec, node } = joining
          const members = channels.get(channel) ?? new Map<NodeId, Member>()
          if (members.has(node)) {
            return Effect.fail(new NetworkJoinError({ node, channel, reason: "taken" }))
          }
          if (!isNodeId(channel)) {
            return Effect.fail(new NetworkJoinError({ node, channel, reason: "bad-channel" }))
          }
          // the hub contains endpoints of every type, and each has a codec that fits its receiver
          const inbox = makeInbox(joining as unknown as JoinOptions<unknown>)
          const member: Member = { inbox, channel, members, declaration: declarationOf(codec), lines: new WeakMap() }
          channels.set(channel, members)
          members.set(node, member)
          peerSchemas.meet(node)
          peerSchemas.hear(node, channel, member.declaration)
          return Effect.succeed(member)
        }),
        ({ channel, inbox, members }) =>
          Effect.sync(() => {
            inbox.isOpen = false
            members.delete(joining.node)
            if (members.size === 0) channels.delete(channel)
            callAll(inbox.drains)
          })
      ).pipe(Effect.map((member): Endpoint<M> => {
        const { channel, inbox, members } = member
        return {
          node: joining.node,
          channel,
          send: (to, message) => {
            const failure = send(member, to, message)
            if (failure !== undefined) joining.onDrop?.(to, message, failure)
          },
          isBusy: (to, onDrain) => {
            const receiver = members.get(to)
            return receiver !== undefined && deliveries.isBusy(receiver.inbox, onDrain)
          },
          reachable: (to) => inbox.isOpen && members.has(to),
          peer: (node) => peerSchemas.of(node, channel),
          pause: () => {
            inbox.isPaused = true
          },
          resume: () => deliveries.resume(inbox)
        }
      }))

    return { join, stats: Effect.sync(() => ledger.snapshot()) }
  })
