/** How a worker waits for an item, and gives one back. */
import * as Effect from "effect/Effect"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Target } from "../../../actors/internal/calls/calls.js"
import { pollEvent } from "../client.js"
import { listenHere } from "../neighbours.js"
import { persistently } from "../retries.js"
import { ask } from "./calls.js"
import { type Lease, Settle, type Take } from "./declaration.js"

/** How long a worker that stops waits for its queue. The end of its lease frees the item otherwise. */
const releaseMillis = 5_000

export const release = (queue: Target, { key, lease }: Lease, delay = 0): Effect.Effect<void> =>
  Effect.ignore(
    ask(queue, new Settle({ key, lease, outcome: "interruption", cause: "", delay }), { timeout: releaseMillis })
  )

/** One worker's wait for an item. Its calls outlast its interruption, so that it can give back what they take. */
export class Claim {
  private last: Effect.Effect<Lease | null, Error> = Effect.succeed(null)
  private event = 0

  /** While the worker `isHeld`, it takes nothing. */
  constructor(readonly queue: Target, private readonly request: Take, private readonly isHeld: () => boolean) {}

  readonly once: Effect.Effect<Lease | null, Error> = Effect.suspend(() => {
    const call = Effect.map(ask(this.queue, this.request), ({ event, taken }) => {
      this.event = Math.max(this.event, event)
      return taken
    })
    const begin = Effect.map(Microtask.forkDetach(Effect.exit(call)), (fiber) => {
      this.last = Effect.flatten(Effect.flatten(Microtask.awaitFiber(fiber)))
      return this.last
    })
    const { caller, env: { shutdown } } = this.queue.node
    const take = () => this.isHeld() ? Effect.succeed(null) : Effect.flatten(Effect.uninterruptible(begin))
    return persistently(Effect.flatMap(shutdown.awaitOpen, take), { isOver: () => caller.problem !== undefined })
  })

  /** Returns null if the worker is held, so that another one can follow the queue. */
  readonly wait: Effect.Effect<Lease | null, Error> = Effect.suspend(() => {
    const here = listenHere(this.queue)
    const poll = () =>
      Effect.map(pollEvent(this.queue, this.event, () => true), (event) => {
        this.event = event
      })
    return this.once.pipe(
      Effect.tap((taken) => taken === null && !this.isHeld() ? here?.change ?? poll() : Effect.void),
      Effect.ensuring(Effect.sync(() => here?.stop())),
      Effect.flatMap((taken) => taken === null && !this.isHeld() ? this.wait : Effect.succeed(taken))
    )
  })

  readonly withdraw: Effect.Effect<void> = Effect.sync(() =>
    void this.queue.node.env.tasks.run(
      Effect.ignore(Effect.flatMap(this.last, (taken) => taken === null ? Effect.void : release(this.queue, taken)))
    )
  )
}
