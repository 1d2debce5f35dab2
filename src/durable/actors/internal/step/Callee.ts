import type { ActorType } from "../schemas/ActorType.js"

/** The actor that a step or a job calls. */
export interface Callee {
  readonly type: ActorType
  readonly key: string
  readonly partition: number
  /** The part of the actor that a call is about, such as the key of a task. The calls about each part are compared separately. */
  readonly subject?: string
  /** Set if it stands for a transaction, whose key it stores. */
  readonly parts?: ReadonlyArray<Callee>
}
