/**
 * Links over a service that carries small messages between addresses, such as a message server. A link is a duplex
 * stream like a TCP socket: its bytes arrive in order, or it ends. So the network treats both the same.
 *
 * A packet is: u8 kind, 12 bytes id of the link, u32 sequence number, then the content that the kind determines. Each
 * side numbers its packets. A gap means that a packet was lost, and the link ends. A repeated packet is ignored. A
 * sender may be `window` bytes ahead of the receiver.
 */
import { Buffer } from "node:buffer"
import { randomBytes } from "node:crypto"
import { Duplex } from "node:stream"

const enum Kind {
  /** From the dialler to the address of a node. Contains the address of the dialler. */
  Open = 1,
  /** Contains the address for the following packets of this link. */
  Accept,
  Data,
  /** The number of bytes that were read, as a u32. */
  Read,
  /** The sender has ended its side. The receiver reads the remaining data, and answers with a `Close`. */
  Close
}

/**
 * Added to the kind of each packet that the dialler of an inquiry sends. It may ask another process at its own address, and
 * both then get the packets of both.
 */
const inquiring = 0x80

const idBytes = 12
const headerBytes = 1 + idBytes + 4

/** The smallest maximum packet size with which links work. The first packets of a link contain an address. */
export const leastPacketBytes = 512

const window = 1024 * 1024
/** A part of the window, so that the receiver reports in time. */
const mostPacketBytes = window / 4

/** The underlying service. */
export interface Carrier {
  /** The address at which this process receives packets. It may change, which ends all links: see `Packets.reset`. */
  readonly address: () => string
  /** Maximum size of a packet in bytes. 0 while the service is unavailable. */
  readonly maxBytes: () => number
  /** Sends a packet of a link. Never throws if the packet is within `maxBytes`. */
  readonly post: (to: string, packet: Uint8Array, link: string) => void
}

export class Packets {
  readonly links = new Map<string, PacketLink>()
  /** Accepts links. `undefined` if no links are accepted. */
  onLink: ((link: PacketLink) => void) | undefined
  takesOnlyInquiries = (): boolean => false

  constructor(readonly carrier: Carrier) {}

  connect(to: string, onOpen: () => void, isInquiry = false): PacketLink {
    const id = randomBytes(idBytes)
    const link = new PacketLink(this, id, to, onOpen, isInquiry)
    link.post(Kind.Open, Buffer.from(this.carrier.address()))
    return link
  }

  /** Handles a message that arrived for this process. It is ignored if it is not a packet of a link. */
  receive(packet: Uint8Array): void {
    if (packet.length < headerBytes) return
    const bytes = Buffer.from(packet.buffer, packet.byteOffset, packet.length)
    const id = bytes.subarray(1, 1 + idBytes)
    const [kind, isOfAsker] = [bytes[0]! & ~inquiring, bytes[0]! >= inquiring]
    const body = bytes.subarray(headerBytes)
    if (kind === Kind.Open) return this.accept(id, body.toString(), isOfAsker)
    const link = this.links.get(id.toString("hex"))
    if (link === undefined || (link.isInquiry && link.isAsker === isOfAsker)) return
    link.receive(kind, bytes.readUInt32BE(1 + idBytes), body)
  }

  /** No process is at the other end of a link. */
  undelivered(link: string): void {
    this.links.get(link)?.abandon()
  }

  /** Packets may have been lost, so all links end. */
  reset(): void {
    for (const link of this.links.values()) link.abandon()
  }

  private accept(id: Buffer, from: string, isInquiry: boolean): void {
    if (this.onLink === undefined || this.links.has(id.toString("hex"))) return
    if (!isInquiry && this.takesOnlyInquiries()) return
    const link = new PacketLink(this, Buffer.from(id), from, undefined, isInquiry)
    link.post(Kind.Accept, Buffer.from(this.carrier.address()))
    this.onLink(link)
  }
}

export class PacketLink extends Duplex {
  /** The address of the other side is not the address of a host. */
  readonly remoteAddress = "server"
  readonly remotePort: number
  readonly id: string
  /** Whether the link closes when it has delivered the last bytes of the other side. */
  closesAtEnd = true
  private sent = 0
  private received = 0
  /** The number of bytes that may be sent before the other side has read more. */
  private credit: number
  private waiting: { readonly chunk: Uint8Array; at: number; readonly done: (error?: Error) => void } | undefined
  private arrivedBytes = 0
  private reportedBytes = 0
  private isAbandoned = false

