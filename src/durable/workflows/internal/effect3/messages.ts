/** The messages and rows of the aliases. Their keeper is, like that of a workflow's permits, an actor of the executions' type. */
import * as Schema from "effect/Schema"
import { Message, Request } from "../../../../actor/declare/Actor.js"
import { map } from "../../../../actor/declare/DurableActor.js"

const { Int, String: Text } = Schema

/** No execution has this actor: its id escapes each percent sign as `%25`. */
export const keeperOf = (workflow: string): string => `${workflow}/%aliases`

/** All old executions up to this row have their aliases. A restore may change the number of `partitions`. */
export const Progress = Schema.Struct({ partitions: Int, partition: Int, after: Text })
export type Progress = typeof Progress.Type

export const isComplete = ({ partition, partitions }: Progress): boolean => partition >= partitions

/** Answers with the progress of all hosts together. */
export class AddAliases extends Request("AddAliases", {
  payload: { aliases: Schema.Array(Schema.Struct({ newId: Text, oldId: Text })), progress: Progress },
  success: Progress
}) {}

/** Tells the actor of an old id that the execution of its key has opened at the new one. */
export class Moved extends Message("Moved", { newId: Text }) {}

/** Only a keeper has rows in it: the old execution id by the new one. */
export const collections = { aliases: map(Text, Text) }
