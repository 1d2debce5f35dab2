/** A large answer on a server that hides its connections. That server pulls it in pieces, and until then it counts here. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Holder } from "../links/Holdings.js"
import type { Gateway } from "../server/Server.js"

const pieceBytes = 16_384

/** A server may discard a response without cancelling its stream. Its buffers can also hide a slow reader for minutes. */
const abandonedMillis = 600_000

export class Download implements Holder {
  private bytes: Uint8Array | undefined
  private position = 0
  private pulledAt: number

  constructor(private readonly server: Gateway, readonly user: string | undefined, bytes: Uint8Array) {
    this.bytes = bytes
    this.pulledAt = server.now()
    server.connections.add(this)
    server.holdings.take(this, bytes.length)
  }

  stream(): Stream.Stream<Uint8Array, Error> {
    return Stream.ensuring(
      Stream.fromEffectRepeat(Effect.suspend(() => this.pull())),
      Effect.sync(() => this.drop())
    )
  }

  sweep(now: number): void {
    if (now - this.pulledAt > abandonedMillis) this.drop()
  }

  evict(): void {
    this.server.counts.limited++
    this.drop()
  }

  /** A piece is a copy, because a view would keep the whole answer in memory. */
  private pull(): Effect.Effect<Uint8Array, Error | Cause.Done> {
    const { bytes, position } = this
    if (bytes === undefined) {
      return Effect.fail(new Error("the gateway has dropped an unread answer (maxTransitBytes)"))
    }
    if (position >= bytes.length) return Cause.done()
    this.position += pieceBytes
    this.pulledAt = this.server.now()
    return Effect.succeed(new Uint8Array(bytes.subarray(position, this.position)))
  }

  private drop(): void {
    this.server.connections.delete(this)
    this.server.holdings.release(this, this.bytes?.length ?? 0)
    this.bytes = undefined
  }
}
