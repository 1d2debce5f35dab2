import type { ActorType } from "../schemas/ActorType.js"

/** The actor that a step or a job calls. */
export interface Callee {
  readonly type: ActorType
  readonly key: string
  readonly partition: number
  /** Set if users see several actors as one, such as the shards of a kind of task. An attempt has one set of names for them. */
  readonly family?: string
}
