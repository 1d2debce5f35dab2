import type { Epoch } from "../partition/Epoch.js"
import type { ActorType } from "../schemas/ActorType.js"

/** The actor of a step. */
export interface Subject {
  readonly epoch: Epoch
  readonly type: ActorType
  readonly id: string
  /** The key of its row. */
  readonly key: string
  /** False once its activation has stopped. */
  readonly isOpen: boolean
}
