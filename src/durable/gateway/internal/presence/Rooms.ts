/** The rooms of a gateway. One exists while its actor has seats, so the quotas for streams bound them. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { Json } from "../../../../actor/declare/internal/json.js"
import * as Durations from "../../../../time/Durations.js"
import { type Target, targetOf } from "../../../actors/internal/calls/calls.js"
import type { Node } from "../../../actors/internal/node.js"
import { keyOf } from "../../../actors/internal/presence/Crowd.js"
import type { Source } from "../feeds/types.js"
import { stopped } from "../server/failures.js"
import type { Failure } from "../server/types.js"
import type { Sender } from "./Others.js"
import { Room } from "./Room.js"
import { type Identity, Seat } from "./Seat.js"

export class Rooms {
  private readonly all = new Map<string, Room>()
  private sender: Sender | undefined = undefined
  private isOpen = true

  constructor(private readonly node: Node) {}

  get size(): number {
    return this.all.size
  }

  /** Holds a seat for a Scope. The room sees it with its first `offer`. */
  join(
    { id, type }: Source,
    identity: Identity,
    codec: Json,
    lifetime: () => number
  ): Effect.Effect<Seat, Failure, Scope> {
    const enter = Effect.suspend(() => {
      if (!this.isOpen || this.node.caller.problem !== undefined) return Effect.fail(stopped)
      const target = targetOf(this.node, type, id)
      const room = this.all.get(target.key) ?? this.open(target)
      const seat = new Seat(keyOf(identity), identity, codec, room, lifetime)
      room.seats.add(seat)
      return Effect.succeed({ room, seat })
    })
    const held = Effect.acquireRelease(enter, ({ room, seat }) => Effect.sync(() => this.leave(room, seat)))
    return Effect.map(held, ({ seat }) => seat)
  }

  sweep(): void {
    for (const room of this.all.values()) {
      if (this.node.caller.problem === undefined) room.sweep()
      else room.end(stopped)
    }
  }

  close(): void {
    this.isOpen = false
    for (const room of this.all.values()) room.end(stopped)
  }

  private leave(room: Room, seat: Seat): void {
    const remove = (): void => {
      room.seats.delete(seat)
      room.wake()
    }
    if (seat.graceMillis === 0) remove()
    else this.node.env.tasks.run(Durations.sleep(seat.graceMillis), remove)
  }

  private open(target: Target): Room {
    const { tasks, unique } = this.node.env
    const room = new Room(target, this.sender ??= { name: unique(), serial: 0 })
    this.all.set(target.key, room)
    tasks.run(room.run, (exit) => {
      this.all.delete(target.key)
      room.end(stopped)
      if (exit._tag === "Failure" && Cause.hasDies(exit.cause)) {
        tasks.warn("presence", "presence has failed", exit.cause)
      }
    })
    return room
  }
}
