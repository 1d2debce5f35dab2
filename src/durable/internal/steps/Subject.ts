import type { Epoch } from "../runtime/Epoch.js"
import type { ActorType } from "../schemas/ActorType.js"

/** The actor of a step. */
export interface Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  readonly key: string
}
