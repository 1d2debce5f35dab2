/** The limits of the TCP network. A message takes room from its sending until its receiver has it, or it is lost. */
import type { NodeId } from "../../../../core/NodeId.js"
import { callAll } from "../../../../network/internal/channels/inbox.js"
import { busyAbove } from "../../../../network/internal/tcp/outbound.js"
import { defaultLimits } from "../../../../network/internal/tcp/tcp.js"
import type { Options } from "./types.js"

class LinkBuffer {
  bytes = 0
  readonly drains = new Set<() => void>()

  constructor(private readonly busyBytes: number) {}

  get isBusy(): boolean {
    return this.bytes > this.busyBytes
  }

  add(bytes: number): void {
    this.bytes += bytes
    if (!this.isBusy) callAll(this.drains)
  }
}

export class Buffers {
  readonly maxFrameBytes: number
  private readonly maxBufferedBytes: number
  /** The size of the message that is being sent. */
  lastBytes = 0
  private readonly links = new Map<NodeId, Map<NodeId, LinkBuffer>>()

  constructor(limits: Options["network"], private readonly warn: (text: string) => void) {
    this.maxFrameBytes = limits?.maxFrameBytes ?? defaultLimits.maxFrameBytes
    this.maxBufferedBytes = limits?.maxBufferedBytes ?? defaultLimits.maxBufferedBytes
  }

  of(from: NodeId, to: NodeId): LinkBuffer {
    let own = this.links.get(from)
    if (own === undefined) this.links.set(from, own = new Map())
    let buffer = own.get(to)
    if (buffer === undefined) own.set(to, buffer = new LinkBuffer(busyAbove(this.maxBufferedBytes)))
    return buffer
  }

  /** Returns the reason to drop a message. */
  readonly refusal = (from: NodeId, to: NodeId, bytes: number): "buffer-full" | "oversized" | undefined => {
    this.lastBytes = from === to ? 0 : bytes
    const isFull = this.of(from, to).bytes > this.maxBufferedBytes
    if (!isFull && this.lastBytes <= this.maxFrameBytes) return undefined
    const limit = isFull ? "maxBufferedBytes" : "maxFrameBytes"
    this.warn(`a message was dropped, as by TCP: the option network.${limit} of Nodes.make is ${this[limit]}`)
    return isFull ? "buffer-full" : "oversized"
  }
}