  constructor(
    private readonly packets: Packets,
    private readonly idBytes: Buffer,
    private to: string,
    /** Set at the side that dials. */
    private readonly onOpen: (() => void) | undefined,
    readonly isInquiry: boolean
  ) {
    super({ readableHighWaterMark: mostPacketBytes })
    this.id = idBytes.toString("hex")
    this.remotePort = idBytes.readUInt32BE()
    this.credit = onOpen === undefined ? window : 0
    if (onOpen === undefined) this.received = 1 // its Open
    packets.links.set(this.id, this)
    this.once("end", () => {
      if (this.closesAtEnd) this.destroy()
    })
  }

  get isAsker(): boolean {
    return this.isInquiry && this.onOpen !== undefined
  }

  /** Sends a packet, or ends the link if the service is unavailable. */
  post(kind: Kind, body: Uint8Array): void {
    const { carrier } = this.packets
    if (headerBytes + body.length > carrier.maxBytes()) return this.abandon()
    const packet = Buffer.allocUnsafe(headerBytes + body.length)
    packet[0] = this.isAsker ? kind + inquiring : kind
    packet.set(this.idBytes, 1)
    packet.writeUInt32BE(this.sent, 1 + idBytes)
    packet.set(body, headerBytes)
    this.sent = (this.sent + 1) >>> 0
    carrier.post(this.to, packet, this.id)
  }

  /** Ends without a message to the other side, which cannot receive it. */
  abandon(): void {
    this.isAbandoned = true
    this.destroy()
  }

  receive(kind: number, sequence: number, body: Buffer): void {
    if (sequence !== this.received) {
      // repeated, or an earlier packet is missing
      if (((sequence - this.received) >>> 0) < 0x80000000) this.destroy()
      return
    }
    this.received = (this.received + 1) >>> 0
    switch (kind) {
      case Kind.Accept: {
        if (this.onOpen === undefined || this.received !== 1) return void this.destroy()
        this.to = body.toString()
        this.credit = window
        this.pump()
        return this.onOpen()
      }
      case Kind.Data: {
        this.arrivedBytes += body.length
        if (this.arrivedBytes - this.reportedBytes > window) return void this.destroy()
        this.push(body)
        return this.report()
      }
      case Kind.Read: {
        if (body.length !== 4) return void this.destroy()
        this.credit += body.readUInt32BE()
        return this.pump()
      }
      case Kind.Close: {
        this.push(null)
        return
      }
      default:
        this.destroy()
    }
  }

  override _read(): void {
    this.report()
  }

  override _write(chunk: Uint8Array, _encoding: string, done: (error?: Error) => void): void {
    this.waiting = { chunk, at: 0, done }
    this.pump()
  }

  override _final(done: () => void): void {
    this.close()
    done()
  }

  override _destroy(error: Error | null, done: (error?: Error | null) => void): void {
    this.close()
    this.packets.links.delete(this.id)
    this.waiting = undefined
    done(error)
  }

  private close(): void {
    if (this.isAbandoned) return
    this.isAbandoned = true
    this.post(Kind.Close, Buffer.alloc(0))
  }

  /** Sends waiting data, as far as the window allows. */
  private pump(): void {
    for (let { waiting } = this; waiting !== undefined && this.credit > 0; { waiting } = this) {
      const { at, chunk, done } = waiting
      const most = Math.min(this.credit, mostPacketBytes, this.packets.carrier.maxBytes() - headerBytes)
      if (most <= 0) return this.abandon()
      const piece = chunk.subarray(at, at + most)
      waiting.at += piece.length
      this.credit -= piece.length
      this.post(Kind.Data, piece)
      if (waiting.at < chunk.length) continue
      this.waiting = undefined
      done()
    }
  }

  /** Tells the other side how much was read, a few times for each window. */
  private report(): void {
    const read = this.arrivedBytes - this.readableLength - this.reportedBytes
    if (read < window / 4 || this.destroyed) return
    this.reportedBytes += read
    const body = Buffer.allocUnsafe(4)
    body.writeUInt32BE(read)
    this.post(Kind.Read, body)
  }
}
