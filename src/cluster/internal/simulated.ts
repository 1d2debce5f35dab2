import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { NetworkService } from "../../network/Network.js"
import type { StorageService } from "../../storage/Storage.js"
import type { Algorithm } from "./Algorithm.js"
import type { Administration } from "./members.js"
import type { Services } from "./Services.js"
import type { Plan } from "./settings/plan.js"

/** What a test gets of a node in place of the API for operators. */
export interface Controls {
  readonly plan: Plan
  readonly lostAfter: number
  readonly services: Services
  readonly members: Administration | undefined
}

/**
 * The simulator and `TestCluster` give this to each of their nodes. A `Network` or `Storage` of an application never
 * changes a plan.
 */
export class SimulatedNode extends Context.Service<SimulatedNode, {
  readonly name: string
  /** Whether this is a second process under the name of a node. */
  readonly isTwin?: boolean | undefined
  readonly network: NetworkService
  readonly storage: StorageService
  /** A simulation cannot wait for `import()`, so the simulator has loaded all algorithms. */
  readonly algorithmOf?: ((plan: Plan) => Algorithm) | undefined
  /** The members, if the test has started them together. */
  readonly peers?: ReadonlyArray<string> | undefined
  /** The setting `join` for these `peers`. */
  readonly joins?: boolean | undefined
  readonly onStart?: ((controls: Controls) => void) | undefined
  /** Registers what ends a service without its orderly stop. Only a test outside the simulator needs it. */
  readonly onKill?: ((end: Effect.Effect<void>) => void) | undefined
}>()("synod/internal/SimulatedNode") {}

export const simulatedNode = Effect.map(Effect.serviceOption(SimulatedNode), Option.getOrUndefined)
