/**
 * The actor that gets most of the load, so that one disturbance after the other hits the same one. Random calls seldom form
 * the sequences that a fault needs, such as a write at one host and a read of the same row at the next. These calls do.
 */
import * as Effect from "effect/Effect"
import { together } from "../../workloads/callers.js"
import type { Part, Run } from "./Feature.js"
import type { Action, Plan, Step } from "./Plan.js"

export class Victim {
  readonly actor: string

  /** `parts` are those of the features that the seed has switched on. */
  constructor(private readonly run: Run, private readonly parts: ReadonlyArray<Part>) {
    this.actor = run.stage.draws.pick(run.design.actors)
  }

  /** Its process is that of the owner, unless the partition has moved since. */
  get lastStep(): Step | undefined {
    return this.run.history.steps.findLast(({ plan }) => plan.actor === this.actor)
  }

  private ask(actionsOf: (plan: Plan) => Array<Action>, stamps = true): Effect.Effect<void> {
    return Effect.suspend(() => {
      const plan = Object.assign(this.run.script.plain(this.actor, "ask"), { stamps })
      plan.actions = actionsOf(plan)
      return this.run.clients.call(plan)
    })
  }

  /** Uses each feature once. */
  readonly use = this.ask((plan) => this.parts.flatMap((part) => part.draw?.(plan) ?? []))

  /** Reads all that the actor holds, and then overwrites it. Whatever another host remembers of the actor is then wrong. */
  readonly visit = this.ask((plan) => [
    ...this.parts.flatMap((part) => part.inspect?.(plan) ?? []),
    ...this.parts.flatMap((part) => part.overwrite?.(plan) ?? [])
  ])

  /** Looks at the actor from the outside, with each feature. */
  readonly observe = Effect.suspend(() => together(this.parts.flatMap((part) => part.observe?.(this.actor) ?? [])))

  /** Leaves the actor with messages that have failed, and that wait for their next attempt or for the operator. */
  readonly stall = Effect.suspend(() =>
    Effect.andThen(
      this.ask((plan) => this.parts.flatMap((part) => part.stall?.(plan) ?? [])),
      Effect.sleep(this.run.stage.draws.between(20, 400))
    )
  )

  /** Often begins a slow transaction, if the seed has any. Its result is a step that is now prepared. */
  drawLock(): Effect.Effect<Step | undefined> | undefined {
    const lock = this.parts.find((part) => part.lock !== undefined)?.lock
    return lock !== undefined && this.run.stage.draws.chance(0.4) ? lock(this.actor) : undefined
  }

  /** Uses the features without a change of the state, and looks at the result before a later step can repair it. */
  private readonly useQuietly = Effect.suspend(() => {
    // the messages that other actions store would soon change the state
    const mayStoreMessages = this.run.stage.draws.chance(0.3)
    const actionsOf = (plan: Plan) =>
      this.parts.flatMap((part) => (part.overwrite ?? (mayStoreMessages ? part.draw : undefined))?.(plan) ?? [])
        .filter(({ changes }) => changes !== "state")
    return Effect.andThen(this.ask(actionsOf, false), this.observe)
  })

  /** Deletes the actor and creates it again. */
  readonly recreate = Effect.gen({ self: this }, function*() {
    const { clients, script, stage: { count, draws } } = this.run
    if (draws.chance(0.3)) yield* this.stall
    const deletion = clients.call(script.deleting(this.actor))
    if (draws.chance(0.55)) return yield* together([deletion, Effect.delay(this.use, draws.size(1, 100))])
    count("the first step of an actor leaves its state alone")
    yield* Effect.andThen(deletion, this.useQuietly)
  })
}

export const rareEvents = ["the first step of an actor leaves its state alone"]
