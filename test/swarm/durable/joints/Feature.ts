/**
 * What a feature of durable actors gives to the simulation of the joints: its row of the table of laws, its share of the
 * actor's declaration, the actions that handlers perform with it, and a plain model that predicts their results.
 */
import type * as Effect from "effect/Effect"
import type { Tagged } from "../../../../src/actor/Actor.js"
import type { JobContext } from "../../../../src/durable/actors/DurableActor.js"
import type { DurableActors } from "../../../../src/durable/actors/DurableActors.js"
import type { Finding } from "../Finding.js"
import type { Stage } from "../Setting.js"
import type { Clients } from "./Clients.js"
import type { Disturbance } from "./Disturbance.js"
import type { Addition, Fleet } from "./Fleet.js"
import type { History } from "./History.js"
import type { Lags } from "./Lags.js"
import type { AnyModel, Model } from "./Model.js"
import type { Action, Host, Plan, Step } from "./Plan.js"
import type { Gap, Replay } from "./Replay.js"
import type { Script, Source } from "./Script.js"
import type { Design } from "./setting.js"
import type { Declaration, Edition } from "./Specimen.js"

export interface Feature {
  readonly name: string
  /** What must hold for this feature when each disturbance hits an actor that uses it. */
  readonly laws: Readonly<Record<Disturbance, string>>
  /** The probability that a seed draws actions of the feature. */
  readonly share: number
  /** Its share of the declaration. Seeds reuse declarations, so the result may depend only on the argument. */
  readonly declare?: (edition: Edition) => Declaration
  readonly begin: (run: Run) => Part
}

/** What the features of one run share. Each gets a stage with a random stream of its own. */
export interface Run {
  readonly stage: Stage
  readonly design: Design
  readonly script: Script
  readonly history: History
  readonly fleet: Fleet
  /** They have no effect on a replicated store. */
  readonly lags: Lags
  readonly clients: Clients
  /** The values of the later release that the first one has dropped, each with the number of that step. */
  readonly losses: Model<Loss, number>
}

type JobHandlers = Readonly<
  Record<string, (job: never, context: JobContext) => Effect.Effect<Tagged | void, unknown, DurableActors>>
>

/** A feature during one run. The functions that return actions draw from `script.draws`, so that a script can be repeated. */
export interface Part extends Source {
  readonly model?: AnyModel
  /** The actions of `onWake`. Only those of the first wake of a new or deleted actor may change anything. */
  readonly wake?: (plan: Plan, isFirst: boolean) => ReadonlyArray<Action>
  /** The actions of a step after the disturbances, which compare all that the actor holds with the model. */
  readonly inspect?: (plan: Plan) => ReadonlyArray<Action>
  /** The actions that give other values to what `inspect` reads. */
  readonly overwrite?: (plan: Plan) => ReadonlyArray<Action>
  /** The actions that store messages which soon fail at the same actor, and then wait for a retry or for the operator. */
  readonly stall?: (plan: Plan) => ReadonlyArray<Action>
  /** Looks at an actor from the outside, and causes no call of a handler. */
  readonly observe?: (actor: string) => Effect.Effect<unknown>
  /** Returns the actions that start and cancel work of this duration, which a handover must let finish. */
  readonly keepBusy?: (plan: Plan, millis: number) => { readonly start: Action; readonly cancel: Action }
  /** Lets the actor start work that soon locks an actor for a while. Returns the step that has taken the lock, if one has. */
  readonly lock?: (actor: string) => Effect.Effect<Step | undefined>
  /** What it adds to each node. Only a seed that has switched the feature on calls it, so the others start as without it. */
  readonly attach?: (isFocused: boolean) => Addition
  /** Runs beside the load of each round. */
  readonly accompany?: Effect.Effect<void>
  /** Ends the work of its own clients after the disturbances, and bounds its own waits. */
  readonly settle?: Effect.Effect<void>
  readonly jobsAt?: (host: Host) => JobHandlers
  /** Looks at an actor from the outside, or makes a series of calls, beside the load and the disturbances. */
  readonly probe?: (actor: string) => Effect.Effect<unknown> | undefined
  /** Looks at the whole cluster after the disturbances. It is repeated while it returns an obstacle. */
  readonly audit?: Effect.Effect<string | undefined>
  /** Makes further calls after the verdict, with the features that are on. They must store no message. */
  readonly epilogue?: (parts: ReadonlyArray<Part>) => Effect.Effect<void> | undefined
  /** Names work in the store that no committed step announces. The run waits for its end before it looks at the steps. */
  readonly pending?: Effect.Effect<string | undefined>
  /** Names the work that has yet to happen. The run waits until all of it has. */
  readonly missing?: (replay: Replay) => Iterable<string>
  /** Judges what no single action can show. */
  readonly judge?: (replay: Replay) => Iterable<Finding>
  /** Whether the actor had something of this feature to lose between two of its steps. */
  readonly isInUse: (gap: Gap, replay: Replay) => boolean
}

/** A value that a step has dropped, from the state or from a row of a collection. */
export interface Loss {
  readonly field: string
  readonly value: number
  readonly collection?: string
  /** True if the step may or may not have saved a copy. */
  readonly isOptional?: true
}
