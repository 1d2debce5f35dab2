/**
 * Keeps an entity active while its actor has work for which no sender waits.
 *
 * Effect Cluster knows only the requests without a reply. So a busy entity sends itself a request, which ends with the
 * work. Meanwhile the entity is not idle, and a stop waits for it up to `entityTerminationTimeout`. `Entity.keepAlive`
 * would need a message storage, and would not delay a stop.
 *
 * @internal
 */
import { CurrentAddress } from "effect/cluster/Entity"
import { IncomingRequest } from "effect/cluster/Message"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import * as Headers from "effect/http/Headers"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import type { CodecFor } from "effect/rpc/RpcSerialization"
import * as Schema from "effect/Schema"
import * as Semaphore from "effect/Semaphore"

/** The request that a busy entity sends to itself. It never leaves its runner. */
export const Occupy = Rpc.make("synod/ActorEntity/Occupy")

export interface Occupancy {
  /** Returns whether the entity stays active until its work is done. It does not if it is full, or already stops. */
  readonly occupy: Effect.Effect<boolean>
  /** The handler of `Occupy`. */
  readonly handler: () => Effect.Effect<void>
}

/** `progress` returns when some of the work has ended. */
export const make = (
  isBusy: () => boolean,
  progress: Effect.Effect<void>
): Effect.Effect<Occupancy, never, Sharding | CurrentAddress> =>
  Effect.gen(function*() {
    const [sharding, address] = [yield* Sharding, yield* CurrentAddress]
    let isOccupied = false
    const request = Effect.flatMap(sharding.getSnowflake, (requestId) =>
      sharding.send(
        new IncomingRequest({
          envelope: {
            _tag: "Request",
            requestId,
            address,
            tag: Occupy._tag,
            payload: null,
            headers: Headers.empty
          },
          lastSentReply: Option.none(),
          codecFor: Schema.toCodecJson as CodecFor,
          respond: () => Effect.void
        })
      ))
    const untilIdle: Effect.Effect<void> = Effect.suspend(() => {
      isOccupied = isBusy()
      return isOccupied ? Effect.andThen(progress, untilIdle) : Effect.void
    })
    const alone = Semaphore.makeUnsafe(1).withPermit
    return {
      occupy: alone(
        Effect.map(Effect.suspend(() => isOccupied ? Effect.void : Effect.exit(request)), () => isOccupied)
      ),
      handler: () => {
        isOccupied = true
        return untilIdle
      }
    }
  })
