/** Tells the streams of a gateway when `ActorGateway.recheck` names their actor. One long poll serves all of them. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { type AnyFiber, interrupt } from "../../../../actor/internal/fiber.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import * as Durations from "../../../../time/Durations.js"
import type { Node } from "../../../actors/internal/node.js"
import { awaitRechecks, digestOf, type News } from "../../../actors/internal/rechecks/calls.js"
import type { Source } from "../feeds/types.js"

const retryMillis = 500

/** How often the access of one stream has been called into doubt. */
export interface Doubt {
  count: number
  onRaise: (() => void) | undefined
}

export const raise = (doubt: Doubt): void => {
  doubt.count++
  doubt.onRaise?.()
}

export class Doubts {
  /** By the digests of their actors. The quotas for streams bound them. */
  private readonly all = new Map<string, Set<Doubt>>()
  private name: string | undefined = undefined
  private fiber: AnyFiber | undefined = undefined
  private known: News | undefined = undefined

  constructor(private readonly node: Node) {}

  /** Counts the rechecks of an actor for a Scope. Call it before `authorize`, which a recheck may overtake. */
  track({ id, type }: Source): Effect.Effect<Doubt, never, Scope> {
    const { all } = this
    const actor = digestOf(type.name, id)
    const enter = Effect.sync(() => {
      const doubt: Doubt = { count: 0, onRaise: undefined }
      all.set(actor, (all.get(actor) ?? new Set<Doubt>()).add(doubt))
      this.fiber ??= this.node.env.tasks.run(Microtask.forever(Effect.suspend(() => this.poll())))
      return doubt
    })
    return Effect.acquireRelease(enter, (doubt) =>
      Effect.sync(() => {
        const doubts = all.get(actor)!
        doubts.delete(doubt)
        if (doubts.size === 0) all.delete(actor)
        if (all.size === 0) this.stop()
      }))
  }

  stop(): void {
    const { fiber } = this
    this.fiber = undefined
    this.known = undefined
    if (fiber !== undefined) interrupt(fiber)
  }

  private poll(): Effect.Effect<void> {
    const { node } = this
    return Effect.matchEffect(awaitRechecks(node, this.name ??= node.env.unique(), this.known), {
      onSuccess: (news) => {
        this.known = news
        for (const actor of news.actors ?? [...this.all.keys()]) this.all.get(actor)?.forEach(raise)
        return Effect.void
      },
      onFailure: () => Durations.sleep(retryMillis)
    })
  }
}
